//! What the binder and the planner know about the graph that a statement reads.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_graph::ids::{KeyId, LabelId, TypeId};
use retrograph_graph::{Estimates, GraphRead, IndexSort, ReadCatalog, RuleKind, Target};

use crate::plan::schema::{IndexInfo, NameKind, RowsInfo, Schema};
use crate::rules::Stress;

/// The labels of some nodes, and what share of them has each.
type Shares = BTreeMap<LabelId, f64>;

/// The schema of a view as the binder and the planner see it.
pub(super) struct ViewSchema {
    catalog: ReadCatalog,
    estimates: Estimates,
    read: GraphRead,
    stress: Stress,
    /// Those of types that have been asked for, as a plan asks for the same ones time and again.
    end_labels: RefCell<BTreeMap<(TypeId, bool), Option<Shares>>>,
}

/// Of the ends of relationships, a label that is said to be that of all has at least this share.
const NEARLY_ALL: f64 = 0.95;

/// The share of a label that none of a sample of ends has, at most.
const MISSED: f64 = 0.01;

impl ViewSchema {
    pub(super) fn new(read: &GraphRead, stress: Stress) -> Self {
        Self {
            stress,
            catalog: read.catalog(),
            estimates: read.estimates(),
            read: read.clone(),
            end_labels: RefCell::default(),
        }
    }

    /// Answers a question about the labels at which relationships of a type start, or else end, if there are any.
    fn of_ends<T>(
        &self,
        type_id: TypeId,
        is_start: bool,
        answer: impl FnOnce(&Shares) -> Option<T>,
    ) -> Option<T> {
        let mut known = self.end_labels.borrow_mut();
        let labels = known.entry((type_id, is_start)).or_insert_with(|| {
            // A plan without them is slower at worst; a store that fails says so when the plan runs.
            self.read.end_labels(type_id, is_start).ok().flatten()
        });
        answer(labels.as_ref()?)
    }
}

fn doubled(count: u64, times: u8) -> u64 {
    count.saturating_mul(2_u64.saturating_pow(times.into()))
}

impl Schema for ViewSchema {
    fn label(&self, name: &str) -> Option<LabelId> {
        self.catalog.label(name)
    }

    fn relationship_type(&self, name: &str) -> Option<TypeId> {
        self.catalog.relationship_type(name)
    }

    fn key(&self, name: &str) -> Option<KeyId> {
        self.catalog.key(name)
    }

    fn names(&self, kind: NameKind) -> Vec<Arc<str>> {
        match kind {
            NameKind::Label => self
                .catalog
                .labels()
                .into_iter()
                .map(|(_, name)| name)
                .collect(),
            NameKind::RelationshipType => self
                .catalog
                .relationship_types()
                .into_iter()
                .map(|(_, name)| name)
                .collect(),
            NameKind::Key => self
                .catalog
                .keys()
                .into_iter()
                .map(|(_, name)| name)
                .collect(),
        }
    }

    fn index(&self, label: LabelId, key: KeyId) -> Option<IndexInfo> {
        let index = self.catalog.index_on(label, key)?;
        let estimate = self.estimates.indexes.get(&index.id);
        Some(IndexInfo {
            id: index.id,
            is_unique: index.kind.is_unique(),
            distinct_values: estimate
                .and_then(|estimate| estimate.distinct.last())
                .map_or(0, |count| doubled(*count, self.stress.node_doublings)),
        })
    }

    fn rows(&self, target: Target) -> Vec<RowsInfo> {
        let rules = self.catalog.usable_rules(target).into_iter();
        rules
            // One about several labels finds nodes without the one that is asked for.
            .filter(|rule| rule.targets.len() == 1)
            // Those on one property of nodes are what `index` gives.
            .filter(|rule| rule.one_property().is_none())
            .map(|rule| {
                let estimate = self.estimates.indexes.get(&rule.id).cloned();
                let estimate = estimate.unwrap_or_default();
                RowsInfo {
                    id: rule.id,
                    sort: match rule.kind {
                        RuleKind::Index(sort) => sort,
                        _ => IndexSort::Range,
                    },
                    keys: rule.keys.clone(),
                    is_unique: rule.kind.is_unique(),
                    entries: estimate.entries,
                    distinct: estimate.distinct,
                }
            })
            .collect()
    }

    fn nodes(&self, label: Option<LabelId>) -> u64 {
        let count = match label {
            None => self.estimates.nodes,
            Some(label) => self
                .estimates
                .nodes_by_label
                .get(&label)
                .copied()
                .unwrap_or(0),
        };
        doubled(count, self.stress.node_doublings)
    }

    fn node_versions(&self, label: Option<LabelId>) -> u64 {
        // All nodes never have fewer than those of a label, which is all that a plan asks.
        let Some(label) = label else { return u64::MAX };
        match self.read.churn(label) {
            Ok(churn) => (churn.nodes_ever as f64 * churn.versions_per_node) as u64,
            // As for the labels of ends.
            Err(_) => self.nodes(Some(label)),
        }
    }

    fn relationships(&self, type_id: Option<TypeId>) -> u64 {
        let count = match type_id {
            None => self.estimates.relationships,
            Some(id) => self
                .estimates
                .relationships_by_type
                .get(&id)
                .copied()
                .unwrap_or(0),
        };
        doubled(count, self.stress.relationship_doublings)
    }

    fn end_share(&self, type_id: TypeId, label: LabelId, is_start: bool) -> Option<f64> {
        self.of_ends(type_id, is_start, |labels| {
            // A label that the sample has missed is rare, which is not none.
            let of_nodes = self.nodes(Some(label)) as f64 / self.nodes(None).max(1) as f64;
            Some(labels.get(&label).copied().unwrap_or(of_nodes.min(MISSED)))
        })
    }

    fn end_nodes(&self, type_id: TypeId, is_start: bool) -> Option<u64> {
        self.of_ends(type_id, is_start, |labels| {
            let of_all = labels.iter().filter(|(_, share)| **share >= NEARLY_ALL);
            let least = of_all.map(|(label, _)| self.nodes(Some(*label))).min();
            // Ends of several kinds, such as files and folders, are among the nodes of these.
            least.or_else(|| {
                let of_kinds = labels.keys().map(|label| self.nodes(Some(*label)));
                let are_labelled = labels.values().sum::<f64>() >= NEARLY_ALL;
                are_labelled.then(|| of_kinds.sum::<u64>().min(self.nodes(None)))
            })
        })
    }
}
