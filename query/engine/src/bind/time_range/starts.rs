//! How a pattern over a range of time may begin at a node.

use retrograph_graph::ids::KeyId;
use retrograph_graph::{IndexSort, Target};

use super::Order;
use crate::optimize::index_selection::ids_of;
use crate::optimize::query_graph::{Length, PatternNode, PatternRelationship};
use crate::plan::expression::Comparison;
use crate::plan::purity::is_steady;
use crate::plan::schema::RowsInfo;
use crate::plan::slots::expression_reads;
use crate::plan::time_range::{Sought, SoughtBy};
use crate::plan::{Expression, Slot};

impl Order<'_, '_, '_> {
    /// About how many versions of nodes a start has to look at, and what it is sought by.
    pub(super) fn start(&self, node: &PatternNode) -> (u64, Option<Sought>) {
        if let Some(sought) = self.sought(node) {
            return (sought.is_list.into(), Some(sought));
        }
        let schema = self.binder.schema;
        let labels = node.labels.iter().filter_map(|label| label.id);
        let fewest = labels.map(|label| schema.node_versions(Some(label))).min();
        let all = fewest
            .unwrap_or_else(|| schema.node_versions(None))
            .saturating_add(1);
        match self.by_rows(node) {
            Some((found, sought)) if found < all => (found, Some(sought)),
            _ => (all, None),
        }
    }

    /// What a node is sought by: its id, else a relationship of it, else one value of an index, else a list of them.
    fn sought(&self, node: &PatternNode) -> Option<Sought> {
        let by_index = |is_list| {
            self.values(node.slot, is_list)
                .filter_map(move |(key, value)| {
                    let mut labels = node.labels.iter().filter_map(|label| label.id);
                    let index = labels.find_map(|label| self.binder.schema.index(label, key))?;
                    Some(Sought {
                        by: SoughtBy::Index(index.id),
                        value: value.clone(),
                        is_list,
                    })
                })
        };
        let by_id = |slot, by| {
            self.tests()
                .filter_map(move |test| ids_of(test, slot, &self.known))
                .map(move |ids| Sought {
                    by,
                    value: ids.value,
                    is_list: ids.is_list,
                })
        };
        let by_relationship = self.single_parts(node.slot).flat_map(|part| {
            let (by, value) = (SoughtBy::Relationship, Expression::Slot(part.slot));
            self.known
                .contains(&part.slot)
                .then_some(Sought {
                    by,
                    value,
                    is_list: false,
                })
                .into_iter()
                .chain(by_id(part.slot, by))
        });
        let mut all = by_id(node.slot, SoughtBy::Id)
            .chain(by_relationship)
            .chain(by_index(false))
            .chain(by_index(true));
        all.find(|sought| is_steady(&sought.value))
    }

    /// The seek that finds the fewest by an index on several of its properties or on its relationships, and about how many.
    fn by_rows(&self, node: &PatternNode) -> Option<(u64, Sought)> {
        let schema = self.binder.schema;
        let labels = node
            .labels
            .iter()
            .filter_map(|label| Some((node.slot, Target::Label(label.id?))));
        let types = self
            .single_parts(node.slot)
            .filter_map(|part| match &part.types[..] {
                [only] => Some((part.slot, Target::Type(only.id?))),
                _ => None,
            });
        let seeks = labels.chain(types).flat_map(|(slot, target)| {
            schema.rows(target).into_iter().filter_map(move |index| {
                let found =
                    index.entries / index.distinct.last().map_or(1, |values| *values.max(&1));
                Some((found + 1, self.sought_in(&index, slot)?))
            })
        });
        seeks.min_by_key(|(found, _)| *found)
    }

    /// A seek of an element, if all its properties in an index are given.
    fn sought_in(&self, index: &RowsInfo, element: Slot) -> Option<Sought> {
        let value = |key: KeyId, is_list| {
            let mut values = self.values(element, is_list);
            let (_, value) = values.find(|(of, value)| *of == key && is_steady(value))?;
            Some((value.clone(), is_list))
        };
        let (value, is_list) = match index.keys[..] {
            _ if index.sort != IndexSort::Range || index.is_equality_only => return None,
            [key] => value(key, false).or_else(|| value(key, true))?,
            _ => {
                let values = index.keys.iter().map(|key| Some(value(*key, false)?.0));
                (Expression::List(values.collect::<Option<_>>()?), false)
            }
        };
        Some(Sought {
            by: SoughtBy::Index(index.id),
            value,
            is_list,
        })
    }

    fn tests(&self) -> impl Iterator<Item = &Expression> {
        self.graph
            .predicates
            .iter()
            .map(|predicate| &predicate.expression)
    }

    /// The parts of the pattern at a node that are one relationship.
    fn single_parts(&self, node: Slot) -> impl Iterator<Item = &PatternRelationship> {
        let parts = self.graph.relationships.iter();
        parts.filter(move |part| {
            matches!(part.length, Length::One) && [part.left, part.right].contains(&node)
        })
    }

    /// The properties of an element that have to equal what is known, or else be in a list that is known.
    fn values(&self, element: Slot, is_list: bool) -> impl Iterator<Item = (KeyId, &Expression)> {
        let sides = self.tests().flat_map(move |test| match test {
            Expression::Compare(Comparison::Equal, left, right) if !is_list => {
                [Some((left, right)), Some((right, left))]
            }
            Expression::In(item, list) if is_list => [Some((item, list)), None],
            _ => [None; 2],
        });
        sides.flatten().filter_map(move |(property, value)| {
            let Expression::Property(of, key) = &**property else {
                return None;
            };
            let is_own = matches!(**of, Expression::Slot(slot) if slot == element);
            (is_own && expression_reads(value).is_subset(&self.known))
                .then_some((key.id?, &**value))
        })
    }
}
