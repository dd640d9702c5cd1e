//! What the binder and the planner know about the graph that a statement reads.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_graph::ids::{Direction, IndexId, KeyId, LabelId, TypeId};
use retrograph_graph::{
    ASSUMED_NODES_OF_LABEL, Counted, Estimates, GraphError, GraphRead, IndexEstimate, IndexSort,
    ReadCatalog, RuleDefinition, RuleKind, Target,
};

use crate::plan::schema::{
    ASSUMED_RELATIONSHIPS, ASSUMED_RELATIONSHIPS_OF_TYPE, IndexInfo, NameKind, RowsInfo, Schema,
};
use crate::rules::Stress;

/// The labels of some nodes, and what share of them has each.
type Shares = BTreeMap<LabelId, f64>;

/// The schema of a view as the binder and the planner see it.
pub(super) struct ViewSchema {
    catalog: ReadCatalog,
    /// `None` for a restricted caller, whose plans are made from constants.
    estimates: Option<Estimates>,
    read: GraphRead,
    stress: Stress,
    /// Those of types that have been asked for, as a plan asks for the same ones time and again.
    end_labels: RefCell<BTreeMap<(TypeId, bool), Option<Shares>>>,
}

/// Of the ends of relationships, a label that is said to be that of all has at least this share.
const NEARLY_ALL: f64 = 0.95;

/// A sample of ends tells too little about a label with a smaller share.
const RARE: f64 = 0.04;

/// The share of a label that no sample has met, at most.
const MISSED: f64 = 0.01;

/// For a restricted caller, so many elements are assumed to have each value of an index that is not unique.
const ASSUMED_ROWS_PER_VALUE: u64 = 10;

impl ViewSchema {
    pub(super) fn new(read: &GraphRead, stress: Stress) -> Self {
        Self {
            // Names that do not exist would keep their assumed counts, and so differ from the others.
            stress: if read.is_restricted() {
                Stress::default()
            } else {
                stress
            },
            catalog: read.catalog(),
            estimates: read.estimates(),
            read: read.clone(),
            end_labels: RefCell::default(),
        }
    }

    /// The counts that it gives the planner; none for a restricted caller.
    pub(super) const fn estimates(&self) -> Option<&Estimates> {
        self.estimates.as_ref()
    }

    fn index_estimate(&self, rule: &RuleDefinition) -> IndexEstimate {
        let Some(estimates) = &self.estimates else {
            let entries = ASSUMED_NODES_OF_LABEL;
            let distinct = if rule.kind.is_unique() {
                entries
            } else {
                entries / ASSUMED_ROWS_PER_VALUE
            };
            return IndexEstimate {
                entries,
                distinct: vec![distinct; rule.keys.len()],
            };
        };
        if rule.kind == RuleKind::Personal {
            // Nothing is known of sealed values, which mostly identify their subjects.
            let entries = match rule.targets[0] {
                Target::Label(label) => self.nodes(Some(label)),
                Target::Type(type_id) => self.relationships(Some(type_id)),
            };
            return IndexEstimate {
                entries,
                distinct: vec![entries],
            };
        }
        estimates.indexes.get(&rule.id).cloned().unwrap_or_default()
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

    /// The share of a label that few ends of a type have, from a sample of its own nodes. All people may be located somewhere,
    /// although nearly all that is located is a message.
    fn rare_share(&self, type_id: TypeId, label: LabelId, is_start: bool) -> f64 {
        let direction = if is_start {
            Direction::Outgoing
        } else {
            Direction::Incoming
        };
        let nodes = self.nodes(Some(label)) as f64;
        match self.read.mean_degree(label, type_id, direction) {
            Ok(Some(degree)) if degree > 0.0 => {
                (degree * nodes / self.relationships(Some(type_id)).max(1) as f64).min(2.0 * RARE)
            }
            // A label that both samples have missed is rare, which is not none.
            _ => (nodes / self.nodes(None).max(1) as f64).min(MISSED),
        }
    }
}

fn doubled(count: u64, times: u8) -> u64 {
    count.saturating_mul(2_u64.saturating_pow(times.into()))
}

impl Schema for ViewSchema {
    fn is_restricted(&self) -> bool {
        self.read.is_restricted()
    }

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
        fn names<T>(all: Result<Vec<(T, Arc<str>)>, GraphError>) -> Vec<Arc<str>> {
            all.into_iter().flatten().map(|(_, name)| name).collect()
        }
        match kind {
            NameKind::Label => names(self.read.label_names()),
            NameKind::RelationshipType => names(self.read.type_names()),
            NameKind::Key => names(self.read.key_names()),
        }
    }

    fn index(&self, label: LabelId, key: KeyId) -> Option<IndexInfo> {
        let index = self
            .catalog
            .index_on(label, key)
            .filter(|_| !self.stress.hides_indexes)?;
        let estimate = self.index_estimate(&index);
        Some(IndexInfo {
            id: index.id,
            is_unique: index.kind.is_unique(),
            distinct_values: estimate
                .distinct
                .last()
                .map_or(0, |count| doubled(*count, self.stress.node_doublings)),
        })
    }

    fn rows(&self, target: Target) -> Vec<RowsInfo> {
        let rules = self.catalog.usable_rules(target).into_iter();
        rules
            // One about several labels finds nodes without the one that is asked for.
            .filter(|rule| rule.targets.len() == 1)
            // Those on one property of nodes are what `index` gives.
            .filter(|rule| rule.one_property().is_none() && !self.stress.hides_indexes)
            .filter_map(|rule| self.recorded(rule.id))
            .collect()
    }

    fn recorded(&self, id: IndexId) -> Option<RowsInfo> {
        let rule = self.catalog.rule(id)?;
        let estimate = self.index_estimate(&rule);
        Some(RowsInfo {
            id,
            sort: match rule.kind {
                RuleKind::Index(sort) => sort,
                _ => IndexSort::Range,
            },
            keys: rule.keys.clone(),
            is_unique: rule.kind.is_unique(),
            is_equality_only: rule.kind == RuleKind::Personal,
            entries: estimate.entries,
            distinct: estimate.distinct,
        })
    }

    fn nodes(&self, label: Option<LabelId>) -> u64 {
        let count = match (&self.estimates, label) {
            (None, _) => self.read.estimate_nodes(label),
            (Some(estimates), _) => estimates.count(Counted::Nodes(label)),
        };
        doubled(count, self.stress.node_doublings)
    }

    fn node_versions(&self, label: Option<LabelId>) -> u64 {
        // All nodes never have fewer than those of a label, which is all that a plan asks.
        let Some(label) = label else { return u64::MAX };
        match self.read.churn(label) {
            Ok(None) => u64::MAX,
            Ok(Some(churn)) => (churn.nodes_ever as f64 * churn.versions_per_node) as u64,
            // As for the labels of ends.
            Err(_) => self.nodes(Some(label)),
        }
    }

    fn relationships(&self, type_id: Option<TypeId>) -> u64 {
        let count = match (&self.estimates, type_id) {
            (None, None) => ASSUMED_RELATIONSHIPS,
            (None, Some(_)) => ASSUMED_RELATIONSHIPS_OF_TYPE,
            (Some(estimates), _) => estimates.count(Counted::Relationships(type_id)),
        };
        doubled(count, self.stress.relationship_doublings)
    }

    fn end_share(&self, type_id: TypeId, label: LabelId, is_start: bool) -> Option<f64> {
        let share = self.of_ends(type_id, is_start, |labels| {
            Some(labels.get(&label).copied().unwrap_or(0.0))
        })?;
        Some(match share < RARE {
            true => self.rare_share(type_id, label, is_start),
            false => share,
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
