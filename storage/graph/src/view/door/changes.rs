//! Filtered reads of history.
//!
//! For a restricted caller an element changes at a version only if what the caller sees of it differs from the version
//! before. A change of a hidden property is therefore no change. An element that becomes hidden is deleted, and so are the
//! relationships of such a node.

use std::ops::RangeInclusive;

use super::mask::Mask;
use super::{GraphRead, Keys};
use crate::graph::CommitRecord;
use crate::ids::{Direction, ElementId, KeyId, LabelId, NodeId, RelationshipId, TypeId, Version};
use crate::log::provenance::Provenance;
use crate::read::{Among, Holding, RawRead, place};
use crate::store::blocks::Space;
use crate::store::encoding::record::ElementState;
use crate::valid_time::timeline::Period;
use crate::value::Value;
use crate::view::Result;

/// The labels and the properties of an element.
type Content = (Vec<LabelId>, Vec<(KeyId, Value)>);

/// What a caller sees of an element at one version.
#[derive(PartialEq)]
enum Appearance {
    Plain(Option<Content>),
    Timed(Vec<Holding>),
}

/// The history of one element as a restricted caller sees it.
pub(in crate::view) struct VisibleHistory<'r> {
    read: &'r GraphRead,
    mask: &'r Mask,
    element: ElementId,
    /// The element and the nodes whose changes may show or hide it. Empty if its latest state is hidden.
    related: Vec<ElementId>,
    /// Whether valid times were stated for any of these.
    is_timed: bool,
}

impl VisibleHistory<'_> {
    fn view(&self, version: Version) -> Result<GraphRead> {
        Ok(self.read.derived(self.mask.present.at(version)?))
    }

    fn appearance(&self, version: Version) -> Result<Appearance> {
        let view = self.view(version)?;
        Ok(match self.element {
            _ if self.is_timed => Appearance::Timed(view.holdings(self.element, Period::ALWAYS)?),
            ElementId::Node(id) => {
                let data = view.node(id)?;
                let shown = data.map(|data| data.properties().map(|all| (data.labels(), all)));
                Appearance::Plain(shown.transpose()?)
            }
            ElementId::Relationship(id) => {
                let shown = view.relationship(id)?.map(|data| data.properties());
                Appearance::Plain(shown.transpose()?.map(|all| (Vec::new(), all)))
            }
        })
    }

    /// Whether the commit of a version after the horizon changed what the caller sees.
    fn changes_at(&self, version: Version) -> Result<bool> {
        Ok(!self.related.is_empty()
            && self.appearance(Version(version.0 - 1))? != self.appearance(version)?)
    }

    /// Whether the element is there at a version, with all of some labels.
    pub(in crate::view) fn is_there(
        &self,
        version: Version,
        labels: &[LabelId],
    ) -> Result<Option<bool>> {
        if self.related.is_empty() {
            return Ok(None);
        }
        let has_all = |own: &[LabelId]| labels.iter().all(|label| own.contains(label));
        let present = &self.mask.present;
        Ok(match self.appearance(version)? {
            Appearance::Plain(shown) => shown.map(|(own, _)| has_all(&own)),
            Appearance::Timed(holdings) => {
                let lives = present.lives(self.element, version..=version, labels)?;
                let is_stated = present.at(version)?.has_stated_times(self.element)?;
                let ahead = Period::since(present.graph().version_time(version)?);
                let counts = |holding: &Holding| is_stated || holding.period.meet(&ahead).is_some();
                lives
                    .first()
                    .filter(|_| holdings.iter().any(counts))
                    .map(|life| life.state)
            }
        })
    }

    /// The version whose rows the view reads.
    pub(in crate::view) const fn rows(&self) -> Version {
        self.read.raw.rows
    }

    /// The last visible change up to a version.
    pub(in crate::view) fn last_change(&self, mut last: Version) -> Result<Option<Version>> {
        loop {
            let mut candidate = None;
            for element in &self.related {
                candidate = candidate.max(self.mask.present.last_change(*element, last)?);
            }
            match candidate {
                Some(version) if !self.changes_at(version)? => last = Version(version.0 - 1),
                found => return Ok(found),
            }
        }
    }

    /// The first visible change after a version, up to another.
    pub(in crate::view) fn next_change(
        &self,
        mut after: Version,
        last: Version,
    ) -> Result<Option<Version>> {
        loop {
            let mut candidates = Vec::new();
            for element in &self.related {
                candidates.extend(self.mask.present.next_change(*element, after)?);
            }
            match candidates
                .into_iter()
                .min()
                .filter(|version| *version <= last)
            {
                Some(version) if !self.changes_at(version)? => after = version,
                found => return Ok(found),
            }
        }
    }

    /// Whether the element is there at some version of a range.
    fn is_there_within(&self, first: Version, last: Version) -> Result<bool> {
        let first = first.max(self.read.horizon()).min(last);
        Ok(self.is_there(first, &[])?.is_some() || self.next_change(first, last)?.is_some())
    }
}

/// The history of an element: as it is stored if the policy hides nothing of its kind, or else as the caller sees it.
pub(in crate::view) enum History<'r> {
    Stored(&'r RawRead),
    Visible(VisibleHistory<'r>),
}

impl GraphRead {
    pub(in crate::view) fn history_of(&self, element: ElementId) -> Result<History<'_>> {
        let Some(mask) = self.mask_of(place(element).0) else {
            return Ok(History::Stored(&self.raw));
        };
        let (mut related, mut is_timed) = (vec![element], false);
        if let ElementId::Relationship(id) = element
            && !mask.shows_all_nodes()
            && let Some((_, start, end)) = mask.present.ends_ever(id)?
        {
            related.extend([start, end].map(ElementId::Node));
        }
        let mut is_hidden = false;
        for element in &related {
            let traverse = &mask.rights(place(*element).0).traverse;
            is_hidden |= !mask
                .latest(*element)?
                .map_or(Ok(false), |state| traverse.holds(&state))?;
            is_timed |= mask.present.has_times_since(*element, Version(0))?;
        }
        if is_hidden {
            related.clear();
        }
        self.raw.note_history();
        Ok(History::Visible(VisibleHistory {
            read: self,
            mask,
            element,
            related,
            is_timed,
        }))
    }

    /// Whether the caller sees an element at some version from `first` up to the view.
    pub(super) fn shows_since(&self, element: ElementId, first: Version) -> Result<bool> {
        match self.history_of(element)? {
            History::Stored(_) => Ok(true),
            History::Visible(history) => history.is_there_within(first, self.version()),
        }
    }

    fn shown_since<T>(
        &self,
        first: Version,
        candidates: Vec<T>,
        element: impl Fn(&T) -> ElementId,
    ) -> Result<Vec<T>> {
        if !self.is_restricted() {
            return Ok(candidates);
        }
        let mut shown = Vec::new();
        for candidate in candidates {
            if self.shows_since(element(&candidate), first)? {
                shown.push(candidate);
            }
        }
        Ok(shown)
    }

    /// The nodes that existed at some version since `first`, ascending. With a label, those that had it, and maybe others.
    pub fn nodes_since(&self, first: Version, label: Option<LabelId>) -> Result<Vec<NodeId>> {
        self.shown_since(first, self.raw.nodes_since(first, label)?, |id| {
            (*id).into()
        })
    }

    /// The relationships that existed at some version since `first`, ascending.
    pub fn relationships_since(&self, first: Version) -> Result<Vec<RelationshipId>> {
        self.shown_since(first, self.raw.relationships_since(first)?, |id| {
            (*id).into()
        })
    }

    /// The relationships that a node had at some version of a range, with the node at their other end. Direction and
    /// types are as in [`Self::expand`].
    pub fn expand_within(
        &self,
        versions: RangeInclusive<Version>,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
    ) -> Result<Vec<(RelationshipId, NodeId)>> {
        let (first, last) = (*versions.start(), (*versions.end()).min(self.latest()));
        let found = self.raw.expand_within(versions, node, direction, types)?;
        match self.unfiltered(Among::Relationships(types), Keys::NONE) {
            Some(_) => Ok(found),
            None => self
                .at(last)?
                .shown_since(first, found, |(id, _)| (*id).into()),
        }
    }

    /// The elements that begin, end or change within a period after their last commit, because that was stated.
    pub fn changing_within(&self, period: Period) -> Result<Vec<ElementId>> {
        let found = self.raw.changing_within(period)?;
        self.shown_since(self.version(), found, |element| *element)
    }

    /// The type and the ends of a relationship that existed at some version.
    pub fn ends_ever(&self, id: RelationshipId) -> Result<Option<(TypeId, NodeId, NodeId)>> {
        match self.raw.ends_ever(id)? {
            Some(ends) if self.shows_since(id.into(), Version(0))? => Ok(Some(ends)),
            _ => Ok(None),
        }
    }

    /// Whether valid times were stated for an element in a version that was in force since `first`.
    pub fn has_times_since(&self, element: ElementId, first: Version) -> Result<bool> {
        Ok(self.raw.has_times_since(element, first)? && self.shows_since(element, Version(0))?)
    }

    /// Whether valid times were stated for an element as the view's version has it.
    pub fn has_stated_times(&self, element: ElementId) -> Result<bool> {
        Ok(self.raw.has_stated_times(element)? && self.shows_since(element, Version(0))?)
    }

    /// Where the element's state in the view comes from, if its writer said so. For an element that the view's commit
    /// deleted, it is where the deletion comes from.
    pub fn provenance(&self, element: ElementId) -> Result<Option<Provenance>> {
        let history = match self.history_of(element)? {
            History::Stored(raw) => return raw.provenance(element),
            History::Visible(history) => history,
        };
        let Some(version) = history.last_change(self.raw.rows)? else {
            return Ok(None);
        };
        let then = history.view(version)?;
        let is_own_change = then.raw.last_change(element, version)? == Some(version);
        let is_shown = history.is_there(version, &[])?.is_some();
        let is_deletion = version == self.raw.rows && then.raw.source(element)?.is_none();
        match is_own_change && (is_shown || is_deletion) {
            true => then.raw.provenance(element),
            false => Ok(None),
        }
    }

    /// The states that an element has within a period of valid time, as far as the view knows, and when each holds. A
    /// transaction's own writes are left out.
    pub fn holdings(&self, element: ElementId, period: Period) -> Result<Vec<Holding>> {
        let stored = |element| self.raw.holdings(element, period);
        self.open_holdings(self.shown_holdings(element, stored(element)?, stored)?)
    }

    /// The [holdings](Self::holdings) of an element with the transaction's own writes; `None` if it has not written the element.
    pub fn own_holdings(&self, element: ElementId, period: Period) -> Result<Option<Vec<Holding>>> {
        let own = |element| self.raw.own_holdings(element, period);
        let of_end = |end| own(end)?.map_or_else(|| self.raw.holdings(end, period), Ok);
        let shown =
            own(element)?.map(|all| self.open_holdings(self.shown_holdings(element, all, of_end)?));
        shown.transpose()
    }

    /// Drops the states that are hidden and the hidden properties of the others. `of_end` gives the unfiltered holdings of
    /// a node.
    fn shown_holdings(
        &self,
        element: ElementId,
        all: Vec<Holding>,
        of_end: impl Fn(ElementId) -> Result<Vec<Holding>>,
    ) -> Result<Vec<Holding>> {
        let Some(mask) = self.mask_of(place(element).0) else {
            return Ok(all);
        };
        let ElementId::Relationship(id) = element else {
            return mask.shown_states(element, None, all);
        };
        let ends = self
            .raw
            .ends(id)?
            .map_or_else(|| mask.present.ends_ever(id), |ends| Ok(Some(ends)))?;
        let Some(ends @ (_, start, end)) = ends else {
            return Ok(Vec::new());
        };
        let mut shown = mask.shown_states(element, Some(ends), all)?;
        for node in [start, end]
            .map(ElementId::Node)
            .into_iter()
            .filter(|_| !mask.shows_all_nodes())
        {
            let periods = mask.shown_states(node, None, of_end(node)?)?;
            let pieces = shown.iter().flat_map(|holding| {
                let first = periods
                    .partition_point(|of| of.period.to.is_some_and(|to| to <= holding.period.from));
                let common = periods[first..]
                    .iter()
                    .map_while(|of| of.period.meet(&holding.period));
                common.map(|period| Holding {
                    period,
                    ..holding.clone()
                })
            });
            shown = coalesced(pieces);
        }
        Ok(shown)
    }

    /// A commit with the elements whose visible state it changed; `None` if it changed nothing that the caller sees. With
    /// `first_only`, the search ends at the first such element.
    pub(in crate::view) fn visible_commit(
        &self,
        version: Version,
        first_only: bool,
    ) -> Result<Option<CommitRecord>> {
        let (Some(mask), Some(mut record)) = (&self.mask, self.raw.commit_record(version)?) else {
            return self.raw.commit_record(version);
        };
        // What a commit up to the horizon changed is no longer known, so it cannot be judged.
        if version <= self.horizon() {
            return Ok(None);
        }
        let versions = Version(version.0 - 1)..=version;
        let mut candidates = std::mem::take(&mut record.touched);
        let mut adjacent = crate::ElementSet::default();
        for node in candidates.nodes().take_while(|_| !mask.shows_all_nodes()) {
            if self.may_be_reclassified(mask, node, version)? {
                let found = self.raw.expand_within(versions.clone(), node, None, &[])?;
                adjacent.extend(found.into_iter().map(|(id, _)| ElementId::Relationship(id)));
            }
        }
        candidates.add(&adjacent);
        for element in candidates {
            let is_changed = match self.history_of(element)? {
                History::Stored(_) => true,
                History::Visible(history) => history.changes_at(version)?,
            };
            record.touched.extend(is_changed.then_some(element));
            if is_changed && first_only {
                break;
            }
        }
        // These tell of all effects, also of hidden ones.
        record.header.effect_count = 0;
        record.header.effects_root = Default::default();
        let is_redaction = self.raw.redactions().at(version).is_some();
        let has_erased = is_redaction && !self.at(version)?.erased_by_commit()?.is_empty();
        Ok((record.changes_schema || has_erased || !record.touched.is_empty()).then_some(record))
    }

    /// Whether a commit may have shown or hidden a node that existed before and after it.
    fn may_be_reclassified(&self, mask: &Mask, node: NodeId, version: Version) -> Result<bool> {
        if mask.present.has_times_since(node.into(), Version(0))? {
            return Ok(true);
        }
        let traverse = &mask.rights(Space::Nodes).traverse;
        let verdict = |version| {
            let state = mask.present.at(version)?.source(node.into())?;
            state.map(|state| traverse.holds(&state)).transpose()
        };
        let both = verdict(Version(version.0 - 1))?.zip(verdict(version)?);
        Ok(both.is_some_and(|(before, after)| before != after))
    }
}

impl Mask {
    /// Judges the states of one element by their own attributes and by its latest ones.
    fn shown_states(
        &self,
        element: ElementId,
        ends: Option<(TypeId, NodeId, NodeId)>,
        all: Vec<Holding>,
    ) -> Result<Vec<Holding>> {
        let Some(latest) = self.latest(element)? else {
            // The view's own transaction created it.
            return Ok(all);
        };
        let (rights, mut shown) = (self.rights(place(element).0), Vec::new());
        for mut holding in all {
            let properties = std::mem::take(&mut holding.properties);
            let state = match ends {
                Some((type_id, start, end)) => ElementState::Relationship {
                    type_id,
                    start,
                    end,
                    properties,
                },
                None => ElementState::Node {
                    labels: holding.labels.clone(),
                    properties,
                },
            };
            if !(rights.traverse.holds(&state)? && rights.traverse.holds(&latest)?) {
                continue;
            }
            for (key, value) in state.properties() {
                let read = rights.read.of(*key);
                if read.holds(&state)? && read.holds(&latest)? {
                    holding.properties.push((*key, value.clone()));
                }
            }
            shown.push(holding);
        }
        Ok(coalesced(shown))
    }
}

/// Joins neighbouring holdings that look the same, so that their boundary tells nothing.
fn coalesced(holdings: impl IntoIterator<Item = Holding>) -> Vec<Holding> {
    let mut joined = Vec::<Holding>::new();
    for next in holdings {
        match joined.last_mut() {
            Some(last)
                if last.period.to == Some(next.period.from)
                    && (&last.labels, &last.properties) == (&next.labels, &next.properties) =>
            {
                last.period.to = next.period.to;
            }
            _ => joined.push(next),
        }
    }
    joined
}
