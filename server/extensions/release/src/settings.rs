//! What `system` says about one graph: its tenant and retention, grants, policies, views and questions.
//!
//! A change of settings is made in place by applying the difference between the two forks, in one commit. The opposite
//! difference takes it back.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_server::Records;

use crate::{int, refused};

/// One kind of setting. Its statements continue a match of the graph `g`.
struct Kind {
    name: &'static str,
    /// Binds `name` and `fields` for each setting.
    read: &'static str,
    /// Removes the setting `$name`.
    remove: &'static str,
    /// Adds the setting `$name` with its `$fields`.
    add: &'static str,
}

const KINDS: [Kind; 7] = [
    Kind {
        name: "property",
        read: "UNWIND keys(g) AS name WITH name, {value: g[name]} AS fields WHERE NOT name IN \
               ['name', 'group', 'incarnation', 'ownSince', 'created', 'parent', 'forkedAt', 'founders', 'standby', 'frozen']",
        remove: "SET g += apoc.map.fromPairs([[$name, null]])",
        add: "SET g += apoc.map.fromPairs([[$name, $fields.value]])",
    },
    Kind {
        name: "grant to role",
        read: "MATCH (r:Role)-[:GRANTS]->(o:Grant {graph: g.name}) WITH r.name AS name, o {.actions} AS fields",
        remove: "MATCH (:Role {name: $name})-[:GRANTS]->(o:Grant {graph: g.name}) DETACH DELETE o",
        add: "MATCH (r:Role {name: $name}) CREATE (r)-[:GRANTS]->(:Grant {graph: g.name, actions: $fields.actions})",
    },
    Kind {
        name: "grant to tenant",
        read: "MATCH (t:Tenant)-[:HOLDS]->(o:Grant {graph: g.name}) WITH t.name AS name, o {.actions} AS fields",
        remove: "MATCH (:Tenant {name: $name})-[:HOLDS]->(o:Grant {graph: g.name}) DETACH DELETE o",
        add: "MATCH (t:Tenant {name: $name}) CREATE (t)-[:HOLDS]->(:Grant {graph: g.name, actions: $fields.actions})",
    },
    Kind {
        name: "receipts for role",
        read: "MATCH (r:Role) WHERE g.group IN r.receiptsOf WITH r.name AS name, {} AS fields",
        remove: "MATCH (r:Role {name: $name}) SET r.receiptsOf = [group IN r.receiptsOf WHERE group <> g.group]",
        add: "MATCH (r:Role {name: $name}) SET r.receiptsOf = coalesce(r.receiptsOf, []) + g.group",
    },
    Kind {
        name: "policy",
        read: "MATCH (o:Policy {group: g.group}) WITH o.name AS name, o {.*, group: null} AS fields",
        // Receipts that name a former policy can still be replayed.
        remove: "MATCH (o:Policy {group: g.group, name: $name}) REMOVE o:Policy SET o:FormerPolicy",
        add: "WITH g WHERE $fields.role IS NULL OR EXISTS { (:Role {name: $fields.role}) } CREATE (o:Policy) SET o = $fields, o.group = g.group",
    },
    Kind {
        name: "view",
        read: "MATCH (o:View {group: g.group}) WITH o.name AS name, o {.*, group: null} AS fields",
        remove: "MATCH (o:View {group: g.group, name: $name}) DELETE o",
        add: "CREATE (o:View) SET o = $fields, o.group = g.group",
    },
    Kind {
        name: "question",
        read: "MATCH (o:Question {group: g.group}) WITH o.name AS name, o {.*, group: null} AS fields",
        remove: "MATCH (o:Question {group: g.group, name: $name}) DELETE o",
        add: "CREATE (o:Question) SET o = $fields, o.group = g.group",
    },
];

/// The place of a setting's kind in [`KINDS`], and its name.
type Key = (usize, Arc<str>);

/// The settings of one graph.
#[derive(Debug, PartialEq)]
pub(crate) struct Settings(BTreeMap<Key, Value>);

impl Settings {
    /// Those of the graph of a group, now or at a version of `system`.
    pub(crate) fn read(
        records: &Records<'_>,
        group: u64,
        at: Option<Version>,
    ) -> Result<Self, QueryError> {
        let moment = at
            .map(|version| format!("AS OF VERSION {version} "))
            .unwrap_or_default();
        let mut settings = BTreeMap::new();
        for (place, kind) in KINDS.iter().enumerate() {
            let text = format!(
                "{moment}MATCH (g:Graph {{group: $group}}) {} RETURN {{name: name, fields: fields}}",
                kind.read
            );
            let found = records.run(&text, [("group", int(group))])?;
            settings.extend(
                found
                    .iter()
                    .map(|setting| ((place, setting.text("name")), setting.value("fields"))),
            );
        }
        Ok(Self(settings))
    }

    /// The settings in which it differs from others.
    fn differences<'s>(&'s self, other: &'s Self) -> impl Iterator<Item = &'s Key> {
        let only_there = other.0.keys().filter(|key| !self.0.contains_key(key));
        self.0
            .keys()
            .chain(only_there)
            .filter(|key| self.0.get(key) != other.0.get(key))
    }

    /// The first of these in words.
    pub(crate) fn first_difference(&self, other: &Self) -> Option<String> {
        self.differences(other).next().map(described)
    }

    /// Refuses the changes that lead from these settings to `after` if somebody else has changed one of them in `present`.
    pub(crate) fn check_change_to(&self, after: &Self, present: &Self) -> Result<(), QueryError> {
        match self.differences(after).find(|key| {
            ![self, after]
                .iter()
                .any(|known| known.0.get(key) == present.0.get(key))
        }) {
            Some(key) => Err(refused(format!(
                "the {} was changed by somebody else in the meantime",
                described(key)
            ))),
            None => Ok(()),
        }
    }

    /// Makes in the graph of a group the changes that lead from these settings to `after`. Other settings stay as they are.
    pub(crate) fn change_to(
        &self,
        after: &Self,
        records: &Records<'_>,
        group: u64,
    ) -> Result<(), QueryError> {
        let present = Self::read(records, group, None)?;
        self.check_change_to(after, &present)?;
        for key in self.differences(after) {
            let (found, wanted) = (present.0.get(key), after.0.get(key));
            if found == wanted {
                continue;
            }
            let kind = &KINDS[key.0];
            let run = |text: &str, fields: Value| {
                let text = format!("MATCH (g:Graph {{group: $group}}) {text}");
                records.run(
                    &text,
                    [
                        ("group", int(group)),
                        ("name", Value::String(Arc::clone(&key.1))),
                        ("fields", fields),
                    ],
                )
            };
            if found.is_some() {
                run(kind.remove, Value::Null)?;
            }
            if let Some(fields) = wanted {
                run(kind.add, fields.clone())?;
            }
        }
        let made = Self::read(records, group, None)?;
        match self
            .differences(after)
            .find(|key| made.0.get(key) != after.0.get(key))
        {
            Some(key) => Err(refused(format!(
                "the {} cannot be made, because its role or tenant is gone",
                described(key)
            ))),
            None => Ok(()),
        }
    }
}

fn described((kind, name): &Key) -> String {
    format!("{} `{name}`", KINDS[*kind].name)
}
