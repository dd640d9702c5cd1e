//! One property of elements that lie all over many column pages, as the neighbours of nodes do.
//!
//! The loop over them is short, so that the processor waits for the memory of many at once.

use std::sync::Arc;

use super::column::{Base, ColumnPage};
use super::values::Values;
use crate::column::Column;
use crate::value::Value;

/// The number of the page of an element among some, and its number in the block.
pub(crate) type Place = (u32, u32);

/// The values that stand in arrays of the kind that the first page has, and the rows whose values are still to be set. `None`
/// if that is no kind that is read so.
pub(crate) fn gather(
    pages: &[Option<&ColumnPage>],
    places: &[Place],
    version: u64,
) -> Option<(Column, Vec<usize>)> {
    let bases = pages.iter().map(|page| (*page)?.base(version));
    let bases: Vec<_> = bases.collect();
    let (nulls, mut open) = (None, Vec::new());
    let column = match bases.iter().flatten().next()?.values() {
        Values::Int8(_) | Values::Int16(_) | Values::Int32(_) | Values::Int64(_) => {
            let values = read(&bases, places, &mut open, |values, at| match values {
                Values::Int8(values) => Some(values[at].into()),
                Values::Int16(values) => Some(values[at].into()),
                Values::Int32(values) => Some(values[at].into()),
                Values::Int64(values) => Some(values[at]),
                _ => None,
            });
            Column::Int { values, nulls }
        }
        Values::Float(_) => {
            let values = read(&bases, places, &mut open, |values, at| match values {
                Values::Float(values) => Some(values[at]),
                _ => None,
            });
            Column::Float { values, nulls }
        }
        Values::DateTime(_, shown) => Column::DateTime {
            values: read(&bases, places, &mut open, |values, at| match values {
                Values::DateTime(values, own) if own == shown => Some(values[at]),
                _ => None,
            }),
            nulls,
            shown: shown.clone(),
        },
        Values::Dictionary {
            is_shared: true, ..
        } => Column::Dictionary {
            // Few values for many rows.
            values: longest(&bases).filter(|values| values.len() <= places.len() / 2)?,
            codes: read(&bases, places, &mut open, |values, at| match values {
                Values::Dictionary {
                    codes,
                    is_shared: true,
                    ..
                } => Some(codes[at].into()),
                _ => None,
            }),
        },
        Values::None | Values::Bool(_) | Values::Dictionary { .. } => return None,
    };
    Some((column, open))
}

#[inline]
fn read<T: Default>(
    bases: &[Option<Base<'_>>],
    places: &[Place],
    open: &mut Vec<usize>,
    value: impl Fn(&Values, usize) -> Option<T>,
) -> Vec<T> {
    let values = places.iter().enumerate().map(|(row, &(page, local))| {
        let base = bases[page as usize].as_ref();
        let base = base.filter(|base| base.has(local as usize));
        let found = base.and_then(|base| value(base.values(), local as usize));
        found.unwrap_or_else(|| {
            open.push(row);
            T::default()
        })
    });
    values.collect()
}

/// The shared dictionary with which all others of these pages begin.
fn longest(bases: &[Option<Base<'_>>]) -> Option<Arc<[Value]>> {
    let shared = bases
        .iter()
        .flatten()
        .filter_map(|base| match base.values() {
            Values::Dictionary {
                values,
                is_shared: true,
                ..
            } => Some(values),
            _ => None,
        });
    shared.max_by_key(|values| values.len()).cloned()
}
