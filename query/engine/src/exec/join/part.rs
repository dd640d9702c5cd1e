//! The steps that a table of rows can stand for.

use super::conditions::Conditions;
use crate::base::repeats::Repeats;
use crate::exec::batch::Batch;
use crate::plan::operator::Walk;
use crate::plan::slots::{SlotSet, Uses};
use crate::plan::{Operator, Pipeline, Slot, Step, repeats};

/// A step that reads nothing of its row, the walks that go on from what it finds, and the filters among them.
#[derive(Default)]
pub(super) struct Part {
    /// How many steps there are behind the first.
    pub(super) behind: usize,
    /// The same without what reads the row.
    pub(super) pipeline: Pipeline,
    /// The slots that it fills, and how many a row has with them.
    pub(super) own: SlotSet,
    pub(super) width: usize,
    pub(super) conditions: Conditions,
    /// The walks that must not use a relationship of the row, and where theirs go.
    pub(super) distinct: Vec<(Walk, Slot)>,
}

impl Part {
    /// None unless it is a subquery, or is compared with the row for equality. A mere scan of nodes has [a join of its own](super::nodes).
    pub(super) fn of(first: &Step, behind: &[Step], batch: &Batch, width: usize) -> Option<Self> {
        let mut part = Self {
            width,
            ..Self::default()
        };
        if !part.push(first.clone()) {
            return None;
        }
        let is_subquery = matches!(first.operator, Operator::Apply { .. });
        let takes_walks = |part: &Self| !is_subquery && !part.conditions.has_key();
        part.behind = behind
            .iter()
            .take_while(|step| match &step.operator {
                Operator::Filter(test) => {
                    let is_taken = part.conditions.add(&part.own, test);
                    part.pipeline
                        .steps
                        .extend(part.conditions.filters.pop().map(|_| (*step).clone()));
                    is_taken
                }
                Operator::Expand { walk, relationship } if takes_walks(&part) => {
                    part.push_expand(step, walk, *relationship)
                }
                Operator::ExpandVariable { .. } if takes_walks(&part) => part.push((*step).clone()),
                _ => false,
            })
            .count();
        let is_of_nodes = matches!(
            first.operator,
            Operator::ScanNodes { .. } | Operator::ScanLabels { .. }
        ) && part.own.len() == 1;
        let is_joined = is_subquery || part.conditions.has_key() && !is_of_nodes;
        let is_new = part.own.iter().all(|slot| batch.column(*slot).is_absent());
        (is_joined && is_new && repeats::of(&mut part.pipeline) != Repeats::Never).then_some(part)
    }

    /// Adds a step, unless it reads the row.
    fn push(&mut self, step: Step) -> bool {
        let mut uses = Uses::default();
        uses.operator(&step.operator);
        let is_own = uses.outside().is_subset(&self.own);
        if is_own {
            self.own.extend(uses.fills);
            self.pipeline.steps.push(step);
        }
        is_own
    }

    /// The same for an expand, whose relationship is kept if it has to differ from those of the row.
    fn push_expand(&mut self, step: &Step, walk: &Walk, relationship: Option<Slot>) -> bool {
        let mut own = walk.clone();
        own.distinct_from.retain(|slot| self.own.contains(slot));
        let spare = u16::try_from(self.width).ok().map(Slot);
        let Some(slot) = relationship
            .or(spare)
            .filter(|_| own.distinct_from != walk.distinct_from)
        else {
            return self.push(step.clone());
        };
        let operator = Operator::Expand {
            walk: own,
            relationship: Some(slot),
        };
        let is_own = self.push(Step { operator, ..*step });
        if is_own {
            self.width += 1;
            self.distinct.push((walk.clone(), slot));
        }
        is_own
    }
}
