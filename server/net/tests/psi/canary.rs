//! A selector of the responder shows in no log, trace, metric, listing or error. The command's tests search the files.

use std::fmt::Write as _;

use retrograph_net::traces;
use retrograph_testing::process::run_alone;

use super::*;
use crate::fixture::collector::Collector;
use crate::fixture::lines::Lines;
use crate::fixture::scrape;

#[test]
fn a_selector_is_in_nothing_that_the_server_tells() {
    run_alone(
        "psi::canary::a_selector_is_in_nothing_that_the_server_tells",
        &[],
        || {
            tokio::runtime::Runtime::new()
                .unwrap()
                .block_on(search(&Collector::start()))
        },
    );
}

async fn search(collector: &Collector) {
    let (lines, mut told) = (Lines::of_everything(), String::new());
    let responder = Responder::with(100, |options| {
        options.traces = Some(traces::Options {
            endpoint: collector.endpoint.clone(),
            sample_ratio: 1.0,
            tells_text: true,
        });
        options.http.metrics = Some("127.0.0.1:0".parse().unwrap());
        options.turns.slow_query = Some(Duration::ZERO);
    })
    .await;
    // The statements that write the selector do not spell it.
    responder
        .run("CREATE (:Person {passport: reverse('yranac')})")
        .await;
    let mut call = responder.open(&stream(2)).await.unwrap();
    assert!(call.look_up(&[selector("canary")]).await.unwrap()[0].is_some());
    write!(
        told,
        "{}",
        String::from_utf8_lossy(&call.close().await.unwrap())
    )
    .unwrap();

    let failing = "MATCH (p:Person) WHERE p.born IS NOT NULL RETURN toString(date(p.born))";
    responder
        .run(
            &offer("quota: 100")
                .replace(QUERY, failing)
                .replace("'city'", ""),
        )
        .await;
    responder
        .run("CREATE (:Person {born: reverse('yranac')})")
        .await;
    let plain = responder
        .root
        .graph("g")
        .query("RETURN date(reverse('yranac'))")
        .run()
        .await
        .unwrap_err();
    assert!(
        plain.to_string().contains("canary"),
        "the query's own message quotes the value: {plain}"
    );
    write!(
        told,
        "{:?}",
        assert_refused(responder.look_up(0..1).await, "cannot be served")
    )
    .unwrap();
    for text in [
        "CALL psi.checklist()",
        "CALL psi.runs()",
        "CALL psi.offers()",
        "CALL server.slowQueries()",
        "MATCH (n) RETURN n",
    ] {
        write!(
            told,
            "{:?}",
            responder
                .root
                .graph("system")
                .query(text)
                .fetch_all()
                .await
                .unwrap()
                .0
        )
        .unwrap();
    }
    told += &scrape(responder.fixture.http[0]);
    tokio::task::spawn_blocking(|| drop(responder))
        .await
        .unwrap();
    write!(told, "{}{:?}", lines.text(), collector.told()).unwrap();
    for source in [
        "is complete",
        "an offer cannot be served",
        "the query of the offer has failed",
        "retrograph_psi_batches_total{tenant=\"acme\"} 1",
        "Psi/Intersect\", kind",
    ] {
        assert!(told.contains(source), "`{source}` was not searched");
    }
    assert!(
        !told.contains("canary"),
        "{}",
        told.lines()
            .filter(|line| line.contains("canary"))
            .collect::<String>()
    );
}
