//! Builds of indexes as jobs. A name can be given to one index after another, so that of the job has the version, too.

use retrograph_graph::build::Build;
use retrograph_graph::{CommitError, Graph, GraphError, IndexBuild};

use super::kinds;
use super::step::{JobState, JobStep, last_step};

/// In how many parts progress is told.
const PARTS: u64 = 1_000;

fn job_of(index: &IndexBuild) -> String {
    format!("{}@{}", index.name, index.created)
}

/// The job that has built the last index of a name, or else that of this name.
pub(super) fn job_named(graph: &Graph, name: &str) -> String {
    let builds = graph.all_index_builds();
    let last = builds.iter().rfind(|index| *index.name == *name);
    last.map_or_else(|| name.to_owned(), job_of)
}

/// States how far the indexes of a graph have come whose jobs have not ended. Only one thread may.
pub(crate) fn record_builds(graph: &Graph) -> Result<(), CommitError> {
    for index in graph.all_index_builds() {
        if let Some(mut step) = due(graph, &index)? {
            step.state_in(graph)?;
        }
    }
    Ok(())
}

/// The next step of the job of an index, if there is something to tell.
fn due(graph: &Graph, index: &IndexBuild) -> Result<Option<JobStep>, GraphError> {
    let job = job_of(index);
    if last_step(graph, (kinds::INDEX, &job), u32::MAX)?.is_some() {
        return Ok(None);
    }
    let state = match index.build {
        Build::Complete => JobState::Complete,
        Build::Failed { .. } => JobState::Failed,
        Build::Populating { .. } if index.is_dropped => JobState::Cancelled,
        Build::Populating { .. } => JobState::Unfinished,
    };
    let done = (index.done * PARTS as f64) as u64;
    let step = match last_step(graph, (kinds::INDEX, &job), 1)? {
        Some(last) if last.done >= done && state == JobState::Unfinished => return Ok(None),
        Some(last) => last.next(),
        // It was built before steps were stated.
        None if state != JobState::Unfinished => return Ok(None),
        None => {
            let creator = graph
                .commit_header(index.created)?
                .map(|commit| commit.actor);
            let creator = creator.unwrap_or_default();
            JobStep::first(kinds::INDEX, &job, &creator, index.created.0)
        }
    };
    Ok(Some(JobStep {
        subject: index.name.to_string(),
        done: done.max(step.done),
        total: Some(PARTS),
        state,
        remark: index.failure.clone(),
        ..step
    }))
}
