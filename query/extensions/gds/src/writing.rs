//! Results that are written to the graph, in the caller's transaction. The rows are made in parts, so a write of any size takes little memory.

use std::cell::Cell;
use std::rc::Rc;

use retrograph_engine::QueryError;
use retrograph_engine::functions::Statement;
use retrograph_graph::GraphRead;
use retrograph_graph::ids::NodeId;
use retrograph_graph::value::{Map, NodeRef, Value, ViewNumber};

use crate::call::{Answer, Call, Row, count};
use crate::projection::Name;

/// So many elements are written by one run of the statement.
const PART_ROWS: usize = 4096;

/// Elements to write.
pub(crate) struct Writing {
    text: &'static str,
    /// The variables of the statement beside `$rows`.
    given: Map,
    /// For each element its nodes, its properties, and what it adds to the count.
    elements: Box<dyn Iterator<Item = (Vec<NodeId>, Map, usize)>>,
    view: (GraphRead, ViewNumber),
    /// The result, and the column of the count that completes it.
    result: (Row, &'static str),
}

/// Sets some properties on each of some nodes that the graph still has. The result gets a column with the number of properties.
pub(crate) fn write_nodes(
    call: &Call<'_, '_>,
    nodes: impl Iterator<Item = (NodeId, Map)> + 'static,
    result: (Row, &'static str),
) -> Answer {
    Answer::Written(Box::new(Writing {
        text: "UNWIND $rows AS row WITH row[0] AS n, row[1] AS fields SET n += fields",
        given: Map::new(),
        elements: Box::new(nodes.map(|(id, fields)| {
            let written = fields.len();
            (vec![id], fields, written)
        })),
        view: (call.context.read.clone(), call.context.number),
        result,
    }))
}

/// Creates relationships of one type. Nodes that the graph no longer has get none.
pub(crate) fn write_relationships(
    call: &Call<'_, '_>,
    relationships: impl Iterator<Item = ([NodeId; 2], Map)> + 'static,
    type_name: Name,
    row: Row,
) -> Answer {
    Answer::Written(Box::new(Writing {
        text: "UNWIND $rows AS row WITH row[0] AS a, row[1] AS b, row[2] AS fields CREATE (a)-[r:$($name)]->(b) SET r = fields",
        given: Map::from([("name".into(), Value::String(type_name))]),
        elements: Box::new(relationships.map(|(ends, fields)| (ends.to_vec(), fields, 1))),
        view: (call.context.read.clone(), call.context.number),
        result: (row, "relationshipsWritten"),
    }))
}

impl Writing {
    /// The statement, and what gives the result once the statement has run.
    pub(crate) fn into_statement(mut self) -> (Statement, impl FnOnce() -> Row) {
        let (written, (mut row, column)) =
            (Rc::new(Cell::new(0)), std::mem::take(&mut self.result));
        let (text, counted) = (self.text.to_owned(), Rc::clone(&written));
        let runs = Box::new(std::iter::from_fn(move || {
            self.next_part(&counted).transpose()
        }));
        (Statement { text, runs }, move || {
            row.push((column, count(written.get())));
            row
        })
    }

    /// The variables of the next run.
    fn next_part(&mut self, written: &Cell<usize>) -> Result<Option<Map>, QueryError> {
        let (mut rows, (read, view)) = (Vec::new(), &self.view);
        while rows.len() < PART_ROWS
            && let Some((nodes, fields, counted)) = self.elements.next()
        {
            if nodes.iter().try_fold(true, |all, id| {
                read.node_exists(*id).map(|exists| all && exists)
            })? {
                let nodes = nodes
                    .into_iter()
                    .map(|id| Value::Node(NodeRef { id, view: *view }));
                rows.push(Value::List(nodes.chain([Value::map(fields)]).collect()));
                written.set(written.get() + counted);
            }
        }
        Ok((!rows.is_empty()).then(|| {
            let mut given = self.given.clone();
            given.insert("rows".into(), Value::list(rows));
            given
        }))
    }
}
