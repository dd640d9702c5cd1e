//! Patterns over a range of time: combinations of element states that were in force, or held in the world, together.
//!
//! The parts of the pattern are found one after the other, each in every version that was in force while the parts
//! before it were. So a row has one version of each element and a time at which all of them held, in which the
//! conditions are tested and the elements are seen by later steps.

mod changed;
mod narrowing;
mod periods;
mod starts;

use std::borrow::Cow;

use retrograph_graph::GraphRead;
use retrograph_graph::ids::{LabelId, NodeId, RelationshipId, SystemTime, TypeId, Version};
use retrograph_graph::value::{NodeRef, Path, RelationshipRef, Value, ViewNumber};

pub(crate) use self::narrowing::Narrowing;
use self::periods::{Lasting, Period};
use super::time_clause;
use super::time_clause::Moment;
use crate::base::error::QueryError;
use crate::exec::batch::{All, Batch};
use crate::exec::caches::address;
use crate::exec::context::Context;
use crate::exec::expressions::kernels::Selected;
use crate::exec::expressions::{eval, kernels};
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::row_expander::{Added, RowExpander};
use crate::exec::vector::Vector;
use crate::functions::internal;
use crate::plan::operator::Each;
use crate::plan::time_range::{
    Axis, Find, MatchVersions, VersionRange, VersionsNode, VersionsWalk,
};
use crate::plan::{Expression, Slot};

/// The versions of a range, for all rows.
pub(crate) fn range(
    range: &VersionRange,
    mut batch: Batch,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let ends = time_clause::resolve_range(range, context)?;
    for (slot, end) in range.ends.into_iter().zip(ends) {
        batch.set(slot, Vector::Constant(Value::Int(end)));
    }
    rest.push(context, batch)
}

fn point_at(batch: &Batch, slot: Slot, row: usize) -> i64 {
    match batch.get(slot, row) {
        Value::Int(number) => number,
        _ => 0,
    }
}

/// MATCH over a range of versions.
pub(crate) fn find(
    pattern: &MatchVersions,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let (_, fills) = pattern.slots();
    let mut slots: Vec<Slot> = fills
        .iter()
        .copied()
        .filter(|slot| live.contains(slot))
        .collect();
    slots.sort_unstable();
    slots.dedup();
    let shows_elements = slots.iter().any(|slot| !pattern.period.contains(slot));
    let added = slots
        .into_iter()
        .map(|slot| Added::Values(slot, Vec::new()));
    let narrowing = context.memo().narrowings.remove(&address(pattern));
    let mut search = Search {
        pattern,
        fills,
        shows_elements,
        out: RowExpander::new(batch, live, 0, added.collect()),
        rest,
        probe: context.probe()?,
        read: context.read().clone(),
        first: Version(0),
        window: Period::ALL,
        row: 0,
        known: Batch::default(),
        used: Vec::new(),
        covered: Vec::new(),
        lasting: Lasting::default(),
        narrowing: narrowing.unwrap_or_default(),
    };
    let mut found = Ok(Flow::More);
    for row in 0..batch.rows {
        found = search.row(row, batch, context);
        if !matches!(found, Ok(Flow::More)) {
            break;
        }
    }
    context.resize_memo(&mut search.lasting.bytes, 0);
    let Search {
        mut out,
        rest,
        narrowing,
        ..
    } = search;
    context
        .memo()
        .narrowings
        .insert(address(pattern), narrowing);
    out.end(found, context, rest)
}

struct Search<'p, 'b, 'r, 's> {
    pattern: &'p MatchVersions,
    /// The slots that it fills.
    fills: Vec<Slot>,
    /// Whether later steps need more of it than when it held.
    shows_elements: bool,
    out: RowExpander<'b>,
    rest: &'r mut Rest<'s>,
    /// The number of the view in which conditions are tested.
    probe: ViewNumber,
    /// The last version of the range.
    read: GraphRead,
    /// The version whose rows and all later ones tell of the range.
    first: Version,
    /// The range.
    window: Period,
    /// The row of the input.
    row: u32,
    /// That row with what is found by now.
    known: Batch,
    /// The relationships found by now.
    used: Vec<RelationshipId>,
    /// Of an OPTIONAL MATCH: when it found something.
    covered: Vec<Period>,
    lasting: Lasting,
    narrowing: Narrowing,
}

impl Search<'_, '_, '_, '_> {
    fn row(
        &mut self,
        row: usize,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        let [first, last] = self.pattern.ends.map(|end| point_at(batch, end, row));
        if last < first {
            return Ok(Flow::More);
        }
        if self.pattern.is_own {
            context.read().note_everything();
        }
        self.first = match self.pattern.axis {
            Axis::System => {
                let last = Version(last.cast_unsigned());
                if self.read.version() != last || self.row == 0 {
                    self.read = context.read().at(last)?;
                }
                Version(first.cast_unsigned())
            }
            Axis::Valid => self.read.version_or_zero(SystemTime(first))?,
        };
        self.window = Period {
            from: first,
            to: last.saturating_add(1),
        };
        self.row = row as u32;
        (self.narrowing).begin_row((self.window, self.read.version()), context);
        self.known = batch.row(row, &All);
        let before = match self.pattern.before {
            None => Period::ALL,
            Some([from, to]) => Period {
                from: point_at(batch, from, row),
                to: point_at(batch, to, row),
            },
        };
        let flow = self.leg(0, before, context)?;
        if flow == Flow::Stop || self.pattern.optional.is_none() {
            return Ok(flow);
        }
        self.gaps(before, context)
    }

    /// Finds what is left of the pattern, from a leg on.
    fn leg(
        &mut self,
        at: usize,
        period: Period,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        let pattern = self.pattern;
        let Some(leg) = pattern.legs.get(at) else {
            return self.emit(period, context);
        };
        match &leg.find {
            Find::Known(node) => match self.node(node.slot) {
                Some(id) => self.bind(node, id, at, period, context),
                None => Ok(Flow::More),
            },
            Find::Node(node, sought) => {
                let nodes = self.candidates(node, sought.as_ref(), period, context)?;
                let bytes = nodes.len() * size_of::<NodeId>();
                context.charge("MatchVersions", bytes)?;
                for id in nodes {
                    if self.bind(node, id, at, period, context)? == Flow::Stop {
                        return Ok(Flow::Stop);
                    }
                }
                context.release(bytes);
                Ok(Flow::More)
            }
            Find::Walk(walk) => {
                let Some(from) = self.node(walk.from) else {
                    return Ok(Flow::More);
                };
                match (walk.length, context.types(&walk.types)) {
                    (None, None) => Ok(Flow::More),
                    (None, Some(types)) => self.step(walk, from, &types, at, period, context),
                    (Some(_), types) => {
                        let mut trail = Vec::new();
                        self.trail(
                            walk,
                            from,
                            types.as_deref(),
                            &mut trail,
                            at,
                            period,
                            context,
                        )
                    }
                }
            }
        }
    }

    fn node(&self, slot: Slot) -> Option<NodeId> {
        match self.known.get(slot, 0) {
            Value::Node(node) => Some(node.id),
            _ => None,
        }
    }

    /// Goes on with a node in each of its versions.
    fn bind(
        &mut self,
        node: &VersionsNode,
        id: NodeId,
        at: usize,
        period: Period,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        context.tick(1)?;
        if !self.narrowing.admits(node.slot, id.0) {
            return Ok(Flow::More);
        }
        let labels: Option<Vec<LabelId>> = node
            .labels
            .iter()
            .map(|label| context.label(label))
            .collect();
        let Some(labels) = labels else {
            return Ok(Flow::More);
        };
        let is_known = matches!(self.pattern.legs[at].find, Find::Known(_));
        for period in self.periods(id.into(), &labels, node.is_seen, period, context)? {
            if !is_known {
                let view = self.probe;
                let value = Value::Node(NodeRef { id, view });
                self.known.set(node.slot, Vector::Constant(value));
            }
            if self.go_on(at, period, context)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
        Ok(Flow::More)
    }

    /// Tests what can be tested behind a leg and finds the next.
    fn go_on(
        &mut self,
        at: usize,
        period: Period,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        let pattern = self.pattern;
        match self.holds(&pattern.legs[at].tests, period, context)? {
            true => context.deeper(|context| self.leg(at + 1, period, context)),
            false => Ok(Flow::More),
        }
    }

    /// The first moment of a period within the range.
    fn moment(&self, period: Period) -> Moment {
        let point = period.from.max(self.window.from);
        match self.pattern.axis {
            Axis::System => Moment::of(Version(point.cast_unsigned())),
            Axis::Valid => Moment {
                version: self.read.version(),
                valid: Some(SystemTime(point)),
                is_own: self.pattern.is_own,
            },
        }
    }

    fn holds(
        &mut self,
        tests: &[Expression],
        period: Period,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        if tests.is_empty() {
            return Ok(true);
        }
        context.move_probe(self.moment(period))?;
        for test in tests {
            let holds = eval(test, &self.known, context)?;
            if !matches!(kernels::selected(&holds, 1)?, Selected::All) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Follows one relationship in each of its versions.
    fn step(
        &mut self,
        walk: &VersionsWalk,
        from: NodeId,
        types: &[TypeId],
        at: usize,
        period: Period,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        let known = match self.known.get(walk.slot, 0) {
            Value::Relationship(known) if walk.is_known => Some(known.id),
            _ if walk.is_known => return Ok(Flow::More),
            _ => None,
        };
        for (id, neighbour) in self.neighbours(from, walk, types, period)? {
            context.tick(1)?;
            let is_admitted = self.narrowing.admits(walk.slot, id.0)
                && self.narrowing.admits(walk.to.slot, neighbour.0);
            if !is_admitted || known.is_some_and(|known| known != id) || self.is_used(id) {
                continue;
            }
            self.used.push(id);
            for period in self.periods(id.into(), &[], walk.is_seen, period, context)? {
                if known.is_none() {
                    let view = self.probe;
                    let value = Value::Relationship(RelationshipRef { id, view });
                    self.known.set(walk.slot, Vector::Constant(value));
                }
                if self.arrive(walk, neighbour, at, period, context)? == Flow::Stop {
                    return Ok(Flow::Stop);
                }
            }
            self.used.pop();
        }
        Ok(Flow::More)
    }

    /// The relationships that a node may have within a period, with their other ends.
    fn neighbours(
        &self,
        node: NodeId,
        walk: &VersionsWalk,
        types: &[TypeId],
        period: Period,
    ) -> Result<Vec<(RelationshipId, NodeId)>, QueryError> {
        let mut found =
            self.read
                .expand_within(self.versions(period), node, walk.direction, types)?;
        if self.sees_own_writes() {
            found.extend(self.read.own_neighbours(node, walk.direction, types));
            found.sort_unstable();
            found.dedup();
        }
        Ok(found)
    }

    /// Whether the search is for a statement that writes, and its transaction has written before.
    fn sees_own_writes(&self) -> bool {
        self.pattern.is_own && self.read.has_own_writes()
    }

    fn is_used(&self, id: RelationshipId) -> bool {
        !self.pattern.is_repeatable && self.used.contains(&id)
    }

    /// Goes on with the node at the end of a walk.
    fn arrive(
        &mut self,
        walk: &VersionsWalk,
        node: NodeId,
        at: usize,
        period: Period,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        if !walk.into {
            return self.bind(&walk.to, node, at, period, context);
        }
        match self.node(walk.to.slot) == Some(node) {
            true => self.go_on(at, period, context),
            false => Ok(Flow::More),
        }
    }

    /// Follows relationships as far as the pattern allows. Without `types`, none of the types exists, and only a path of
    /// length zero can match.
    #[allow(clippy::too_many_arguments)]
    fn trail(
        &mut self,
        walk: &VersionsWalk,
        node: NodeId,
        types: Option<&[TypeId]>,
        trail: &mut Vec<RelationshipId>,
        at: usize,
        period: Period,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        // The nodes on the way count where something is asked of them or a path shows them.
        let periods = match walk.passes_seen {
            true => self.periods(node.into(), &[], true, period, context)?,
            false => vec![period],
        };
        let (min, max) = walk.length.unwrap_or((1, Some(1)));
        for period in periods {
            let view = self.probe;
            let seen = Value::Node(NodeRef { id: node, view });
            if !self.meets(&walk.each, true, seen, period, context)? {
                continue;
            }
            if trail.len() >= min as usize {
                let relationship =
                    |id: &RelationshipId| Value::Relationship(RelationshipRef { id: *id, view });
                let list: Vec<Value> = match walk.is_reversed {
                    true => trail.iter().rev().map(relationship).collect(),
                    false => trail.iter().map(relationship).collect(),
                };
                let list = Value::List(list.into());
                self.known.set(walk.slot, Vector::Constant(list));
                if self.arrive(walk, node, at, period, context)? == Flow::Stop {
                    return Ok(Flow::Stop);
                }
            }
            let Some(types) = types.filter(|_| max.is_none_or(|max| trail.len() < max as usize))
            else {
                continue;
            };
            for (id, neighbour) in self.neighbours(node, walk, types, period)? {
                context.tick(1)?;
                if self.is_used(id) {
                    continue;
                }
                self.used.push(id);
                trail.push(id);
                for period in self.periods(id.into(), &[], walk.is_seen, period, context)? {
                    let seen = Value::Relationship(RelationshipRef { id, view });
                    if self.meets(&walk.each, false, seen, period, context)?
                        && context.deeper(|context| {
                            self.trail(walk, neighbour, Some(types), trail, at, period, context)
                        })? == Flow::Stop
                    {
                        return Ok(Flow::Stop);
                    }
                }
                trail.pop();
                self.used.pop();
            }
        }
        Ok(Flow::More)
    }

    /// Whether a relationship or node of a walk meets what is demanded of each.
    fn meets(
        &mut self,
        each: &[Each],
        is_node: bool,
        element: Value,
        period: Period,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        for each in each.iter().filter(|each| each.is_node == is_node) {
            self.known.set(each.item, Vector::Constant(element.clone()));
            if !self.holds(std::slice::from_ref(&each.test), period, context)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Hands on a combination.
    fn emit(&mut self, period: Period, context: &mut Context<'_>) -> Result<Flow, QueryError> {
        let pattern = self.pattern;
        if !pattern.paths.is_empty() {
            context.move_probe(self.moment(period))?;
            for (slot, path) in &pattern.paths {
                let around = std::mem::replace(&mut context.view, self.probe);
                let path = eval(path, &self.known, context).map(Cow::into_owned);
                context.view = around;
                self.known.set(*slot, path?);
            }
        }
        if !self.holds(&pattern.tests, period, context)? {
            return Ok(Flow::More);
        }
        if pattern.optional.is_some() {
            context.charge("MatchVersions", size_of::<Period>())?;
            self.covered.push(period);
        }
        // A view lasts as long as the query.
        let view = match self.shows_elements {
            true => context.view_at(self.moment(period))?,
            false => 0,
        };
        self.push(period, view, context)
    }

    fn push(
        &mut self,
        period: Period,
        view: ViewNumber,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        let [from, to] = self.pattern.period;
        for added in &mut self.out.added {
            let Added::Values(slot, values) = added else {
                continue;
            };
            values.push(match *slot {
                slot if slot == from => Value::Int(period.from),
                slot if slot == to => Value::Int(period.to),
                slot => moved(&self.known.get(slot, 0), self.probe, view),
            });
        }
        self.out.origins.push(self.row);
        self.out.flush_full(context, self.rest)
    }

    /// The times at which an OPTIONAL MATCH found nothing, each as a row with nulls.
    fn gaps(&mut self, before: Period, context: &mut Context<'_>) -> Result<Flow, QueryError> {
        let covered = std::mem::take(&mut self.covered);
        context.release(covered.len() * size_of::<Period>());

        let Some(whole) = before.meet(self.window) else {
            return Ok(Flow::More);
        };
        for slot in self.pattern.optional.iter().flatten() {
            self.known.set(*slot, Vector::Constant(Value::Null));
        }
        let covered = covered.iter().map(|period| period.from..period.to);
        for gap in internal::gaps(whole.from..whole.to, covered.collect()) {
            let (from, to) = (gap.start, gap.end);
            if self.push(Period { from, to }, 0, context)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
        Ok(Flow::More)
    }
}

/// A value whose elements are seen in another view than that in which they were tested.
fn moved(value: &Value, probe: ViewNumber, view: ViewNumber) -> Value {
    match value {
        Value::Node(node) if node.view == probe => Value::Node(NodeRef { view, ..*node }),
        Value::Relationship(of) if of.view == probe => {
            Value::Relationship(RelationshipRef { view, ..*of })
        }
        Value::Path(path) if path.view == probe => Value::Path(
            Path {
                view,
                ..Path::clone(path)
            }
            .into(),
        ),
        Value::List(items) => {
            Value::List(items.iter().map(|item| moved(item, probe, view)).collect())
        }
        other => other.clone(),
    }
}
