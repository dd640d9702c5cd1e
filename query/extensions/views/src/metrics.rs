//! The metrics of materialised views.

use retrograph_extension::{Exposition, Kind};

use crate::{Statistics, Views};

pub(crate) fn write(out: &mut Exposition, views: &Views) {
    let all = views.statistics();
    let mut write = |name, kind, help, value: fn(&Statistics) -> f64| {
        let mut family = out.family(name, kind, help);
        for (graph, view, statistics) in &all {
            family.sample("", &[("graph", graph), ("view", view)], value(statistics));
        }
    };
    write(
        "retrograph_view_hits_total",
        Kind::Counter,
        "Queries that a materialised view answered.",
        |it| it.hits as f64,
    );
    write(
        "retrograph_view_saved_seconds_total",
        Kind::Counter,
        "An estimate of the time that a materialised view saved.",
        |it| it.saved.as_secs_f64(),
    );
    write(
        "retrograph_view_builds_total",
        Kind::Counter,
        "How often a materialised view was computed from the whole graph.",
        |it| it.builds as f64,
    );
    write(
        "retrograph_view_bytes",
        Kind::Gauge,
        "The memory of a materialised view.",
        |it| it.bytes as f64,
    );
    write(
        "retrograph_view_set_aside",
        Kind::Gauge,
        "1 if a materialised view is set aside, and otherwise 0.",
        |it| f64::from(it.reason.is_some()),
    );
}
