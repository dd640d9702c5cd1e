//! What `system` says about one graph: its tenant and retention, grants, policies, and the settings that features declare.
//!
//! A copy gets the settings of its origin. A release changes settings in place by applying the difference between its two forks, and
//! the opposite difference takes that back.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_errors::chain;
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;

use super::{Fate, int};
use crate::database::Database;
use crate::system_records::Records;

/// One kind of setting. Its statements continue a match of the graph `g`.
#[derive(Clone, Debug)]
pub struct SettingKind {
    /// What messages call such a setting.
    pub noun: &'static str,
    /// Binds `name` and `fields` for each setting.
    pub read: Cow<'static, str>,
    /// Removes the setting `$name`.
    pub remove: Cow<'static, str>,
    /// Adds the setting `$name` with its `$fields`.
    pub add: Cow<'static, str>,
    /// Computes the parameter `$own` of `add` from the graph that gets the setting, or says why the graph cannot have it.
    pub own: fn(&Records<'_>, &Graph) -> Result<Value, QueryError>,
}

impl SettingKind {
    const fn new(noun: &'static str, [read, remove, add]: [&'static str; 3]) -> Self {
        Self {
            noun,
            read: Cow::Borrowed(read),
            remove: Cow::Borrowed(remove),
            add: Cow::Borrowed(add),
            own: |_, _| Ok(Value::Null),
        }
    }

    /// The kind of the records with a label that have a `group` and a `name`.
    fn of_label(label: &str, noun: &'static str) -> Self {
        Self {
            noun,
            read: format!("MATCH (o:{label} {{group: g.group}}) WITH o.name AS name, o {{.*, group: null}} AS fields").into(),
            remove: format!("MATCH (o:{label} {{group: g.group, name: $name}}) DELETE o").into(),
            add: format!("CREATE (o:{label}) SET o = $fields, o.group = g.group").into(),
            own: |_, _| Ok(Value::Null),
        }
    }
}

const PROPERTY: &str = "property";
const ROLE_GRANT: &str = "grant to role";
const TENANT_GRANT: &str = "grant to tenant";
const ROLE_RECEIPTS: &str = "receipts for role";
const POLICY: &str = "policy";

const CORE: [SettingKind; 5] = [
    SettingKind::new(
        PROPERTY,
        [
            "UNWIND keys(g) AS name WITH name, {value: g[name]} AS fields WHERE NOT name IN \
               ['name', 'group', 'incarnation', 'ownSince', 'created', 'parent', 'forkedAt', 'source', 'restoredFrom', 'founders', 'standby', 'frozen']",
            "SET g += apoc.map.fromPairs([[$name, null]])",
            "SET g += apoc.map.fromPairs([[$name, $fields.value]])",
        ],
    ),
    SettingKind::new(
        ROLE_GRANT,
        [
            "MATCH (r:Role)-[:GRANTS]->(o:Grant {graph: g.name}) WITH r.name AS name, o {.actions} AS fields",
            "MATCH (:Role {name: $name})-[:GRANTS]->(o:Grant {graph: g.name}) DETACH DELETE o",
            "MATCH (r:Role {name: $name}) CREATE (r)-[:GRANTS]->(:Grant {graph: g.name, actions: $fields.actions})",
        ],
    ),
    SettingKind::new(
        TENANT_GRANT,
        [
            "MATCH (t:Tenant)-[:HOLDS]->(o:Grant {graph: g.name}) WITH t.name AS name, o {.actions} AS fields",
            "MATCH (:Tenant {name: $name})-[:HOLDS]->(o:Grant {graph: g.name}) DETACH DELETE o",
            "MATCH (t:Tenant {name: $name}) CREATE (t)-[:HOLDS]->(:Grant {graph: g.name, actions: $fields.actions})",
        ],
    ),
    SettingKind::new(
        ROLE_RECEIPTS,
        [
            "MATCH (r:Role) WHERE g.group IN r.receiptsOf WITH r.name AS name, {} AS fields",
            "MATCH (r:Role {name: $name}) SET r.receiptsOf = [group IN r.receiptsOf WHERE group <> g.group]",
            "MATCH (r:Role {name: $name}) SET r.receiptsOf = coalesce(r.receiptsOf, []) + g.group",
        ],
    ),
    SettingKind::new(
        POLICY,
        [
            "MATCH (o:Policy {group: g.group}) WITH o.name AS name, o {.*, group: null} AS fields",
            // Receipts that name a former policy can still be replayed.
            "MATCH (o:Policy {group: g.group, name: $name}) REMOVE o:Policy SET o:FormerPolicy",
            "WITH g WHERE $fields.role IS NULL OR EXISTS { (:Role {name: $fields.role}) } CREATE (o:Policy) SET o = $fields, o.group = g.group",
        ],
    ),
];

impl Database {
    pub(super) fn setting_kinds(&self) -> Vec<SettingKind> {
        let declared = self
            .fates
            .all()
            .into_iter()
            .filter_map(|(label, fate)| match fate {
                Fate::Copied { noun } => Some(SettingKind::of_label(label, noun)),
                Fate::Derived(kind) => Some(kind),
                Fate::Server | Fate::Shared | Fate::Stays | Fate::Restored => None,
            });
        CORE.into_iter().chain(declared).collect()
    }
}

/// The place of a setting's kind among all kinds, and its name.
type Key = (usize, Arc<str>);

/// The settings of one graph.
#[derive(Debug)]
pub struct Settings {
    kinds: Vec<SettingKind>,
    values: BTreeMap<Key, Value>,
}

impl Settings {
    /// Those of the graph of a group, now or at a version of `system`.
    ///
    /// # Errors
    /// `system` cannot be read.
    pub fn read(
        records: &Records<'_>,
        group: u64,
        at: Option<Version>,
    ) -> Result<Self, QueryError> {
        Self::read_kinds(records.database.setting_kinds(), records, group, at)
    }

    /// The same for a database in which no feature has declared its kinds, such as a backup.
    pub(super) fn read_kinds(
        kinds: Vec<SettingKind>,
        records: &Records<'_>,
        group: u64,
        at: Option<Version>,
    ) -> Result<Self, QueryError> {
        let moment = at
            .map(|version| format!("AS OF VERSION {version} "))
            .unwrap_or_default();
        let mut values = BTreeMap::new();
        for (place, kind) in kinds.iter().enumerate() {
            let text = format!(
                "{moment}MATCH (g:Graph {{group: $group}}) {} RETURN {{name: name, fields: fields}}",
                kind.read
            );
            let found = records.run(&text, [("group", int(group))])?;
            values.extend(
                found
                    .iter()
                    .map(|setting| ((place, setting.text("name")), setting.value("fields"))),
            );
        }
        Ok(Self { kinds, values })
    }

    /// Those that a copy gets, without some properties of the graph. A copy gets no grants, and its policies are given apart, all at once.
    pub(super) fn of_copy(mut self, omitted: &[&str]) -> Self {
        self.values
            .retain(|(kind, name), _| match self.kinds[*kind].noun {
                PROPERTY => !omitted.contains(&&**name),
                ROLE_GRANT | TENANT_GRANT | POLICY => false,
                _ => true,
            });
        self
    }

    /// Gives roles their present names.
    pub(super) fn rename_roles(&mut self, renamed: &HashMap<Arc<str>, Arc<str>>) {
        let rename = |((kind, name), fields): (Key, Value)| {
            let present = renamed
                .get(&name)
                .filter(|_| self.kinds[kind].noun == ROLE_RECEIPTS);
            ((kind, present.cloned().unwrap_or(name)), fields)
        };
        self.values = std::mem::take(&mut self.values)
            .into_iter()
            .map(rename)
            .collect();
    }

    /// A property of the graph, or null.
    pub(super) fn property(&self, name: &str) -> Value {
        match self.values.get(&(0, name.into())) {
            Some(Value::Map(fields)) => fields.get("value").cloned().unwrap_or_default(),
            _ => Value::Null,
        }
    }

    /// Gives them to a graph that has none.
    pub(super) fn give(
        &self,
        records: &Records<'_>,
        group: u64,
        graph: &Graph,
    ) -> Result<(), QueryError> {
        let mut all = self.values.iter();
        all.try_for_each(|(key, fields)| self.add(records, key, fields, (group, graph)))
    }

    fn add(
        &self,
        records: &Records<'_>,
        key: &Key,
        fields: &Value,
        (group, graph): (u64, &Graph),
    ) -> Result<(), QueryError> {
        let kind = &self.kinds[key.0];
        let own = (kind.own)(records, graph).map_err(|error| {
            refused(format!(
                "the {} cannot be kept: {}",
                self.described(key),
                chain(&error)
            ))
        })?;
        let parameters = [
            ("group", int(group)),
            ("name", Value::String(Arc::clone(&key.1))),
            ("fields", fields.clone()),
            ("own", own),
        ];
        records.run(&of_graph(&kind.add), parameters).map(drop)
    }

    /// The settings in which it differs from others.
    fn differences<'s>(&'s self, other: &'s Self) -> impl Iterator<Item = &'s Key> {
        let only_there = other
            .values
            .keys()
            .filter(|key| !self.values.contains_key(key));
        let all = self.values.keys().chain(only_there);
        all.filter(|key| self.values.get(key) != other.values.get(key))
    }

    /// The first setting in which it differs from others, in words.
    #[must_use]
    pub fn first_difference(&self, other: &Self) -> Option<String> {
        self.differences(other)
            .next()
            .map(|key| self.described(key))
    }

    /// Refuses the changes that lead from these settings to `after` if somebody else has changed one of them in `present`.
    ///
    /// # Errors
    /// Somebody has.
    pub fn check_change_to(&self, after: &Self, present: &Self) -> Result<(), QueryError> {
        let is_foreign = |key: &&Key| {
            ![self, after]
                .iter()
                .any(|known| known.values.get(key) == present.values.get(key))
        };
        match self.differences(after).find(is_foreign) {
            Some(key) => Err(refused(format!(
                "the {} was changed by somebody else in the meantime",
                self.described(key)
            ))),
            None => Ok(()),
        }
    }

    /// Makes in a graph the changes that lead from these settings to `after`. Other settings stay as they are.
    ///
    /// # Errors
    /// Somebody else has changed one of those settings, or one cannot be made.
    pub fn change_to(
        &self,
        after: &Self,
        records: &Records<'_>,
        group: u64,
        graph: &Graph,
    ) -> Result<(), QueryError> {
        let present = Self::read(records, group, None)?;
        self.check_change_to(after, &present)?;
        for key in self.differences(after) {
            let (found, wanted) = (present.values.get(key), after.values.get(key));
            if found == wanted {
                continue;
            }
            if found.is_some() {
                let parameters = [
                    ("group", int(group)),
                    ("name", Value::String(Arc::clone(&key.1))),
                ];
                records.run(&of_graph(&self.kinds[key.0].remove), parameters)?;
            }
            if let Some(fields) = wanted {
                self.add(records, key, fields, (group, graph))?;
            }
        }
        let made = Self::read(records, group, None)?;
        match self
            .differences(after)
            .find(|key| made.values.get(key) != after.values.get(key))
        {
            Some(key) => Err(refused(format!(
                "the {} cannot be made, because its role or tenant is gone",
                self.described(key)
            ))),
            None => Ok(()),
        }
    }

    fn described(&self, (kind, name): &Key) -> String {
        format!("{} `{name}`", self.kinds[*kind].noun)
    }
}

fn of_graph(text: &str) -> String {
    format!("MATCH (g:Graph {{group: $group}}) {text}")
}

fn refused(message: String) -> QueryError {
    RuntimeError::argument(message).into()
}
