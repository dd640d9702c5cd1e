//! The record of a release in `system`.

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_server::{Records, damaged_record, record};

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

impl retrograph_server::Field for State {
    fn from_value(value: &Value) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|state| state.to_value() == *value)
    }

    fn to_value(&self) -> Value {
        self.name().into()
    }
}

impl retrograph_server::Field for Way {
    fn from_value(value: &Value) -> Option<Self> {
        Self::named(&Arc::<str>::from_value(value)?)
    }

    fn to_value(&self) -> Value {
        self.name().into()
    }
}

record! {
    /// A release as it was read. Its steps set the optional fields.
    #[derive(Debug)]
    pub(crate) struct Release: "Release" {
        "number" => number: u64,
        /// The name by which it was started: that of the graph, or an alias.
        "name" => name: Arc<str>,
        "group" => group: u64,
        "state" => state: State,
        /// The `source` of the commits that make the change. It is random, so that no other commit has it.
        "source" => source: Arc<str>,
        /// The script of the change, unless it quoted a value that was erased.
        "change" => change: Option<Arc<str>>,
        /// The flag that follows the release.
        "flag" => flag: Option<Arc<str>>,
        "user" => user: Arc<str>,
        "started" => started: SystemTime,
        /// The names and the groups of the two forks.
        "baselineName" => baseline_name: Arc<str>,
        "candidateName" => candidate_name: Arc<str>,
        "baseline" => baseline: Option<u64>,
        "candidate" => candidate: Option<u64>,
        /// The version at which the forks were made.
        "forkedAt" => forked_at: Option<Version>,
        /// The candidate's version after the change.
        "changedAt" => changed_at: Option<Version>,
        /// A version of `system` that has the settings of both forks after the change.
        "rehearsedAt" => rehearsed_at: Option<Version>,
        "verdict" => verdict: Option<Arc<str>>,
        /// How many of the checked requests named the graph and not an alias.
        "namedDirectly" => named_directly: Option<u64>,
        "way" => way: Option<Way>,
        /// The versions of the graph before and after a promotion in place.
        "from" => from: Option<Version>,
        "to" => to: Option<Version>,
        /// Whether the graph that the release changed has the settings of the candidate.
        "hasSettings" => has_settings: Option<bool>,
    }
}

/// Defines methods for the fields that an earlier step of the release must have set.
macro_rules! set_earlier {
    ($($property:literal => $field:ident: $type:ty,)*) => {$(
        pub(crate) fn $field(&self) -> Result<$type, QueryError> {
            self.$field.ok_or_else(|| damaged_record("Release", $property))
        }
    )*};
}

impl Release {
    set_earlier! {
        "baseline" => baseline: u64,
        "candidate" => candidate: u64,
        "forkedAt" => forked_at: Version,
        "changedAt" => changed_at: Version,
        "rehearsedAt" => rehearsed_at: Version,
        "from" => from: Version,
        "to" => to: Version,
    }

    pub(crate) fn script(&self) -> Result<&str, QueryError> {
        self.change.as_deref().ok_or_else(|| {
            crate::refused(format!(
                "the script of {} quoted a value that was erased, and is gone; remove the release, and start another one",
                self.title()
            ))
        })
    }

    /// The names of the baseline and of the candidate.
    pub(crate) fn forks(&self) -> [&str; 2] {
        [&self.baseline_name, &self.candidate_name]
    }

    /// All releases, the latest first.
    pub(crate) fn all(records: &Records<'_>) -> Result<Vec<Self>, QueryError> {
        records.read(
            "MATCH (r:Release) RETURN properties(r) ORDER BY r.number DESC",
            [],
        )
    }

    /// The latest release that was not removed, of the graph of a group or with that graph as its candidate.
    pub(crate) fn latest(records: &Records<'_>, group: u64) -> Result<Option<Self>, QueryError> {
        let text = "MATCH (r:Release) WHERE $group IN [r.group, r.candidate] AND r.state <> 'removed' \
                    RETURN properties(r) ORDER BY r.number DESC LIMIT 1";
        Ok(records.read(text, [("group", int(group))])?.pop())
    }

    /// Records a new release with the next number.
    pub(crate) fn create(records: &Records<'_>, fields: Vec<Field>) -> Result<Self, QueryError> {
        let text = "OPTIONAL MATCH (old:Release) WITH count(old) + 1 AS number CREATE (r:Release) SET r = $fields, r.number = number \
                    SET r.candidateName = left(r.name, 44) + '-r' + number, r.baselineName = left(r.name, 44) + '-r' + number + '-base' \
                    RETURN properties(r)";
        Self::only(records.read(text, [("fields", Value::map(fields))])?)
    }

    /// Sets fields, and returns the release with them.
    pub(crate) fn update(
        &self,
        records: &Records<'_>,
        fields: &[Field],
    ) -> Result<Self, QueryError> {
        let text = "MATCH (r:Release {number: $number}) SET r += $fields RETURN properties(r)";
        Self::only(records.read(
            text,
            [
                ("number", int(self.number)),
                ("fields", Value::map(fields.iter().cloned())),
            ],
        )?)
    }

    fn only(mut found: Vec<Self>) -> Result<Self, QueryError> {
        found
            .pop()
            .ok_or_else(|| crate::refused("the record of the release is gone"))
    }

    /// The group of the graph that has the change once it is promoted.
    pub(crate) fn serving_group(&self) -> Result<u64, QueryError> {
        match self.way {
            Some(Way::Alias) => self.candidate(),
            _ => Ok(self.group),
        }
    }

    pub(crate) fn has_settings(&self) -> bool {
        self.has_settings == Some(true)
    }

    /// How messages and commits call it.
    pub(crate) fn title(&self) -> String {
        format!("release {} of `{}`", self.number, self.name)
    }
}
