//! An example of a feature. A census counts the changes in the whole history of a graph, and keeps the result.
//!
//! `CONTRIBUTING.md` walks through this file, and `server/net/tests/extensions.rs` runs it in a server.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError, RuntimeError};
use retrograph_errors::chain;
use retrograph_extension::{
    Call, Extension, GraphChange, JobKind, JobStart, Kind, Registry, RunningJob, Signature,
    UnderPolicy, record,
};
use retrograph_extension::{Fate, SystemRecord as _};
use retrograph_graph::ids::Version;
use retrograph_graph::{CommitInfo, Graph};
use retrograph_server::Field;

record! {
    /// The latest census of a graph.
    struct Census: "Census" {
        /// The group identifies the graph even after a rename.
        "group" => group: u64,
        "version" => version: Version,
        "changes" => changes: u64,
    }
}

/// The procedure `census.take`.
pub struct Feature;

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        registry.record(Census::LABEL, Fate::Stays)?;
        registry.objection(|records, group, change| {
            let is_counted = !records
                .find::<Census>(&[("group", group.to_value())])?
                .is_empty();
            Ok((is_counted && change == GraphChange::Drop).then(|| "a census".to_owned()))
        });

        let taken = Arc::new(AtomicU64::new(0));
        let (jobs, counted) = (registry.job_kind("census"), Arc::clone(&taken));
        let signature = Signature::new(
            Needs::ADMINISTER,
            "census.take",
            "Counts the changes in the history of a `graph`.",
        )
        .takes("graph", Type::String)
        .gives("changes", Type::Integer);
        registry.procedure(signature, UnderPolicy::Refused("a census"), move |call| {
            let census = take(&call, &jobs)?;
            counted.fetch_add(1, Ordering::Relaxed);
            Ok(vec![vec![census.changes.to_value()]])
        });

        registry.metrics(move |_, out| {
            let (name, help) = (
                "retrograph_censuses_total",
                "The censuses that this member has taken.",
            );
            out.single(
                name,
                Kind::Counter,
                help,
                taken.load(Ordering::Relaxed) as f64,
            );
        });
        Ok(())
    }
}

fn take(call: &Call<'_, '_>, jobs: &JobKind) -> Result<Census, QueryError> {
    let (database, caller, name) = (call.database, call.context.caller, call.arguments.text(0)?);
    let refused = |error| RuntimeError::argument(chain(&error));
    let graph = database.graph(&name).map_err(refused)?;
    let (group, version) = (
        database.group_named(&name).map_err(refused)?.0,
        graph.latest(),
    );
    let job = jobs.begin(JobStart {
        graph: Some(&name),
        subject: &format!("version {}", version.0),
        actor: Some(&caller.actor),
        // This token is also cancelled when the statement is terminated.
        cancel: (call.context.ending)().cancel.unwrap_or_default(),
        is_routine: false,
    });
    let by = CommitInfo {
        actor: Arc::clone(&caller.actor),
        activity: Some(format!("take a census of graph `{name}`").into()),
        ..CommitInfo::default()
    };
    let taken = count_changes(&graph, version, &job).and_then(|changes| {
        let census = Census {
            group,
            version,
            changes,
        };
        database.change_records(&by, |records| {
            records.save(&[("group", group.to_value())], &census)
        })?;
        Ok(census)
    });
    job.end(taken.as_ref().map(|_| "the census is stored"));
    taken
}

fn count_changes(graph: &Graph, latest: Version, job: &RunningJob) -> Result<u64, QueryError> {
    job.counter().expect(latest.0);
    let mut changes = 0;
    for version in (1..=latest.0).map(Version) {
        if job.cancel_token().is_cancelled() {
            return Err(QueryError::Cancelled);
        }
        changes += graph
            .commit_header(version)?
            .map_or(0, |commit| commit.effect_count);
        job.counter().advance(1);
    }
    Ok(changes)
}
