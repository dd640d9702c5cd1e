//! The families that write. Their limit is what any durable commit takes on this disk: appending
//! about as many bytes to a file and waiting for `fdatasync`.

use std::fs::File;
use std::io::Write as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use anyhow::Context as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use retrograph_engine::{Collected, Output, Parameters, RunOptions};
use retrograph_graph::value::Value;

use crate::draw::Draw;
use crate::load::Loaded;
use crate::measure::Cap;
use crate::report::{Report, Row};
use crate::settings::Settings;
use crate::social::Social;

/// Relationships in a batch.
const BATCH: usize = 1_000;

/// The bytes of an entry with one small change, about.
const ENTRY_BYTES: usize = 200;

/// The bytes of an entry for each relationship of a batch, about.
const ROW_BYTES: usize = 30;

const NODE: (&str, &str) = (
    "write node",
    "CREATE (:Person {id: $id, name: 'new', age: 30, city: 'City 00', creationDate: 0})",
);
pub(crate) const RELATIONSHIP: (&str, &str) = (
    "write relationship",
    "MATCH (p:Person {id: $id}), (q:Person {id: $other}) CREATE (p)-[:KNOWS {since: $since}]->(q)",
);
const PROPERTY: (&str, &str) = ("update", "MATCH (p:Person {id: $id}) SET p.age = $age");
const ROWS: (&str, &str) = (
    "batch write",
    "UNWIND $rows AS row MATCH (p:Person {id: row.id}), (q:Person {id: row.other}) \
     CREATE (p)-[:KNOWS {since: row.since}]->(q)",
);
const MERGED_ROWS: (&str, &str) = (
    "batch merge",
    "UNWIND $rows AS row MATCH (p:Person {id: row.other}), (q:Person {id: row.id}) \
     MERGE (p)-[k:KNOWS]->(q) ON CREATE SET k.since = row.since",
);

/// Measures the writing families on a graph with `relationships` relationships, and counts what they
/// wrote.
///
/// # Errors
/// If the database refuses a write.
pub fn measure(
    loaded: &Loaded,
    settings: &Settings,
    social: &Social,
    draws: &[Draw],
    relationships: u64,
    directory: &Path,
    report: &mut Report,
) -> anyhow::Result<()> {
    let mut rng = ChaCha8Rng::seed_from_u64(settings.seed ^ 0x7772_6974_6500);
    let mut next_id = social
        .people
        .iter()
        .map(|person| person.id)
        .max()
        .unwrap_or_default();
    let mut written = [0, 0];
    let draw = |number: usize| draws[number % draws.len()];
    let families = [NODE, RELATIONSHIP, PROPERTY, ROWS, MERGED_ROWS];
    for (name, text) in families
        .into_iter()
        .filter(|(name, _)| settings.wants(name))
    {
        let cap = Cap {
            calls: settings.calls,
            time: settings.family_time(),
        };
        let is_batch = [ROWS.1, MERGED_ROWS.1].contains(&text);
        // Making and dropping parameters is the caller's work.
        let mut given = Parameters::new();
        let engine = cap.time_prepared(|number, begun| {
            let of = draw(number);
            given = match text {
                _ if text == NODE.1 => {
                    next_id += 1;
                    parameters([("id", Value::Int(next_id))])
                }
                _ if text == PROPERTY.1 => parameters([
                    ("id", Value::Int(of.id)),
                    ("age", Value::Int(rng.random_range(16..=90))),
                ]),
                _ if is_batch => {
                    let rows: Vec<Value> = (0..BATCH)
                        .map(|row| {
                            // Other pairs in each batch, so that a merge makes them.
                            let other = draw(row + number).other;
                            fields(&Draw {
                                other,
                                ..draw(number.wrapping_mul(BATCH) + row)
                            })
                        })
                        .map(row)
                        .collect();
                    parameters([("rows", Value::list(rows))])
                }
                _ => parameters(fields(&of)),
            };
            *begun = Instant::now();
            let options = RunOptions::default();
            let sink = &mut Collected::default();
            let engine = loaded.database.engine();
            let summary = engine
                .run(&loaded.graph, text, &given, &options, sink)
                .context(name)?;
            written[0] += summary.counters.nodes_created;
            written[1] += summary.counters.relationships_created;
            Ok(())
        })?;
        let bytes = if is_batch {
            BATCH * ROW_BYTES
        } else {
            ENTRY_BYTES
        };
        let path = directory.join("append");
        let mut file = File::create(&path)?;
        let entry = vec![0x5a; bytes];
        let limit = cap.time(|_| {
            file.write_all(&entry)?;
            Ok(file.sync_data()?)
        })?;
        std::fs::remove_file(&path)?;
        report.rows.push(Row {
            family: name,
            mode: "write",
            engine,
            limit,
            checked: 0,
        });
    }
    let expected = [
        social.people.len() as u64 + written[0],
        relationships + written[1],
    ];
    let found = [
        counted(loaded, "MATCH (p:Person) RETURN count(*) AS n")?,
        counted(loaded, "MATCH ()-[k:KNOWS]->() RETURN count(*) AS n")?,
    ];
    if found != expected {
        report.differences.push(format!(
            "after the writes: found {found:?} people and relationships, expected {expected:?}"
        ));
    }
    Ok(())
}

/// A row of a batch.
pub(crate) fn row(fields: [(&str, Value); 3]) -> Value {
    let entry = |(key, value): (&str, Value)| (Arc::from(key), value);
    Value::Map(Arc::new(fields.into_iter().map(entry).collect()))
}

fn fields(draw: &Draw) -> [(&'static str, Value); 3] {
    [
        ("id", Value::Int(draw.id)),
        ("other", Value::Int(draw.other)),
        ("since", Value::Int(draw.since)),
    ]
}

pub(crate) fn parameters<const COUNT: usize>(of: [(&str, Value); COUNT]) -> Parameters {
    of.into_iter()
        .map(|(name, value)| (name.to_owned(), value))
        .collect()
}

fn counted(loaded: &Loaded, text: &str) -> anyhow::Result<u64> {
    let mut rows = Collected::default();
    let options = RunOptions::default();
    loaded
        .database
        .engine()
        .run(&loaded.graph, text, &Parameters::new(), &options, &mut rows)?;
    match rows.rows.first().and_then(|row| row.first()) {
        Some(Output::Value(Value::Int(count))) => Ok(u64::try_from(*count)?),
        other => anyhow::bail!("{text} answered {other:?}"),
    }
}
