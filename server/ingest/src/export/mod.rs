//! Export of a graph at any version, in the forms that an import reads back as the same graph.
//!
//! JSON Lines hold every value as it is, constraints and indexes, and the history if it is asked for
//! (`history.rs`). CSV holds nodes and relationships, and only what it can give back the same; the error
//! names what it cannot (`csv.rs`).

mod csv;
mod history;
mod line;
mod times;

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;

pub use csv::{Formulas, export_csv, is_formula, needs_apostrophe};
pub use history::export_history;
pub use line::Line;
use retrograph_engine::{personal_statements, schema_statements};
use retrograph_graph::ids::{KeyId, TypeId};
use retrograph_graph::value::Value;
use retrograph_graph::{GraphError, GraphRead, NodeData, ReadCatalog};
pub use times::export_times;

/// What was exported.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ExportReport {
    /// Nodes written.
    pub nodes: u64,
    /// Relationships written.
    pub relationships: u64,
    /// Constraints and indexes, written or, in CSV, left out.
    pub schema: u64,
    /// Versions written, if the history was.
    pub versions: u64,
    /// Cells of CSV that a spreadsheet would take for formulas.
    pub formulas: u64,
}

/// A graph was not exported.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ExportError {
    /// The graph cannot be read.
    #[error(transparent)]
    Graph(#[from] GraphError),
    /// The output cannot be written.
    #[error("cannot write {}", path.display())]
    Write {
        /// The file.
        path: PathBuf,
        /// Why.
        #[source]
        source: io::Error,
    },
    /// The output cannot be written.
    #[error("cannot write the export")]
    Output(#[from] io::Error),
    /// Something has no form in CSV that would be read back the same.
    #[error("{what} `{name}` {problem}, which CSV cannot hold; export to JSON Lines")]
    NotCsv {
        /// What kind of thing: a property, a label, a type.
        what: &'static str,
        /// Its name.
        name: Arc<str>,
        /// What is in the way.
        problem: String,
    },
}

/// The names of what a view holds.
struct Names {
    catalog: ReadCatalog,
    keys: BTreeMap<KeyId, Arc<str>>,
}

impl Names {
    fn of(read: &GraphRead) -> Result<Self, GraphError> {
        Ok(Self {
            catalog: read.catalog(),
            keys: read.key_names()?.into_iter().collect(),
        })
    }

    fn labels(&self, node: &NodeData) -> Vec<Arc<str>> {
        let labels = node.labels().into_iter();
        labels
            .filter_map(|label| self.catalog.label_name(label))
            .collect()
    }

    fn relationship_type(&self, id: TypeId) -> Arc<str> {
        self.catalog.type_name(id).unwrap_or_default()
    }

    fn properties(&self, properties: Vec<(KeyId, Value)>) -> Vec<(Arc<str>, Value)> {
        let properties = properties.into_iter();
        properties
            .map(|(key, value)| (self.key(key), value))
            .collect()
    }

    fn key(&self, id: KeyId) -> Arc<str> {
        self.keys
            .get(&id)
            .cloned()
            .unwrap_or_else(|| id.to_string().into())
    }
}

/// The statements of a schema that stand together in an export.
#[derive(Clone, Copy)]
enum SchemaPart {
    /// Those before the data, so that an import seals personal values before they enter the log.
    Personal,
    /// Those after it.
    Rest,
}

/// Writes a part of the schema, and returns the number of its statements.
fn write_schema(
    read: &GraphRead,
    part: SchemaPart,
    time: Option<&String>,
    out: &mut dyn Write,
) -> Result<u64, ExportError> {
    let personal = personal_statements(read);
    let statements = match part {
        SchemaPart::Personal => personal,
        SchemaPart::Rest => Vec::from_iter(
            schema_statements(read)
                .into_iter()
                .filter(|it| !personal.contains(it)),
        ),
    };
    for statement in &statements {
        Line::schema(statement).with("time", time).write(out)?;
    }
    Ok(statements.len() as u64)
}

/// Writes the graph as JSON Lines: nodes, relationships, constraints and indexes.
///
/// # Errors
/// If it cannot be read or written.
pub fn export_jsonl(read: &GraphRead, out: &mut dyn Write) -> Result<ExportReport, ExportError> {
    let names = Names::of(read)?;
    let mut report = ExportReport::default();
    report.schema += write_schema(read, SchemaPart::Personal, None, out)?;
    read.pass_nodes::<ExportError>(|node, data| {
        let properties = names.properties(data.properties()?);
        let properties = properties.iter().map(|(key, value)| (key, value));
        let line = Line::node(node, &names.labels(&data), properties);
        report.nodes += 1;
        Ok(line.write(out)?)
    })?;
    read.pass_relationships::<ExportError>(|data| {
        let (type_id, start, end) = (data.type_id(), data.start(), data.end());
        let properties = names.properties(data.properties()?);
        let properties = properties.iter().map(|(key, value)| (key, value));
        let type_name = names.relationship_type(type_id);
        let line = Line::relationship(&type_name, [start, end], properties);
        report.relationships += 1;
        Ok(line.write(out)?)
    })?;
    report.schema += write_schema(read, SchemaPart::Rest, None, out)?;
    out.flush()?;
    Ok(report)
}
