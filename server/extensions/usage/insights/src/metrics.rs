//! The metrics by which alerts are joined with their causes.

use retrograph_extension::{Exposition, Kind};
use retrograph_server::Database;

use crate::Causes;

pub(crate) fn write(out: &mut Exposition, database: &Database, causes: &Causes) {
    // A store that cannot be read has metrics of its own.
    let Ok(present) = causes.present(database) else {
        return;
    };
    let mut family = out.family(
        "retrograph_jobs_running",
        Kind::Gauge,
        "Jobs that run on a graph, by their kind.",
    );
    for ([kind, graph, tenant], count) in &present.jobs {
        family.sample(
            "",
            &[("kind", kind), ("graph", graph), ("tenant", tenant)],
            *count as f64,
        );
    }
    let (version, time) = present.policy;
    let help = "The version of the graph system that last changed a role, grant, policy, limit, budget or flag.";
    out.single(
        "retrograph_policy_version",
        Kind::Gauge,
        help,
        version.0 as f64,
    );
    out.single(
        "retrograph_policy_change_time_seconds",
        Kind::Gauge,
        "When that was, in seconds since 1970.",
        time.0 as f64 / 1e6,
    );
}
