//! The extension point for materialised views. The engine stores none: the host program offers rewrites of a query, and the
//! rows for them.

use std::sync::Arc;
use std::time::Duration;

use retrograph_admission::CancelToken;
use retrograph_cypher::ast::Query;
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphRead};

use super::types::Type;

/// The procedure that stands for a view's rows in a rewritten query. Its description is the name of the view. Users cannot
/// call it, because only the planner of a rewritten query knows it.
pub(crate) const VIEW_SCAN: &str = "materialized.scan";

/// The materialised views of all graphs.
pub trait ViewCatalog: Send + Sync {
    /// The views of a graph, if it has any. Rewrites are cached while the same [`Arc`] is returned.
    fn of(&self, graph: &Arc<Graph>) -> Option<Arc<dyn ViewSet>>;
}

/// The views of one graph.
pub trait ViewSet: Send + Sync {
    /// The ways to answer a query from a view, the best first.
    fn rewrites(&self, query: &Query) -> Vec<Rewrite>;
}

/// A query in terms of a view.
pub struct Rewrite {
    /// The name of the view.
    pub view: Arc<str>,
    /// The variable and the type of each column of the view.
    pub columns: Vec<(Arc<str>, Type)>,
    /// The clauses that make the query's result from these variables. They may begin with `WHERE`.
    pub clauses: String,
    /// Where the rows come from.
    pub source: Box<dyn ViewSource>,
}

/// Gives the rows of a view to one rewritten query.
pub trait ViewSource: Send + Sync {
    /// Whether the view would serve a caller who reads this state. `EXPLAIN` asks this.
    fn serves(&self, graph: &Arc<Graph>, read: &GraphRead) -> bool;

    /// The rows at exactly the state that is read, or `None` if the query has to run its own plan.
    fn rows(&self, request: &RowsRequest<'_>) -> Option<ViewRows>;

    /// Counts a query that was answered from the rows.
    fn count_hit(&self, saved: Duration);
}

/// A run of a query that wants the rows of a view.
pub struct RowsRequest<'r> {
    /// The graph.
    pub graph: &'r Arc<Graph>,
    /// The caller's view of the graph, which has no uncommitted writes.
    pub read: &'r GraphRead,
    /// The names of the query's parameters, and their values.
    pub parameters: (&'r [Arc<str>], &'r [Value]),
    /// Cancelled when the query is.
    pub cancel: CancelToken,
    /// How long the query has left.
    pub timeout: Option<Duration>,
}

/// Some rows of a view, column by column. All columns have the same length.
pub type Chunk = Vec<Vec<Value>>;

/// The rows of a view at one state.
pub struct ViewRows {
    /// The rows.
    pub chunks: Vec<Arc<Chunk>>,
    /// Whether each row is to be repeated as often as its first column says.
    pub are_repeated: bool,
    /// About how long it takes to find these rows without the view.
    pub cost: Duration,
}
