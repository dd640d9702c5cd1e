//! What a server counts, and how it tells that to Prometheus.
//!
//! Requests are counted where they end ([`Requests`]), by atomics. Everything else is read from where it
//! is when somebody asks: what nobody asks for costs nothing. No label holds what a user wrote, but for the
//! names of graphs and tenants.

mod members;
mod requests;
mod tenants;

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;

pub use requests::{End, Register, Requests};
use retrograph_cluster::{Cluster, troubles};
use retrograph_extension::Host;
pub use retrograph_runtime::metrics::CONTENT_TYPE;
use retrograph_runtime::metrics::{Exposition, Kind};
use retrograph_server::{Database, GraphStatistics};
pub use tenants::Tenants;

use crate::admission::AdmissionController;
use crate::traces::Traces;

/// What a server counts.
pub struct Metrics {
    /// Requests, by what they ask for.
    pub requests: Register,
    /// Logins that failed.
    pub failed_logins: AtomicU64,
    started: SystemTime,
}

/// What a server has open.
#[derive(Clone, Copy, Debug)]
pub struct Open {
    /// Connections, and how many there may be.
    pub connections: (usize, usize),
    /// Workers, and how many there may be.
    pub workers: (usize, usize),
}

impl Metrics {
    /// Nothing counted yet.
    pub fn new() -> Self {
        Self {
            requests: Register::default(),
            failed_logins: AtomicU64::new(0),
            started: SystemTime::now(),
        }
    }

    /// All there is to tell now.
    pub fn scrape(
        &self,
        database: &Database,
        host: &Host,
        turns: &AdmissionController,
        traces: &Traces,
        cluster: Option<&Cluster>,
        open: Open,
    ) -> String {
        let mut out = Exposition::default();
        self.write_process(&mut out);
        self.requests.write(&mut out);
        out.single(
            "retrograph_failed_logins_total",
            Kind::Counter,
            "Logins that failed.",
            self.failed_logins.load(Ordering::Relaxed) as f64,
        );
        out.single(
"retrograph_residency_refusals_total",
Kind::Counter,
"Requests that were refused because they would have placed or read a graph outside of its regions.",
database.residency_refusals() as f64,
);
        write_open(&mut out, database, open);
        write_queries(&mut out, turns);
        write_traces(&mut out, traces);
        write_engine(&mut out, database);
        write_storage(&mut out, database);
        let help = "The rounds of a background task that have failed.";
        let mut family = out.family("retrograph_task_failures_total", Kind::Counter, help);
        for (task, failures) in database.tasks().failures() {
            family.sample("", &[("task", task)], failures as f64);
        }
        host.write_metrics(database, &mut out);
        if let Some(cluster) = cluster {
            members::write(&mut out, cluster);
        }
        out.finish()
    }

    fn write_process(&self, out: &mut Exposition) {
        let mut family = out.family(
            "retrograph_build_info",
            Kind::Gauge,
            "Always 1; the version is a label.",
        );
        family.sample("", &[("version", env!("CARGO_PKG_VERSION"))], 1.0);
        let started = self.started.duration_since(SystemTime::UNIX_EPOCH);
        out.single(
            "retrograph_start_time_seconds",
            Kind::Gauge,
            "When the server started, in seconds since 1970.",
            started.map_or(0.0, |time| time.as_secs_f64()),
        );
        if let Some(bytes) = resident_bytes() {
            out.single(
                "retrograph_resident_memory_bytes",
                Kind::Gauge,
                "The memory that the process holds, as the system counts it.",
                bytes as f64,
            );
        }
    }
}

/// The memory of this process, where the system tells it as Linux does.
fn resident_bytes() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kibibytes: u64 = line.trim().strip_suffix(" kB")?.trim().parse().ok()?;
    Some(kibibytes << 10)
}

fn write_open(out: &mut Exposition, database: &Database, open: Open) {
    for (name, help, value) in [
        (
            "retrograph_connections",
            "Open connections.",
            open.connections.0,
        ),
        (
            "retrograph_connections_max",
            "Connections there may be.",
            open.connections.1,
        ),
        (
            "retrograph_workers",
            "Threads that queries and transactions hold.",
            open.workers.0,
        ),
        (
            "retrograph_workers_max",
            "Such threads there may be.",
            open.workers.1,
        ),
        (
            "retrograph_transactions",
            "Transactions that are open or running.",
            database.engine().open_transactions(),
        ),
    ] {
        out.single(name, Kind::Gauge, help, value as f64);
    }
}

/// What queries do and take, together and by tenant.
fn write_queries(out: &mut Exposition, turns: &AdmissionController) {
    let admission = &turns.admission;
    let (running, waiting) = admission.load();
    let memory = admission.memory();
    for (name, help, value) in [
        (
            "retrograph_queries_running",
            "Queries that run.",
            u64::from(running),
        ),
        (
            "retrograph_queries_waiting",
            "Queries that wait for their turn.",
            waiting as u64,
        ),
        (
            "retrograph_query_memory_bytes",
            "Memory that queries hold.",
            memory.bytes() as u64,
        ),
        (
            "retrograph_query_memory_bytes_max",
            "Memory that queries may hold.",
            memory.bytes_max() as u64,
        ),
    ] {
        out.single(name, Kind::Gauge, help, value as f64);
    }
    out.single(
        "retrograph_query_memory_refused_total",
        Kind::Counter,
        "Queries that failed as there was no memory left for them.",
        turns.starved.load(Ordering::Relaxed) as f64,
    );
    turns
        .tenants
        .write(out, &admission.loads(), &admission.fairness());
}

fn write_traces(out: &mut Exposition, traces: &Traces) {
    let told = traces.told();
    let mut family = out.family(
        "retrograph_trace_spans_total",
        Kind::Counter,
        "Spans that were sent to the collector, by whether it took them.",
    );
    for (end, count) in [("sent", told.sent), ("lost", told.lost)] {
        family.sample("", &[("end", end)], count as f64);
    }
}

fn write_engine(out: &mut Exposition, database: &Database) {
    let plans = database.engine().plan_statistics();
    out.single(
        "retrograph_plan_lookups_total",
        Kind::Counter,
        "How often the plan of a statement was asked for.",
        plans.lookups as f64,
    );
    out.single(
        "retrograph_plan_compilations_total",
        Kind::Counter,
        "How often it had to be made.",
        plans.compiled as f64,
    );
    out.single(
        "retrograph_plan_cache_bytes",
        Kind::Gauge,
        "What the plans take that are kept.",
        plans.bytes as f64,
    );
    out.single(
        "retrograph_cores_lent_total",
        Kind::Counter,
        "How often a free core was lent to a long scan.",
        database.engine().cores_lent() as f64,
    );
    let past = database.engine().past_answer_statistics();
    out.single(
        "retrograph_past_answer_hits_total",
        Kind::Counter,
        "How often an answer about the past was known.",
        past.hits as f64,
    );
    out.single(
        "retrograph_past_answer_saved_seconds_total",
        Kind::Counter,
        "How long these answers took the first time.",
        past.saved.as_secs_f64(),
    );
    out.single(
        "retrograph_past_answer_cache_bytes",
        Kind::Gauge,
        "What the answers about the past take that are kept.",
        past.bytes as f64,
    );
}

fn write_storage(out: &mut Exposition, database: &Database) {
    let statistics = database.statistics();
    let log = statistics.log;
    for (name, help, value) in [
        (
            "retrograph_log_entries_total",
            "Entries written to the log.",
            log.entries as f64,
        ),
        (
            "retrograph_log_fsyncs_total",
            "Writes of the log with an fsync.",
            log.synced_rounds as f64,
        ),
        (
            "retrograph_log_fsync_seconds_total",
            "How long these took, all together.",
            log.synced_micros as f64 / 1e6,
        ),
        (
            "retrograph_staged_transactions_total",
            "Transactions that this server has sent ahead of their commit.",
            database.staging().sent() as f64,
        ),
    ] {
        out.single(name, Kind::Counter, help, value);
    }
    let spilled = database.staging().space().bytes() as f64;
    out.single(
        "retrograph_spill_bytes",
        Kind::Gauge,
        "Temporary files of queries and staged transactions.",
        spilled,
    );
    for (name, help, value) in [
        (
            "retrograph_block_cache_bytes",
            "Blocks of rows in memory.",
            statistics.block_cache_bytes,
        ),
        (
            "retrograph_write_buffer_bytes",
            "Memory for rows that are not in files yet.",
            statistics.write_buffer_bytes,
        ),
    ] {
        out.single(name, Kind::Gauge, help, value as f64);
    }
    let is_usable = database.signing_key().is_ok_and(|key| key.locked.is_none());
    out.single(
        "retrograph_signing_key_locked",
        Kind::Gauge,
        "1 if the signing key cannot be used, so that there are no receipts and no tree heads; the log says why.",
        if is_usable { 0.0 } else { 1.0 },
    );
    let troubles = troubles(database);
    out.single(
        "retrograph_ready",
        Kind::Gauge,
        "1 if the server can serve, else 0; /health/ready says why not.",
        if troubles.is_empty() { 1.0 } else { 0.0 },
    );
    let graphs = &statistics.graphs;
    let mut of_graphs = |name: &'static str, help, value: fn(&GraphStatistics) -> Option<u64>| {
        let kind = match name.ends_with("_errors") {
            true => Kind::Counter,
            false => Kind::Gauge,
        };
        let mut family = out.family(name, kind, help);
        for graph in graphs {
            if let Some(value) = value(graph) {
                family.sample("", &[("graph", &*graph.name)], value as f64);
            }
        }
    };
    of_graphs(
        "retrograph_graph_version",
        "The latest version of the graph.",
        |graph| Some(graph.version.0),
    );
    of_graphs(
        "retrograph_graph_unapplied_entries",
        "Entries of its log that are not applied yet.",
        |graph| Some(graph.unapplied_entries),
    );
    of_graphs(
        "retrograph_graph_unflushed_bytes",
        "Bytes of its log that a restart would replay.",
        |graph| Some(graph.unflushed_bytes),
    );
    of_graphs(
        "retrograph_graph_image_bytes",
        "What its read images take.",
        |graph| Some(graph.page_cache.bytes as u64),
    );
    of_graphs(
        "retrograph_graph_image_spilled_bytes",
        "What those take on disk for which there is no memory.",
        |graph| Some(graph.page_cache.spilled_bytes),
    );
    of_graphs(
        "retrograph_store_memtable_bytes",
        "Rows in memory.",
        |graph| graph.store.map(|store| store.memtable_bytes),
    );
    of_graphs("retrograph_store_file_bytes", "Files of rows.", |graph| {
        graph.store.map(|store| store.file_bytes)
    });
    of_graphs(
        "retrograph_store_rows",
        "About how many rows there are.",
        |graph| graph.store.map(|store| store.rows),
    );
    of_graphs(
        "retrograph_store_pending_compaction_bytes",
        "About how many bytes compactions have still to rewrite.",
        |graph| graph.store.map(|store| store.pending_compaction_bytes),
    );
    of_graphs(
        "retrograph_store_running_compactions",
        "Compactions that are running.",
        |graph| graph.store.map(|store| store.running_compactions),
    );
    of_graphs(
        "retrograph_store_background_errors",
        "Errors of the store in the background since the graph was opened, such as of a full disk.",
        |graph| graph.store.map(|store| store.background_errors),
    );
}
