//! What receipts cost: the same load with all answers stated and with none, in short turns, as the machine's speed drifts.

use std::hint::black_box;
use std::sync::Arc;
use std::time::{Duration, Instant};

use retrograph_graph::{CommitInfo, Graph};
use retrograph_ledger::sha256;
use retrograph_server::{Database, ReceiptPolicy};

use super::point::{self, Answered, Load};
use super::{Report, Settings, stream};
use crate::resources::compacted_bytes;

/// One row, found two hops away.
const HOPS: &str = "MATCH (:Person {id: $id})-[:KNOWS*2]->(p) RETURN count(DISTINCT p) AS people";

/// How long a turn is.
const TURN: Duration = Duration::from_millis(500);

/// The share of the highest rate at which the open load asks. It keeps about half of the cores busy, as its clients sleep and wake.
const OPEN_SHARE: f64 = 0.25;

/// The bytes of the number in a streamed row, and of the heads of row and text, as they are hashed.
const ROW_BYTES: usize = 8;

#[allow(clippy::cast_precision_loss)]
pub(super) fn measure(
    settings: &Settings,
    database: &Database,
    graph: &Arc<Graph>,
    load: Load,
    report: &mut Report,
) -> anyhow::Result<()> {
    let turns = (settings.seconds / TURN.as_secs_f64()).ceil() as u32;
    let (leaves, bytes) = (graph.ledger_root().0, compacted_bytes(graph)?);
    for (name, query) in [("point queries", point::QUERY), ("2 hops", HOPS)] {
        let load = Load { query, ..load };
        let rate = point::closed(load, TURN)?.rate * OPEN_SHARE;
        let closed = in_turns(database, graph, turns, || point::closed(load, TURN))?;
        let open = in_turns(database, graph, turns, || point::open(load, rate, TURN))?;
        for (how, ([plain, stated], receipts)) in
            [("as fast as they go", closed), ("open load", open)]
        {
            report.answered(&format!("{name}, {how}"), &plain);
            report.answered("  with receipts", &stated);
            let p99 = |of: &Answered| of.times_ns.value_at_quantile(0.99) as f64;
            let (rate, p99) = (stated.rate / plain.rate, p99(&stated) / p99(&plain));
            report.line("  ratio", format!("{rate:>11.3}{p99:>32.2}"));
            let lost = stated.times_ns.len().saturating_sub(receipts);
            report.line(
                "  answers left without one",
                format!("{lost:>9} of {}", stated.times_ns.len()),
            );
        }
    }
    let bytes = compacted_bytes(graph)?.saturating_sub(bytes);
    let bytes = bytes / (graph.ledger_root().0 - leaves).max(1);
    report.line(
        "bytes of a receipt on disk, compacted",
        format!("{bytes:>9}"),
    );
    for length in [3, 120, 1_016] {
        let (text, bytes) = ("x".repeat(length), length + ROW_BYTES);
        let rows = settings.rows / (1 + length as i64 / 32);
        let nanoseconds = |share| {
            state_answers(database, share)?;
            anyhow::Ok(1e9 / stream(rows, &text, load.address)?.0)
        };
        let (plain, stated, hashed) = (nanoseconds(0.0)?, nanoseconds(1.0)?, hashing(bytes, rows));
        let times = (stated - plain) / hashed;
        report.line(
            &format!("a streamed row of {bytes} bytes"),
            format!(
                "{plain:>9.0} ns, with a receipt {stated:.0}: {times:.1} times its SHA-256 more"
            ),
        );
    }
    Ok(())
}

/// What a load came to without receipts, and with them; and how many of them have reached the ledger.
fn in_turns(
    database: &Database,
    graph: &Graph,
    turns: u32,
    load: impl Fn() -> anyhow::Result<Answered>,
) -> anyhow::Result<([Answered; 2], u64)> {
    let before = settled_receipts(graph);
    let answered = point::in_turns(turns, |side| {
        state_answers(database, side.into())?;
        load()
    })?;
    Ok((answered, settled_receipts(graph) - before))
}

/// How many leaves of the ledger are no commits, once no more come.
fn settled_receipts(graph: &Graph) -> u64 {
    loop {
        let leaves = graph.ledger_root().0;
        std::thread::sleep(TURN);
        if graph.ledger_root().0 == leaves {
            return leaves.saturating_sub(graph.latest().0);
        }
    }
}

/// Has this share of the answers stated in the ledger.
fn state_answers(database: &Database, share: f64) -> anyhow::Result<()> {
    let policy = ReceiptPolicy {
        share,
        is_required: false,
    };
    Ok(database.set_receipt_policy_by("people", policy, CommitInfo::default())?)
}

/// The nanoseconds that the SHA-256 of one row takes.
#[allow(clippy::cast_precision_loss)]
fn hashing(bytes: usize, rows: i64) -> f64 {
    let (row, begun) = (vec![7; bytes], Instant::now());
    for _ in 0..rows {
        black_box(sha256(black_box(&row)));
    }
    begun.elapsed().as_secs_f64() * 1e9 / rows as f64
}
