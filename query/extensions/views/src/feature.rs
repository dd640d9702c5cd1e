//! Joins the views to a database, and to the memory budget and the log of slow queries of its server.

use std::sync::Arc;

use retrograph_admission::{Admission, Requester, SlowLog, Ticket};
use retrograph_engine::{QueryError, Tickets};
use retrograph_extension::Fate;
use retrograph_extension::{Extension, Registry};

use crate::{SlowQueries, Views, metrics};

/// Materialised views.
pub struct Feature;

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        registry.record("View", Fate::Copied { noun: "view" })?;
        let server = registry.server();
        let views = Views::attach(registry, server.map(|it| slow_texts(&it.slow_queries)));
        if let Some(server) = server {
            let upkeep = Arc::new(Upkeep(Arc::clone(&server.admission)));
            views.catalog.tickets.get_or_init(|| upkeep);
        }
        registry.metrics(move |_, out| metrics::write(out, &views));
        Ok(())
    }
}

/// The slow queries from which views are suggested.
fn slow_texts(log: &Arc<SlowLog>) -> Arc<SlowQueries> {
    let log = Arc::clone(log);
    Arc::new(move |caller| {
        let records = log.latest(|query| {
            query.is_shown_to(&caller.user, caller.is_confined)
                && *query.database == *caller.origin.database()
        });
        let timed = records
            .into_iter()
            .map(|query| (query.text, query.time.saturating_sub(query.waited)));
        timed.collect()
    })
}

/// The builds of views. They count against the memory of all queries. They take no turn, because the query that waits for a
/// build may hold the last one.
#[derive(Debug)]
struct Upkeep(Arc<Admission>);

impl Tickets for Upkeep {
    fn ticket(&self) -> Result<Arc<Ticket>, QueryError> {
        let name = Arc::<str>::from("(views)");
        let requester = Requester {
            tenant: Arc::clone(&name),
            quota: Arc::clone(&name),
            user: name,
            tenant_limits: Arc::default(),
            user_limits: Arc::default(),
        };
        Ok(Ticket::new(&self.0, requester))
    }

    fn runs_at_once(&self, _: &str) -> bool {
        true
    }

    fn takes_turns(&self) -> bool {
        false
    }
}
