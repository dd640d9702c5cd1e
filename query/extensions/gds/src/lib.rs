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

use std::sync::Arc;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_server::Database;

/// Gives a database the procedures `gds.*`.
pub fn attach(database: &Arc<Database>) {
    let registry = call::Registry {
        database,
        catalog: Arc::default(),
    };
    projecting::register(&registry);
    listing::register(&registry);
    properties::register(&registry);
    relationships::register(&registry);
    algorithms::all()
        .into_iter()
        .for_each(|algorithm| modes::register(&registry, algorithm));
}

fn refused(message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).into()
}
