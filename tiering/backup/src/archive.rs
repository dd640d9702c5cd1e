//! Uploads the log of the graphs that this member leads.
//!
//! The repository alone says how far a graph is archived. A new leader reads that there and goes on from its own log, and a
//! follower reads it to know which entries it may purge.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use retrograph_graph::Graph;
use retrograph_server::Database;
use tracing::warn;

use crate::catalog::Catalog;
use crate::error::{BackupError, Result};
use crate::index::{Head, line_of};
use crate::name::{self, Time};
use crate::reach::Reach;
use crate::repository::Repository;
use crate::segment::{Record, Segment};
use crate::{SYSTEM, SYSTEM_GROUP};

/// A segment takes entries until it has this size.
const SEGMENT_BYTES: usize = 16 << 20;
/// A segment is written after this time even without entries, to show that nothing was committed.
const HEARTBEAT: Time = 10_000_000;
/// How often a follower looks how far the archive is.
const FOLLOWING_PERIOD: Time = 30_000_000;

/// A graph of which this member has a copy.
struct Local {
    group: u64,
    name: Arc<str>,
    line: String,
    graph: Arc<Graph>,
}

/// An unbroken stretch of the archive of a graph. It can be restored if a backup lies within it.
#[derive(Clone, Debug)]
pub(crate) struct Run {
    pub line: String,
    pub since: u64,
    pub last: u64,
    through: Time,
}

/// The state of archiving on this member.
#[derive(Default)]
pub(crate) struct Archiver {
    /// The runs of the graphs that it leads, by group.
    pub runs: HashMap<u64, Run>,
    /// How often the log was gone before it was archived.
    pub gaps: u64,
    /// Is told of each write.
    reach: Arc<Reach>,
    /// The lines of which the archive has another history, with the names of their graphs.
    diverged: HashMap<String, Arc<str>>,
    previous: Option<String>,
    catalog: Catalog,
    written: Time,
    followed: Time,
}

impl Archiver {
    pub(crate) fn new(reach: Arc<Reach>) -> Self {
        Self {
            reach,
            ..Self::default()
        }
    }

    /// Uploads one segment if there is anything to say. Returns whether the archive has all that was applied before the call.
    pub(crate) fn round(&mut self, database: &Database, repository: &Repository) -> Result<bool> {
        let begun = database.system_graph().now().0;
        let (locals, unusable) = local_graphs(database)?;
        let (mut led, followed): (Vec<_>, Vec<_>) = locals
            .into_iter()
            .partition(|local| local.graph.is_leading());
        let lines: HashSet<_> = led.iter().map(|local| &*local.line).collect();
        let ended = self.runs.extract_if(|_, run| !lines.contains(&*run.line));
        let mut segment = Segment {
            records: ended.map(|(_, run)| run.record()).collect(),
            ..Segment::default()
        };
        let is_end = !segment.records.is_empty();
        self.resume(database, repository, &led)?;
        led.retain(|local| self.runs.contains_key(&local.group));

        // A leader that is cut off cannot say that nothing else was committed.
        let now =
            (!led.is_empty() && database.is_current(database.system_graph())).then_some(begun);
        let (mut advanced, mut is_complete) = (Vec::new(), true);
        for local in &led {
            match self.read(database, local, now, &mut segment)? {
                Some(record) => {
                    is_complete &= record.head.is_some();
                    advanced.push((local.group, record.last, record.through));
                    segment.records.push(record);
                }
                None => {
                    // The next round looks in the repository, where another leader may have put the entries.
                    self.runs.remove(&local.group);
                    is_complete = false;
                }
            }
        }
        let has_news = is_end
            || segment
                .records
                .iter()
                .any(|record| record.last > record.after);
        // A restore of everything ends where the archive of `system` ends, so that has to keep up with all graphs.
        let is_overtaken = || {
            self.runs.get(&SYSTEM_GROUP).is_some_and(|run| {
                database.has_moved_graphs()
                    || led
                        .iter()
                        .chain(&followed)
                        .any(|local| local.graph.applied().time.0 > run.through)
            })
        };
        if has_news
            || self.reach.is_in_doubt()
            || now.is_some() && (is_overtaken() || (name::now() - self.written).abs() >= HEARTBEAT)
        {
            self.write(repository, segment, is_end)?;
            for (group, last, through) in advanced {
                self.runs
                    .entry(group)
                    .and_modify(|run| (run.last, run.through) = (last, through));
                database.release_log(group, last);
            }
        }
        self.follow(database, repository, &followed)?;
        if let Some(graph) = self.diverged.values().next() {
            return Err(BackupError::Diverged {
                graph: graph.to_string(),
                url: repository.url().to_owned(),
            });
        }
        unusable.map_or(Ok(is_complete), Err)
    }

    /// Has the next round write a segment even without entries.
    pub(crate) const fn force_heartbeat(&mut self) {
        self.written = 0;
    }

    /// Adds the new entries of a graph to a segment. Returns none if the log does not have them.
    fn read(
        &self,
        database: &Database,
        local: &Local,
        now: Option<Time>,
        segment: &mut Segment,
    ) -> Result<Option<Record>> {
        let Some(mut record) = self.runs.get(&local.group).map(Run::record) else {
            return Ok(None);
        };
        let (applied, leaves, root) = local.graph.position();
        // Even a full segment takes some entries of each graph, so that a busy graph does not starve the others.
        let room = SEGMENT_BYTES
            .saturating_sub(segment.payloads.len())
            .max(64 << 10);
        let Some(stretch) = database.read_log(local.group, record.after, applied.index, room)?
        else {
            return Ok(None);
        };
        record.last = stretch.last;
        if stretch.last == applied.index {
            record.head = Some(Head::new(leaves, root));
            record.through = record
                .through
                .max(applied.time.0)
                .max(now.unwrap_or_default());
        }
        for (index, payload) in stretch.entries {
            record.entries.push((index, payload.len()));
            segment.payloads.extend_from_slice(&payload);
        }
        Ok(Some(record))
    }

    fn write(&mut self, repository: &Repository, mut segment: Segment, is_end: bool) -> Result<()> {
        let earliest = self
            .previous
            .as_deref()
            .and_then(name::time_of)
            .map_or(0, |time| time + 1);
        let name = Segment::name(name::now().max(earliest), is_end);
        segment.previous.clone_from(&self.previous);
        let sealed = repository.seal(&name, &segment.encode())?;
        self.reach.begin(sealed.len());
        repository.objects.create(&name, sealed)?;
        self.reach.note_written();
        (self.previous, self.written) = (Some(name), name::now());
        Ok(())
    }

    /// The last archived record of each of some graphs that have a backup.
    fn last_records(
        &mut self,
        repository: &Repository,
        graphs: &[&Local],
    ) -> Result<HashMap<String, Record>> {
        self.catalog = self.catalog.refreshed(repository)?;
        let backed_up = graphs
            .iter()
            .filter(|local| self.catalog.latest_of(local.group, &local.line).is_some());
        let lines: Vec<_> = backed_up.map(|local| &*local.line).collect();
        let segments = repository.last_segments()?;
        self.previous = self.previous.take().max(segments.last().cloned());
        repository.last_records(&segments, &lines)
    }

    /// Finds out where to go on with the graphs that this member has begun to lead.
    fn resume(
        &mut self,
        database: &Database,
        repository: &Repository,
        led: &[Local],
    ) -> Result<()> {
        let is_new = |local: &&Local| {
            !self.runs.contains_key(&local.group) && !self.diverged.contains_key(&local.line)
        };
        let new: Vec<_> = led.iter().filter(is_new).collect();
        if new.is_empty() {
            return Ok(());
        }
        let mut records = self.last_records(repository, &new)?;
        // While the last leader could not reach the repository, the others may have written any number of segments.
        let unfound = new
            .iter()
            .filter(|local| records.get(&local.line).is_none_or(Record::is_bare));
        let (lines, since): (Vec<_>, Vec<_>) = unfound
            .filter_map(|local| {
                Some((
                    &*local.line,
                    self.catalog.latest_of(local.group, &local.line)?.through,
                ))
            })
            .unzip();
        if let Some(since) = since.into_iter().min() {
            records.extend(repository.last_records(
                &repository.segments_from(since - name::CLOCK_MARGIN)?,
                &lines,
            )?);
        }
        for local in new {
            let applied = local.graph.applied().index;
            let (record, snapshot) = (
                records.get(&local.line),
                self.catalog.latest_of(local.group, &local.line),
            );
            if !self.is_caught_up(local, record) {
                // A member that has lost the lead meanwhile is merely behind.
                if local.graph.is_leading()
                    && database.is_current(&local.graph)
                    && !self.is_caught_up(local, record)
                {
                    self.diverged
                        .insert(local.line.clone(), Arc::clone(&local.name));
                }
                continue;
            }
            let run = |since, last, through| Run {
                line: local.line.clone(),
                since,
                last,
                through,
            };
            // An earlier backup would lead to the same gap again.
            let later = snapshot
                .filter(|snapshot| record.is_none_or(|record| snapshot.index > record.last));
            let candidates = [
                record.map(|record| run(record.since, record.last, record.through)),
                later.map(|snapshot| run(snapshot.index, snapshot.index, snapshot.through)),
            ];
            let mut chosen = None;
            for candidate in candidates.into_iter().flatten() {
                if chosen.is_none()
                    && database
                        .read_log(local.group, candidate.last, applied, 1)?
                        .is_some()
                {
                    chosen = Some(candidate);
                }
            }
            if chosen.is_none() && snapshot.is_some() {
                warn!(
                    graph = &*local.name,
                    "the log was purged before it was archived; a new backup closes the gap"
                );
                self.gaps += 1;
            }
            self.runs.insert(
                local.group,
                chosen.unwrap_or_else(|| run(applied, applied, 0)),
            );
        }
        self.force_heartbeat();
        Ok(())
    }

    /// Whether a graph has all tree heads that the repository has of it.
    fn is_caught_up(&self, local: &Local, record: Option<&Record>) -> bool {
        let snapshot = self
            .catalog
            .latest_of(local.group, &local.line)
            .map(|snapshot| &snapshot.head);
        let mut heads = record
            .and_then(|record| record.head.as_ref())
            .into_iter()
            .chain(snapshot);
        heads.all(|head| head.is_of(&local.graph))
    }

    /// Releases the log that the leaders have archived.
    fn follow(
        &mut self,
        database: &Database,
        repository: &Repository,
        followed: &[Local],
    ) -> Result<()> {
        if followed.is_empty() || (name::now() - self.followed).abs() < FOLLOWING_PERIOD {
            return Ok(());
        }
        let records = self.last_records(repository, &Vec::from_iter(followed))?;
        for local in followed {
            database.release_log(
                local.group,
                records.get(&local.line).map_or(0, |record| record.last),
            );
        }
        self.followed = name::now();
        Ok(())
    }
}

impl Run {
    /// A record that adds nothing to it.
    fn record(&self) -> Record {
        let Self {
            line,
            since,
            last,
            through,
        } = self.clone();
        Record {
            line,
            since,
            after: last,
            last,
            through,
            head: None,
            entries: Vec::new(),
        }
    }
}

/// The graphs of this member, and why one of them cannot be opened. `system` is last, so that the rights in a segment are at
/// least as new as its data.
fn local_graphs(database: &Database) -> Result<(Vec<Local>, Option<BackupError>)> {
    let listed = database
        .held_graphs()?
        .into_iter()
        .chain(database.internal_graphs()?)
        .map(|info| (info.group, info.name));
    let (mut locals, mut unusable) = (Vec::new(), None);
    for (group, name) in listed.chain([(SYSTEM_GROUP, SYSTEM.into())]) {
        match database.local_graph(group) {
            Ok(graph) => locals.extend(graph.map(|graph| Local {
                group,
                name,
                line: line_of(&graph),
                graph,
            })),
            Err(error) => unusable = Some(error.into()),
        }
    }
    Ok((locals, unusable))
}
