//! The algorithms, each with its settings and columns as GDS names them. [`modes`](crate::modes) makes procedures of them.

mod centrality;
mod community;
mod paths;
mod similarity;

use retrograph_engine::QueryError;
use retrograph_engine::functions::{CallContext, Guard};
use retrograph_engine::types::Type;
use retrograph_graph::value::Value;

use crate::config::Config;
use crate::modes::Mode;
use crate::projection::Name;
use crate::selection::Selection;

pub(crate) struct Algorithm {
    /// What stands between `gds.` and the mode.
    pub name: &'static str,
    pub description: &'static str,
    /// The columns of `stream`, and those of its own that the other modes have.
    pub streamed: Vec<(&'static str, Type)>,
    pub summary: Vec<(&'static str, Type)>,
    /// Present if it finds relationships. It holds the name of their property, unless the caller names that.
    pub links: Option<Option<&'static str>>,
    /// Its working memory for each node.
    pub bytes: usize,
    pub run: fn(&mut Run<'_, '_>) -> Result<Outcome, QueryError>,
}

pub(crate) struct Run<'r, 'c> {
    pub selection: &'r Selection,
    pub config: &'r Config<'r>,
    pub watcher: &'r mut Guard<'c>,
    pub context: &'r CallContext<'c>,
    pub mode: Mode,
}

pub(crate) struct Outcome {
    pub found: Found,
    /// In the order of [`Algorithm::summary`].
    pub summary: Vec<Value>,
}

pub(crate) enum Found {
    /// For each node its result, unless the settings leave the node out.
    Nodes(Vec<Option<OfNode>>),
    Links(Vec<Link>),
}

pub(crate) struct OfNode {
    /// What `mutate` and `write` store.
    pub stored: Value,
    /// The columns of `stream` after the id, if they are other than that.
    pub streamed: Option<Box<[Value; 2]>>,
}

/// A relationship that an algorithm has found.
pub(crate) struct Link {
    pub ends: [u32; 2],
    pub value: f64,
    /// Its row in `stream`, and its further properties in `write`.
    pub row: Vec<Value>,
    pub written: Vec<(&'static str, Value)>,
}

impl OfNode {
    pub fn into_row(self, id: Value) -> Vec<Value> {
        match self.streamed {
            Some(columns) => [id].into_iter().chain(*columns).collect(),
            None => vec![id, self.stored],
        }
    }
}

impl Link {
    pub fn bytes(&self) -> usize {
        let values = self
            .row
            .iter()
            .chain(self.written.iter().map(|(_, value)| value));
        size_of::<Self>()
            + values
                .map(|value| size_of::<Value>() + value.heap_bytes())
                .sum::<usize>()
    }
}

impl Found {
    fn of(values: impl IntoIterator<Item = Value>) -> Self {
        Self::Nodes(
            values
                .into_iter()
                .map(|stored| {
                    Some(OfNode {
                        stored,
                        streamed: None,
                    })
                })
                .collect(),
        )
    }
}

impl Run<'_, '_> {
    fn weight(&self) -> Result<Option<Name>, QueryError> {
        self.config.text("relationshipWeightProperty")
    }

    /// Refuses a wrong setting before the work begins. All others have to have been read.
    fn begin(&mut self) -> Result<(), QueryError> {
        self.config.finish()?;
        self.watcher
            .keep(self.selection.places.len() * size_of::<Option<OfNode>>())
    }
}

pub(crate) fn all() -> Vec<Algorithm> {
    [
        centrality::all(),
        community::all(),
        vec![similarity::algorithm()],
        paths::all(),
    ]
    .into_iter()
    .flatten()
    .collect()
}
