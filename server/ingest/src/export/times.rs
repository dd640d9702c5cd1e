//! What held when in the world, as a view knows it.
//!
//! The first line of an element makes it for the whole stretch from when it first held until it last did. Those behind
//! it say where it was otherwise (`replace`), and where it was not (`delete`). A relationship holds only while its nodes
//! do, so every element says when, whether that was stated or not.

use std::io::Write;

use retrograph_graph::ids::{ElementId, SystemTime, Version};
use retrograph_graph::{GraphRead, Holding, Period};

use super::history::{pairs, text_of};
use super::{ExportError, ExportReport, Line, Names, SchemaPart, write_schema};

/// The first instant of the year 1: what holds since ever is said to hold since then.
const FIRST_INSTANT: SystemTime = SystemTime(-62_135_596_800_000_000);

/// Writes a graph with all that held in the world at any time, as JSON Lines.
///
/// # Errors
/// If it cannot be read or written.
pub fn export_times(read: &GraphRead, out: &mut dyn Write) -> Result<ExportReport, ExportError> {
    let names = Names::of(read)?;
    let mut report = ExportReport::default();
    report.schema += write_schema(read, SchemaPart::Personal, None, out)?;
    for node in read.nodes_since(Version(0), None)? {
        let is_written = write(read, node.into(), out, |held| {
            let labels = held.labels.iter();
            let labels = labels.filter_map(|label| read.catalog().label_name(*label));
            let properties = names.properties(held.properties.clone());
            Line::node(node, &labels.collect::<Vec<_>>(), pairs(&properties))
        })?;
        report.nodes += u64::from(is_written);
    }
    for relationship in read.relationships_since(Version(0))? {
        let Some((type_id, start, end)) = read.ends_ever(relationship)? else {
            continue;
        };
        let type_name = names.relationship_type(type_id);
        let is_written = write(read, relationship.into(), out, |held| {
            let properties = names.properties(held.properties.clone());
            Line::relationship(&type_name, [start, end], pairs(&properties)).with_id(relationship.0)
        })?;
        report.relationships += u64::from(is_written);
    }
    report.schema += write_schema(read, SchemaPart::Rest, None, out)?;
    out.flush()?;
    Ok(report)
}

/// A line that holds for a period.
pub(super) fn during(line: Line, period: Period) -> Line {
    line.with("valid_from", Some(text_of(period.from.max(FIRST_INSTANT))))
        .with("valid_to", period.to.map(text_of))
}

/// Writes the lines of an element; false if it never held.
fn write(
    read: &GraphRead,
    element: ElementId,
    out: &mut dyn Write,
    line: impl Fn(&Holding) -> Line,
) -> Result<bool, ExportError> {
    let holdings = read.holdings(element, Period::ALWAYS)?;
    let [first, others @ ..] = &holdings[..] else {
        return Ok(false);
    };
    let mut put = |line: Line, op: Option<&str>, period: Period| {
        during(line.with("op", op), period).write(out)
    };
    let whole = Period {
        from: first.period.from,
        to: holdings.last().and_then(|last| last.period.to),
    };
    put(line(first), None, whole)?;
    for (before, held) in holdings.iter().zip(others) {
        if let Some(ended) = before.period.to.filter(|ended| *ended < held.period.from) {
            let gap = Period {
                from: ended,
                to: Some(held.period.from),
            };
            put(line(before), Some("delete"), gap)?;
        }
        put(line(held), Some("replace"), held.period)?;
    }
    Ok(true)
}
