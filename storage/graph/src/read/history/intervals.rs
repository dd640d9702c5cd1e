//! Since when and until when the versions of elements last that a view sees.

use crate::ids::{ElementId, Version};
use crate::read::{RawRead, Result, place, record_in};
use crate::store::blocks::BLOCK_IDS;
use crate::store::encoding::record::read_start;
use crate::store::encoding::varint::Reader;
use crate::transaction::overlay::Seen;

/// The first version of the graph in which an element is as it is seen, and the first in which it is replaced or gone, if there is one yet.
type Interval = (Version, Option<Version>);

impl RawRead {
    /// That of an element; `None` if it does not exist or was created by the transaction itself.
    pub fn interval(&self, element: ElementId) -> Result<Option<Interval>> {
        if let Seen::Own(None) = self.see(element)? {
            return Ok(None);
        }
        self.note_record(element);
        self.stored_interval(element)
    }

    /// Visits those of some elements of one kind, in their order; `None` too for one that the transaction itself has changed.
    pub fn visit_intervals<T: Copy + Into<ElementId>>(
        &self,
        elements: &[T],
        mut visit: impl FnMut(Option<Interval>),
    ) -> Result<()> {
        let id = |element: &T| place((*element).into()).1;
        let Some((space, _)) = elements.first().map(|first| place((*first).into())) else {
            return Ok(());
        };
        if !self.is_plain(space) {
            for element in elements.iter().map(|element| (*element).into()) {
                visit(match self.is_changed_here(element) {
                    true => None,
                    false => self.interval(element)?,
                });
            }
            return Ok(());
        }
        self.note_ids(record_in(space), elements.iter().map(id));
        // What has not changed since the view is in a page of the present.
        let latest = self.replica.latest();
        let pages = self.page_cache().record_pages(space, latest);
        for run in elements.chunk_by(|one, next| id(one) / BLOCK_IDS == id(next) / BLOCK_IDS) {
            let listed = pages.listed(id(&run[0]) / BLOCK_IDS);
            for element in run {
                let page = listed.as_ref().map(|listed| listed.page);
                let record = page.and_then(|page| page.get(id(element) % BLOCK_IDS, latest.0));
                let start = record.map(|bytes| read_start(&mut Reader::new(bytes)));
                visit(match start.transpose()? {
                    Some((_, from)) if from <= self.rows => Some((from, None)),
                    _ => self.stored_interval((*element).into())?,
                });
            }
        }
        Ok(())
    }

    /// That of an element as it is stored.
    pub(crate) fn stored_interval(&self, element: ElementId) -> Result<Option<Interval>> {
        let lives = self
            .page_cache()
            .lives(element, &(self.rows..=self.rows), |_| Ok(()))?;
        lives.map_or_else(
            || self.stored().interval(element),
            |lives| Ok(lives.first().map(|life| (life.from, life.to))),
        )
    }
}
