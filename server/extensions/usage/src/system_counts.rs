//! The figures that `system` has records of: appeals, overrides, privacy spending and runs of PSI.

use retrograph_engine::QueryError;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_server::Database;

use crate::meter::Hours;
use crate::{Figures, hour_of};

/// A statement that binds `tenant`, `time` and `amount` for each event, and the figure that the amounts add up to.
type Source = (&'static str, fn(&mut Figures) -> &mut u64);

const SOURCES: [Source; 5] = [
    (
        "MATCH (a:Approval) WHERE a.kind ENDS WITH 'appeal' MATCH (u:User {id: a.requester}) WITH u.tenant AS tenant, a.requested AS time, 1 AS amount",
        |figures| &mut figures.appeals,
    ),
    (
        "MATCH (a:PrivacyAllowance) WITH a.tenant AS tenant, a.time AS time, 1 AS amount",
        |figures| &mut figures.overrides,
    ),
    (
        "FOR SYSTEM_TIME ALL MATCH (t:Tenant) WHERE t.capUntil IS NOT NULL WITH t.name AS tenant, t.capUntil AS until, min(system_from(t)) AS set \
         WITH tenant, set.epochMillis * 1000 AS time, 1 AS amount",
        |figures| &mut figures.overrides,
    ),
    (
        "MATCH (s:PrivacySpend) WITH s.tenant AS tenant, s.time AS time, s.epsilon AS amount",
        |figures| &mut figures.microepsilon,
    ),
    (
        "MATCH (r:PsiRun) WITH r.tenant AS tenant, r.started AS time, 1 AS amount",
        |figures| &mut figures.psi_runs,
    ),
];

/// The figures of the hours from one on.
pub(crate) fn since(database: &Database, hour: i64) -> Result<Hours, QueryError> {
    let (records, mut hours) = (database.records()?, Hours::new());
    for (events, figure) in SOURCES {
        let text = format!(
            "{events} WHERE time >= $from RETURN {{tenant: tenant, time: time, amount: amount}}"
        );
        for event in records.run(&text, [("from", Value::Int(hour))])? {
            let tenants = hours
                .entry(hour_of(event.time("time").unwrap_or(SystemTime(hour))))
                .or_default();
            *figure(tenants.entry(event.text("tenant")).or_default()) += event.count("amount");
        }
    }
    Ok(hours)
}
