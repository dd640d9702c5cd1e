//! Runs statements, and reads exports back with the `parquet` crate's own row reader.

use std::collections::BTreeMap;
use std::fs::File;
use std::sync::Arc;

use parquet::file::reader::SerializedFileReader;
use parquet::record::Field;
use rand::RngExt as _;
use rand_chacha::ChaCha8Rng;
use retrograph_cold::{Content, Listing, ViewSource, export};
use retrograph_engine::{Collected, Engine, EngineSettings, QueryError};
use retrograph_errors::ErrorCode;
use retrograph_graph::{Graph, GraphRead};
use tempfile::TempDir;

/// The columns of a row that are not null.
pub type Record = BTreeMap<String, Field>;

pub fn run(graph: &Arc<Graph>, text: &str) -> Result<(), QueryError> {
    let engine = Engine::new(EngineSettings::default());
    let ran = engine.run(
        graph,
        text,
        &Default::default(),
        &Default::default(),
        &mut Collected::default(),
    );
    assert!(
        !ran.as_ref()
            .is_err_and(|error| error.code() == ErrorCode::SyntaxError),
        "{text}: {ran:?}"
    );
    ran.map(drop)
}

pub struct Exported {
    pub folder: TempDir,
    pub listing: Listing,
}

impl Exported {
    pub fn of(read: GraphRead, content: Content) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let listing = export(
            "g",
            &ViewSource::new(read, content),
            folder.path(),
            &mut |_, _| (),
        )
        .unwrap();
        Self { folder, listing }
    }

    pub fn records(&self, table: &str) -> Vec<Record> {
        let file = File::open(self.folder.path().join(format!("{table}.parquet"))).unwrap();
        let rows = SerializedFileReader::new(file).unwrap().into_iter();
        let columns = rows.map(|row| row.unwrap().into_columns().into_iter());
        columns
            .map(|columns| columns.filter(|(_, field)| *field != Field::Null).collect())
            .collect()
    }
}

/// An integer, or the microseconds of a timestamp.
pub fn number(record: &Record, column: &str) -> Option<i64> {
    record.get(column).map(|field| match field {
        Field::Long(number) | Field::TimestampMicros(number) => *number,
        other => panic!("{column} is {other:?}"),
    })
}

const YEARS: [i64; 5] = [2000, 2005, 2010, 2200, 2300];

/// A write to a few elements. Many of them fail, which changes nothing.
pub fn some_write(random: &mut ChaCha8Rng, k: u32, has_times: bool) -> String {
    let first = random.random_range(0..4);
    let range = match random.random_bool(0.5) {
        true => format!(
            "FROM '{}-01-01' TO '{}-01-01'",
            YEARS[first],
            YEARS[random.random_range(first + 1..5)]
        ),
        false => format!("FROM '{}-01-01'", YEARS[first]),
    };
    let (valid, portion) = match has_times && random.random_bool(0.5) {
        true => (format!("VALID {range}"), format!("FOR VALID_TIME {range}")),
        false => Default::default(),
    };
    let [a, b] = [(); 2].map(|()| format!("k % 3 = {}", random.random_range(0..3)));
    match random.random_range(0..12) {
        0..=2 => format!("CREATE (:N {{k: {k}, v: 0}}) {valid}"),
        3..=5 => format!(
            "MATCH (a:N WHERE a.{a}), (b:N WHERE b.{b}) LIMIT 1 CREATE (a)-[:R {{k: {k}}}]->(b) {valid}"
        ),
        6 | 7 => format!("MATCH (n:N WHERE n.{a}) SET n.v = (n.v + 1) % 3 {valid}"),
        8 => format!("MATCH (n:N WHERE n.{a}) LIMIT 1 DETACH DELETE n {valid}"),
        9 => format!("{portion} MATCH (n:N WHERE n.{a})-[r]-() SET r.v = n.v, n.v = {k}"),
        10 => format!("{portion} MATCH (n:N WHERE n.{a})-[r]->() DELETE r"),
        _ => format!("MATCH (n:N WHERE n.{a}) SET n:L{}", k % 2),
    }
}
