//! The steps of an erasure that one member takes. The crate `retrograph-custody` decides when, and keeps the record.
//!
//! | file | step |
//! | --- | --- |
//! | `mod.rs` | the orders, and redacting a graph |
//! | `openings.rs` | the query texts that concern a subject |
//! | `files.rs` | the files of this member, and the backup directories that it has made |

mod files;
mod openings;
mod traces;

use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::redaction::Order;
use retrograph_graph::{CommitInfo, Graph};
use serde::{Deserialize, Serialize};

pub use self::traces::Traces;
use crate::data_dir::{DataDirError, write_durably};
use crate::database::Database;
use crate::failed;
use crate::typed_records::damaged_record;

/// The file with the orders that a restore has taken over from a repository, one a line in hexadecimal.
const ORDERS_FILE: &str = "erasures";

/// Something that may still have an erased value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Remainder {
    /// What it is, and what a person has to do about it, if anything.
    pub what: String,
    /// When it is expected to go by itself, in microseconds since 1970.
    pub until: Option<i64>,
}

impl Remainder {
    /// One whose end is not known.
    pub fn new(what: impl Into<String>) -> Self {
        Self {
            what: what.into(),
            until: None,
        }
    }

    /// The same with an end.
    #[must_use]
    pub fn until(self, end: Option<SystemTime>) -> Self {
        let until = end.map(|end| end.0);
        Self { until, ..self }
    }
}

pub(crate) fn write_orders(directory: &Path, orders: &[Order]) -> Result<(), DataDirError> {
    let path = directory.join(ORDERS_FILE);
    let lines = String::from_iter(orders.iter().map(|it| hex::encode(it.encode()) + "\n"));
    match orders.is_empty() {
        true => Ok(()),
        false => write_durably(directory, &path, lines.as_bytes())
            .map_err(|error| DataDirError::io("write", &path, error)),
    }
}

fn read_orders(directory: &Path) -> Result<Vec<Order>, DataDirError> {
    let path = directory.join(ORDERS_FILE);
    let unreadable = |error| DataDirError::io("read", &path, error);
    let order = |line| {
        let order = hex::decode(line)
            .ok()
            .and_then(|it| Order::decode(&it).ok());
        order.ok_or_else(|| unreadable(ErrorKind::InvalidData.into()))
    };
    match fs::read_to_string(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        text => text.map_err(unreadable)?.lines().map(order).collect(),
    }
}

impl Database {
    /// The orders of all erasures that are carried out, with those that a restore has taken over from a repository.
    ///
    /// # Errors
    /// `system` or the data directory cannot be read.
    pub fn erasure_orders(&self) -> Result<Vec<Order>, QueryError> {
        let mut orders = read_orders(self.path()).map_err(failed)?;
        let catalog = self.system.graph().read_latest().catalog();
        if catalog.label("Erasure").is_none() {
            return Ok(orders);
        }
        let text = "MATCH (e:Erasure) WHERE e.state IN ['erased', 'final'] UNWIND e.orders AS bytes \
                    RETURN {order: bytes} ORDER BY e.erased";
        for record in self.records()?.run(text, [])? {
            let order = record.bytes("order").and_then(|it| Order::decode(&it).ok());
            orders.push(order.ok_or_else(|| damaged_record("Erasure", "orders"))?);
        }
        Ok(orders)
    }

    /// Carries an order out in a graph that this member leads, unless that is done.
    ///
    /// # Errors
    /// The graph cannot be read or written.
    pub fn redact(&self, graph: &Arc<Graph>, order: &Order) -> Result<(), QueryError> {
        if !graph.is_due(order)? {
            return Ok(());
        }
        // Nobody knows the values afterwards, so the texts that quote them are found first.
        let mut quoting = Vec::new();
        if order.extent.removes_values() {
            self.finish_stating();
            let traces = Traces::of_subjects(graph, &order.subjects)?;
            self.each_quoting(graph, &traces, &mut |statement, _| {
                quoting.push(statement.id.0);
            })?;
        }
        let by = CommitInfo {
            actor: "system".into(),
            activity: Some(format!("erasure {}", order.erasure).into()),
            ..CommitInfo::default()
        };
        Ok(graph.redact(order, quoting, &by)?)
    }

    /// The erasures that concern a copy of a graph of `source` in this database.
    fn orders_for_copy(&self, source: &Self) -> Result<Vec<Order>, QueryError> {
        let mut orders = self.erasure_orders()?;
        if !std::ptr::eq(self, source) {
            orders.extend(source.erasure_orders()?);
        }
        Ok(orders)
    }

    /// Whether a graph that is being restored has something that was erased.
    pub(crate) fn has_erased(&self, copy: &Graph, source: &Self) -> Result<bool, QueryError> {
        for order in self.orders_for_copy(source)? {
            if copy.is_due(&order)? {
                return Ok(true);
            }
        }
        Ok(!copy.outdated_files().is_empty())
    }

    /// Carries out the erasures of two databases in a new copy of a graph, before anybody can read the copy.
    pub(crate) fn repeat_erasures(
        &self,
        copy: &Arc<Graph>,
        source: &Self,
    ) -> Result<(), QueryError> {
        self.repeat(
            copy,
            &self.orders_for_copy(source)?,
            !std::ptr::eq(self, source),
        )
    }

    /// Takes over the orders of repositories, and carries them out in all graphs.
    pub(crate) fn take_over_erasures(&self, mut orders: Vec<Order>) -> Result<(), QueryError> {
        let known = read_orders(self.path()).map_err(failed)?;
        orders.retain(|order| known.iter().all(|it| it.encode() != order.encode()));
        orders.extend(known);
        write_orders(self.path(), &orders).map_err(failed)?;
        for graph in self.graphs_with_system()? {
            self.repeat(&graph, &orders, false)?;
        }
        Ok(())
    }

    fn graphs_with_system(&self) -> Result<Vec<Arc<Graph>>, QueryError> {
        let mut graphs = vec![Arc::clone(self.system.graph())];
        for info in self.graphs().map_err(failed)? {
            graphs.push(self.graph(&info.name).map_err(failed)?);
        }
        Ok(graphs)
    }

    /// Carries out the erasures of a restored database in all its graphs.
    ///
    /// # Errors
    /// A graph cannot be read or written.
    pub fn repeat_all_erasures(&self) -> Result<(), QueryError> {
        let orders = self.erasure_orders()?;
        for graph in self.graphs_with_system()? {
            self.repeat(&graph, &orders, true)?;
        }
        self.remove_unneeded_copies().map_err(failed)
    }

    fn repeat(
        &self,
        graph: &Arc<Graph>,
        orders: &[Order],
        is_restore: bool,
    ) -> Result<(), QueryError> {
        orders.iter().try_for_each(|it| self.redact(graph, it))?;
        if is_restore {
            // The upkeep goes on with the openings that cannot be examined yet.
            self.examine_openings(graph, &|| true)?;
            let group = self.group_number(graph);
            if let Some(group) = group.filter(|_| !graph.outdated_files().is_empty()) {
                let kept = self
                    .cold_tier()
                    .map_err(failed)?
                    .keep_redacted(&self.cold_holder(group, graph));
                kept.map_err(failed)?;
            }
            graph.scrub(&|| true)?;
        }
        Ok(())
    }
}
