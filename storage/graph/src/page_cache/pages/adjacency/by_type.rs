//! The lists of a page, found by their type without a look at the others.

use std::ops::Deref;
use std::slice;

use super::lists::Lists;
use crate::ids::TypeId;
use crate::page_cache::arrays::ids::Types;

/// Types that are so far apart have the same first list.
const FIRSTS: usize = 32;

/// Lists in the order of their types, of which there are [few](super::TYPES_APART_MAX).
pub(super) struct ByType {
    all: Box<[Lists]>,
    /// Whether each has one type, and is of one moment.
    pub are_plain: bool,
    /// For the remainder of a type, the place of the first list that may have it.
    firsts: [u8; FIRSTS],
}

impl Default for ByType {
    fn default() -> Self {
        Self::from_iter([])
    }
}

impl FromIterator<Lists> for ByType {
    fn from_iter<I: IntoIterator<Item = Lists>>(lists: I) -> Self {
        let all: Box<[Lists]> = lists.into_iter().collect();
        let mut firsts = [all.len() as u8; FIRSTS];
        for (at, lists) in all.iter().enumerate().rev() {
            match lists.types {
                Types::One(own) => firsts[own.0 as usize % FIRSTS] = at as u8,
                Types::Each(_) => firsts.fill(at as u8),
            }
        }
        let is_plain = |lists: &Lists| lists.past.is_none() && matches!(lists.types, Types::One(_));
        Self {
            are_plain: all.iter().all(is_plain),
            all,
            firsts,
        }
    }
}

impl Deref for ByType {
    type Target = [Lists];

    fn deref(&self) -> &[Lists] {
        &self.all
    }
}

impl ByType {
    /// The one that may have a type.
    #[inline(always)]
    pub fn of_one(&self, type_id: TypeId) -> Option<&Lists> {
        let mut at = usize::from(self.firsts[type_id.0 as usize % FIRSTS]);
        while matches!(self.all.get(at)?.types, Types::One(own) if own != type_id) {
            at += 1;
        }
        self.all.get(at)
    }

    /// Those that may have one of some types, or all if none is given.
    #[inline(always)]
    pub fn of<'p>(&'p self, types: &[TypeId]) -> impl Iterator<Item = &'p Lists> {
        let some = match types {
            [only] => self.of_one(*only).map_or(&[][..], slice::from_ref),
            _ => &self.all[..],
        };
        some.iter().filter(|lists| match lists.types {
            Types::One(own) => super::is_wanted(types, own),
            Types::Each(_) => true,
        })
    }
}
