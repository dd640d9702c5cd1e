//! The same queries over gRPC, by the client for Rust, beside Bolt. Unlike that of Bolt, this client decodes what it is sent.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use retrograph_client::{Client, Graph};

use super::point::{self, Load};
use super::{Report, Settings, TURNS, micros, stream, streamed};

pub(super) fn measure(
    settings: &Settings,
    address: SocketAddr,
    load: Load,
    report: &mut Report,
) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let graph = runtime
        .block_on(Client::connect(format!("http://{address}")))?
        .graph("people");
    let turn = Duration::from_secs_f64(settings.seconds.max(0.0)) / (2 * TURNS);
    let [bolt, grpc] = point::in_turns(TURNS, |side| match side {
        0 => point::closed(
            Load {
                connections: 1,
                ..load
            },
            turn,
        ),
        _ => super::one_by_one(load.people, turn, |id| {
            let asked = graph.query(load.query).param("id", id).fetch_all();
            Ok(runtime.block_on(asked)?.0.len())
        }),
    })?;
    report.answered("point query over gRPC, 1 connection", &grpc);
    let [bolt, grpc] = [bolt, grpc].map(|of| micros(of.times_ns.value_at_quantile(0.5)));
    report.line(
        "  its p50 against that over Bolt",
        format!("{:.1} times", grpc / bolt),
    );
    let (bolt, _) = stream(settings.rows, "row", load.address)?;
    let grpc = runtime.block_on(rate_of_rows(&graph, settings.rows))?;
    report.line(
        "rows streamed over gRPC",
        format!("{grpc:>9.0}/s, {:.2} of Bolt's", grpc / bolt),
    );
    Ok(())
}

async fn rate_of_rows(graph: &Graph, wanted: i64) -> anyhow::Result<f64> {
    let (begun, mut count) = (Instant::now(), 0);
    let mut rows = graph.query(streamed(wanted, "row")).stream().await?;
    while rows.next().await?.is_some() {
        count += 1;
    }
    anyhow::ensure!(count == wanted, "{count} rows came of {wanted}");
    Ok(count as f64 / begun.elapsed().as_secs_f64())
}
