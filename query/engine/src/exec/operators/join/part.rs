//! The steps that a table of rows can stand for.

use super::conditions::Conditions;
use crate::base::determinism::Repeats;
use crate::exec::batch::Batch;
use crate::plan::operator::Walk;
use crate::plan::purity::is_steady;
use crate::plan::slots::{SlotSet, Uses};
use crate::plan::{Expression, Operator, Pipeline, Slot, Step, determinism};

/// A step that reads nothing of its row but an [anchor], the walks that go on from what it finds, and the filters among them.
#[derive(Default)]
pub(super) struct Part {
    /// How many steps there are behind the first.
    pub(super) behind: usize,
    /// The same without what reads the row.
    pub(super) pipeline: Pipeline,
    /// The anchor and the slots that it fills, and how many a row has with them.
    pub(super) own: SlotSet,
    pub(super) width: usize,
    pub(super) conditions: Conditions,
    /// The walks that must not use a relationship of the row, and where theirs go.
    pub(super) distinct: Vec<(Walk, Slot)>,
}

/// The node that a step walks from, or the list that it unwinds. A table serves the rows that have the same.
pub(super) fn anchor(step: &Step) -> Option<Slot> {
    match &step.operator {
        Operator::Expand { walk, .. } | Operator::ExpandVariable { walk, .. } if !walk.into => {
            Some(walk.from)
        }
        Operator::Unwind {
            list: Expression::Slot(list),
            ..
        } => Some(*list),
        _ => None,
    }
}

impl Part {
    /// None unless it is a subquery, or is compared with the row for equality. A mere scan of nodes has [a join of its own](super::nodes).
    pub(super) fn of(first: &Step, behind: &[Step], batch: &Batch, width: usize) -> Option<Self> {
        let mut part = Self {
            width,
            own: SlotSet::from_iter(anchor(first)),
            ..Self::default()
        };
        if !part.add(first) {
            return None;
        }
        let is_plain = |step: &Step| {
            matches!(step.operator, Operator::Argument)
                || matches!(&step.operator, Operator::Project(items) if items.iter().all(|(_, item)| is_steady(item)))
        };
        let is_subquery = match &first.operator {
            // That is computed once for a whole batch.
            Operator::Apply { inner, .. } if inner.steps.iter().all(is_plain) => return None,
            operator => matches!(operator, Operator::Apply { .. }),
        };
        let takes_walks = |part: &Self| !is_subquery && !part.conditions.has_key();
        part.behind = behind
            .iter()
            .take_while(|step| match &step.operator {
                Operator::Filter(test) => {
                    let is_taken = part.conditions.add(&part.own, test)
                        // A row that goes without the table would run a subquery again.
                        || !is_subquery && part.conditions.add_overlap(&part.own, test);
                    part.pipeline
                        .steps
                        .extend(part.conditions.filters.pop().map(|_| (*step).clone()));
                    is_taken
                }
                Operator::Expand { .. } | Operator::ExpandVariable { .. } => {
                    takes_walks(&part) && part.add(step)
                }
                _ => false,
            })
            .count();
        let is_of_nodes = matches!(
            first.operator,
            Operator::ScanNodes { .. } | Operator::ScanLabels { .. }
        ) && part.own.len() == 1;
        let is_joined = is_subquery || part.conditions.has_key() && !is_of_nodes;
        let is_new = part
            .own
            .iter()
            .all(|slot| Some(*slot) == anchor(first) || batch.column(*slot).is_absent());
        (is_joined && is_new && determinism::of(&mut part.pipeline) != Repeats::Never)
            .then_some(part)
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

    /// The same for a step of the plan. The relationship of an expand is kept if it has to differ from those of the row.
    fn add(&mut self, step: &Step) -> bool {
        let Operator::Expand { walk, relationship } = &step.operator else {
            return self.push(step.clone());
        };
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
