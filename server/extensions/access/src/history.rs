//! Who changed which rule, from the past of `system`.

use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_identity::period::DAY;
use retrograph_server::{Database, Records};

use crate::live;
use crate::rule::{Change, Rule, Rules, changes};
use crate::setting::instant;

/// The elements that hold rules.
const HOLDERS: [&str; 9] = [
    "(n:Tenant)",
    "(n:Graph)",
    "(n:Role)",
    "(n:Grant)",
    "(n:User)",
    "()-[n:HAS_ROLE]->()",
    "(n:Policy)",
    "(n:PrivacyBudget)",
    "(n:Flag)",
];

/// A change that is undone within this time counts as reverted.
const REVERT_TIME: i64 = 7 * DAY;

/// A commit that has changed rules.
#[derive(Clone, Debug)]
pub struct Step {
    /// The version of `system` that it made.
    pub version: Version,
    /// When.
    pub time: SystemTime,
    /// The name of who made it, or else their id.
    pub user: Arc<str>,
    /// What it changed.
    pub changes: Vec<Change>,
}

/// The commits that have changed rules, the latest first. Each one costs a reading of all rules.
pub struct History<'h> {
    database: &'h Database,
    records: Records<'h>,
    /// The versions that may have changed a rule, and are not looked at yet.
    candidates: BTreeSet<Version>,
    /// The rules after the latest of them.
    rules: Option<Rules>,
}

impl<'h> History<'h> {
    /// The history after a version.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn after(database: &'h Database, version: Version) -> Result<Self, QueryError> {
        let (records, mut candidates) = (database.records()?, BTreeSet::new());
        for holder in HOLDERS {
            let text = format!(
                "FOR SYSTEM_TIME ALL MATCH {holder} UNWIND [system_from(n), system_to(n)] AS time WITH DISTINCT time RETURN {{time: time}}"
            );
            for time in records
                .run(&text, [])?
                .iter()
                .filter_map(|row| instant(&row.value("time")))
            {
                candidates.extend(
                    database
                        .system_graph()
                        .reached_at(time)?
                        .filter(|found| *found > version),
                );
            }
        }
        Ok(Self {
            database,
            records,
            candidates,
            rules: None,
        })
    }

    /// The history after an instant.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn since(database: &'h Database, time: SystemTime) -> Result<Self, QueryError> {
        Self::after(
            database,
            database
                .system_graph()
                .reached_at(time)?
                .unwrap_or_default(),
        )
    }

    /// Leaves out the commits after a version.
    #[must_use]
    pub fn up_to(mut self, version: Version) -> Self {
        self.candidates.retain(|candidate| *candidate <= version);
        self
    }

    fn step(&mut self) -> Result<Option<Step>, QueryError> {
        while let Some(version) = self.candidates.pop_last() {
            let read = |version| live::read(self.database, &self.records, Some(version));
            let (after, before) = (
                self.rules.take().map_or_else(|| read(version), Ok)?,
                read(Version(version.0 - 1))?,
            );
            let changes = changes(&before, &after);
            self.rules = Some(before);
            if let Some(header) = self
                .database
                .system_graph()
                .commit_header(version)?
                .filter(|_| !changes.is_empty())
            {
                let text = "MATCH (u:User {id: $id}) RETURN u {.name}";
                let user = self
                    .records
                    .run(text, [("id", (&*header.actor).into())])?
                    .pop()
                    .map_or(header.actor, |user| user.text("name"));
                return Ok(Some(Step {
                    version,
                    time: header.time,
                    user,
                    changes,
                }));
            }
        }
        Ok(None)
    }
}

impl Iterator for History<'_> {
    type Item = Result<Step, QueryError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.step().transpose()
    }
}

/// The steps that changed a rule, each with its change.
fn changing<'s>(steps: &'s [Step], rule: &Rule) -> Vec<(&'s Step, &'s Change)> {
    let change = |step: &'s Step| {
        let place = step
            .changes
            .binary_search_by(|change| change.rule.cmp(rule));
        Some((step, &step.changes[place.ok()?]))
    };
    steps.iter().filter_map(change).collect()
}

/// When a rule last had a value, or else when it is first known to have changed. The steps are the latest first.
pub(crate) fn left_at(steps: &[Step], rule: &Rule, value: Option<&Value>) -> Option<SystemTime> {
    let own = changing(steps, rule);
    let leaving = own
        .iter()
        .find(|(_, change)| change.before.as_ref() == value);
    leaving.or(own.last()).map(|(step, _)| step.time)
}

/// The last step that changed a rule, and how often a change of it was reverted. The steps are the latest first.
pub(crate) fn of_rule<'s>(steps: &'s [Step], rule: &Rule) -> (Option<&'s Step>, u64) {
    let own = changing(steps, rule);
    let is_revert = |pair: &&[(&Step, &Change)]| {
        pair[0].1.after == pair[1].1.before && pair[0].0.time.0 - pair[1].0.time.0 <= REVERT_TIME
    };
    (
        own.first().map(|(step, _)| *step),
        own.windows(2).filter(is_revert).count() as u64,
    )
}
