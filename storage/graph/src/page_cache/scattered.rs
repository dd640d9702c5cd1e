//! One property of elements that lie all over many column pages, as the neighbours of nodes do.
//!
//! The loop over them is short, so that the processor waits for the memory of many at once. Where each has a page of its own to be
//! looked up, that is done first, and its value is [prefetched](crate::prefetch) meanwhile.

use std::borrow::Cow;
use std::sync::Arc;

use super::arrays::values::Values;
use super::directory::Pages;
use super::pages::column::{Base, ColumnPage};
use super::recent_pages::Place;
use crate::store::blocks::BLOCK_IDS;
use crate::value::Value;
use crate::value::column::{Column, NULL_CODE};

/// The array that has the value of a row, and its place there; none if the base of its page does not tell.
type Entry<'p> = Option<(&'p Values, usize)>;

/// The column of some rows that share their pages, each of which has its `place` among these. `other` gives the value of a row that
/// has no page.
pub(crate) fn gather<'p>(
    pages: &[Option<&'p ColumnPage>],
    rows: usize,
    place: impl Fn(usize) -> Place,
    version: u64,
    other: impl Fn(usize) -> Value,
) -> Column {
    let value = |row: usize| {
        let (page, local) = place(row);
        pages[page as usize].map_or_else(|| other(row), |page| page.value(local.into(), version))
    };
    let bases = Vec::from_iter(pages.iter().map(|page| (*page)?.base(version)));
    let (places, mut open) = ((0..rows).map(&place), Vec::new());
    let column = match bases.iter().flatten().next().map(Base::values) {
        Some(Values::Int8(_)) => ints(&bases, places, &mut open, |values| match values {
            Values::Int8(values) => values,
            _ => &[],
        }),
        Some(Values::Int16(_)) => ints(&bases, places, &mut open, |values| match values {
            Values::Int16(values) => values,
            _ => &[],
        }),
        Some(Values::Int32(_)) => ints(&bases, places, &mut open, |values| match values {
            Values::Int32(values) => values,
            _ => &[],
        }),
        Some(Values::Int64(_)) => ints(&bases, places, &mut open, |values| match values {
            Values::Int64(values) => values,
            _ => &[],
        }),
        Some(Values::Temporal(_, scale)) => {
            let array = |values: &'p Values| match values {
                Values::Temporal(values, own) if own == scale => &values[..],
                _ => &[],
            };
            Column::Temporal {
                values: numbers(&bases, places, &mut open, array, |values, at| {
                    array(values).get(at).copied()
                }),
                nulls: None,
                scale: scale.clone(),
            }
        }
        _ => {
            let arrays = bases.iter().flatten().map(Base::values);
            return of_entries(arrays, places.map(|place| entry(&bases, place)), value);
        }
    };
    mended(column, open, value)
}

/// The column of some ids of which few share a block; none unless all their pages are listed.
#[inline(never)]
pub(crate) fn gather_listed(
    pages: &Pages<'_, ColumnPage>,
    ids: impl ExactSizeIterator<Item = u64>,
    version: u64,
) -> Option<Column> {
    let mut rows = Vec::with_capacity(ids.len());
    let places = ids.map(|id| (id / BLOCK_IDS, (id % BLOCK_IDS) as usize));
    let are_listed = pages.each(places, |local, listed| {
        let array = listed.page.array_of(local, version, listed.has_changes);
        array.inspect(|array| array.prefetch(local));
        rows.push((listed.page, array, local));
    });
    are_listed.then(|| {
        let arrays = rows.iter().filter_map(|(_, array, _)| *array);
        let entries = rows.iter().map(|&(_, array, local)| Some((array?, local)));
        of_entries(arrays, entries, |row| {
            let (page, _, local) = rows[row];
            page.value(local as u64, version)
        })
    })
}

#[inline(always)]
fn entry<'p>(bases: &[Option<Base<'p>>], (page, local): Place) -> Entry<'p> {
    let local = local as usize;
    Some((bases[page as usize].as_ref()?.array_of(local)?, local))
}

/// A column with the values of the rows that were left open.
fn mended(mut column: Column, open: Vec<usize>, value: impl Fn(usize) -> Value) -> Column {
    if !open.is_empty() {
        column.set_all(open.into_iter().map(|row| (row, Cow::Owned(value(row)))));
    }
    column
}

/// The column of some entries, of the kind of the first of their arrays. `value` gives that of a row that is of another.
#[inline]
fn of_entries<'p>(
    arrays: impl Iterator<Item = &'p Values> + Clone,
    entries: impl ExactSizeIterator<Item = Entry<'p>>,
    value: impl Fn(usize) -> Value,
) -> Column {
    let (nulls, mut open) = (None, Vec::new());
    let first = arrays.clone().find(|array| !matches!(array, Values::None));
    let column = match first.unwrap_or(&Values::None) {
        Values::Int8(_) | Values::Int16(_) | Values::Int32(_) | Values::Int64(_) => {
            let values = read(entries, &mut open, of_any_width);
            Column::Int { values, nulls }
        }
        Values::Float(_) => {
            let values = read(entries, &mut open, |values, at| match values {
                Values::Float(values) => Some(values[at]),
                _ => None,
            });
            Column::Float { values, nulls }
        }
        Values::Bool(_) => {
            let values = read(entries, &mut open, |values, at| match values {
                Values::Bool(values) => Some(values[at]),
                _ => None,
            });
            Column::Bool { values, nulls }
        }
        Values::Temporal(_, scale) => Column::Temporal {
            values: read(entries, &mut open, |values, at| match values {
                Values::Temporal(values, own) if own == scale => Some(values[at]),
                _ => None,
            }),
            nulls,
            scale: scale.clone(),
        },
        Values::Dictionary { is_shared, .. } => {
            let shared = is_shared.then(|| longest(arrays)).flatten();
            of_kept(shared, entries, &mut open)
        }
        Values::Each { .. } => of_kept(None, entries, &mut open),
        Values::None => {
            let mut column = Column::default();
            (0..entries.len()).for_each(|row| column.push(value(row)));
            column
        }
    };
    mended(column, open, value)
}

/// Values that pages [keep as they are](Values::kept). Few values for many rows stay codes, if there is a shared dictionary.
#[inline]
fn of_kept<'p>(
    shared: Option<&Arc<[Value]>>,
    entries: impl ExactSizeIterator<Item = Entry<'p>>,
    open: &mut Vec<usize>,
) -> Column {
    if let Some(values) = shared.filter(|values| values.len() <= entries.len() / 2) {
        let codes = read(entries, open, |values, at| match values {
            Values::Dictionary {
                codes,
                is_shared: true,
                ..
            } => Some(codes[at].into()),
            Values::None => Some(NULL_CODE),
            _ => None,
        });
        let values = Arc::clone(values);
        return Column::Dictionary { codes, values };
    }
    let found = read(entries, open, |values, at| match values {
        Values::Dictionary { codes, values, .. } => Some(values.get(usize::from(codes[at]))),
        Values::Each { values, .. } => Some(values.get(at)),
        Values::None => Some(None),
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

/// Integers, of which most are in an `array` of one width.
fn ints<'p, T: Copy + Into<i64> + 'p>(
    bases: &[Option<Base<'p>>],
    places: impl ExactSizeIterator<Item = Place> + Clone,
    open: &mut Vec<usize>,
    array: impl Fn(&Values) -> &[T],
) -> Column {
    Column::Int {
        values: numbers(bases, places, open, array, of_any_width),
        nulls: None,
    }
}

/// Where a page is nothing but an `array` of numbers, that is all that is looked at, and the rows with changes stay open. `other`
/// reads an entry of another one.
fn numbers<'p, T: Copy + Into<i64> + 'p>(
    bases: &[Option<Base<'p>>],
    places: impl ExactSizeIterator<Item = Place> + Clone,
    open: &mut Vec<usize>,
    array: impl Fn(&'p Values) -> &'p [T],
    other: impl Fn(&'p Values, usize) -> Option<i64> + Copy,
) -> Vec<i64> {
    let arrays = bases.iter().map(|base| match base {
        Some(base) if base.has_all() => array(base.values()),
        _ => &[],
    });
    let arrays: Vec<&[T]> = arrays.collect();
    open_touched(bases, places.clone(), open);
    let values = places.enumerate().map(|(row, place)| {
        match arrays[place.0 as usize].get(place.1 as usize) {
            Some(value) => (*value).into(),
            None => read_one((row, entry(bases, place)), open, other),
        }
    });
    values.collect()
}

/// Leaves the rows open that have changed since their pages, which [have all others](Base::has_all), were built.
#[inline]
fn open_touched(
    bases: &[Option<Base<'_>>],
    places: impl Iterator<Item = Place>,
    open: &mut Vec<usize>,
) {
    let touched = bases
        .iter()
        .map(|base| base.as_ref().filter(|base| base.has_all())?.touched());
    if touched.clone().any(|touched| touched.is_some()) {
        let touched = Vec::from_iter(touched.map(Option::unwrap_or_default));
        for (row, (page, local)) in places.enumerate() {
            if touched[page as usize].has(local.into()) {
                open.push(row);
            }
        }
    }
}

#[inline(always)]
fn of_any_width(values: &Values, at: usize) -> Option<i64> {
    match values {
        Values::Int8(values) => Some(values[at].into()),
        Values::Int16(values) => Some(values[at].into()),
        Values::Int32(values) => Some(values[at].into()),
        Values::Int64(values) => Some(values[at]),
        _ => None,
    }
}

#[inline]
fn read<'p, T: Default>(
    entries: impl Iterator<Item = Entry<'p>>,
    open: &mut Vec<usize>,
    value: impl Fn(&'p Values, usize) -> Option<T> + Copy,
) -> Vec<T> {
    let rows = entries.enumerate();
    rows.map(|row| read_one(row, open, value)).collect()
}

/// The value of a row if its entry tells it; else the row is open.
#[inline(always)]
fn read_one<'p, T: Default>(
    (row, entry): (usize, Entry<'p>),
    open: &mut Vec<usize>,
    value: impl Fn(&'p Values, usize) -> Option<T>,
) -> T {
    let found = entry.and_then(|(array, at)| value(array, at));
    found.unwrap_or_else(|| {
        open.push(row);
        T::default()
    })
}

/// The shared dictionary with which all others of some arrays begin.
fn longest<'p>(arrays: impl Iterator<Item = &'p Values>) -> Option<&'p Arc<[Value]>> {
    let shared = arrays.filter_map(|array| match array {
        Values::Dictionary {
            values,
            is_shared: true,
            ..
        } => Some(values),
        _ => None,
    });
    shared.max_by_key(|values| values.len())
}
