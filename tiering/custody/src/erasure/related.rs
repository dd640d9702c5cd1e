//! The other elements that may hold data of a subject. None is erased unasked, because two people can have the same value.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_engine::output::element_id;
use retrograph_engine::{Parameters, QueryError, RunOptions};
use retrograph_graph::Graph;
use retrograph_graph::ids::{ElementId, KeyId, NodeId, RelationshipId, Version};
use retrograph_graph::redaction::Subject;
use retrograph_graph::value::Value;
use retrograph_server::{Database, Field};

use super::moved;
use super::reach::Check;
use crate::elements::EachRow;
use crate::procedure::{failed, list_of};

/// A value that more other elements have, such as the name of a city, identifies nobody.
const HOLDERS_MAX: usize = 10;

/// After so many elements, a search asks whether to go on.
const CHECK_ELEMENTS: usize = 4_096;

/// The two kinds of elements that have a subject's value, each with the verb of a sentence about one.
const KINDS: [(&str, &str); 2] = [
    ("twins", "was deleted or merged, and had"),
    ("matches", "has or had"),
];

/// Elements, each with some names of its properties.
pub(super) type Found = BTreeMap<ElementId, BTreeSet<Arc<str>>>;

/// The string that a value is, or those that it lists.
fn texts_in(value: &Value) -> impl Iterator<Item = &Arc<str>> {
    let items = match value {
        Value::List(items) => &items[..],
        one => std::slice::from_ref(one),
    };
    items.iter().filter_map(|item| match item {
        Value::String(text) => Some(text),
        _ => None,
    })
}

/// Searches the whole history of a graph for what is related to some subjects.
pub(super) struct Search<'s> {
    database: &'s Database,
    graph: &'s Arc<Graph>,
    check: Check<'s>,
    /// The subjects, each with the properties that it loses.
    own: BTreeMap<ElementId, Vec<KeyId>>,
    /// The texts that the subjects lose.
    values: BTreeSet<Arc<str>>,
}

impl<'s> Search<'s> {
    /// It keeps the values, so it can still search after they are erased.
    pub fn new(
        database: &'s Database,
        graph: &'s Arc<Graph>,
        subjects: &[Subject],
        check: Check<'s>,
    ) -> Result<Self, QueryError> {
        let (mut own, mut values) = (BTreeMap::new(), BTreeSet::new());
        for subject in subjects {
            let erased = graph.erased_keys(subject)?;
            for (key, value) in graph.values_of(subject.element)? {
                let texts = texts_in(&value)
                    .filter(|text| erased.contains(&key) && !text.trim().is_empty());
                values.extend(texts.cloned());
            }
            own.insert(subject.element, erased);
        }
        Ok(Self {
            database,
            graph,
            check,
            own,
            values,
        })
    }

    /// The relationships of some nodes that have properties, by their types.
    pub fn relationships(
        &self,
        of: impl Iterator<Item = ElementId>,
    ) -> Result<BTreeMap<Arc<str>, Found>, QueryError> {
        let mut found = BTreeMap::<_, Found>::new();
        let mut sink = EachRow(|element, row: &[Value]| {
            if let [Value::String(name), keys] = row
                && !self.own.contains_key(&element)
            {
                let of_type = found.entry(Arc::clone(name)).or_default();
                of_type
                    .entry(element)
                    .or_default()
                    .extend(Vec::from_value(keys).into_iter().flatten());
            }
        });
        let options = RunOptions::default();
        let parameters = Parameters::from([("ids".to_owned(), list_of(of.map(element_id)))]);
        // One statement cannot range over both axes.
        let has_periods = self.graph.read_latest().valid_instant().is_some();
        for axis in ["SYSTEM_TIME"]
            .into_iter()
            .chain(has_periods.then_some("VALID_TIME"))
        {
            let text = format!(
                "FOR {axis} ALL MATCH (n)-[r]-() WHERE elementId(n) IN $ids AND size(keys(r)) > 0 RETURN elementId(r), type(r), keys(r)"
            );
            self.database
                .engine()
                .run(self.graph, &text, &parameters, &options, &mut sink)?;
        }
        Ok(found)
    }

    /// The nodes that were merged into a subject, each with those of its properties that the subjects lose.
    pub fn merged(&self) -> Result<Found, QueryError> {
        let nodes = BTreeSet::from_iter(self.own.keys().filter_map(|element| match element {
            ElementId::Node(id) => Some(*id),
            ElementId::Relationship(_) => None,
        }));
        let mut relationships = BTreeSet::new();
        let mut sink = EachRow(|element, _: &[Value]| {
            if let ElementId::Relationship(id) = element {
                relationships.insert(id);
            }
        });
        let parameters = Parameters::from([(
            "ids".to_owned(),
            list_of(self.own.keys().copied().map(element_id)),
        )]);
        let text =
            "FOR SYSTEM_TIME ALL MATCH (n)-[r]-() WHERE elementId(n) IN $ids RETURN elementId(r)";
        self.database.engine().run(
            self.graph,
            text,
            &parameters,
            &RunOptions::default(),
            &mut sink,
        )?;
        let (catalog, mut found) = (self.graph.read_latest().catalog(), Found::new());
        for node in moved::merged(self.graph, &nodes, relationships, self.check)? {
            let keys = self.graph.values_of(node)?.into_iter().map(|(key, _)| key);
            let lost = keys.filter(|key| self.own.values().any(|lost| lost.contains(key)));
            found.insert(node, lost.filter_map(|key| catalog.key_name(key)).collect());
        }
        found.retain(|_, names| !names.is_empty());
        Ok(found)
    }

    /// Visits all values of the elements that a graph has changed after a version, except those that the subjects lose. Only an element
    /// that was changed twice needs a look at its history.
    fn each_value(
        &self,
        graph: &Arc<Graph>,
        after: Version,
        mut each: impl FnMut(ElementId, KeyId, &Value),
    ) -> Result<(), QueryError> {
        let latest = graph.read_latest();
        let ends = [latest.node_ids_end(), latest.relationship_ids_end()];
        let mut changes = ends.map(|end| vec![0_u8; end as usize]);
        for commit in latest.commit_cursors(after.next()..=latest.version()) {
            (self.check)()?;
            let (_, mut touched) = commit?;
            while let Some(element) = touched.take()? {
                let count = match element {
                    ElementId::Node(id) => changes[0].get_mut(id.0 as usize),
                    ElementId::Relationship(id) => changes[1].get_mut(id.0 as usize),
                };
                count.into_iter().for_each(|it| *it = it.saturating_add(1));
            }
        }
        let nodes = (0..).map(|id| ElementId::from(NodeId(id))).zip(&changes[0]);
        let relationships = (0..)
            .map(|id| ElementId::from(RelationshipId(id)))
            .zip(&changes[1]);
        let all = nodes.chain(relationships).filter(|(_, count)| **count > 0);
        let has_periods = latest.valid_instant().is_some();
        for (at, (element, count)) in all.enumerate() {
            if at.is_multiple_of(CHECK_ELEMENTS) {
                (self.check)()?;
            }
            let values = match element {
                _ if *count > 1 || has_periods && latest.has_stated_times(element)? => None,
                ElementId::Node(id) => latest.node(id)?.map(|it| it.properties()),
                ElementId::Relationship(id) => latest.relationship(id)?.map(|it| it.properties()),
            };
            for (key, value) in values.unwrap_or_else(|| graph.values_of(element))? {
                if self
                    .own
                    .get(&element)
                    .is_none_or(|lost| !lost.contains(&key))
                {
                    each(element, key, &value);
                }
            }
        }
        Ok(())
    }

    /// The elements that have or had one of the values, with the properties in question: those that are deleted, and the others.
    pub fn twins_and_matches(&self) -> Result<[Found; 2], QueryError> {
        self.holders(self.graph, Version(0))
    }

    /// The same for what the forks and restored copies of the graph have written since they parted from it. Returns the kind of
    /// each finding with a sentence. Such an element needs an erasure in its own graph.
    pub fn in_copies(&self, group: u64) -> Result<Vec<(&'static str, Arc<str>)>, QueryError> {
        let mut all = Vec::new();
        for relative in self.database.relatives(group).map_err(failed)? {
            let Some(copy) = self.database.local_graph(relative.group).map_err(failed)? else {
                continue;
            };
            for ((kind, verb), found) in
                KINDS.into_iter().zip(self.holders(&copy, relative.common)?)
            {
                for (element, names) in found {
                    let (id, names) = (element_id(element), Vec::from_iter(names).join(", "));
                    let graph = &relative.name;
                    all.push((kind, format!("{kind}: {id} of graph `{graph}` {verb} a value of the subject in {names}; erase it there").into()));
                }
            }
        }
        Ok(all)
    }

    fn holders(&self, graph: &Arc<Graph>, after: Version) -> Result<[Found; 2], QueryError> {
        let (latest, mut holders) = (graph.read_latest(), BTreeMap::<Arc<str>, Found>::new());
        let catalog = latest.catalog();
        if !self.values.is_empty() {
            self.each_value(graph, after, |element, key, value| {
                for text in texts_in(value).filter(|text| self.values.contains(*text)) {
                    let found = holders.entry(Arc::clone(text)).or_default();
                    if found.len() <= HOLDERS_MAX {
                        found
                            .entry(element)
                            .or_default()
                            .extend(catalog.key_name(key));
                    }
                }
            })?;
        }
        let mut both = [Found::new(), Found::new()];
        let rare = holders
            .into_values()
            .filter(|found| found.len() <= HOLDERS_MAX);
        for (element, names) in rare.flatten() {
            let exists = moved::exists(&latest, element)?;
            both[usize::from(exists)]
                .entry(element)
                .or_default()
                .extend(names);
        }
        Ok(both)
    }

    /// A sentence for each finding that an erasure of some subjects leaves. It names elements and properties, and no value.
    pub fn describe(&self, subjects: &[Subject]) -> Result<Vec<Arc<str>>, QueryError> {
        let erased = BTreeMap::from_iter(subjects.iter().map(|it| (it.element, &it.properties)));
        let listed = |names: BTreeSet<Arc<str>>| Vec::from_iter(names).join(", ");
        let mut all = Vec::new();
        for (name, mut found) in self.relationships(erased.keys().copied())? {
            found.retain(|element, _| !erased.contains_key(element));
            let (count, names) = (found.len(), found.into_values().flatten().collect());
            all.extend((count > 0).then(|| {
                format!(
                    "relationships: {count} of the type {name}, with {}",
                    listed(names)
                )
            }));
        }
        for (node, names) in self.merged()? {
            if !erased.contains_key(&node) {
                all.push(format!("merged: {} has left a relationship to the subject, as a duplicate or a predecessor does, and had {}", element_id(node), listed(names)));
            }
        }
        for ((kind, verb), found) in KINDS.into_iter().zip(self.twins_and_matches()?) {
            for (element, mut names) in found {
                if let Some(lost) = erased.get(&element) {
                    names.retain(|name| lost.as_ref().is_some_and(|lost| !lost.contains(name)));
                }
                if !names.is_empty() {
                    all.push(format!(
                        "{kind}: {} {verb} a value of the subject in {}",
                        element_id(element),
                        listed(names)
                    ));
                }
            }
        }
        Ok(all.into_iter().map(Arc::from).collect())
    }
}
