//! The record of a release in `system`.
//!
//! ```text
//! (:Release {number, source, name, group, state, change, flag, user, started,
//!            baseline, candidate, baselineName, candidateName, forkedAt, changedAt, rehearsedAt,
//!            verdict, namedDirectly, way, from, to, hasSettings})
//! ```

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_server::{Record, Records};

use crate::int;

/// How far a release has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Starting,
    Rehearsed,
    Promoting,
    Promoted,
    RollingBack,
    RolledBack,
    Removed,
}

impl State {
    const ALL: [Self; 7] = [
        Self::Starting,
        Self::Rehearsed,
        Self::Promoting,
        Self::Promoted,
        Self::RollingBack,
        Self::RolledBack,
        Self::Removed,
    ];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Starting => "starting",
            Self::Rehearsed => "rehearsed",
            Self::Promoting => "promoting",
            Self::Promoted => "promoted",
            Self::RollingBack => "rolling back",
            Self::RolledBack => "rolled back",
            Self::Removed => "removed",
        }
    }

    /// Whether the graph cannot have another release yet.
    pub(crate) const fn is_open(self) -> bool {
        !matches!(self, Self::Promoted | Self::RolledBack | Self::Removed)
    }

    pub(crate) fn field(self) -> Field {
        ("state", self.name().into())
    }
}

/// How a change reaches the clients, or is taken back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Way {
    Alias,
    InPlace,
}

impl Way {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Alias => "alias",
            Self::InPlace => "in-place",
        }
    }

    pub(crate) fn named(name: &str) -> Option<Self> {
        [Self::Alias, Self::InPlace]
            .into_iter()
            .find(|way| way.name() == name)
    }

    pub(crate) fn field(self) -> Field {
        ("way", self.name().into())
    }
}

/// A property of the record with its new value.
pub(crate) type Field = (&'static str, Value);

/// A release as it was read.
#[derive(Clone, Debug)]
pub(crate) struct Release {
    pub number: u64,
    /// The name by which it was started: that of the graph, or an alias.
    pub name: Arc<str>,
    pub state: State,
    /// The `source` of the commits that make the change. It is random, so that no other commit has it.
    pub source: Arc<str>,
    /// The groups of the graph and of its two forks.
    pub group: u64,
    pub baseline: u64,
    pub candidate: u64,
    /// The version at which the forks were made.
    pub forked_at: Version,
    /// The candidate's version after the change.
    pub changed_at: Version,
    /// A version of `system` that has the settings of both forks after the change.
    pub rehearsed_at: Version,
    pub way: Option<Way>,
    pub record: Record,
}

impl Release {
    fn of(record: Record) -> Self {
        let state = record.text("state");
        Self {
            number: record.count("number"),
            name: record.text("name"),
            state: State::ALL
                .into_iter()
                .find(|known| known.name() == &*state)
                .unwrap_or(State::Removed),
            source: record.text("source"),
            group: record.count("group"),
            baseline: record.count("baseline"),
            candidate: record.count("candidate"),
            forked_at: Version(record.count("forkedAt")),
            changed_at: Version(record.count("changedAt")),
            rehearsed_at: Version(record.count("rehearsedAt")),
            way: Way::named(&record.text("way")),
            record,
        }
    }

    /// All releases, the latest first.
    pub(crate) fn all(records: &Records<'_>) -> Result<Vec<Self>, QueryError> {
        let found = records.run(
            "MATCH (r:Release) RETURN properties(r) ORDER BY r.number DESC",
            [],
        )?;
        Ok(found.into_iter().map(Self::of).collect())
    }

    /// The latest release that was not removed, of the graph of a group or with that graph as its candidate.
    pub(crate) fn latest(records: &Records<'_>, group: u64) -> Result<Option<Self>, QueryError> {
        let text = "MATCH (r:Release) WHERE $group IN [r.group, r.candidate] AND r.state <> 'removed' \
                    RETURN properties(r) ORDER BY r.number DESC LIMIT 1";
        Ok(records
            .run(text, [("group", int(group))])?
            .pop()
            .map(Self::of))
    }

    /// Records a new release with the next number.
    pub(crate) fn create(records: &Records<'_>, fields: Vec<Field>) -> Result<Self, QueryError> {
        let text = "OPTIONAL MATCH (old:Release) WITH count(old) + 1 AS number CREATE (r:Release) SET r = $fields, r.number = number \
                    SET r.candidateName = left(r.name, 44) + '-r' + number, r.baselineName = left(r.name, 44) + '-r' + number + '-base' \
                    RETURN properties(r)";
        Self::only(records.run(text, [("fields", Value::map(fields))])?)
    }

    /// Sets fields, and returns the release with them.
    pub(crate) fn update(
        &self,
        records: &Records<'_>,
        fields: &[Field],
    ) -> Result<Self, QueryError> {
        let text = "MATCH (r:Release {number: $number}) SET r += $fields RETURN properties(r)";
        Self::only(records.run(
            text,
            [
                ("number", int(self.number)),
                ("fields", Value::map(fields.iter().cloned())),
            ],
        )?)
    }

    fn only(mut found: Vec<Record>) -> Result<Self, QueryError> {
        found
            .pop()
            .map(Self::of)
            .ok_or_else(|| crate::refused("the record of the release is gone"))
    }

    /// The group of the graph that has the change once it is promoted.
    pub(crate) fn serving_group(&self) -> u64 {
        if self.way == Some(Way::Alias) {
            self.candidate
        } else {
            self.group
        }
    }

    /// Whether the graph that it changed has the settings of the candidate.
    pub(crate) fn has_settings(&self) -> bool {
        self.record.value("hasSettings") == Value::Bool(true)
    }

    /// How messages and commits call it.
    pub(crate) fn title(&self) -> String {
        format!("release {} of `{}`", self.number, self.name)
    }
}
