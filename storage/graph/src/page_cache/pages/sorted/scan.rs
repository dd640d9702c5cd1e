//! Sorted pages from the rows of the store, [as other pages are made](crate::page_cache::scan).

use std::sync::Arc;

use super::rows::NewRows;
use super::{RowChange, SortedPage};
use crate::error::GraphError;
use crate::ids::Version;
use crate::page_cache::delta::Delta;
use crate::page_cache::gather::Gathering;
use crate::page_cache::scan::{Interval, Scanner, too_large};
use crate::store::rows::closed::SetRange;
use crate::store::rows::{Key, prefix_end, read_from};

impl Scanner<'_> {
    /// `None` as soon as the rows are too many for a page.
    pub fn sorted(
        &self,
        set: &SetRange,
        delta: Arc<Delta<RowChange>>,
    ) -> Result<Option<(Version, SortedPage)>, GraphError> {
        let (mut rows, end) = (NewRows::default(), prefix_end(&set.prefix));
        let fit = |rows: &NewRows| rows.bytes() <= self.page_bytes_max;
        let from = self.current(set.family, &set.prefix, &end, |key, value, version| {
            if read_from(value)? <= version {
                rows.push(&key[set.prefix.len()..]);
            }
            fit(&rows).then_some(()).ok_or_else(too_large)
        });
        match fit(&rows) {
            true => Ok(Some((from?, SortedPage::new(rows, delta)))),
            false => Ok(None),
        }
    }

    pub fn sorted_interval(
        &self,
        set: &SetRange,
        version: Version,
        recorded: Version,
    ) -> Result<Interval<SortedPage>, GraphError> {
        let heap = |row: &Key| if row.spilled() { row.len() } else { 0 };
        let bounds = self.bounds.at_most(2 * self.page_bytes_max);
        let mut gathering = Gathering::new(version, recorded, bounds, heap);
        self.gather_set(set, &mut gathering, |row| Ok(Key::from(row)))?;
        let (entries, from, to) = gathering.finish();
        Ok(Interval {
            page: SortedPage::of_interval(entries),
            from,
            to,
        })
    }
}
