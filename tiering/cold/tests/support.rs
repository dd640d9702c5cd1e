//! Runs statements, and reads exports back with the `parquet` crate's own row reader.

use std::collections::BTreeMap;
use std::fs::File;
use std::sync::Arc;

use parquet::file::reader::SerializedFileReader;
use parquet::record::Field;
use retrograph_cold::{Content, Listing, ViewSource, export};
use retrograph_engine::{Collected, Engine, EngineSettings, QueryError};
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
        !matches!(ran, Err(QueryError::Compile(_))),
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
