//! Materialised views, which are maintained from the commits.
//!
//! ```cypher
//! CREATE MATERIALIZED VIEW alike AS MATCH (a:Movie)-[:HAS_TAG]->()<-[:HAS_TAG]-(b) RETURN a, b, count(*) AS tags;
//! MATCH (x:Movie)-[:HAS_TAG]->(t)<-[:HAS_TAG]-(y) WHERE x.year > 2000 RETURN x.name, y.name, count(*);
//! ```
//!
//! The definitions are records of `system`. The rows are a cache in the memory of each member, which remembers the version
//! and the instant of valid time that it is of. A query moves the rows to the state that it reads, or else runs its own plan,
//! so no answer is stale and no commit waits for a view. `docs/internals/views.md` describes the design.

mod catalog;
mod feature;
mod metrics;
mod procedures;
mod quota;
mod rewriting;
mod source;
mod storage;
mod suggestions;
mod view;
mod worker;

use std::sync::Arc;
use std::time::Duration;

use retrograph_engine::{Caller, Engine, EngineSettings, QueryError, RuntimeError};
use retrograph_extension::Registry;

pub use feature::Feature;
pub use view::Statistics;

/// The texts of the slow queries on a caller's graph that the caller may see, without their literals, and their times.
pub type SlowQueries = dyn Fn(&Caller) -> Vec<(Arc<str>, Duration)> + Send + Sync;

/// The materialised views of one database on one member.
pub struct Views {
    catalog: Arc<catalog::Catalog>,
}

impl Views {
    /// Registers the procedures `view.*`, and lets the database's queries use the views. `view.suggest` exists only with a log
    /// of slow queries.
    pub fn attach(registry: &Registry<'_>, slow: Option<Arc<SlowQueries>>) -> Self {
        let database = registry.database();
        // The background thread must not keep the database open, so upkeep has an engine of its own.
        let engine = Arc::new(Engine::new(EngineSettings {
            plan_cache_bytes_max: 8 << 20,
            ..EngineSettings::default()
        }));
        let catalog = Arc::new(catalog::Catalog::new(
            database,
            engine,
            registry.job_kind("view"),
        ));
        database.engine().use_views(catalog.clone());
        procedures::register(&catalog, registry, slow);
        Self { catalog }
    }

    /// The name of the graph, the name of the view, and the statistics of each view on this member.
    #[must_use]
    pub fn statistics(&self) -> Vec<(Arc<str>, Arc<str>, Statistics)> {
        let views = self.catalog.all().into_iter();
        views
            .map(|(graph, view)| (graph, view.name.clone(), view.statistics()))
            .collect()
    }
}

fn refused(message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).into()
}
