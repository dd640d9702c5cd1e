//! Counts the branches of a pattern: `MATCH (m)-->(:Tag)-->(:Class), (m)<--(:Comment)-->(:Person) RETURN m, count(*)`.
//!
//! A *branch* is an expand with all later steps that depend on what it finds. If it reads one node of the row, and the aggregation reads
//! nothing of it, then only the number of its matches for that node matters. That number becomes a factor of the row's
//! [weight](super::weights), and is found in the same way from the branches of the branch.
//!
//! A branch whose first relationship has to differ from one of the row, or has to lead away from a node of the row, is counted as all
//! its matches less those that the row forbids.

use super::count_subtraction::{
    LeftOut, differing, has_node, may_find_no_list, new_slot, other_end,
};
use super::count_to_degree::PlainWalk;
use super::weights::{Setting, Weighted, distinct_nodes, finds_node};
use crate::optimize::join_order::is_plain;
use crate::plan::count_matches::{CountMatches, Matches};
use crate::plan::expression::{Expression, Slot};
use crate::plan::operator::{Operator, Pipeline, Step, Walk};
use crate::plan::purity::is_movable_test;
use crate::plan::slots::{SlotSet, Uses};
use crate::rules::Rule;

/// With fewer matches expected for each row, finding them takes no longer than finding those that are forbidden.
const SUBTRACTED_MATCHES_MIN: f64 = 8.0;

/// If each row has a node of its own and no other step follows, a branch is counted only if so many matches are expected for each row.
const MATCHES_MIN: f64 = 4.0;

/// A step, and how many rows it is expected to make of one.
#[derive(Clone)]
struct Part {
    step: Step,
    fan_out: f64,
}

/// Replaces each branch of which no slot is needed, and tells whether there was any.
pub(super) fn apply(weighted: &mut Weighted, needed: &SlotSet, setting: &mut Setting<'_>) -> bool {
    replace_from(1, weighted, needed, setting)
}

/// The same for the branches that begin at a place or later.
fn replace_from(
    mut at: usize,
    weighted: &mut Weighted,
    needed: &SlotSet,
    setting: &mut Setting<'_>,
) -> bool {
    let mut has_changed = false;
    while at < weighted.steps.len() {
        let branch = Branch::at(&weighted.steps, at, needed, setting);
        match branch.and_then(|branch| branch.replace(weighted, setting)) {
            Some(()) => has_changed = true,
            None => at += 1,
        }
    }
    if has_changed {
        setting.rules.note(Rule::CountPushdown);
    }
    has_changed
}

/// A branch that can be counted.
struct Branch {
    /// The places of its steps, ascending.
    places: Vec<usize>,
    /// These steps, without what leaves matches out for a row.
    parts: Vec<Part>,
    from: Slot,
    left_out: Option<LeftOut>,
}

impl Branch {
    /// The branch that begins with the step at a place.
    fn at(steps: &[Step], at: usize, needed: &SlotSet, setting: &Setting<'_>) -> Option<Self> {
        let from = origin(&steps[at])?;
        let (mut places, mut own) = (Vec::new(), SlotSet::new());
        for (place, step) in steps.iter().enumerate().skip(at) {
            let mut uses = Uses::default();
            uses.operator(&step.operator);
            if place == at || !uses.reads.is_disjoint(&own) {
                places.push(place);
                own.extend(uses.fills);
            }
        }
        if !own.is_disjoint(needed) || !places.iter().all(|place| may_move(&steps[*place])) {
            return None;
        }
        let parts = places.iter().map(|place| part_at(steps, *place)).collect();
        let mut branch = Self {
            places,
            parts,
            from,
            left_out: None,
        };
        let is_counted = match &steps[at].operator {
            Operator::Optional { .. } => {
                branch.parts.len() == 1 && steps[..at].iter().any(|step| finds_node(step, from))
            }
            _ => true,
        };
        // The tests are also applied to the matches that are subtracted.
        let may_fail = |part: &Part| matches!(&part.step.operator, Operator::Filter(test) if may_find_no_list(test));
        if branch.fan_out() >= setting.rules.threshold(SUBTRACTED_MATCHES_MIN, 0.0)
            && !branch.parts.iter().any(may_fail)
        {
            branch.take_left_out(&steps[..at]);
        }
        let mut uses = Uses::default();
        branch
            .parts
            .iter()
            .for_each(|part| uses.operator(&part.step.operator));
        (is_counted && uses.outside().iter().eq([&from])).then_some(branch)
    }

    fn fan_out(&self) -> f64 {
        self.parts.iter().map(|part| part.fan_out).product()
    }

    /// Whether it is one relationship, whose matches need not be found to be counted.
    fn is_degree(&self) -> bool {
        self.parts[1..].iter().all(|part| {
            matches!(
                part.step.operator,
                Operator::Filter(Expression::HasLabels(..))
            )
        })
    }

    /// Takes out of the steps what forbids some first relationships for a row, if the steps before the branch tell which these are.
    fn take_left_out(&mut self, before: &[Step]) {
        let Operator::Expand { walk, .. } = &self.parts[0].step.operator else {
            return;
        };
        let (used, to) = match walk.distinct_from[..] {
            [] => (None, walk.to),
            [used] => (Some(used), walk.to),
            _ => return,
        };
        // A relationship that the row has used must be among those that lead to the forbidden node.
        let is_forbidden = |node: &Slot| {
            before.iter().any(|step| has_node(step, *node))
                && used.is_none_or(|used| other_end(used, self.from, before) == Some(*node))
        };
        let differing =
            self.parts
                .iter()
                .enumerate()
                .find_map(|(at, part)| match &part.step.operator {
                    Operator::Filter(test) => Some((at, differing(test, to).filter(is_forbidden)?)),
                    _ => None,
                });
        let is_adjacent = |used: &Slot| other_end(*used, self.from, before).is_some();
        self.left_out = differing
            .map(|(_, node)| LeftOut::To(node))
            .or(used.filter(is_adjacent).map(LeftOut::Used));
        if let Some((at, _)) = differing {
            self.parts.remove(at);
        }
        if let (Some(_), Operator::Expand { walk, .. }) =
            (self.left_out, &mut self.parts[0].step.operator)
        {
            (walk.distinct_from, walk.repeats_from) = Default::default();
        }
    }

    /// Puts one step that counts in the place of its steps. None if that spares nothing, or there are no more slots.
    fn replace(self, weighted: &mut Weighted, setting: &mut Setting<'_>) -> Option<()> {
        let (steps, first) = (&weighted.steps, self.places[0]);
        let others = (first..steps.len()).filter(|place| !self.places.contains(place));
        let mut others = Vec::from_iter(others.map(|place| part_at(steps, place)));
        let (place, rows) = self.best_place(&others, steps[first - 1].rows_estimated);
        let nodes = distinct_nodes(&steps[..first], self.from, setting.schema).unwrap_or(rows);
        let is_needless = others.is_empty()
            && rows <= nodes
            && self.fan_out() < setting.rules.threshold(MATCHES_MIN, 0.0);
        if is_needless && !self.is_degree() {
            return None;
        }
        let mut uses = Uses::default();
        self.parts
            .iter()
            .for_each(|part| uses.operator(&part.step.operator));
        let (own, mut factors): (Vec<_>, Vec<_>) = weighted
            .factors
            .iter()
            .partition(|factor| uses.fills.contains(factor));
        let slot = new_slot("matches", setting.names)?;
        let operator = self.counting(slot, own, [rows, nodes.min(rows)], setting)?;
        let step = Step {
            operator,
            ..steps[first]
        };
        others.insert(
            place,
            Part {
                step,
                fan_out: self.fan_out().min(1.0),
            },
        );
        weighted.steps.truncate(first);
        extend(&mut weighted.steps, others);
        factors.push(slot);
        weighted.factors = factors;
        Some(())
    }

    /// After how many of the other steps the count has the fewest rows, and their number. A branch that drops rows stays first.
    fn best_place(&self, others: &[Part], mut rows: f64) -> (usize, f64) {
        let mut best = (0, rows);
        let passed = others
            .iter()
            .take_while(|part| self.fan_out() >= 1.0 && may_move(&part.step));
        for (count, part) in (1..).zip(passed) {
            rows *= part.fan_out;
            if rows < best.1 {
                best = (count, rows);
            }
        }
        best
    }

    /// The operator that puts the number of its matches into a slot, for so many rows with so many different nodes. The steps have
    /// some factors already.
    fn counting(
        &self,
        slot: Slot,
        factors: Vec<Slot>,
        [rows, nodes]: [f64; 2],
        setting: &mut Setting<'_>,
    ) -> Option<Operator> {
        let (first, from) = (&self.parts[0].step, self.from);
        let (all, is_optional) = match &first.operator {
            Operator::Optional { inner, .. } => {
                let parts = (1..inner.steps.len()).map(|place| part_at(&inner.steps, place));
                (
                    matches(parts.collect(), 1, Vec::new(), nodes, setting)?,
                    true,
                )
            }
            _ => (
                matches(self.parts.clone(), 2, factors.clone(), nodes, setting)?,
                false,
            ),
        };
        let left_out = match (self.left_out, &first.operator) {
            (Some(left_out), Operator::Expand { walk, relationship }) => {
                let link = relationship.or_else(|| new_slot("_own", setting.names))?;
                let own = left_out.operators(walk.clone(), link);
                let own = own.map(|operator| Part {
                    step: Step { operator, ..*first },
                    fan_out: 1.0,
                });
                let parts = own.into_iter().chain(self.parts[1..].iter().cloned());
                Some(matches(parts.collect(), 3, factors, rows, setting)?)
            }
            _ => None,
        };
        Some(match PlainWalk::of_pipeline(&all.pipeline) {
            Some(plain) if left_out.is_none() && !is_optional => Operator::Degree {
                walk: plain.walk.clone(),
                labels: plain.labels.to_vec(),
                used: Vec::new(),
                slot,
                keeps_all: false,
            },
            _ => Operator::CountMatches(Box::new(CountMatches {
                from,
                all,
                left_out,
                is_optional,
                slot,
            })),
        })
    }
}

/// The pipeline of some steps for so many rows, in which the branches from a place on are counted.
fn matches(
    parts: Vec<Part>,
    counted_from: usize,
    factors: Vec<Slot>,
    rows: f64,
    setting: &mut Setting<'_>,
) -> Option<Matches> {
    let argument = Step {
        operator: Operator::Argument,
        rows_estimated: rows,
        ..parts.first()?.step
    };
    let mut weighted = Weighted {
        steps: vec![argument],
        factors,
    };
    extend(&mut weighted.steps, parts);
    replace_from(counted_from, &mut weighted, &SlotSet::new(), setting);
    let weight = weighted.weight(setting.names)?;
    Some(Matches {
        pipeline: Pipeline {
            steps: weighted.steps,
        },
        weight,
    })
}

fn part_at(steps: &[Step], place: usize) -> Part {
    Part {
        step: steps[place].clone(),
        fan_out: steps[place].rows_estimated / steps[place - 1].rows_estimated.max(1.0),
    }
}

/// Appends steps with the estimates that they have in their new place.
fn extend(steps: &mut Vec<Step>, parts: Vec<Part>) {
    for Part { step, fan_out } in parts {
        let rows = steps.last().map_or(1.0, |last| last.rows_estimated);
        steps.push(Step {
            rows_estimated: (rows * fan_out).max(1.0),
            ..step
        });
    }
}

/// The node from which a step walks to new ones, if a branch can begin with it.
fn origin(step: &Step) -> Option<Slot> {
    match &step.operator {
        Operator::Expand { walk, .. } | Operator::ExpandVariable { walk, .. } => {
            let Walk { from, into, .. } = walk;
            (!into).then_some(*from)
        }
        Operator::Optional {
            inner,
            alike_in: None,
            ..
        } => {
            let mut steps = inner.steps.iter().skip(1);
            origin(steps.find(|step| !matches!(step.operator, Operator::Filter(_)))?)
        }
        _ => None,
    }
}

/// Whether a step only walks or tests, and raises no error for any row.
fn may_move(step: &Step) -> bool {
    match &step.operator {
        Operator::Argument
        | Operator::Expand { .. }
        | Operator::Degree { .. }
        | Operator::CountMatches(_) => true,
        Operator::ExpandVariable { each, .. } => {
            each.iter().all(|each| is_movable_test(&each.test))
        }
        Operator::Filter(test) => is_plain(test),
        Operator::Optional {
            inner,
            alike_in: None,
            ..
        } => inner.steps.iter().all(may_move),
        _ => false,
    }
}
