//! The procedures of Neo4j's Graph Data Science library (GDS), on the algorithms of `retrograph-algorithms`.
//!
//! ```cypher
//! CALL gds.graph.project('people', 'Person', {KNOWS: {orientation: 'UNDIRECTED'}});
//! CALL gds.pageRank.stream('people') YIELD nodeId, score RETURN gds.util.asNode(nodeId).name, score;
//! ```
//!
//! A *projection* is a copy of a part of the state that its query reads. It belongs to one user on one member, and counts against
//! that user's memory until it is dropped. `docs/reference/gds.md` lists the differences from GDS.

mod algorithms;
mod call;
mod catalog;
mod config;
mod distribution;
mod listing;
mod modes;
mod projecting;
mod projection;
mod properties;
mod relationships;
mod selection;
mod writing;

use std::sync::Arc;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_extension::{Extension, Registry};

/// The procedures `gds.*`.
pub struct Feature;

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        let registry = call::Registry {
            host: registry,
            catalog: Arc::default(),
        };
        projecting::register(&registry);
        listing::register(&registry);
        properties::register(&registry);
        relationships::register(&registry);
        for algorithm in algorithms::all() {
            modes::register(&registry, algorithm);
        }
        Ok(())
    }
}

fn refused(message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).into()
}
