//! Which graphs this process is taking a step on, and what it does about a switch that nobody is making any more.

use std::collections::BTreeSet;
use std::path::PathBuf;

use parking_lot::Mutex;
use retrograph_engine::QueryError;
use retrograph_graph::CommitInfo;
use retrograph_graph::value::Value;
use retrograph_server::Database;

use crate::record::{Release, State, Way};
use crate::switch::{freeze, is_frozen};

/// The data directories and groups of the graphs on which a step is running.
static BUSY: Mutex<BTreeSet<(PathBuf, u64)>> = Mutex::new(BTreeSet::new());

/// The right to take a step on some graphs. It ends however the step ends.
pub(crate) struct Turn(BTreeSet<(PathBuf, u64)>);

impl Turn {
    /// None while another step runs on one of the graphs.
    pub(crate) fn take(database: &Database, groups: [u64; 2]) -> Option<Self> {
        let (wanted, mut busy) = (
            BTreeSet::from(groups.map(|group| (database.path().to_owned(), group))),
            BUSY.lock(),
        );
        busy.is_disjoint(&wanted).then(|| {
            busy.extend(wanted.iter().cloned());
            Self(wanted)
        })
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        BUSY.lock().retain(|graph| !self.0.contains(graph));
    }
}

/// Lets the graphs take commits again that an interrupted switch has left frozen. Such a switch has changed nothing else.
///
/// # Errors
/// The graph `system` cannot be read or changed.
pub fn thaw_abandoned(database: &Database) -> Result<(), QueryError> {
    let has_releases = database
        .system_graph()
        .read_latest()
        .catalog()
        .label("Release")
        .is_some();
    if !has_releases || !database.leads() || database.is_read_only() {
        return Ok(());
    }
    let releases = Release::all(&database.records()?)?;
    for release in releases
        .into_iter()
        .filter(|release| release.way == Some(Way::Alias))
    {
        let (group, fields) = match release.state {
            State::Promoting => (
                release.group,
                [State::Rehearsed.field(), ("way", Value::Null)],
            ),
            State::RollingBack => (
                release.candidate()?,
                [State::Promoted.field(), Way::Alias.field()],
            ),
            _ => continue,
        };
        let Some(_turn) = Turn::take(database, [release.group, release.candidate()?]) else {
            continue;
        };
        let activity = format!("{}: give up the interrupted switch", release.title());
        let by = CommitInfo {
            actor: "system".into(),
            activity: Some(activity.into()),
            ..CommitInfo::default()
        };
        let (is_thawed, _) = database.change_records(&by, |records| {
            // The step may have ended since the list was read. A rollback in place has the same state, and freezes nothing.
            let is_unchanged = Release::all(records)?
                .iter()
                .any(|now| now.number == release.number && now.state == release.state);
            let is_abandoned = is_unchanged && is_frozen(records, group)?;
            if is_abandoned {
                freeze(records, group, None)?;
                release.update(records, &fields)?;
            }
            Ok(is_abandoned)
        })?;
        if is_thawed {
            database.spread_rules();
        }
    }
    Ok(())
}
