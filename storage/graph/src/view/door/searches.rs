//! Filtered full-text and vector searches.
//!
//! Hidden elements must not change scores or take places among the nearest. So if the policy touches an index, a search
//! reads the visible elements one by one and does not use the rows of the index.

use super::{GraphRead, Keys};
use crate::error::GraphError;
use crate::ids::{ElementId, KeyId};
use crate::read::{Among, Found, Shows, Sought, TextIndex, TextSearch};
use crate::schema::index::RuleDefinition;
use crate::view::Result;

impl GraphRead {
    /// Runs a search, with the test that it has to apply if the policy hides something that the index covers.
    fn search<T>(&self, index: &RuleDefinition, search: impl FnOnce(Option<Shows<'_>>) -> T) -> T {
        let shows_all = index
            .targets
            .iter()
            .all(|target| self.hides_none(Among::of(target), Keys::These(&index.keys)));
        let shows = |element: ElementId, key: KeyId| self.shows(element, &[key]);
        search((!shows_all).then_some(&shows))
    }

    /// The full-text index of a name: one of the schema of this version, or one that was made later and exists now.
    #[must_use]
    pub fn text_index(&self, name: &str) -> Option<TextIndex> {
        let index = self.raw.text_index(name)?;
        self.catalog()
            .shows_part_of(index.definition())
            .then_some(index)
    }

    /// The elements that a query finds in an index, the best first, and equal ones by their ids.
    ///
    /// `charge` is told of memory that is about to be taken, or given back if negative, and may end the search. When the
    /// search returns, what it was told adds up to no more than the hits take.
    pub fn search_text<E: From<GraphError>>(
        &self,
        index: &TextIndex,
        wanted: &TextSearch<'_>,
        charge: &mut dyn FnMut(isize) -> Result<(), E>,
    ) -> Result<Vec<(ElementId, f64)>, E> {
        self.search(index.definition(), |shows| {
            self.raw.search_text(index, wanted, shows, charge)
        })
    }

    /// The elements of a vector index whose vectors are nearest to one; `None` if it is no vector index. `check` is asked
    /// now and then, with the bytes in use, whether to go on.
    pub fn nearest<E: From<GraphError>>(
        &self,
        index: &RuleDefinition,
        sought: &Sought<'_>,
        check: &mut dyn FnMut(usize) -> Result<(), E>,
    ) -> Result<Option<Found>, E> {
        self.search(index, |shows| self.raw.nearest(index, sought, shows, check))
    }
}
