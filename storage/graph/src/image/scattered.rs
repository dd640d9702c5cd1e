//! One property of elements that lie all over many column pages, as the neighbours of nodes do.
//!
//! The loop over them is short, so that the processor waits for the memory of many at once.

use std::sync::Arc;

use super::at_hand::Place;
use super::column::{Base, ColumnPage};
use super::values::Values;
use crate::column::Column;
use crate::value::Value;

/// The column of some rows, each of which has its `place` among the pages. `other` gives the value of a row that has no page.
pub(crate) fn gather(
    pages: &[Option<&ColumnPage>],
    rows: usize,
    place: impl Fn(usize) -> Place,
    version: u64,
    other: impl Fn(usize) -> Value,
) -> Column {
    let value = |row: usize| {
        let (page, local) = place(row);
        pages[page as usize].map_or_else(|| other(row), |page| page.value(local.into(), version))
    };
    let Some((mut column, open)) = of_arrays(pages, (0..rows).map(&place), version) else {
        let mut column = Column::default();
        (0..rows).for_each(|row| column.push(value(row)));
        return column;
    };
    column.set_all(open.into_iter().map(|row| (row, value(row))));
    column
}

/// The values that stand in arrays of the kind that the first page has, and the rows whose values are still to be set. `None`
/// if that is no kind that is read so.
fn of_arrays(
    pages: &[Option<&ColumnPage>],
    places: impl ExactSizeIterator<Item = Place>,
    version: u64,
) -> Option<(Column, Vec<usize>)> {
    let bases = pages.iter().map(|page| (*page)?.base(version));
    let bases: Vec<_> = bases.collect();
    let (nulls, mut open) = (None, Vec::new());
    let column = match bases.iter().flatten().next()?.values() {
        Values::Int8(_) => ints(&bases, places, &mut open, |values| match values {
            Values::Int8(values) => values,
            _ => &[],
        }),
        Values::Int16(_) => ints(&bases, places, &mut open, |values| match values {
            Values::Int16(values) => values,
            _ => &[],
        }),
        Values::Int32(_) => ints(&bases, places, &mut open, |values| match values {
            Values::Int32(values) => values,
            _ => &[],
        }),
        Values::Int64(_) => ints(&bases, places, &mut open, |values| match values {
            Values::Int64(values) => values,
            _ => &[],
        }),
        Values::Float(_) => {
            let values = read(&bases, places, &mut open, |values, at| match values {
                Values::Float(values) => Some(values[at]),
                _ => None,
            });
            Column::Float { values, nulls }
        }
        Values::Bool(_) => {
            let values = read(&bases, places, &mut open, |values, at| match values {
                Values::Bool(values) => Some(values[at]),
                _ => None,
            });
            Column::Bool { values, nulls }
        }
        Values::Temporal(_, scale) => Column::Temporal {
            values: read(&bases, places, &mut open, |values, at| match values {
                Values::Temporal(values, own) if own == scale => Some(values[at]),
                _ => None,
            }),
            nulls,
            scale: scale.clone(),
        },
        Values::Dictionary { is_shared, .. } => {
            of_dictionaries(&bases, places, &mut open, *is_shared)
        }
        Values::None => return None,
    };
    Some((column, open))
}

/// The values of pages with dictionaries. Few values for many rows stay codes, if the first page has a shared one.
fn of_dictionaries(
    bases: &[Option<Base<'_>>],
    places: impl ExactSizeIterator<Item = Place>,
    open: &mut Vec<usize>,
    is_shared: bool,
) -> Column {
    if is_shared
        && let Some(values) = longest(bases)
        && values.len() <= places.len() / 2
    {
        let codes = read(bases, places, open, |values, at| match values {
            Values::Dictionary {
                codes,
                is_shared: true,
                ..
            } => Some(codes[at].into()),
            _ => None,
        });
        return Column::Dictionary { codes, values };
    }
    let found = read(bases, places, open, |values, at| match values {
        Values::Dictionary { codes, values, .. } => Some(values.get(usize::from(codes[at]))),
        _ => None,
    });
    Column::Any(copies(&found))
}

/// Copies of values; null for none. Counting a reference waits for its memory alone, so the counts of all strings are looked at first.
fn copies(values: &[Option<&Value>]) -> Vec<Value> {
    let counts = values.iter().map(|value| match value {
        Some(Value::String(text)) => Arc::strong_count(text),
        _ => 0,
    });
    std::hint::black_box(counts.max());
    values
        .iter()
        .map(|value| value.cloned().unwrap_or_default())
        .collect()
}

/// Integers. Where a page is nothing but an `array` of the usual width, that is all that is looked at.
fn ints<'p, T: Copy + Into<i64> + 'p>(
    bases: &[Option<Base<'p>>],
    places: impl ExactSizeIterator<Item = Place>,
    open: &mut Vec<usize>,
    array: impl Fn(&Values) -> &[T],
) -> Column {
    let arrays = bases.iter().map(|base| match base {
        Some(base) if base.has_all() => array(base.values()),
        _ => &[],
    });
    let arrays: Vec<&[T]> = arrays.collect();
    let of_any_width = |values: &Values, at: usize| match values {
        Values::Int8(values) => Some(values[at].into()),
        Values::Int16(values) => Some(values[at].into()),
        Values::Int32(values) => Some(values[at].into()),
        Values::Int64(values) => Some(values[at]),
        _ => None,
    };
    let values = places.enumerate().map(|(row, place)| {
        match arrays[place.0 as usize].get(place.1 as usize) {
            Some(value) => (*value).into(),
            None => read_one(bases, (row, place), open, of_any_width),
        }
    });
    Column::Int {
        values: values.collect(),
        nulls: None,
    }
}

#[inline]
fn read<'p, T: Default>(
    bases: &[Option<Base<'p>>],
    places: impl ExactSizeIterator<Item = Place>,
    open: &mut Vec<usize>,
    value: impl Fn(&'p Values, usize) -> Option<T>,
) -> Vec<T> {
    let rows = places.enumerate();
    rows.map(|row| read_one(bases, row, open, &value)).collect()
}

/// The value of a row if the base of its page tells it; else the row is open.
#[inline]
fn read_one<'p, T: Default>(
    bases: &[Option<Base<'p>>],
    (row, (page, local)): (usize, Place),
    open: &mut Vec<usize>,
    value: impl Fn(&'p Values, usize) -> Option<T>,
) -> T {
    let base = bases[page as usize].as_ref();
    let base = base.filter(|base| base.has(local as usize));
    let found = base.and_then(|base| value(base.values(), local as usize));
    found.unwrap_or_else(|| {
        open.push(row);
        T::default()
    })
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
