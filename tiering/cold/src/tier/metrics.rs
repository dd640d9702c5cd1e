//! Metrics of cold history.

use retrograph_extension::{Exposition, Kind};
use retrograph_server::ColdStatistics;

pub(crate) fn write(out: &mut Exposition, statistics: &ColdStatistics) {
    for (name, help, count) in [
        (
            "retrograph_cold_requests_total",
            "Requests that read cold files.",
            statistics.requests,
        ),
        (
            "retrograph_cold_read_bytes_total",
            "The bytes that were asked for from cold files.",
            statistics.bytes,
        ),
        (
            "retrograph_cold_read_failures_total",
            "Reads of cold files that have failed.",
            statistics.read_failures,
        ),
        (
            "retrograph_cold_move_failures_total",
            "Failed attempts to move history to cold files, or to look after these.",
            statistics.move_failures,
        ),
    ] {
        out.single(name, Kind::Counter, help, count as f64);
    }
    out.single(
        "retrograph_cold_cache_bytes",
        Kind::Gauge,
        "The memory that the cache of cold rows takes.",
        statistics.cached_bytes as f64,
    );
}
