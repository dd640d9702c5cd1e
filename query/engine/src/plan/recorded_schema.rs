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
        let now = self.schema.index(label, key);
        let found = match (self.given.indexes.get(&(label, key)), now) {
            // One that was dropped since cannot be used, nor can one that was made since.
            (Some(then), Some(now)) => {
                then.filter(|(id, _)| *id == now.id)
                    .map(|(_, distinct_values)| IndexInfo {
                        distinct_values,
                        ..now
                    })
            }
            (_, now) => now,
        };
        let answer = found.map(|index| (index.id, index.distinct_values));
        self.noted.borrow_mut().indexes.insert((label, key), answer);
        found
    }

    fn rows(&self, target: Target) -> Vec<RowsInfo> {
        let mut found = self.schema.rows(target);
        if let Some(then) = self.given.rows.get(&target) {
            found.retain_mut(|now| {
                let then = then.iter().find(|(id, ..)| *id == now.id);
                if let Some((_, entries, distinct)) = then {
                    (now.entries, now.distinct) = (*entries, distinct.clone());
                }
                then.is_some()
            });
        }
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
