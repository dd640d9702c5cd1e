//! Moves of graphs as jobs. A move is complete when the graph's voters are the members that are to hold it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use retrograph_engine::RuntimeError;
use retrograph_errors::chain;
use retrograph_graph::CommitInfo;
use retrograph_raft::MemberId;
use retrograph_runtime::{Schedule, Task};
use retrograph_server::{DurableJob, JobState, JobStep};

use crate::guards::listed;
use crate::{Cluster, PERIOD};

const KIND: &str = "move";

/// Some members for each graph.
type Placement = BTreeMap<Arc<str>, BTreeSet<MemberId>>;

/// The last step of a move, and the present name of its graph unless that was dropped.
type Move = (JobStep, Option<Arc<str>>);

/// Registers the kind, and starts the task that follows the moves on the leader of the cluster.
pub(crate) fn start(cluster: &Cluster) -> io::Result<Task> {
    let cancelling = cluster.this.clone();
    let cancel = Arc::new(move |_: &_, job: &JobStep, by: CommitInfo| {
        let cancelled = || {
            let cluster = cancelling.upgrade().ok_or("this member is stopping")?;
            let graph = cluster.moved_graph(job)?.ok_or("the graph was dropped")?;
            cluster.cancel_move(&graph, &by.actor)
        };
        Ok(cancelled().map_err(RuntimeError::argument)?)
    });
    cluster.database.durable_job_kind(KIND, cancel);
    let schedule = Schedule::every("moves", PERIOD)
        .left_after(Duration::from_secs(2))
        .warns("the progress of a graph move cannot be recorded");
    let (following, mut seen) = (cluster.this.clone(), None);
    cluster.database.tasks().start(schedule, move |_| {
        let Some(cluster) = following.upgrade().filter(|it| it.database.leads()) else {
            seen = None;
            return Ok(());
        };
        // Finding the unfinished moves reads the ledger, so that is done only after a change.
        let now = Some((cluster.placements()?, cluster.silent.lock().clone()));
        if now != seen {
            // An order changes the holders first. Until it has ended the earlier move, that move would seem to be complete.
            let _no_order = cluster.ordering_move.lock();
            cluster.follow_moves()?;
            seen = now;
        }
        Ok(())
    })
}

impl Cluster {
    /// The members that are to hold each graph, and those that vote on it now.
    fn placements(&self) -> Result<[Placement; 2], String> {
        let holders = self.database.holders().map_err(|error| chain(&error))?;
        Ok([holders, self.voters()])
    }

    /// The present name of the graph of a move, unless the graph was dropped.
    fn moved_graph(&self, job: &JobStep) -> Result<Option<Arc<str>>, String> {
        let graphs = self.database.graphs().map_err(|error| chain(&error))?;
        let found = graphs
            .into_iter()
            .find(|info| Some(info.group) == job.group);
        Ok(found.map(|info| info.name))
    }

    /// The unfinished moves.
    fn moves(&self) -> Result<Vec<Move>, String> {
        let jobs = self
            .database
            .unfinished_jobs(KIND)
            .map_err(|error| chain(&error))?;
        let with_graph = |job| self.moved_graph(&job).map(|graph| (job, graph));
        jobs.into_iter().map(with_graph).collect()
    }

    /// Records how far an unfinished move has come.
    fn record_move(&self, name: &str, actor: &str, graph: &str) -> Result<(), String> {
        let mut holders = self.database.holders().map_err(|error| chain(&error))?;
        let (wanted, voters) = (
            holders.remove(graph).unwrap_or_default(),
            self.voters_of(graph).unwrap_or_default(),
        );
        let group = self
            .database
            .group_named(graph)
            .map_err(|error| chain(&error))?;
        let mut down = Vec::from_iter(voters.union(&wanted));
        down.retain(|member| **member != self.member && self.is_down(**member));
        // A move goes on without the members that leave, as long as most of the voters are up.
        let has_majority =
            down.iter().filter(|member| voters.contains(member)).count() * 2 < voters.len();
        down.retain(|member| !has_majority || !voters.contains(member));
        let obstacle = format!(
            "it waits for members that are down: {}",
            listed(down.iter().copied())
        );
        self.record(&DurableJob {
            kind: KIND,
            name,
            graph,
            group: group.0,
            subject: &format!("to members {}", listed(&wanted)),
            actor,
            progress: (
                voters.intersection(&wanted).count() as u64,
                voters.union(&wanted).count() as u64,
            ),
            state: if voters == wanted {
                JobState::Complete
            } else {
                JobState::Unfinished
            },
            remark: (voters != wanted && !down.is_empty()).then_some(&obstacle),
        })
    }

    /// Records that a move ends before it is complete.
    fn end_move(&self, last: &JobStep, state: JobState, remark: &str) -> Result<(), String> {
        self.record(&DurableJob {
            kind: KIND,
            name: &last.job,
            graph: last.graph.as_deref().unwrap_or_default(),
            group: last.group.unwrap_or_default(),
            subject: &last.subject,
            actor: &last.actor,
            progress: (last.done, last.total.unwrap_or_default()),
            state,
            remark: Some(remark),
        })
    }

    fn record(&self, job: &DurableJob<'_>) -> Result<(), String> {
        self.database.record_job(job).map_err(|error| chain(&error))
    }

    /// Records the move that has just been ordered. It cancels an earlier move of the graph that is not complete.
    pub(crate) fn record_new_move(&self, graph: &str, actor: &str) -> Result<(), String> {
        let (graph, by) = (self.database.graph_name(graph), format!("by {actor}"));
        let mut has_cancelled = false;
        for (job, moved) in self.moves()? {
            if moved.as_ref() == Some(&graph) {
                has_cancelled = true;
                self.end_move(&job, JobState::Cancelled, &by)?;
            }
        }
        let [mut holders, _] = self.placements()?;
        // An order that leaves the graph where it is only cancels.
        if has_cancelled && holders.remove(&graph) == self.voters_of(&graph) {
            return Ok(());
        }
        let group = self
            .database
            .group_named(&graph)
            .map_err(|error| chain(&error))?;
        let name = format!("{}-{}", group.0, self.database.system_graph().latest().0);
        self.record_move(&name, actor, &graph)
    }

    /// Records how all unfinished moves stand. The caller holds `ordering_move`.
    pub(crate) fn follow_moves(&self) -> Result<(), String> {
        for (job, graph) in self.moves()? {
            match graph {
                Some(graph) => self.record_move(&job.job, &job.actor, &graph)?,
                None => self.end_move(&job, JobState::Failed, "the graph was dropped")?,
            }
        }
        Ok(())
    }
}
