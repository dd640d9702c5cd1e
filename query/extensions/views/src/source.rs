//! The rows of a view for one rewritten query.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use retrograph_engine::Parameters;
use retrograph_engine::materialized::{RowsRequest, ViewRows, ViewSource};
use retrograph_graph::ids::NodeId;
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphRead};

use crate::rewriting::rewrite::{Anchor, Rows};
use crate::storage::{Moment, Runner};
use crate::view::{Effort, View};
use crate::worker::Worker;

/// A cached plan holds this, so it must not keep a dropped view in memory.
pub(crate) struct Source {
    pub view: Weak<View>,
    pub worker: Arc<Worker>,
    pub rows: Rows,
    pub anchor: Option<Anchor>,
    pub needs_all: bool,
}

impl ViewSource for Source {
    fn serves(&self, graph: &Arc<Graph>, read: &GraphRead) -> bool {
        self.view
            .upgrade()
            .is_some_and(|view| !view.is_set_aside() && view.is_shown(graph, read))
    }

    fn rows(&self, request: &RowsRequest<'_>) -> Option<ViewRows> {
        let RowsRequest { graph, read, .. } = *request;
        let view = self
            .view
            .upgrade()
            .filter(|view| view.is_shown(graph, read))?;
        let moment = Moment::of(read)?;
        let runner = Runner {
            engine: &self.worker.engine,
            graph,
            actor: None,
            cancel: request.cancel.clone(),
            // The other half is left for the query's own plan.
            deadline: request.timeout.map(|timeout| Instant::now() + timeout / 2),
            memory_bytes_max: view.quota.working_bytes(),
            tickets: view.quota.tickets.clone(),
        };
        let effort = if self.needs_all && !read.is_dated() {
            Effort::Build
        } else {
            Effort::FewChanges
        };
        if !view.is_set_aside()
            && let Some(mut stored) = view.lock(&runner, effort)
            // Whoever held the lock may have set it aside.
            && !view.is_set_aside()
            && matches!(view.bring(&mut stored, &runner, &moment, effort), Ok(true))
        {
            let stored = stored.as_ref()?;
            // The owner's query finds the nodes, so for others their number would tell of hidden properties.
            let anchor = self
                .anchor
                .as_ref()
                .filter(|_| stored.has_index() && !read.is_restricted());
            let candidates = |anchor: &Anchor| {
                read.estimate_nodes(
                    anchor
                        .label
                        .as_ref()
                        .and_then(|label| read.catalog().label(label)),
                )
            };
            let anchor = anchor
                .filter(|anchor| anchor.is_lookup || candidates(anchor) <= stored.rows() as u64);
            let anchored = anchor.and_then(|anchor| {
                Some((anchor.column, nodes_of(anchor, &runner, &moment, request)?))
            });
            return stored.select(
                self.rows,
                anchored.as_ref().map(|(column, nodes)| (*column, nodes)),
            );
        }
        if !read.is_dated() && !view.is_resting() {
            self.worker.refresh(&view, graph);
        }
        None
    }

    fn count_hit(&self, saved: Duration) {
        if let Some(view) = self.view.upgrade() {
            view.count_hit(saved);
        }
    }
}

fn nodes_of(
    anchor: &Anchor,
    runner: &Runner<'_>,
    moment: &Moment,
    request: &RowsRequest<'_>,
) -> Option<BTreeSet<NodeId>> {
    let (names, values) = request.parameters;
    let parameters: Parameters = names
        .iter()
        .map(ToString::to_string)
        .zip(values.iter().cloned())
        .collect();
    let mut nodes = BTreeSet::new();
    let found = runner.run(moment, &anchor.text, &parameters, &mut |row| {
        if let [Value::Node(node)] = row {
            nodes.insert(node.id);
        }
        Ok(())
    });
    found.ok().map(|()| nodes)
}
