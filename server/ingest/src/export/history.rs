//! The history of a graph: for each version, in order, what it changed, with its time.
//!
//! A line holds the whole state of an element after the version (`replace`, or `create` for the first),
//! or says that it is gone (`delete`). Relationships go before the nodes they hang on and come after
//! them. Loaded with `--history`, each version becomes one commit of the same time.
//!
//! Where times were stated, a line says of one period how the element holds (`put`) or that it does not (`delete`), so
//! that the file has both time axes.

use std::io::Write;
use std::sync::Arc;

use retrograph_graph::ids::{ElementId, NodeId, RelationshipId, SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::DateTime;
use retrograph_graph::{ElementSet, GraphRead};

use super::{ExportError, ExportReport, Line, Names, SchemaPart, write_schema};

/// How long before the first commit properties are declared personal. Each declaration takes one of these microseconds.
const DECLARATION_LEAD_US: i64 = 1_000_000;

/// Writes the history of a graph up to a view as JSON Lines, and behind it the constraints and indexes of
/// the view.
///
/// # Errors
/// If it cannot be read or written.
pub fn export_history(read: &GraphRead, out: &mut dyn Write) -> Result<ExportReport, ExportError> {
    let mut report = ExportReport::default();
    let mut last_time = None;
    for record in read.commits(Version(1)) {
        let record = record?;
        let version = record.header.version;
        if record.touched.is_empty() {
            continue;
        }
        let step = Step {
            before: read.at(Version(version.0 - 1))?,
            after: read.at(version)?,
            time: text_of(record.header.time),
        };
        if last_time.is_none() {
            // The declarations get an instant of their own, so that the first commit keeps its time.
            let before = text_of(SystemTime(
                record.header.time.0.saturating_sub(DECLARATION_LEAD_US),
            ));
            report.schema += write_schema(read, SchemaPart::Personal, Some(&before), out)?;
        }
        match read.valid_instant() {
            Some(_) => step.write_periods(&record.touched, out)?,
            None => step.write(&record.touched, out)?,
        }
        last_time = Some(step.time);
        report.versions += 1;
    }
    if last_time.is_none() {
        report.schema += write_schema(read, SchemaPart::Personal, None, out)?;
    }
    report.schema += write_schema(read, SchemaPart::Rest, last_time.as_ref(), out)?;
    out.flush()?;
    report.nodes = read.count_nodes(None)?;
    report.relationships = read.count_relationships(None)?;
    Ok(report)
}

/// One version.
struct Step {
    before: GraphRead,
    after: GraphRead,
    time: String,
}

impl Step {
    fn write(&self, touched: &ElementSet, out: &mut dyn Write) -> Result<(), ExportError> {
        let names = Names::of(&self.after)?;
        for id in touched.relationships() {
            if let Some((type_id, start, end)) = self.before.ends(id)?
                && self.after.ends(id)?.is_none()
            {
                let line = Line::relationship(
                    &names.relationship_type(type_id),
                    [start, end],
                    std::iter::empty(),
                );
                self.put(line.with_id(id.0), Some("delete"), out)?;
            }
        }
        for node in touched.nodes() {
            if self.before.node_exists(node)? && !self.after.node_exists(node)? {
                let line = Line::of_type("node").with_id(node.0);
                self.put(line, Some("delete"), out)?;
            }
        }
        for node in touched.nodes() {
            self.node(&names, node, out)?;
        }
        for id in touched.relationships() {
            self.relationship(&names, id, out)?;
        }
        Ok(())
    }

    fn write_periods(&self, touched: &ElementSet, out: &mut dyn Write) -> Result<(), ExportError> {
        let (names, catalog) = (Names::of(&self.after)?, self.after.catalog());
        // In the order of `write`: relationships end, nodes end, nodes hold, relationships hold.
        for (holds, of_nodes) in [(false, false), (false, true), (true, true), (true, false)] {
            for element in touched
                .iter()
                .filter(|it| matches!(it, ElementId::Node(_)) == of_nodes)
            {
                for (period, state) in self.after.said_by_commit(element)? {
                    if state.is_some() != holds
                        || (!holds && self.before.holdings(element, period)?.is_empty())
                    {
                        continue;
                    }
                    let properties = state
                        .as_ref()
                        .map(|state| names.properties(state.properties().to_vec()));
                    let properties = properties.unwrap_or_default();
                    let line = match element {
                        ElementId::Node(node) => {
                            let labels = state.iter().flat_map(|state| state.labels());
                            let labels: Vec<_> = labels
                                .filter_map(|label| catalog.label_name(*label))
                                .collect();
                            Line::node(node, &labels, pairs(&properties))
                        }
                        ElementId::Relationship(id) => {
                            let Some((type_id, start, end)) = self.after.ends_ever(id)? else {
                                continue;
                            };
                            Line::relationship(
                                &names.relationship_type(type_id),
                                [start, end],
                                pairs(&properties),
                            )
                            .with_id(id.0)
                        }
                    };
                    self.put(
                        super::times::during(line, period),
                        Some(if holds { "put" } else { "delete" }),
                        out,
                    )?;
                }
            }
        }
        Ok(())
    }

    fn node(&self, names: &Names, node: NodeId, out: &mut dyn Write) -> Result<(), ExportError> {
        let Some(data) = self.after.node(node)? else {
            return Ok(());
        };
        let properties = names.properties(data.properties()?);
        let line = Line::node(node, &names.labels(&data), pairs(&properties));
        let op = self.before.node_exists(node)?.then_some("replace");
        self.put(line, op, out)
    }

    fn relationship(
        &self,
        names: &Names,
        id: RelationshipId,
        out: &mut dyn Write,
    ) -> Result<(), ExportError> {
        let Some(data) = self.after.relationship(id)? else {
            return Ok(());
        };
        let properties = names.properties(data.properties()?);
        let line = Line::relationship(
            &names.relationship_type(data.type_id()),
            [data.start(), data.end()],
            pairs(&properties),
        );
        let op = self.before.ends(id)?.map(|_| "replace");
        self.put(line.with_id(id.0), op, out)
    }

    fn put(&self, line: Line, op: Option<&str>, out: &mut dyn Write) -> Result<(), ExportError> {
        Ok(line
            .with("op", op)
            .with("time", Some(&self.time))
            .write(out)?)
    }
}

pub(super) fn pairs(properties: &[(Arc<str>, Value)]) -> impl Iterator<Item = (&Arc<str>, &Value)> {
    properties.iter().map(|(key, value)| (key, value))
}

/// A time to the microsecond.
pub(super) fn text_of(time: SystemTime) -> String {
    let instant = DateTime {
        epoch_second: time.0.div_euclid(1_000_000),
        nanosecond: (time.0.rem_euclid(1_000_000) * 1_000) as u32,
        offset_seconds: 0,
        zone: None,
    };
    instant.to_string()
}
