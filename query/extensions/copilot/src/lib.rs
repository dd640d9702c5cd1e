//! Answers to questions of declared shapes, with citations.
//!
//! ```cypher
//! CALL copilot.define('director', ['who directed {Movie}'], 'MATCH (m:Movie)-[:DIRECTED_BY]->(p) WHERE m = $Movie RETURN p.name');
//! CALL copilot.ask('Who directed the enemy below?') YIELD answerable, reason, query, rows, citations;
//! ```
//!
//! No language model is involved. [`Feature`] gives a database the procedures `copilot.*`. A question goes through
//! three steps, each of which can end in "cannot answer": its names are looked up in full-text indexes, its other words are
//! compared with the declared wordings, and the declared query runs with the caller's rights and a receipt.

mod ask;
mod asker;
mod catalog;
mod check;
mod citation;
mod definition;
mod evidence;
mod known;
mod matcher;
mod metrics;
mod names;
mod paraphrase;
mod procedures;
mod statistics;
mod wording;
mod words;

use std::sync::Arc;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_extension::Fate;
use retrograph_extension::{Extension, Registry};
use retrograph_server::failed;

pub use statistics::Statistics;

/// Questions and citations.
pub struct Feature;

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        registry.record("Question", Fate::Copied { noun: "question" })?;
        Copilot::attach(registry);
        Ok(())
    }
}

/// The questions of one database on one member.
#[derive(Default)]
pub struct Copilot {
    catalog: catalog::Catalog,
    statistics: parking_lot::Mutex<Statistics>,
}

impl Copilot {
    /// Registers the procedures and the metrics.
    pub fn attach(registry: &mut Registry<'_>) -> Arc<Self> {
        let copilot = Arc::new(Self::default());
        procedures::register(&copilot, registry);
        let counted = Arc::clone(&copilot);
        registry.metrics(move |_, out| metrics::write(out, &counted.statistics()));
        copilot
    }

    /// What has been asked and checked so far.
    #[must_use]
    pub fn statistics(&self) -> Statistics {
        self.statistics.lock().clone()
    }
}

fn refused(message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).into()
}
