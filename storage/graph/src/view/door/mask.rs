//! Decides which elements and properties a restricted view shows.
//!
//! Nothing is cached. Predicates are evaluated on the same raw reads that queries use, so a serializable transaction is
//! also certified against the attributes that decided what it saw.

use std::sync::Arc;

use smallvec::SmallVec;

use crate::ids::{ElementId, KeyId, NodeId, RelationshipId, Version};
use crate::read::elements::Source;
use crate::read::{Among, RawRead, place};
use crate::store::blocks::Space;
use crate::transaction::Sequence;
use crate::value::column::Column;
use crate::view::Result;
use crate::visibility::Visibility;
use crate::visibility::resolved::{Attributes, ReadRights, Resolved, passes};

/// For each element of a batch, whether it is kept.
pub(super) type Kept = SmallVec<bool, 64>;

/// A visibility, applied to one graph.
pub(super) struct Mask {
    /// By space.
    rights: Arc<[ReadRights; 2]>,
    /// The view whose attributes count as the latest. It sees no uncommitted writes.
    pub present: RawRead,
    /// The view whose attributes count as the latest for predicates of the past, if it is before `present`.
    earlier: Option<RawRead>,
}

/// The stored states by which an element is judged: the one in the view, and the latest. An element that the view's own
/// transaction created has neither.
pub(super) struct States {
    shown: Option<Source>,
    latest: Option<Latest>,
}

/// The latest state of an element, with the one that takes its place for predicates of the past.
pub(super) struct Latest {
    state: Source,
    earlier: Option<Source>,
}

impl States {
    pub(super) fn meet(&self, predicate: &Resolved) -> Result<bool> {
        let (shown, latest) = (self.shown.as_ref(), self.latest.as_ref());
        Ok(shown.map_or(Ok(true), |state| predicate.holds(state))?
            && latest.map_or(Ok(true), |state| predicate.holds(state))?)
    }
}

/// The id of a node or of a relationship.
pub(super) trait Id: Copy + Into<ElementId> {
    const SPACE: Space;

    fn column(raw: &RawRead, ids: &[Self], key: KeyId, out: &mut Column) -> Result<()>;

    /// Evaluates a test of a label or a type.
    fn keep_named(raw: &RawRead, atom: &Resolved, ids: &[Self], kept: &mut [bool]) -> Result<()>;
}

impl Id for NodeId {
    const SPACE: Space = Space::Nodes;

    fn column(raw: &RawRead, ids: &[Self], key: KeyId, out: &mut Column) -> Result<()> {
        raw.node_properties(ids, key, out)
    }

    fn keep_named(raw: &RawRead, atom: &Resolved, ids: &[Self], kept: &mut [bool]) -> Result<()> {
        match atom {
            Resolved::Label(label) => raw.have_label(ids, *label, kept)?,
            _ => kept.fill(false),
        }
        Ok(())
    }
}

impl Id for RelationshipId {
    const SPACE: Space = Space::Relationships;

    fn column(raw: &RawRead, ids: &[Self], key: KeyId, out: &mut Column) -> Result<()> {
        raw.relationship_properties(ids, key, out)
    }

    fn keep_named(raw: &RawRead, atom: &Resolved, ids: &[Self], kept: &mut [bool]) -> Result<()> {
        for (id, is_kept) in ids.iter().zip(kept).filter(|(_, is_kept)| **is_kept) {
            let type_id = raw.ends(*id)?.map(|(type_id, ..)| type_id);
            *is_kept = matches!(atom, Resolved::Type(wanted) if type_id == Some(*wanted));
        }
        Ok(())
    }
}

impl Mask {
    pub(super) fn new(visibility: &Visibility, present: RawRead, earlier: Option<RawRead>) -> Self {
        let names = present.all_names();
        let rights = Space::ALL.map(|space| ReadRights::new(visibility, space, &names));
        Self {
            rights: Arc::new(rights),
            present,
            earlier,
        }
    }

    pub(super) fn rights(&self, space: Space) -> &ReadRights {
        &self.rights[space as usize]
    }

    pub(super) fn shared_rights(&self) -> Arc<[ReadRights; 2]> {
        Arc::clone(&self.rights)
    }

    pub(super) fn shows_all_nodes(&self) -> bool {
        self.rights(Space::Nodes).traverse.constant() == Some(true)
    }

    /// Whether all of some elements are known to be visible.
    pub(super) fn shows_all(&self, among: Among<'_>) -> bool {
        let space = among.space();
        self.rights(space).traverse.decided(among) == Some(true)
            && (space == Space::Nodes || self.shows_all_nodes())
    }

    /// The latest state of an element: the one that holds now, or else the last one that it had.
    pub(super) fn latest(&self, element: ElementId) -> Result<Option<Latest>> {
        let last_in = |view: &RawRead| match view.source(element)? {
            Some(state) if state.ever_holds() => Ok(Some(state)),
            _ => view.last_source(element),
        };
        let earlier = self.earlier.as_ref().map(last_in).transpose()?.flatten();
        Ok(last_in(&self.present)?.map(|state| Latest { state, earlier }))
    }

    pub(super) fn states(&self, raw: &RawRead, element: ElementId) -> Result<States> {
        let shown = match raw.has_own_writes() {
            true => raw.below(Sequence(0)).source(element)?,
            false => raw.source(element)?,
        };
        let latest = match shown.is_some() && self.is_present(raw, place(element).0) {
            true => None,
            false => self.latest(element)?,
        };
        Ok(States { shown, latest })
    }

    /// Whether a view has the rows of the present, and each of them counts as it is stored.
    fn is_present(&self, raw: &RawRead, space: Space) -> bool {
        raw.rows == self.present.rows
            && self.earlier.is_none()
            && raw.rows > Version(0)
            && raw.is_without_times(space)
            && self.present.is_without_times(space)
    }

    /// Takes `kept` back for the elements for which a predicate does not hold. What it says of an element that is not in
    /// the view is arbitrary.
    pub(super) fn keep<T: Id>(
        &self,
        raw: &RawRead,
        (predicate, among): (&Resolved, Among<'_>),
        ids: &[T],
        kept: &mut [bool],
    ) -> Result<()> {
        if predicate.decided(among) == Some(true) {
            return Ok(());
        }
        if !self.is_present(raw, T::SPACE) {
            for (id, is_kept) in ids.iter().zip(kept).filter(|(_, is_kept)| **is_kept) {
                *is_kept = self.states(raw, (*id).into())?.meet(predicate)?;
            }
            return Ok(());
        }
        if raw.written_in(T::SPACE).is_none() {
            return evaluate(raw, (predicate, false), ids, kept);
        }
        let mut holds = Kept::from(&*kept);
        evaluate(&raw.below(Sequence(0)), (predicate, false), ids, &mut holds)?;
        for ((id, is_kept), holds) in ids.iter().zip(kept).zip(holds) {
            *is_kept = holds || (*is_kept && raw.is_created_here((*id).into()));
        }
        Ok(())
    }

    /// Takes `kept` back for hidden nodes. `among` is what is known of them all.
    pub(super) fn keep_nodes(
        &self,
        raw: &RawRead,
        among: Among<'_>,
        ids: &[NodeId],
        kept: &mut [bool],
    ) -> Result<()> {
        self.keep(raw, (&self.rights(Space::Nodes).traverse, among), ids, kept)
    }

    /// Takes `kept` back for the relationships that are hidden themselves, whatever their nodes are.
    pub(super) fn keep_but_for_ends(
        &self,
        raw: &RawRead,
        among: Among<'_>,
        ids: &[RelationshipId],
        kept: &mut [bool],
    ) -> Result<()> {
        let traverse = &self.rights(Space::Relationships).traverse;
        self.keep(raw, (traverse, among), ids, kept)
    }

    /// Takes `kept` back for hidden relationships.
    pub(super) fn keep_relationships(
        &self,
        raw: &RawRead,
        among: Among<'_>,
        ids: &[RelationshipId],
        kept: &mut [bool],
    ) -> Result<()> {
        self.keep_but_for_ends(raw, among, ids, kept)?;
        if self.shows_all_nodes() {
            return Ok(());
        }
        let mut ends = [(); 2].map(|()| SmallVec::<NodeId, 16>::with_capacity(ids.len()));
        for (id, is_kept) in ids.iter().zip(&mut *kept) {
            let found = if *is_kept {
                stored_ends(raw, *id)?
            } else {
                None
            };
            *is_kept = found.is_some();
            for (side, node) in ends.iter_mut().zip(found.unwrap_or([NodeId(0); 2])) {
                side.push(node);
            }
        }
        ends.iter()
            .try_for_each(|side| self.keep_nodes(raw, Among::Nodes(None), side, kept))
    }

    /// Takes `kept` back for the elements on which a property is hidden.
    pub(super) fn keep_readable<T: Id>(
        &self,
        raw: &RawRead,
        (key, among): (KeyId, Among<'_>),
        ids: &[T],
        kept: &mut [bool],
    ) -> Result<()> {
        self.keep(raw, (self.rights(T::SPACE).read.of(key), among), ids, kept)
    }

    /// Whether an element of the view is visible, with some of its properties.
    pub(super) fn shows(&self, raw: &RawRead, element: ElementId, keys: &[KeyId]) -> Result<bool> {
        let (mut kept, among) = ([true], Among::all(place(element).0));
        match element {
            ElementId::Node(id) => self.keep_nodes(raw, among, &[id], &mut kept)?,
            ElementId::Relationship(id) => self.keep_relationships(raw, among, &[id], &mut kept)?,
        }
        for key in keys {
            match element {
                ElementId::Node(id) => self.keep_readable(raw, (*key, among), &[id], &mut kept)?,
                ElementId::Relationship(id) => {
                    self.keep_readable(raw, (*key, among), &[id], &mut kept)?;
                }
            }
        }
        Ok(kept[0])
    }
}

/// The nodes of a relationship, also of one that the view's transaction has deleted.
fn stored_ends(raw: &RawRead, id: RelationshipId) -> Result<Option<[NodeId; 2]>> {
    let ends = match raw.ends(id)? {
        None if raw.has_own_writes() => raw.below(Sequence(0)).ends(id)?,
        ends => ends,
    };
    Ok(ends.map(|(_, start, end)| [start, end]))
}

/// Evaluates a predicate column by column, as [`Resolved::holds_if`] does.
fn evaluate<T: Id>(
    raw: &RawRead,
    (predicate, unknown): (&Resolved, bool),
    ids: &[T],
    kept: &mut [bool],
) -> Result<()> {
    if !kept.contains(&true) {
        return Ok(());
    }
    // Leaves those for which a predicate does not hold.
    let refute = |predicate, kept: &mut [bool]| {
        let mut holds = Kept::from(&*kept);
        evaluate(raw, predicate, ids, &mut holds)?;
        kept.iter_mut()
            .zip(holds)
            .for_each(|(is_kept, holds)| *is_kept &= !holds);
        Result::<()>::Ok(())
    };
    match predicate {
        Resolved::Constant(true) => {}
        Resolved::Constant(false) | Resolved::UnknownName | Resolved::UnknownType => {
            kept.fill(false)
        }
        Resolved::Label(_) | Resolved::Type(_) => T::keep_named(raw, predicate, ids, kept)?,
        Resolved::Property(key, test) => match ids {
            [only] => kept[0] = passes(test, &raw.property((*only).into(), *key)?, unknown)?,
            _ => {
                let mut column = Column::default();
                T::column(raw, ids, *key, &mut column)?;
                for (row, is_kept) in kept.iter_mut().enumerate().filter(|(_, it)| **it) {
                    *is_kept = passes(test, &column.get(row), unknown)?;
                }
            }
        },
        Resolved::Not(inner) => refute((inner, !unknown), kept)?,
        Resolved::Earlier(inner) => evaluate(raw, (inner, unknown), ids, kept)?,
        Resolved::Joined {
            is_any: false,
            parts,
        } => {
            for part in parts {
                evaluate(raw, (part, unknown), ids, kept)?;
            }
        }
        Resolved::Joined {
            is_any: true,
            parts,
        } => {
            let mut refuted = Kept::from(&*kept);
            for part in parts {
                refute((part, unknown), &mut refuted)?;
            }
            kept.iter_mut()
                .zip(refuted)
                .for_each(|(is_kept, refuted)| *is_kept &= !refuted);
        }
    }
    Ok(())
}

impl Attributes for Source {
    fn has_label(&self, label: crate::ids::LabelId) -> bool {
        match self {
            Self::Record(record) => record.has_label(label),
            Self::Own(state) => state.has_label(label),
        }
    }

    fn type_id(&self) -> Option<crate::ids::TypeId> {
        match self {
            Self::Record(record) => record.ends().map(|(type_id, ..)| type_id),
            Self::Own(state) => state.type_id(),
        }
    }

    fn value(&self, key: KeyId) -> Result<crate::value::Value> {
        self.property(key)
    }
}

impl Attributes for Latest {
    fn has_label(&self, label: crate::ids::LabelId) -> bool {
        Attributes::has_label(&self.state, label)
    }

    fn type_id(&self) -> Option<crate::ids::TypeId> {
        Attributes::type_id(&self.state)
    }

    fn value(&self, key: KeyId) -> Result<crate::value::Value> {
        self.state.value(key)
    }

    fn meets_earlier(&self, predicate: &Resolved, unknown: bool) -> Result<bool> {
        predicate.holds_if(self.earlier.as_ref().unwrap_or(&self.state), unknown)
    }
}
