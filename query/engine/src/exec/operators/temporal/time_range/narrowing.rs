//! Which elements a pattern need not look at, as they have never met its conditions within the range.
//!
//! The store finds those that have, a block at a time; the commits tell which [began or ended](super::changed) when. That is done for a part
//! of the pattern once the search has cost as much. Where few are left, so are the nodes from which a step leads to them. The search goes
//! on in its order, and tests all the same.

use retrograph_graph::ids::{Direction, NodeId, RelationshipId, TypeId, Version};
use retrograph_graph::{Among, Demand, Filter};

use super::changed::Changed;
use super::{Period, Search};
use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::exec::expressions::used;
use crate::exec::hash::id_set::IdSet;
use crate::exec::operators::scan::block_filters::Filters;
use crate::plan::Slot;
use crate::plan::time_range::{Axis, Find, VersionsNode, VersionsWalk};
use crate::rules::Rule;

/// A search that has looked at fewer elements is not narrowed.
const LOOKS_MIN: usize = 64;

/// To go back from an element takes about as long as so many looks; and a look as long as to pass so many relationships there.
const LOOKS_PER_RETURN: usize = 4;

/// What is known of a pattern.
#[derive(Default)]
pub(crate) struct Narrowing {
    /// The range that it is about, and the last version; none if it holds for one row only.
    range: Option<(Period, Version)>,
    /// For some slots, the ids that they may have.
    admitted: Vec<(Slot, IdSet)>,
    /// The slots whose conditions on properties have been applied, and those on times.
    filtered: Vec<Slot>,
    dated: Vec<Slot>,
    /// How many elements the search has looked at, or is about to.
    looks: usize,
    /// From how many on it is next narrowed.
    due: usize,
    /// What it is charged.
    bytes: usize,
}

impl Narrowing {
    fn of(&self, slot: Slot) -> Option<&IdSet> {
        let found = self.admitted.iter().find(|(own, _)| *own == slot);
        found.map(|(_, ids)| ids)
    }

    /// The nodes that a slot may have, ascending, if that is known.
    pub(super) fn nodes(&self, slot: Slot) -> Option<Vec<NodeId>> {
        let mut nodes = Vec::from_iter(self.of(slot)?.ids().map(NodeId));
        nodes.sort_unstable();
        Some(nodes)
    }

    /// Whether a slot may have an id.
    #[inline]
    pub(super) fn admits(&self, slot: Slot, id: u64) -> bool {
        self.of(slot).is_none_or(|ids| ids.contains(id))
    }

    /// Forgets all, unless it holds for the next row too, which is about a range.
    pub(super) fn begin_row(&mut self, range: (Period, Version), context: &mut Context<'_>) {
        if self.range != Some(range) {
            context.resize_memo(&mut self.bytes, 0);
            *self = Self {
                range: Some(range),
                ..Self::default()
            };
        }
    }

    /// Admits no other ids to a slot than some, if there is room for them.
    fn restrict(&mut self, slot: Slot, some: Vec<u64>, context: &mut Context<'_>) {
        let mut ids = IdSet::hashed_at_first();
        for id in some.into_iter().filter(|id| self.admits(slot, *id)) {
            ids.insert(id);
        }
        let bytes = self.bytes - self.of(slot).map_or(0, IdSet::bytes) + ids.bytes();
        if context.resize_memo(&mut self.bytes, bytes) {
            self.admitted.retain(|(own, _)| *own != slot);
            self.admitted.push((slot, ids));
        }
    }
}

impl Search<'_, '_, '_, '_> {
    /// Counts looks at elements. Whenever they have doubled, narrows what they have paid for.
    #[inline]
    pub(super) fn look(
        &mut self,
        count: usize,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        self.narrowing.looks += count;
        let due = self
            .narrowing
            .due
            .max(context.rules.threshold(LOOKS_MIN, 1));
        match self.narrowing.looks >= due
            && !self.sees_own_writes()
            && context.rules.applies(Rule::HistoryNarrowing)
        {
            true => self.narrow(context),
            false => Ok(()),
        }
    }

    #[cold]
    fn narrow(&mut self, context: &mut Context<'_>) -> Result<(), QueryError> {
        let pattern = self.pattern;
        self.narrowing.due = 2 * self.narrowing.looks;
        for leg in pattern.legs.iter().rev() {
            let walk = match &leg.find {
                Find::Known(_) => continue,
                Find::Node(node, _) => {
                    self.filter_nodes(node, context)?;
                    continue;
                }
                Find::Walk(walk) => walk,
            };
            if !walk.into {
                self.filter_nodes(&walk.to, context)?;
            }
            if walk.length.is_none()
                && !walk.is_known
                && let Some(types) = context.types(&walk.types)
            {
                self.filter(walk.slot, Among::Relationships(&types), context)?;
                self.go_back(walk, &types, context)?;
            }
        }
        Ok(())
    }

    fn filter_nodes(
        &mut self,
        node: &VersionsNode,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        match node.labels.first().map(|label| context.label(label)) {
            Some(None) => Ok(()),
            label => self.filter(node.slot, Among::Nodes(label.flatten()), context),
        }
    }

    /// Applies the conditions on a slot, as far as that is paid for.
    fn filter(
        &mut self,
        slot: Slot,
        among: Among<'_>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        if !self.narrowing.filtered.contains(&slot) && self.by_properties(slot, among, context)? {
            self.narrowing.filtered.push(slot);
        }
        if !self.narrowing.dated.contains(&slot) && self.by_times(slot, among, context)? {
            self.narrowing.dated.push(slot);
        }
        Ok(())
    }

    /// Those on its properties. False if they are left for later.
    fn by_properties(
        &mut self,
        slot: Slot,
        among: Among<'_>,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        let (mut parts, mut is_of_row) = (Vec::new(), false);
        for test in self.pattern.element_tests() {
            let part = Filters::for_row(slot, &self.known, &self.fills).of(test, context)?;
            is_of_row |= part.is_some() && used(test) != [slot];
            parts.extend(part);
        }
        let is_done = parts.is_empty()
            || self.by_demand(slot, among, Demand::Meets(&Filter::All(parts)), context)?;
        if is_done && is_of_row {
            self.narrowing.range = None;
        }
        Ok(is_done)
    }

    /// The same for those on when it began and ended, or that it holds within the range.
    fn by_times(
        &mut self,
        slot: Slot,
        among: Among<'_>,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        if self.pattern.axis == Axis::Valid {
            let period = self.window.instants();
            return Ok(self.window == Period::ALL
                || self.by_demand(slot, among, Demand::Holds(period), context)?);
        }
        let is_node = matches!(among, Among::Nodes(_));
        match self.changed(slot, is_node, self.narrowing.looks, context)? {
            Changed::TooDear => return Ok(false),
            Changed::Any => {}
            Changed::Among(ids) => self.narrowing.restrict(slot, ids, context),
        }
        Ok(true)
    }

    /// Admits what the store finds for a demand; false if that is not paid for.
    fn by_demand(
        &mut self,
        slot: Slot,
        among: Among<'_>,
        demand: Demand<'_>,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        if self.narrowing.looks < self.read.looks_for_meeting(among, demand) {
            return Ok(false);
        }
        let ids_max = context.memo_room() / size_of::<u64>();
        let tick = &mut |work| context.tick(work);
        if let Some(ids) = (self.read).meeting_since(self.first, among, demand, ids_max, tick)? {
            self.narrowing.restrict(slot, ids, context);
        }
        Ok(true)
    }

    /// Admits only those nodes to the beginning of a step from which it leads to what is admitted, if that is little.
    fn go_back(
        &mut self,
        walk: &VersionsWalk,
        types: &[TypeId],
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let (narrowing, mut starts) = (&self.narrowing, Vec::new());
        let few = |slot| {
            narrowing
                .of(slot)
                .filter(|ids| ids.len() as usize * LOOKS_PER_RETURN <= narrowing.looks)
        };
        match (few(walk.slot), few(walk.to.slot)) {
            (Some(ids), ends) if ends.is_none_or(|ends| ids.len() <= ends.len()) => {
                for id in ids.ids() {
                    context.tick(1)?;
                    if let Some((_, start, end)) = self.read.ends_ever(RelationshipId(id))? {
                        starts.extend(
                            (walk.direction != Some(Direction::Incoming)).then_some(start.0),
                        );
                        starts
                            .extend((walk.direction != Some(Direction::Outgoing)).then_some(end.0));
                    }
                }
            }
            (_, Some(ends)) => {
                let (back, mut passed) = (walk.direction.map(Direction::reverse), 0);
                for end in ends.ids() {
                    let versions = self.first..=self.read.version();
                    let found = self
                        .read
                        .expand_within(versions, NodeId(end), back, types)?;
                    context.tick(1 + found.len())?;
                    passed += found.len();
                    if passed > narrowing.looks * LOOKS_PER_RETURN {
                        return Ok(());
                    }
                    let admitted = found
                        .iter()
                        .filter(|(id, _)| narrowing.admits(walk.slot, id.0));
                    starts.extend(admitted.map(|(_, start)| start.0));
                }
            }
            _ => return Ok(()),
        }
        self.narrowing.restrict(walk.from, starts, context);
        Ok(())
    }
}
