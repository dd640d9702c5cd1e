//! Hash joins: steps that many rows run, each for what has another value.
//!
//! They run as usual until that has cost more than a table of all they find, which then answers in their place. Plans know nothing
//! of it: rows and their order stay the same.

mod conditions;
pub(crate) mod hubs;
pub(crate) mod nodes;
pub(crate) mod optional_factorization;
mod part;
pub(crate) mod pattern_factorization;
pub(crate) mod patterns;

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use smallvec::SmallVec;

use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::pipeline::Flow;

/// Putting a row into a table takes about as long as so many ticks of a scan.
const ROW_TICKS: u64 = 16;

/// Draws for one half of a batch after the other, down to the row that goes without a table: the next one, or the one whose key is an error.
fn in_halves(
    batch: &Batch,
    mut draw: impl FnMut(Batch) -> Result<Flow, QueryError>,
) -> Result<Flow, QueryError> {
    let (middle, end) = (batch.rows as u32 / 2, batch.rows as u32);
    match draw(batch.gather_all(&Vec::from_iter(0..middle)))? {
        Flow::More => draw(batch.gather_all(&Vec::from_iter(middle..end))),
        Flow::Stop => Ok(Flow::Stop),
    }
}

/// Each row with what a table has for its hashes, ascending and each once. `find` gives that for one hash.
fn matches<'h, T: Copy + Ord + 'h, Found: Iterator<Item = T> + 'h>(
    hashes: &'h [(u32, u64)],
    find: impl Fn(u64) -> Found + 'h,
) -> impl Iterator<Item = (u32, T)> + 'h {
    let rows = hashes.chunk_by(|one, next| one.0 == next.0);
    rows.flat_map(move |hashes| {
        let found = merged(hashes.iter().map(|(_, hash)| find(*hash)).collect());
        found.map(|found| (hashes[0].0, found))
    })
}

/// The items of ascending lists. They are merged as they are drawn, as the first may be enough.
fn merged<T: Copy + Ord>(
    mut lists: SmallVec<impl Iterator<Item = T>, 1>,
) -> impl Iterator<Item = T> {
    let (mut heads, mut last) = (BinaryHeap::new(), None);
    if lists.len() > 1 {
        let firsts = lists.iter_mut().enumerate();
        heads.extend(firsts.filter_map(|(at, list)| Some(Reverse((list.next()?, at)))));
    }
    std::iter::from_fn(move || {
        if let [only] = &mut lists[..] {
            return only.next();
        }
        loop {
            let Reverse((item, at)) = heads.pop()?;
            heads.extend(lists[at].next().map(|next| Reverse((next, at))));
            if last.replace(item) != Some(item) {
                return Some(item);
            }
        }
    })
}
