//! What one member does for the erasures that are under way, and what it reports to the leader.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_engine::QueryError;
use retrograph_errors::chain;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::redaction::Order;
use retrograph_graph::{Graph, Hold};
use retrograph_raft::GroupId;
use retrograph_server::{ColdTierError, Database, REPOSITORIES_FILE, Remainder};
use serde::{Deserialize, Serialize};

use super::{Erasure, Stage};
use crate::Custody;
use crate::custody::has_records;
use crate::procedure::failed;

/// The topic under which the leader asks for reports.
pub(crate) const TOPIC: &str = "erasure";

/// For how long a member waits for another one to examine the query texts, so that it rewrites its files only once.
const EXAMINATION_PATIENCE: Duration = Duration::from_secs(60);

/// The copies of an erasure are checked again after this part of the time that it has waited for them, within these bounds.
const CHECK_PARTS: u32 = 20;
const CHECK_PAUSES: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(600)];

/// The pause after a repository could not be written.
const LISTING_PAUSE: Duration = Duration::from_secs(10);

/// How far one member is with one erasure.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Report {
    /// Whether no graph of the member shows the values.
    pub is_redacted: bool,
    /// What is left in the erasure's stage; none if the member has not looked yet.
    pub left: Option<BTreeSet<Remainder>>,
}

/// An erasure that has a stage to go through.
pub(crate) struct Pending {
    pub erasure: Erasure,
    pub stage: Stage,
    pub orders: Vec<Order>,
}

/// What a member has found for an erasure in one stage, and when.
struct Finding {
    stage: Stage,
    left: BTreeSet<Remainder>,
    time: Instant,
}

/// The state for which the query texts of a graph were examined, and why some stayed.
type Examination = ((Version, Vec<Hold>, bool), BTreeSet<Remainder>);

/// What a member remembers between rounds. After a restart it finds all of that out again.
#[derive(Default)]
pub(crate) struct Work {
    /// As of a version of `system`.
    pending: Mutex<(Version, Arc<Vec<Pending>>)>,
    redacting: Mutex<()>,
    /// The erasures that the repositories are known to list, and when the last attempt to add some has failed.
    listed: Mutex<(BTreeSet<Arc<str>>, Option<Instant>)>,
    findings: Mutex<HashMap<Arc<str>, Finding>>,
    /// Held during a [round](scrub).
    scrubbing: Mutex<Scrubbing>,
}

#[derive(Default)]
struct Scrubbing {
    /// By group.
    examinations: HashMap<u64, Examination>,
    unexamined_since: HashMap<u64, Instant>,
    /// The erasures for which the files were found clean, and the number of all removals at that time.
    clean: (BTreeSet<Arc<str>>, u64),
}

/// The erasures that have a stage to go through, the oldest first.
pub(crate) fn pending(
    custody: &Custody,
    database: &Database,
) -> Result<Arc<Vec<Pending>>, QueryError> {
    let (mut known, version) = (
        custody.work.pending.lock(),
        database.system_graph().latest(),
    );
    if known.0 != version && has_records(database, "Erasure") {
        let text = "MATCH (e:Erasure {state: 'erased'}) WHERE e.stage <> 'done' RETURN properties(e) ORDER BY e.erased";
        let pending = |erasure: Erasure| {
            Ok(Pending {
                stage: erasure.stage.unwrap_or(Stage::Done),
                orders: erasure.orders()?,
                erasure,
            })
        };
        let found = database.records()?.read(text, [])?.into_iter().map(pending);
        *known = (version, Arc::new(found.collect::<Result<_, QueryError>>()?));
    }
    Ok(Arc::clone(&known.1))
}

impl Pending {
    fn concerns(&self, graph: &Graph) -> bool {
        let family = graph.identity().map(|identity| identity.family());
        self.orders.iter().any(|order| Some(order.family) == family)
    }

    /// Carries the orders out in the graphs that this member leads. Returns whether all its graphs are redacted.
    fn redact(&self, database: &Database) -> Result<bool, QueryError> {
        let relatives = database.relatives(self.erasure.group).map_err(failed)?;
        let mut graphs = vec![Arc::clone(database.system_graph())];
        for info in database.held_graphs().map_err(failed)? {
            let is_related = info.group == self.erasure.group
                || relatives.iter().any(|it| it.group == info.group);
            match database.graph(&info.name) {
                Ok(graph) => graphs.push(graph),
                Err(error) if is_related => return Err(failed(error)),
                Err(_) => {}
            }
        }
        let mut is_redacted = true;
        for (graph, order) in graphs
            .iter()
            .flat_map(|graph| self.orders.iter().map(move |it| (graph, it)))
        {
            if graph.is_leading() {
                database.redact(graph, order)?;
            }
            is_redacted &= !graph.is_due(order)?;
        }
        Ok(is_redacted)
    }
}

/// Adds the erasures to the lists of the repositories that this member has used. Returns why a restore may still show a value.
fn list_in_repositories(
    custody: &Custody,
    database: &Database,
    pending: &[Pending],
) -> Option<Remainder> {
    let Some(repositories) = database.repositories() else {
        let what = "repositories that this command does not reach; run `retrograph erasure resume`";
        return database
            .path()
            .join(REPOSITORIES_FILE)
            .exists()
            .then(|| Remainder::new(what));
    };
    let ids = BTreeSet::from_iter(pending.iter().map(|it| Arc::clone(&it.erasure.id)));
    let (listed, failed_at) = &mut *custody.work.listed.lock();
    if !ids.is_subset(listed) && failed_at.is_none_or(|time| time.elapsed() > LISTING_PAUSE) {
        match repositories.record_erasures() {
            Ok(()) => (*listed, *failed_at) = (ids.clone(), None),
            Err(error) => {
                tracing::warn!(
                    cause = chain(&*error),
                    "an erasure cannot be listed in a repository"
                );
                *failed_at = Some(Instant::now());
            }
        }
    }
    let what = "a repository in which the erasure cannot be listed, so a restore from it would not apply it";
    (!ids.is_subset(listed)).then(|| Remainder::new(what))
}

/// Redacts a graph that this member leads for all erasures that are ordered.
pub(crate) fn redact_first(
    custody: &Custody,
    database: &Database,
    graph: &Arc<Graph>,
) -> Result<(), QueryError> {
    let (_alone, pending) = (custody.work.redacting.lock(), pending(custody, database)?);
    let mut orders = pending.iter().flat_map(|pending| &pending.orders);
    orders.try_for_each(|order| database.redact(graph, order))
}

/// Redacts the graphs that this member leads, and reports on all pending erasures. With `is_urgent`, the next round checks the
/// copies again.
pub(crate) fn report(
    custody: &Custody,
    database: &Database,
    is_urgent: bool,
) -> Result<BTreeMap<String, Report>, QueryError> {
    let mut reports = BTreeMap::new();
    if is_urgent {
        custody
            .work
            .findings
            .lock()
            .retain(|_, it| it.stage != Stage::Copies);
    }
    let all = pending(custody, database)?;
    for pending in all.iter() {
        let mut report = Report::default();
        if pending.stage == Stage::Values {
            // The leader asks again while an earlier question is still being answered.
            let alone = custody.work.redacting.try_lock_for(Duration::from_secs(1));
            match alone.map(|_alone| pending.redact(database)) {
                Some(Err(error)) => report.left = Some([Remainder::new(chain(&error))].into()),
                redacted => report.is_redacted = matches!(redacted, Some(Ok(true))),
            }
            // The query texts are examined next, so those from before the redaction have to be in the log.
            database.finish_stating();
        } else {
            let findings = custody.work.findings.lock();
            let finding = findings
                .get(&pending.erasure.id)
                .filter(|it| it.stage == pending.stage);
            report.left = finding.map(|it| it.left.clone());
        }
        reports.insert(pending.erasure.id.to_string(), report);
    }
    if all.iter().any(|it| it.stage == Stage::Values) {
        // The later stages wait for a repository that fails here.
        list_in_repositories(custody, database, &all);
    }
    Ok(reports)
}

/// Answers the leader.
pub(crate) fn answer(custody: &Custody, question: &[u8]) -> Result<Vec<u8>, String> {
    let answer = || {
        let database = custody.database()?;
        database.catch_up(database.system_graph()).map_err(failed)?;
        serde_json::to_vec(&report(custody, &database, question == [1])?).map_err(failed)
    };
    answer().map_err(|error| chain(&error))
}

impl Scrubbing {
    /// Erases the query texts and replaces the cold files of a graph, if this member leads it. Returns what is left of these, and
    /// whether the files of the store are to be rewritten now.
    fn follow_up(
        &mut self,
        database: &Database,
        (group, graph): (u64, &Arc<Graph>),
        pending: &[Pending],
        go_on: &dyn Fn() -> bool,
    ) -> Result<(BTreeSet<Remainder>, bool), QueryError> {
        let mut left = BTreeSet::new();
        if graph.unexamined_redactions()?.is_empty() {
            self.unexamined_since.remove(&group);
        } else if !graph.is_leading()
            || pending
                .iter()
                .any(|it| it.stage == Stage::Values && it.concerns(graph))
        {
            left.insert(Remainder::new(
                "the query texts, which the leader of the graph examines",
            ));
            if self
                .unexamined_since
                .entry(group)
                .or_insert_with(Instant::now)
                .elapsed()
                < EXAMINATION_PATIENCE
            {
                return Ok((left, false));
            }
        } else {
            let state = (
                graph.last_redaction(),
                graph.holds(),
                database.keyring().current().is_ok(),
            );
            left = match self
                .examinations
                .remove(&group)
                .filter(|(known, _)| *known == state)
            {
                Some((_, left)) => left,
                None => database.examine_openings(graph, go_on)?,
            };
            self.examinations.insert(group, (state, left.clone()));
        }
        if !graph.outdated_files().is_empty() && graph.is_leading() && !database.is_unconfirmed() {
            let scrubbed = database
                .cold_tier()
                .and_then(|tier| tier.scrub(database, group, go_on));
            left.extend(scrubbed.err().as_ref().map(unusable_store));
        }
        if !graph.outdated_files().is_empty() {
            left.insert(Remainder::new("cold files, which are being replaced"));
        }
        Ok((left, true))
    }
}

fn unusable_store(error: &ColdTierError) -> Remainder {
    Remainder::new(format!(
        "cold files, whose store cannot be read or written: {}",
        chain(error)
    ))
}

/// The backups and cold files from before an instant that this member knows of.
fn copies(
    database: &Database,
    graphs: &[&Arc<Graph>],
    before: SystemTime,
) -> Result<BTreeSet<Remainder>, QueryError> {
    let mut left = BTreeSet::from_iter(database.backup_directories(before)?);
    left.extend(
        database
            .repositories()
            .iter()
            .flat_map(|it| it.remainders(before)),
    );
    let has_files = graphs.iter().any(|it| !it.tiers().files.is_empty());
    if has_files || !database.former_cold_stores().map_err(failed)?.is_empty() {
        let found = database
            .cold_tier()
            .and_then(|tier| tier.remainders(database, graphs, before));
        left.extend(found.unwrap_or_else(|error| vec![unusable_store(&error)]));
    }
    Ok(left)
}

/// Does the work that takes long: on query texts, files and copies. It also finishes the redactions of restored graphs, whose
/// erasures may be final.
pub(crate) fn scrub(
    custody: &Custody,
    database: &Database,
    go_on: &dyn Fn() -> bool,
) -> Result<(), QueryError> {
    let mut scrubbing = custody.work.scrubbing.lock();
    let pending = pending(custody, database)?;
    let ids = |is_wanted: fn(Stage) -> bool| {
        let wanted = pending.iter().filter(|it| is_wanted(it.stage));
        BTreeSet::from_iter(wanted.map(|it| Arc::clone(&it.erasure.id)))
    };
    let mut of_all = BTreeSet::new();
    let unlisted = list_in_repositories(custody, database, &pending);
    let mut unredacted = BTreeSet::new();
    for pending in pending.iter().filter(|it| it.stage == Stage::Files) {
        // This member may have been down during the first stage.
        let _alone = custody.work.redacting.lock();
        if !pending.redact(database)? {
            unredacted.insert(&pending.erasure.id);
        }
    }

    let listed = database.graphs().map_err(failed)?.into_iter();
    let open =
        listed.filter_map(|info| Some((info.group, database.graph_of(GroupId(info.group))?)));
    let graphs = Vec::from_iter(open.chain([(0, Arc::clone(database.system_graph()))]));
    let (mut of_graphs, mut is_ready, mut removals) = (Vec::new(), true, 0);
    for (group, graph) in graphs
        .iter()
        .filter(|(_, graph)| graph.last_redaction().0 > 0)
    {
        let (left, is_due) = scrubbing.follow_up(database, (*group, graph), &pending, go_on)?;
        if is_due {
            graph.scrub(go_on)?;
        }
        of_graphs.push((graph, left));
        (is_ready, removals) = (is_ready && is_due, removals + graph.removals().count);
    }
    let in_files = ids(|stage| stage == Stage::Files);
    if !(in_files.is_empty()
        || in_files.is_subset(&scrubbing.clean.0) && scrubbing.clean.1 == removals)
    {
        match is_ready {
            true => of_all.extend(database.scrub_files(go_on)?),
            false => drop(of_all.insert(Remainder::new("the files, which are rewritten next"))),
        }
        if of_all.is_empty() {
            scrubbing.clean = (in_files, removals);
        }
    }

    let findings = &custody.work.findings;
    findings
        .lock()
        .retain(|id, _| pending.iter().any(|it| it.erasure.id == *id));
    for pending in pending.iter().take_while(|_| go_on()) {
        let (id, stage) = (&pending.erasure.id, pending.stage);
        let concerned = of_graphs
            .iter()
            .filter(|(graph, _)| pending.concerns(graph));
        let mut left = BTreeSet::new();
        match pending.erasure.scrubbed {
            _ if stage == Stage::Files && !unredacted.contains(id) => {
                left.extend(concerned.flat_map(|(_, left)| left).chain(&of_all).cloned());
            }
            Some(before) if stage == Stage::Copies => {
                let waited =
                    Duration::from_micros((MachineClock.now().0 - before.0).max(0).cast_unsigned());
                let pause = (waited / CHECK_PARTS).clamp(CHECK_PAUSES[0], CHECK_PAUSES[1]);
                if findings
                    .lock()
                    .get(id)
                    .is_some_and(|it| it.stage == stage && it.time.elapsed() < pause)
                {
                    continue;
                }
                left = copies(
                    database,
                    &Vec::from_iter(concerned.map(|(graph, _)| *graph)),
                    before,
                )?;
            }
            _ => continue,
        }
        left.extend(
            unlisted
                .clone()
                .filter(|_| stage == Stage::Copies || !left.is_empty()),
        );
        let time = Instant::now();
        findings
            .lock()
            .insert(Arc::clone(id), Finding { stage, left, time });
    }
    Ok(())
}
