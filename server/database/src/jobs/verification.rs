//! Checking a graph while it is served, as a job: its commits up to the version at which the job began, a second of them a
//! step, and in the last step all else that it stores by then.

use std::time::{Duration, Instant};

use retrograph_engine::QueryError;
use retrograph_engine::functions::CallContext;
use retrograph_errors::chain;
use retrograph_graph::ids::Version;
use retrograph_graph::{Graph, GraphError};

use super::kinds;
use super::step::{JobState, JobStep};

/// How long commits are checked for one step.
const STEP_TIME: Duration = Duration::from_secs(1);

/// Why a step was not taken to its end.
enum Stopped {
    Graph(GraphError),
    Query(QueryError),
}

impl From<GraphError> for Stopped {
    fn from(error: GraphError) -> Self {
        Self::Graph(error)
    }
}

/// The step with which a verification begins.
pub(super) fn first(context: &CallContext<'_>, job: &str) -> JobStep {
    let version = context.read.latest().0;
    JobStep {
        subject: "store".to_owned(),
        total: Some(version),
        ..JobStep::first(kinds::VERIFICATION, job, &context.caller.actor, version)
    }
}

/// Does the work of a step.
pub(super) fn take(context: &CallContext<'_>, step: &mut JobStep) -> Result<(), QueryError> {
    let go_on = || (context.check)(0).map_err(Stopped::Query);
    match check(context.read.graph_for("a verification")?, step, &go_on) {
        Ok(()) => Ok(()),
        Err(Stopped::Query(error)) => Err(error),
        // A graph that is gone, or whose copy was replaced, has nothing wrong with it.
        Err(Stopped::Graph(error)) => {
            context.read.graph_for("a verification")?.check_in_use()?;
            (step.state, step.remark) = (JobState::Failed, Some(chain(&error)));
            Ok(())
        }
    }
}

fn check(
    graph: &Graph,
    step: &mut JobStep,
    go_on: &dyn Fn() -> Result<(), Stopped>,
) -> Result<(), Stopped> {
    if step.done == step.version {
        let found = graph.verify_all_but_commits(go_on)?;
        crate::check_openings(graph, go_on)?;
        step.state = JobState::Complete;
        step.remark = Some(format!(
            "{} commits, {} statements and {} index rows are right, and the ledger follows from them",
            step.version, found.statements, found.rows
        ));
        return Ok(());
    }
    let begun = Instant::now();
    while step.done < step.version && begun.elapsed() < STEP_TIME {
        go_on()?;
        graph.verify_commit(Version(step.done + 1))?;
        step.done += 1;
    }
    Ok(())
}
