//! The trusted part of a view: its fields, the views derived from it, and the filtered primitives.

mod changes;
mod dropped;
mod elements;
mod mask;
mod metadata;
mod personal;
mod scans;
mod searches;

use std::sync::Arc;

pub(super) use self::changes::{History, VisibleHistory};
pub use self::dropped::DroppedRows;
use self::mask::Mask;
use super::Result;
use crate::error::GraphError;
use crate::graph::Graph;
use crate::ids::{KeyId, SystemTime, Version};
use crate::personal::SubjectTrace;
use crate::read::{Among, RawRead};
use crate::schema::catalog::ReadCatalog;
use crate::store::blocks::Space;
use crate::transaction::Sequence;
use crate::visibility::Visibility;

/// A view of the graph: one version, one instant of valid time, and within a transaction its own writes.
///
/// A view is cheap to make and to clone, holds no lock and pins no rows. In a serializable transaction each method notes
/// what it read, also what it found to be absent. Every view that is derived from a [restricted](Self::restricted) one is
/// restricted in the same way.
#[derive(Clone)]
pub struct GraphRead {
    raw: RawRead,
    /// `None` for the owner.
    mask: Option<Arc<Mask>>,
    trace: Option<Arc<SubjectTrace>>,
}

/// The properties that a read looks at.
#[derive(Clone, Copy)]
pub(super) enum Keys<'k> {
    These(&'k [KeyId]),
    All,
}

impl Keys<'_> {
    pub(super) const NONE: Self = Self::These(&[]);
}

impl GraphRead {
    /// The owner's view.
    pub(crate) const fn new(raw: RawRead) -> Self {
        Self {
            raw,
            mask: None,
            trace: None,
        }
    }

    /// The same view for a caller who sees only what a visibility allows.
    ///
    /// The attributes of the version `present` count as the latest, and later versions cannot be reached through the
    /// view. A caller passes the version up to which the visibility is known to be in force.
    ///
    /// # Errors
    /// The view is restricted already, or `present` is before its version or does not exist.
    pub fn restricted(self, visibility: &Visibility, present: Version) -> Result<Self> {
        self.restricted_as_of(visibility, present, present)
    }

    /// The same, but predicates [of the past](crate::visibility::Predicate::Earlier) take the attributes of the version
    /// `earlier` for the latest, or those of the view's own version if that is later.
    ///
    /// # Errors
    /// As for [`Self::restricted`].
    pub fn restricted_as_of(
        self,
        visibility: &Visibility,
        present: Version,
        earlier: Version,
    ) -> Result<Self> {
        if self.is_restricted() {
            return Err(GraphError::Restricted("a second policy"));
        }
        let earlier = Some(earlier.max(self.version())).filter(|earlier| *earlier < present);
        let earlier = earlier.map(|earlier| self.raw.at(earlier)).transpose()?;
        let mask = Mask::new(visibility, self.raw.committed_now(present)?, earlier);
        Ok(Self::with_mask(self.raw, mask).traced(self.trace))
    }

    /// The restricted view of a transaction, for which the version that it began on is the present.
    pub(crate) fn of_transaction(raw: RawRead, visibility: &Visibility) -> Self {
        let mask = Mask::new(visibility, raw.below(Sequence(0)), None);
        Self::with_mask(raw, mask)
    }

    fn with_mask(raw: RawRead, mask: Mask) -> Self {
        let mask = Some(Arc::new(mask));
        Self {
            raw,
            mask,
            trace: None,
        }
    }

    /// Whether it is the view of a restricted caller.
    #[must_use]
    pub const fn is_restricted(&self) -> bool {
        self.mask.is_some()
    }

    /// Whether the policy is known to hide none of some elements, and none of some of their properties.
    #[must_use]
    pub fn shows_all(&self, among: Among<'_>, keys: &[KeyId]) -> bool {
        self.hides_none(among, Keys::These(keys))
    }

    /// Raw access, if the policy hides none of some elements and of some of their properties, and none of these is sealed.
    #[inline]
    pub(super) fn unfiltered(&self, among: Among<'_>, keys: Keys<'_>) -> Option<&RawRead> {
        (self.hides_none(among, keys) && !self.may_be_sealed(among.space(), keys))
            .then_some(&self.raw)
    }

    #[inline]
    fn hides_none(&self, among: Among<'_>, keys: Keys<'_>) -> bool {
        let is_shown = |mask: &Arc<Mask>| {
            let read = &mask.rights(among.space()).read;
            let is_readable = |key: &KeyId| read.of(*key).decided(among) == Some(true);
            mask.shows_all(among)
                && match keys {
                    Keys::These(keys) => keys.iter().all(is_readable),
                    Keys::All => read.hold_for(among),
                }
        };
        self.mask.as_ref().is_none_or(is_shown)
    }

    /// Raw access for the owner alone. It serves reads that tell of the graph as a whole, such as statistics.
    #[inline]
    pub(super) fn unrestricted(&self) -> Option<&RawRead> {
        self.mask.is_none().then_some(&self.raw)
    }

    /// The graph, with all its data.
    ///
    /// # Errors
    /// The view is restricted. `purpose` names what is refused, as in "a backup".
    pub fn graph_for(&self, purpose: &'static str) -> Result<&Arc<Graph>> {
        let raw = self.unrestricted().ok_or(GraphError::Restricted(purpose))?;
        Ok(raw.graph())
    }

    fn derived(&self, raw: RawRead) -> Self {
        let (mask, trace) = (self.mask.clone(), self.trace.clone());
        Self { raw, mask, trace }
    }

    /// The view of another version, older or newer, without a transaction's own writes.
    ///
    /// # Errors
    /// There is no such version yet, it is no longer kept, or the graph is gone.
    pub fn at(&self, version: Version) -> Result<Self> {
        self.check_reachable(version)?;
        Ok(self.derived(self.raw.at(version)?))
    }

    fn check_reachable(&self, version: Version) -> Result<()> {
        match &self.mask {
            Some(mask) => mask.present.check_reached(version),
            None => Ok(()),
        }
    }

    /// The view of the [latest](Self::latest) version.
    #[must_use]
    pub fn at_latest(&self) -> Self {
        let latest = self.raw.at_latest();
        self.derived(match &self.mask {
            Some(mask) => mask.present.without_own(),
            None => latest,
        })
    }

    /// The latest version that can be reached through the view.
    #[must_use]
    pub fn latest(&self) -> Version {
        let present = self.mask.as_ref().map(|mask| mask.present.version());
        present.unwrap_or_else(|| self.raw.latest())
    }

    /// The last version at or before an instant. The answer is final, which may take a while.
    ///
    /// # Errors
    /// The instant lies in the future or before the graph.
    pub fn resolve(&self, time: SystemTime) -> Result<Version> {
        Ok(self.raw.resolve(time)?.min(self.latest()))
    }

    /// The view of what held in the world at an instant, as far as this view knows. It keeps a transaction's own writes.
    ///
    /// # Errors
    /// What held then was recorded in versions that are no longer kept.
    pub fn valid_at(&self, instant: SystemTime) -> Result<Self> {
        Ok(self.derived(self.raw.valid_at(instant)?))
    }

    /// The same view, which sees only the own writes of smaller sequences.
    #[must_use]
    pub fn below(&self, sequence: Sequence) -> Self {
        self.derived(self.raw.below(sequence))
    }

    /// Makes this view see the own writes of all sequences below one, whether these are more or fewer than before.
    pub const fn see_below(&mut self, sequence: Sequence) {
        self.raw.see_below(sequence);
    }

    /// The same view for reads on which nothing depends, so that no transaction is certified against them.
    #[must_use]
    pub fn unnoted(&self) -> Self {
        self.derived(self.raw.unnoted())
    }

    /// The same view for another thread. Its reads are noted without a shared lock, and count for the transaction once it
    /// and all views made from it are dropped.
    #[must_use]
    pub fn noting_apart(&self) -> Self {
        self.derived(self.raw.noting_apart())
    }

    /// Names and schema as of the view. A restricted caller is not shown the indexes and constraints on what is hidden
    /// altogether.
    #[must_use]
    pub fn catalog(&self) -> ReadCatalog {
        ReadCatalog {
            rights: self.mask.as_ref().map(|mask| mask.shared_rights()),
            ..self.raw.catalog()
        }
    }

    /// The catalog with all names, for those who go on to ask which of them are in use.
    pub(super) fn candidate_names(&self) -> ReadCatalog {
        self.raw.catalog()
    }

    /// Whether the policy hides all of some elements, or a property on all of them.
    pub(super) fn hides_all(&self, among: Among<'_>, key: Option<KeyId>) -> bool {
        let rights = self.mask.as_ref().map(|mask| mask.rights(among.space()));
        rights.is_some_and(|rights| rights.hides_all(among, key))
    }

    /// The mask, unless it hides nothing of a space.
    fn mask_of(&self, space: Space) -> Option<&Mask> {
        let hides = || !self.hides_none(Among::all(space), Keys::All);
        self.mask.as_deref().filter(|_| hides())
    }
}
