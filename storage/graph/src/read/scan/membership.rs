//! What a scan or a count is about, and which elements of a block the rows of a version have of that.

use crate::ids::{LabelId, NodeId, TypeId, Version};
use crate::page_cache::arrays::mask::Mask;
use crate::read::{RawRead, ends_of};
use crate::schema::index::Target;
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::record::ElementState;

/// Some elements of one kind.
#[derive(Clone, Copy, Debug)]
pub enum Among<'t> {
    /// The nodes of a label, or all.
    Nodes(Option<LabelId>),
    /// The relationships of some types; of all if none is given.
    Relationships(&'t [TypeId]),
}

impl<'t> Among<'t> {
    /// The elements of a label or type.
    pub(crate) const fn of(target: &'t Target) -> Self {
        match target {
            Target::Label(label) => Self::Nodes(Some(*label)),
            Target::Type(type_id) => Self::Relationships(std::slice::from_ref(type_id)),
        }
    }

    pub(crate) const fn all(space: Space) -> Self {
        match space {
            Space::Nodes => Self::Nodes(None),
            Space::Relationships => Self::Relationships(&[]),
        }
    }

    pub(crate) const fn space(self) -> Space {
        match self {
            Self::Nodes(_) => Space::Nodes,
            Self::Relationships(_) => Space::Relationships,
        }
    }

    /// Whether an element is among them in a state.
    pub(crate) fn has(self, state: &ElementState) -> bool {
        match (self, ends_of(state)) {
            (Self::Nodes(label), None) => label.is_none_or(|label| state.labels().contains(&label)),
            (Self::Relationships(types), Some((type_id, ..))) => {
                types.is_empty() || types.contains(&type_id)
            }
            _ => false,
        }
    }
}

impl RawRead {
    /// Those of a block in the rows of a version; `None` if a page is missing.
    pub(crate) fn members(&self, among: Among<'_>, block: u64, version: Version) -> Option<Mask> {
        let page_cache = self.page_cache();
        Some(match among {
            _ if version == Version(0) => Mask::default(),
            Among::Nodes(None) => {
                let found = page_cache.records(Space::Nodes, block, version)?;
                found.page.mask(version.0)
            }
            Among::Nodes(Some(label)) => {
                let found = page_cache.label(label, version)?;
                let next = found.page.block_from(NodeId(block * BLOCK_IDS), version.0);
                let own = next.filter(|(number, _)| *number == block);
                own.map_or_else(Mask::default, |(_, mask)| mask)
            }
            Among::Relationships(types) => {
                let found = page_cache.ends(block, version)?;
                found.page.mask(0, types, version.0)
            }
        })
    }

    /// Whether a block may have any. That of relationships was granted to a type, or is shared.
    pub(crate) fn may_have_members(&self, among: Among<'_>, block: u64) -> bool {
        match among {
            Among::Nodes(_) => true,
            Among::Relationships(types) => {
                self.replica.blocks.read().relationships_from(block, types) == Some(block)
            }
        }
    }
}
