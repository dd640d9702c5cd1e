//! Patterns that begin at a relationship: by a scan, or by a seek.

use retrograph_graph::ids::Direction;

use super::Solver;
use crate::optimize::composite_index_selection::RowAccess;
use crate::optimize::query_graph::{Length, PatternRelationship};
use crate::optimize::{composite_index_selection, cost, index_selection};
use crate::plan::composite_seek::RowsOf;
use crate::plan::expression::{Comparison, Expression, Slot};
use crate::plan::operator::{Found, FoundRelationship, Ids, Operator, SeekRows};
use crate::rules::Rule;

/// How many relationships a demand on ids is taken to find.
const IDS_ESTIMATED: f64 = 1.0;

/// How relationships are sought.
#[derive(Clone)]
pub(super) enum RelationshipSeek {
    /// By ids that a predicate demands.
    Ids(Box<Ids>),
    /// By the rows of an index or constraint.
    Rows(Box<RowAccess>),
}

impl Solver<'_> {
    /// The cheapest rows that find a relationship.
    pub(super) fn relationship_rows(&self, part: &PatternRelationship) -> Option<RowAccess> {
        let [one] = part.types.as_slice() else {
            return None;
        };
        let of = RowsOf::Type(one.clone());
        let seeks = composite_index_selection::seeks(
            self.setting.schema,
            part.slot,
            &of,
            &self.candidates(),
        );
        seeks
            .into_iter()
            .min_by(|left, right| left.cost.total_cmp(&right.cost))
    }

    /// The ids that a predicate demands of a relationship.
    pub(super) fn relationship_ids(&self, slot: Slot) -> Option<Ids> {
        (self.candidates().about(slot))
            .find_map(|(_, predicate)| {
                index_selection::ids_of(&predicate.expression, slot, &self.bound)
            })
            .or_else(|| {
                let takes_lists = self.setting.weighs(Rule::JoinOrder);
                self.listed(slot)
                    .filter(|_| takes_lists)
                    .map(|(ids, _)| ids)
            })
    }

    pub(super) fn scan_cost(&self, place: usize, seek: Option<&RelationshipSeek>) -> f64 {
        let types = &self.graph.relationships[place].types;
        match seek {
            Some(RelationshipSeek::Ids(_)) => IDS_ESTIMATED,
            Some(RelationshipSeek::Rows(access)) => access.cost,
            None => cost::relationships(self.setting.schema, types).max(cost::SCAN_COST_MIN),
        }
    }

    /// Finds relationships by a scan, or by a seek that a predicate demands, which judges them later.
    pub(super) fn scan(&mut self, place: usize, seek: Option<RelationshipSeek>) {
        let part = &self.graph.relationships[place];
        let count = match &seek {
            Some(RelationshipSeek::Ids(_)) => IDS_ESTIMATED,
            Some(RelationshipSeek::Rows(access)) => access.rows,
            None => cost::relationships(self.setting.schema, &part.types),
        };
        let cost = self.scan_cost(place, seek.as_ref());
        self.cost += self.rows * (cost - count).max(0.0);
        self.rows *= if part.direction.is_some() {
            count
        } else {
            2.0 * count
        };
        self.cost += self.rows;
        if seek.is_none() {
            self.ordered.insert(part.slot);
        }
        let (start, end) = match part.direction {
            Some(Direction::Incoming) => (part.right, part.left),
            _ => (part.left, part.right),
        };
        self.found[place] = true;
        self.bound.extend([part.slot, part.left, part.right]);
        let (relationship, types) = (part.slot, part.types.clone());
        let directed = part.direction.is_some();
        let mut narrowed = Vec::new();
        self.push(match seek {
            Some(RelationshipSeek::Rows(access)) => {
                narrowed = access.narrowed;
                Operator::SeekRows(Box::new(SeekRows {
                    found: Found::Relationship(FoundRelationship {
                        relationship,
                        start,
                        end,
                        directed,
                    }),
                    seek: access.seek,
                }))
            }
            Some(RelationshipSeek::Ids(ids)) => Operator::SeekRelationshipIds {
                ids: *ids,
                relationship,
                start,
                end,
                types,
                directed,
            },
            None => Operator::ScanRelationships {
                relationship,
                start,
                end,
                types,
                directed,
            },
        });
        self.judge_narrowed(&narrowed);
        self.check_distinct(place);
        self.place_on_scanned(part.slot);
        self.reached(part.left, part);
        self.reached(part.right, part);
    }

    /// A scan knows nothing of relationships found before; it is compared with them afterwards.
    fn check_distinct(&mut self, place: usize) {
        let part = &self.graph.relationships[place];
        let slot = || Box::new(Expression::Slot(part.slot));
        for other in self.distinct_from(place) {
            let is_list = self
                .graph
                .relationships
                .iter()
                .any(|part| part.slot == other && !matches!(part.length, Length::One));
            let same = if is_list {
                Expression::In(slot(), Box::new(Expression::Slot(other)))
            } else {
                let other = Box::new(Expression::Slot(other));
                Expression::Compare(Comparison::Equal, slot(), other)
            };
            self.push(Operator::Filter(Expression::Not(Box::new(same))));
        }
    }

    /// Places what reads nothing but a relationship just scanned: its properties lie side by side, and fewer rows are
    /// left whose ends have to be looked up.
    fn place_on_scanned(&mut self, relationship: Slot) {
        for place in 0..self.graph.predicates.len() {
            let predicate = &self.graph.predicates[place];
            let is_on_it = predicate.reads.iter().eq([&relationship]);
            if is_on_it && !predicate.may_raise && self.is_ready(place) {
                self.place_predicate(place);
            }
        }
    }
}
