//! The metrics by which alerts are joined with their causes, and those of the sampler of receipts.

use retrograph_insights::Causes;
use retrograph_server::Database;
use retrograph_usage::{Sampled, Sampler};

use super::exposition::{Exposition, Kind};

pub(super) fn write(out: &mut Exposition, database: &Database, causes: &Causes, sampler: &Sampler) {
    let help = "Receipts that were verified and replayed in the background, by what came of them.";
    let mut family = out.family("retrograph_sampled_receipts_total", Kind::Counter, help);
    for (end, name) in Sampled::ALL {
        family.sample("", &[("end", name)], sampler.count(end) as f64);
    }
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
