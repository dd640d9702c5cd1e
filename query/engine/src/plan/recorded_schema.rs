//! Making a plan again: the planner is told what it was told before.

use std::cell::RefCell;
use std::sync::Arc;

use retrograph_graph::Target;
use retrograph_graph::ids::{KeyId, LabelId, TypeId};

use super::schema::{IndexInfo, NameKind, RowsInfo, Schema};
use crate::base::planner_statistics::{Alternative, Answers};
use crate::rules::Edition;

/// A schema that notes what it is asked, and gives the answers it was given before the graph's own.
pub(crate) struct NotedSchema<'s> {
    schema: &'s dyn Schema,
    given: &'s Answers,
    noted: RefCell<Answers>,
}

impl<'s> NotedSchema<'s> {
    pub fn new(schema: &'s dyn Schema, given: &'s Answers) -> Self {
        Self {
            schema,
            given,
            noted: RefCell::new(Answers {
                alternative: given.alternative,
                edition: given.edition,
                disabled: given.disabled,
                is_stated: given.is_stated,
                ..Answers::default()
            }),
        }
    }

    /// What was asked and answered.
    pub fn into_answers(self) -> Answers {
        self.noted.into_inner()
    }
}

impl Schema for NotedSchema<'_> {
    fn edition(&self) -> Edition {
        self.given.edition
    }

    fn alternative(&self) -> Option<Alternative> {
        self.given.alternative
    }

    fn is_restricted(&self) -> bool {
        self.schema.is_restricted()
    }

    fn is_stated(&self) -> bool {
        self.given.is_stated
    }

    fn label(&self, name: &str) -> Option<LabelId> {
        self.schema.label(name)
    }

    fn relationship_type(&self, name: &str) -> Option<TypeId> {
        self.schema.relationship_type(name)
    }

    fn key(&self, name: &str) -> Option<KeyId> {
        self.schema.key(name)
    }

    fn names(&self, kind: NameKind) -> Vec<Arc<str>> {
        self.schema.names(kind)
    }

    fn index(&self, label: LabelId, key: KeyId) -> Option<IndexInfo> {
        // An index that was made since is not used. One that was dropped since is, and the executor then rebuilds its order.
        let found = match self.given.indexes.get(&(label, key)) {
            Some(then) => then.and_then(|(id, distinct_values)| {
                let is_unique = self.schema.recorded(id)?.is_unique;
                Some(IndexInfo {
                    id,
                    is_unique,
                    distinct_values,
                })
            }),
            None => self.schema.index(label, key),
        };
        let answer = found.map(|index| (index.id, index.distinct_values));
        self.noted.borrow_mut().indexes.insert((label, key), answer);
        found
    }

    fn rows(&self, target: Target) -> Vec<RowsInfo> {
        let found = match self.given.rows.get(&target) {
            Some(then) => Vec::from_iter(then.iter().filter_map(|(id, entries, distinct)| {
                Some(RowsInfo {
                    entries: *entries,
                    distinct: distinct.clone(),
                    ..self.schema.recorded(*id)?
                })
            })),
            None => self.schema.rows(target),
        };
        let answer = found.iter();
        let answer = answer.map(|rows| (rows.id, rows.entries, rows.distinct.clone()));
        let answer = answer.collect();
        self.noted.borrow_mut().rows.insert(target, answer);
        found
    }

    fn nodes(&self, label: Option<LabelId>) -> u64 {
        let given = self.given.nodes.get(&label).copied();
        let count = given.unwrap_or_else(|| self.schema.nodes(label));
        self.noted.borrow_mut().nodes.insert(label, count);
        count
    }

    fn node_versions(&self, label: Option<LabelId>) -> u64 {
        // Planners that knew nothing of versions went by the nodes.
        let given = self.given.versions.get(&label);
        let given = given.or_else(|| self.given.nodes.get(&label)).copied();
        let count = given.unwrap_or_else(|| self.schema.node_versions(label));
        self.noted.borrow_mut().versions.insert(label, count);
        count
    }

    fn relationships(&self, type_id: Option<TypeId>) -> u64 {
        let given = self.given.relationships.get(&type_id).copied();
        let count = given.unwrap_or_else(|| self.schema.relationships(type_id));
        self.noted.borrow_mut().relationships.insert(type_id, count);
        count
    }

    fn end_share(&self, type_id: TypeId, label: LabelId, is_start: bool) -> Option<f64> {
        let asked = (type_id, label, is_start);
        let given = self.given.shares.get(&asked).copied();
        let share = given.unwrap_or_else(|| self.schema.end_share(type_id, label, is_start));
        self.noted.borrow_mut().shares.insert(asked, share);
        share
    }

    fn end_nodes(&self, type_id: TypeId, is_start: bool) -> Option<u64> {
        let asked = (type_id, is_start);
        let given = self.given.ends.get(&asked).copied();
        let count = given.unwrap_or_else(|| self.schema.end_nodes(type_id, is_start));
        self.noted.borrow_mut().ends.insert(asked, count);
        count
    }
}
