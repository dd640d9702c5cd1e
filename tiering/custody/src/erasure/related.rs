//! The other elements that may hold data of a subject. None is erased unasked, because two people can have the same value.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_engine::functions::Ending;
use retrograph_engine::output::element_id;
use retrograph_engine::{Parameters, QueryError, RunOptions};
use retrograph_graph::Graph;
use retrograph_graph::ids::ElementId;
use retrograph_graph::redaction::Subject;
use retrograph_graph::value::Value;
use retrograph_server::{Database, Field};

use crate::elements::EachRow;
use crate::procedure::list_of;

/// A value that more other elements have, such as the name of a city, identifies nobody.
const HOLDERS_MAX: usize = 10;

/// Elements, each with some names of its properties.
pub(super) type Found = BTreeMap<ElementId, BTreeSet<Arc<str>>>;

/// Searches all versions of a graph, and all valid times of its latest version, for what is related to some subjects.
pub(super) struct Search<'s> {
    database: &'s Database,
    graph: &'s Arc<Graph>,
    ending: Ending,
    own: BTreeSet<ElementId>,
    /// The texts that the subjects lose.
    values: BTreeSet<Arc<str>>,
}

impl<'s> Search<'s> {
    /// It keeps the values, so it can still search after they are erased.
    pub fn new(
        database: &'s Database,
        graph: &'s Arc<Graph>,
        subjects: &[Subject],
        ending: Ending,
    ) -> Result<Self, QueryError> {
        let mut values = BTreeSet::new();
        for subject in subjects {
            let erased = graph.erased_keys(subject)?;
            for (key, value) in graph.values_of(subject.element)? {
                let texts = Vec::from_value(&value)
                    .unwrap_or_else(|| Vec::from_iter(Arc::<str>::from_value(&value)));
                values.extend(
                    texts
                        .into_iter()
                        .filter(|text| erased.contains(&key) && !text.trim().is_empty()),
                );
            }
        }
        Ok(Self {
            database,
            graph,
            ending,
            own: subjects.iter().map(|subject| subject.element).collect(),
            values,
        })
    }

    /// Runs a query whose first column is the id of an element, and passes on the rows of other elements than the subjects.
    fn run(
        &self,
        query: &str,
        given: Value,
        mut each: impl FnMut(ElementId, &[Value]),
    ) -> Result<(), QueryError> {
        let options = RunOptions {
            cancel: self.ending.cancel.clone(),
            timeout: self.ending.timeout,
            ..RunOptions::default()
        };
        let mut sink = EachRow(|element, row: &[Value]| {
            if !self.own.contains(&element) {
                each(element, row);
            }
        });
        // One statement cannot range over both axes.
        let has_periods = self.graph.read_latest().valid_instant().is_some();
        let axes = ["SYSTEM_TIME"]
            .into_iter()
            .chain(has_periods.then_some("VALID_TIME"));
        let parameters = Parameters::from([("given".to_owned(), given)]);
        for axis in axes {
            let text = format!("FOR {axis} ALL {query}");
            self.database
                .engine()
                .run(self.graph, &text, &parameters, &options, &mut sink)?;
        }
        Ok(())
    }

    /// The relationships of some nodes that have properties, by their types.
    pub fn relationships(
        &self,
        of: impl Iterator<Item = ElementId>,
    ) -> Result<BTreeMap<Arc<str>, Found>, QueryError> {
        let mut found = BTreeMap::<_, Found>::new();
        let query = "MATCH (n)-[r]-() WHERE elementId(n) IN $given AND size(keys(r)) > 0 RETURN elementId(r), type(r), keys(r)";
        self.run(query, list_of(of.map(element_id)), |element, row| {
            if let [Value::String(name), keys] = row {
                let of_type = found.entry(Arc::clone(name)).or_default();
                of_type
                    .entry(element)
                    .or_default()
                    .extend(Vec::from_value(keys).into_iter().flatten());
            }
        })?;
        Ok(found)
    }

    /// The elements that have or had one of the values, with the properties in question: those that are deleted, and the others.
    pub fn twins_and_matches(&self) -> Result<[Found; 2], QueryError> {
        let mut holders = BTreeMap::<Arc<str>, Found>::new();
        for pattern in ["(e)", "()-[e]->()"]
            .iter()
            .filter(|_| !self.values.is_empty())
        {
            let query = format!(
                "MATCH {pattern} UNWIND keys(e) AS name WITH e, name, e[name] AS stored \
                 UNWIND CASE WHEN stored IS :: LIST<STRING> THEN stored ELSE [stored] END AS value \
                 WITH e, name, value WHERE value IN $given RETURN elementId(e), name, value"
            );
            self.run(&query, list_of(&self.values), |element, row| {
                if let [Value::String(name), Value::String(value)] = row {
                    let found = holders.entry(Arc::clone(value)).or_default();
                    if found.len() <= HOLDERS_MAX {
                        found.entry(element).or_default().insert(Arc::clone(name));
                    }
                }
            })?;
        }
        let (latest, mut both) = (self.graph.read_latest(), [Found::new(), Found::new()]);
        let rare = holders
            .into_values()
            .filter(|found| found.len() <= HOLDERS_MAX);
        for (element, names) in rare.flatten() {
            let exists = super::moved::exists(&latest, element)?;
            both[usize::from(exists)]
                .entry(element)
                .or_default()
                .extend(names);
        }
        Ok(both)
    }

    /// A sentence for each finding. It names elements and properties, and no value.
    pub fn describe(&self, erased: &BTreeSet<ElementId>) -> Result<Vec<String>, QueryError> {
        let listed = |names: BTreeSet<Arc<str>>| Vec::from_iter(names).join(", ");
        let mut all = Vec::new();
        for (name, mut found) in self.relationships(erased.iter().copied())? {
            found.retain(|element, _| !erased.contains(element));
            let (count, names) = (found.len(), found.into_values().flatten().collect());
            all.extend((count > 0).then(|| {
                format!(
                    "relationships: {count} of the type {name}, with {}",
                    listed(names)
                )
            }));
        }
        let kinds = [
            ("twins", "was deleted or merged, and had"),
            ("matches", "has or had"),
        ];
        for ((kind, verb), found) in kinds.into_iter().zip(self.twins_and_matches()?) {
            for (element, names) in found.into_iter().filter(|(it, _)| !erased.contains(it)) {
                all.push(format!(
                    "{kind}: {} {verb} a value of the subject in {}",
                    element_id(element),
                    listed(names)
                ));
            }
        }
        Ok(all)
    }
}
