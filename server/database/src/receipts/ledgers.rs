//! Ledgers as others read them, by paths that begin with the id of a graph or with `system`.
//!
//! ```text
//! ID/checkpoint, ID/tile/…   the signed tree head, hashes and entries, as C2SP tlog-tiles has them
//! ID/record/SIZE             the first tree head with so many leaves or more that the ledger of `system` records
//! system/keys                the notes about keys that it records
//! ```
//!
//! Records are a line each: the number of the leaf, a space, and its data in base64.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use parking_lot::Mutex;
use retrograph_errors::chain;
use retrograph_graph::{Graph, GraphError};
use retrograph_heads::{EntryReader, Published, Response, SignedHead, TreeHead};
use retrograph_receipt::ReceiptId;

use super::answered::origin;
use super::records::Record;
use super::{ReceiptError, ledger_name};
use crate::database::Database;

/// The graph that describes the others.
const SYSTEM: &str = "system";

/// How long a tree head is given out before there is a newer one.
const FRESH: Duration = Duration::from_secs(1);

/// The tree heads signed last, by the ids of their graphs.
#[derive(Default)]
pub(super) struct Heads(Mutex<HashMap<[u8; 16], Head>>);

#[derive(Clone)]
struct Head {
    graph: Arc<Graph>,
    signed: Arc<SignedHead>,
    since: Instant,
}

/// The data of the leaves of a graph, if they are given out.
struct Entries<'g>(Option<&'g Graph>);

impl EntryReader for Entries<'_> {
    type Error = GraphError;

    fn entries(&self, first: u64, count: u16) -> Result<Option<Vec<Vec<u8>>>, GraphError> {
        self.0.map_or(Ok(None), |graph| {
            graph.leaves(first..first + u64::from(count))
        })
    }
}

fn text(status: u16, line: &str) -> Response {
    Response {
        status,
        content_type: "text/plain; charset=utf-8",
        cache_control: "no-cache",
        body: format!("{line}\n").into_bytes(),
    }
}

fn lines(records: Result<Vec<Record>, GraphError>) -> Response {
    let line = |(leaf, data): &Record| format!("{leaf} {}", STANDARD.encode(data));
    match records {
        Ok(records) if records.is_empty() => text(404, "no such thing is recorded yet"),
        Ok(records) => text(
            200,
            &records.iter().map(line).collect::<Vec<_>>().join("\n"),
        ),
        Err(error) => text(503, &chain(&error)),
    }
}

impl Database {
    /// What a published ledger has at a path, such as `<id of a graph>/checkpoint`; the list of ledgers where the path
    /// is empty. Entries are not given out: hashes say nothing.
    #[must_use]
    pub fn ledger_file(&self, path: &str) -> Response {
        self.ledger_file_for(path, &|_| false)
    }

    /// The same for somebody who may audit some graphs, by their names, and is given the entries of these.
    #[must_use]
    pub fn ledger_file_for(&self, path: &str, may_audit: &dyn Fn(&Arc<str>) -> bool) -> Response {
        if path.is_empty() {
            return text(200, &self.ledger_ids().join("\n"));
        }
        let Some((id, file)) = path.split_once('/') else {
            return text(404, "a path is the id of a graph, and a file of its ledger");
        };
        let id = match (id, file) {
            (SYSTEM, "keys") => return lines(self.recorded_keys()),
            (SYSTEM, _) => self.system.graph().identity().map(|of| of.graph),
            (id, _) => id.parse().ok().map(|ReceiptId(id)| id),
        };
        let Some(id) = id else {
            return text(404, "the path begins with no id of a graph");
        };
        if let Some(size) = file.strip_prefix("record/") {
            // Heads are recorded of graphs that are open, and this opens it.
            let name = self
                .graph_with(id)
                .and_then(|(_, graph)| ledger_name(&graph));
            let name = name.unwrap_or_else(|| origin(id, None));
            return match size.parse() {
                Ok(size) => lines(self.recorded_head(&name, size)),
                Err(_) => text(400, "a record is asked for by a number of leaves"),
            };
        }
        match self.tree_head(id, 0) {
            Ok(Some(head)) => {
                let is_shown = file.starts_with("tile/entries/")
                    && self
                        .graph_with(id)
                        .is_some_and(|(name, _)| may_audit(&name));
                let published = Published {
                    head: &head.signed,
                    tiles: head.graph.ledger().into_store(),
                    entries: Entries(is_shown.then_some(&*head.graph)),
                };
                let answer = published.get(file);
                answer.unwrap_or_else(|error| error.response())
            }
            Ok(None) => text(404, "there is no such graph"),
            Err(error) => text(503, &chain(&error)),
        }
    }

    fn ledger_ids(&self) -> Vec<String> {
        let graphs = self.graphs().unwrap_or_default().into_iter();
        let graphs = graphs.filter_map(|info| self.graph(&info.name).ok());
        let ids = graphs.filter_map(|graph| graph.identity());
        ids.map(|identity| ReceiptId(identity.graph).to_string())
            .collect()
    }

    /// A signed tree head of the ledger of a graph, over at least so many leaves, which is not much older than a second
    /// if the ledger has grown.
    fn tree_head(&self, id: [u8; 16], least: u64) -> Result<Option<Head>, ReceiptError> {
        let known = self.receipts.heads.0.lock().get(&id).cloned();
        let graph = match &known {
            Some(known) if known.since.elapsed() < FRESH && known.signed.head().size() >= least => {
                return Ok(Some(known.clone()));
            }
            Some(known) if known.graph.check_in_use().is_ok() => Arc::clone(&known.graph),
            _ => match self.graph_with(id) {
                Some((_, graph)) => graph,
                None => return Ok(None),
            },
        };
        if known.is_none() {
            let caught_up = self.catch_up(&graph);
            caught_up.map_err(|error| ReceiptError::Behind(chain(&error)))?;
        }
        let (size, root) = graph.ledger_root();
        let signed = match known.filter(|known| known.signed.head().size() == size) {
            Some(known) => known.signed,
            None => {
                let head = TreeHead::new(&origin(id, graph.ledger_incarnation()), size, root)?;
                let keys = self.receipts.keys.open(self.keys_folder()?)?;
                let key = self.signing_key()?.key;
                Arc::new(SignedHead::sign(head, &*keys, &key)?)
            }
        };
        let head = Head {
            graph,
            signed,
            since: Instant::now(),
        };
        self.receipts.heads.0.lock().insert(id, head.clone());
        Ok(Some(head))
    }

    /// A signed tree head over all that is in the ledger of a graph by now. `None` if the graph is gone.
    pub(crate) fn latest_head(
        &self,
        graph: &Arc<Graph>,
    ) -> Result<Option<Arc<SignedHead>>, ReceiptError> {
        let Some(identity) = graph.identity() else {
            return Ok(None);
        };
        let (size, _) = graph.ledger_root();
        let head = self.tree_head(identity.graph, size)?;
        Ok(head.map(|head| head.signed))
    }

    /// The graph with an id, and its name.
    pub(super) fn graph_with(&self, id: [u8; 16]) -> Option<(Arc<str>, Arc<Graph>)> {
        let system = (SYSTEM.into(), Arc::clone(self.system.graph()));
        let others = self.graphs().unwrap_or_default().into_iter();
        let others =
            others.filter_map(|info| Some((Arc::clone(&info.name), self.graph(&info.name).ok()?)));
        let mut graphs = std::iter::once(system).chain(others);
        graphs.find(|(_, graph)| {
            graph
                .identity()
                .is_some_and(|identity| identity.graph == id)
        })
    }
}
