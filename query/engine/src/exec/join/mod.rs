//! Hash joins: steps that many rows run, each for what has another value.
//!
//! They run as usual until that has cost more than a table of all they find, which then answers in their place. Plans know nothing
//! of it: rows and their order stay the same.

mod conditions;
pub(super) mod nodes;
mod part;
pub(super) mod patterns;

use super::batch::Batch;
use super::pipeline::Flow;
use crate::base::error::QueryError;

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
