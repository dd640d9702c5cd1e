//! The kinds of jobs that belong to a graph. All other kinds are registered by features.

/// A client loads data in batches.
pub const IMPORT: &str = "import";
/// A client writes a version to a file.
pub const EXPORT: &str = "export";
/// A client writes the answer of a query to a file.
pub const QUERY: &str = "query";
/// The server checks what it stores.
pub const VERIFICATION: &str = "verification";
/// The server builds an index.
pub const INDEX: &str = "index";
/// A client runs an adapter.
pub const ADAPTER: &str = "adapter";
/// The server stages and commits a large transaction.
pub const STAGING: &str = "staging";

/// The kinds that state their steps in the ledger of their graph.
pub(super) const STATED_IN_GRAPH: [&str; 5] = [EXPORT, QUERY, VERIFICATION, INDEX, ADAPTER];

/// Whether the jobs of a kind belong to a graph.
pub(super) fn is_of_graph(kind: &str) -> bool {
    kind == IMPORT || kind == STAGING || STATED_IN_GRAPH.contains(&kind)
}
