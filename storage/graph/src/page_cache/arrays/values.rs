//! The entries of a column page: values in the narrowest array that holds them.

use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use super::mask::{bits, bits_but, is_set};
use super::sketch::Sketch;
use super::strings::STRINGS_MAX;
use crate::prefetch::prefetch;
use crate::value::Value;
use crate::value::condition::Condition;
use crate::value::temporal::Scale;

/// Values, of which some may be null.
#[derive(Default)]
#[repr(C)]
pub(crate) struct Entries {
    /// Which are null, one bit each; nothing if none is.
    pub nulls: Option<Box<[u64]>>,
    pub values: Values,
    /// Of wide numbers, once they are compared a second time.
    sketch: OnceLock<Sketch>,
    was_compared: AtomicBool,
}

/// The values of a stage; what stands where an entry is null says nothing.
#[derive(Debug, Default)]
pub(crate) enum Values {
    /// All entries are null.
    #[default]
    None,
    Int8(Box<[i8]>),
    Int16(Box<[i16]>),
    Int32(Box<[i32]>),
    Int64(Box<[i64]>),
    Float(Box<[f64]>),
    Bool(Box<[bool]>),
    /// Dates or datetimes of one scale.
    Temporal(Box<[i64]>, Scale),
    /// Numbers of distinct values; strings are kept once each.
    Dictionary {
        codes: Box<[u16]>,
        values: Arc<[Value]>,
        /// Whether the values are those that [pages share](super::strings).
        is_shared: bool,
    },
    /// Each value at its number, where most differ: a code would only be one more read.
    Each {
        values: Box<[Value]>,
        /// What the distinct ones have elsewhere.
        heap_bytes: usize,
    },
}

impl Entries {
    pub fn new(values: &[Value]) -> Self {
        let has_nulls = values.iter().any(Value::is_null);
        Self {
            values: Values::new(values),
            nulls: has_nulls.then(|| bits(values, Value::is_null).into()),
            ..Self::default()
        }
    }

    /// The same with the array that [`Values::write`] has written.
    pub fn with_array(&self, array: &[u8]) -> Self {
        Self {
            values: self.values.with_array(array),
            nulls: self.nulls.clone(),
            ..Self::default()
        }
    }

    pub fn bytes(&self) -> usize {
        let values = match &self.values {
            Values::None => 0,
            Values::Int8(values) => values.len(),
            Values::Int16(values) => values.len() * 2,
            Values::Int32(values) => values.len() * 4,
            Values::Int64(values) | Values::Temporal(values, _) => values.len() * 8,
            Values::Float(values) => values.len() * 8,
            Values::Bool(values) => values.len(),
            Values::Dictionary {
                codes,
                values,
                is_shared,
            } => {
                let own = values.iter().filter(|_| !is_shared);
                let heap: usize = own.map(Value::heap_bytes).sum();
                codes.len() * 2 + size_of_val::<[Value]>(values) + heap
            }
            Values::Each { values, heap_bytes } => size_of_val::<[Value]>(values) + heap_bytes,
        };
        values
            + self.sketch.get().map_or(0, Sketch::bytes)
            + self.nulls.as_ref().map_or(0, |nulls| nulls.len() * 8)
    }

    #[inline]
    pub fn is_null(&self, entry: usize) -> bool {
        let nulls = self.nulls.as_ref();
        nulls.is_some_and(|nulls| is_set(nulls, entry))
    }

    /// The array that has an entry of so many, or [none](Values::None) if that is null.
    #[inline(always)]
    pub fn array_of(&self, entry: usize, width: usize) -> &Values {
        match entry >= width || self.is_null(entry) {
            true => &Values::None,
            false => &self.values,
        }
    }

    /// Makes the sketch if readers have used that of the entries before, so that none of them has to.
    pub fn sketch_like(&self, before: &Self) {
        if before.sketch.get().is_some()
            && before.was_compared.load(Ordering::Relaxed)
            && let Values::Int64(numbers) | Values::Temporal(numbers, _) = &self.values
        {
            let nulls = self.nulls.as_deref().unwrap_or_default();
            self.sketch.get_or_init(|| Sketch::new(nulls, numbers));
        }
    }

    /// A bit for each entry: whether it meets a condition.
    pub fn meeting(&self, condition: &Condition) -> Vec<u64> {
        let nulls = self.nulls.as_deref().unwrap_or_default();
        // Only the first reader writes.
        let sketch = self.was_compared.load(Ordering::Relaxed) || {
            self.was_compared.store(true, Ordering::Relaxed);
            self.sketch.get().is_some()
        };
        let numbers = self
            .values
            .numbers_meeting(condition, nulls, sketch.then_some(&self.sketch));
        numbers.unwrap_or_else(|| self.values.meeting(condition, nulls))
    }
}

impl Values {
    fn new(values: &[Value]) -> Self {
        let mut present = values.iter().filter(|value| !matches!(value, Value::Null));
        let Some(first) = present.next() else {
            return Self::None;
        };
        let like = |value: &Value| std::mem::discriminant(value) == std::mem::discriminant(first);
        if !present.all(like) {
            return Self::of_any_type(values);
        }
        match first {
            Value::Int(_) => Self::integers(values),
            Value::Float(_) => Self::Float(each(values, |value| match value {
                Value::Float(value) => *value,
                _ => 0.0,
            })),
            Value::Bool(_) => Self::Bool(each(values, |value| matches!(value, Value::Bool(true)))),
            _ => Scale::of(first)
                .and_then(|scale| Self::temporal(values, scale))
                .unwrap_or_else(|| Self::of_any_type(values)),
        }
    }

    /// The numbers of a scale, if it has one for each value.
    fn temporal(values: &[Value], scale: Scale) -> Option<Self> {
        let number = |value: &Value| match value {
            Value::Null => Some(0),
            _ => scale.number(value),
        };
        let numbers: Option<_> = values.iter().map(number).collect();
        Some(Self::Temporal(numbers?, scale))
    }

    fn integers(values: &[Value]) -> Self {
        let ints: Box<[i64]> = each(values, |value| match value {
            Value::Int(value) => *value,
            _ => 0,
        });
        // Zero is within, so that it can stand where an entry is null.
        let min = ints.iter().copied().min().unwrap_or(0).min(0);
        let max = ints.iter().copied().max().unwrap_or(0).max(0);
        let fits = |low: i64, high: i64| low <= min && max <= high;
        if fits(i8::MIN.into(), i8::MAX.into()) {
            Self::Int8(ints.iter().map(|value| *value as i8).collect())
        } else if fits(i16::MIN.into(), i16::MAX.into()) {
            Self::Int16(ints.iter().map(|value| *value as i16).collect())
        } else if fits(i32::MIN.into(), i32::MAX.into()) {
            Self::Int32(ints.iter().map(|value| *value as i32).collect())
        } else {
            Self::Int64(ints)
        }
    }

    fn of_any_type(values: &[Value]) -> Self {
        let mut known: HashMap<Arc<str>, u16> = HashMap::new();
        let mut distinct: Vec<Value> = Vec::new();
        let mut codes = Vec::with_capacity(values.len());
        for value in values {
            // A stage has fewer entries than there are codes.
            let next = distinct.len() as u16;
            let code = match value {
                Value::Null => 0,
                Value::String(text) => *known.entry(Arc::clone(text)).or_insert(next),
                _ => next,
            };
            if code == next && !value.is_null() {
                distinct.push(value.clone());
            }
            codes.push(code);
        }
        if distinct.len() > STRINGS_MAX.max(values.len() / 2) {
            let shared = |(value, code): (&Value, &u16)| match value {
                Value::Null => Value::Null,
                _ => distinct[usize::from(*code)].clone(),
            };
            return Self::Each {
                values: values.iter().zip(&codes).map(shared).collect(),
                heap_bytes: distinct.iter().map(Value::heap_bytes).sum(),
            };
        }
        Self::Dictionary {
            codes: codes.into(),
            values: distinct.into(),
            is_shared: false,
        }
    }

    /// Appends the bytes of the array. `None` if the values lie elsewhere, and are the page's own.
    pub fn write(&self, out: &mut Vec<u8>) -> Option<()> {
        match self {
            Self::None
            | Self::Each { .. }
            | Self::Dictionary {
                is_shared: false, ..
            } => return None,
            Self::Int8(values) => out.extend(values.iter().flat_map(|it| it.to_ne_bytes())),
            Self::Int16(values) => out.extend(values.iter().flat_map(|it| it.to_ne_bytes())),
            Self::Int32(values) => out.extend(values.iter().flat_map(|it| it.to_ne_bytes())),
            Self::Int64(values) | Self::Temporal(values, _) => {
                out.extend(values.iter().flat_map(|it| it.to_ne_bytes()));
            }
            Self::Float(values) => out.extend(values.iter().flat_map(|it| it.to_ne_bytes())),
            Self::Bool(values) => out.extend(values.iter().map(|it| u8::from(*it))),
            Self::Dictionary { codes, .. } => {
                out.extend(codes.iter().flat_map(|it| it.to_ne_bytes()))
            }
        }
        Some(())
    }

    /// Values of the same kind, of the bytes that were [written](Self::write).
    fn with_array(&self, array: &[u8]) -> Self {
        fn read<T, const BYTES: usize>(array: &[u8], value: impl Fn([u8; BYTES]) -> T) -> Box<[T]> {
            array.as_chunks().0.iter().copied().map(value).collect()
        }
        match self {
            Self::None | Self::Each { .. } => Self::None,
            Self::Int8(_) => Self::Int8(read(array, i8::from_ne_bytes)),
            Self::Int16(_) => Self::Int16(read(array, i16::from_ne_bytes)),
            Self::Int32(_) => Self::Int32(read(array, i32::from_ne_bytes)),
            Self::Int64(_) => Self::Int64(read(array, i64::from_ne_bytes)),
            Self::Float(_) => Self::Float(read(array, f64::from_ne_bytes)),
            Self::Bool(_) => Self::Bool(read(array, |[byte]| byte != 0)),
            Self::Temporal(_, scale) => {
                Self::Temporal(read(array, i64::from_ne_bytes), scale.clone())
            }
            Self::Dictionary {
                values, is_shared, ..
            } => Self::Dictionary {
                codes: read(array, u16::from_ne_bytes),
                values: Arc::clone(values),
                is_shared: *is_shared,
            },
        }
    }

    pub fn len(&self) -> usize {
        match self {
            Self::None => 0,
            Self::Int8(values) => values.len(),
            Self::Int16(values) => values.len(),
            Self::Int32(values) => values.len(),
            Self::Int64(values) => values.len(),
            Self::Float(values) => values.len(),
            Self::Bool(values) => values.len(),
            Self::Temporal(values, _) => values.len(),
            Self::Dictionary { codes, .. } => codes.len(),
            Self::Each { values, .. } => values.len(),
        }
    }

    /// Prefetches an entry.
    #[inline(always)]
    pub fn prefetch(&self, entry: usize) {
        match self {
            Self::None => {}
            Self::Int8(values) => prefetch(values, entry),
            Self::Int16(values) => prefetch(values, entry),
            Self::Int32(values) => prefetch(values, entry),
            Self::Int64(values) | Self::Temporal(values, _) => prefetch(values, entry),
            Self::Float(values) => prefetch(values, entry),
            Self::Bool(values) => prefetch(values, entry),
            Self::Dictionary { codes, .. } => prefetch(codes, entry),
            Self::Each { values, .. } => prefetch(values, entry),
        }
    }

    pub fn get(&self, entry: usize) -> Value {
        match self {
            Self::None => Value::Null,
            Self::Int8(values) => Value::Int(values[entry].into()),
            Self::Int16(values) => Value::Int(values[entry].into()),
            Self::Int32(values) => Value::Int(values[entry].into()),
            Self::Int64(values) => Value::Int(values[entry]),
            Self::Float(values) => Value::Float(values[entry]),
            Self::Bool(values) => Value::Bool(values[entry]),
            Self::Temporal(values, scale) => scale.value(values[entry]),
            Self::Dictionary { codes, values, .. } => values[usize::from(codes[entry])].clone(),
            Self::Each { values, .. } => values[entry].clone(),
        }
    }

    /// The values that are kept as they are, and not as numbers.
    pub fn kept(&self) -> &[Value] {
        match self {
            Self::Dictionary { values, .. } => values,
            Self::Each { values, .. } => values,
            _ => &[],
        }
    }

    /// The place of an entry among [these](Self::kept), if it is there.
    #[inline(always)]
    pub fn place(&self, entry: usize) -> Option<usize> {
        match self {
            Self::Dictionary { codes, .. } => Some(codes[entry].into()),
            Self::Each { .. } => Some(entry),
            _ => None,
        }
    }

    /// A bit for each value that is not null and meets a condition, which is asked once of each that is kept.
    fn meeting(&self, condition: &Condition, nulls: &[u64]) -> Vec<u64> {
        if let Self::Dictionary { codes, values, .. } = self {
            let meets: Vec<bool> = values.iter().map(|value| condition.holds(value)).collect();
            return bits_but(nulls, codes, |code| meets[usize::from(*code)]);
        }
        if let Self::Each { values, .. } = self {
            return bits(values, |value| condition.holds(value));
        }
        if let Self::Bool(values) = self {
            let [no, yes] = [false, true].map(|truth| condition.holds(&Value::Bool(truth)));
            return bits_but(nulls, values, |truth| *truth & yes | !*truth & no);
        }
        let meets = (0..self.len()).map(|entry| condition.holds(&self.get(entry)));
        bits_but(nulls, &meets.collect::<Vec<_>>(), |meets| *meets)
    }

    /// The same by comparing the array itself, where it has numbers and so has the condition.
    fn numbers_meeting(
        &self,
        condition: &Condition,
        nulls: &[u64],
        sketch: Option<&OnceLock<Sketch>>,
    ) -> Option<Vec<u64>> {
        let wide = |values: &[i64], wanted: RangeInclusive<i128>| {
            let all = i64::MIN..=i64::MAX;
            let sketch = sketch.map(|it| it.get_or_init(|| Sketch::new(nulls, values)));
            let found = bounds(&wanted, &all).and_then(|it| sketch?.within(nulls, values, it));
            found.unwrap_or_else(|| within(nulls, values, wanted, all))
        };
        let integers = || {
            let pivot = match condition.value {
                Value::Int(number) => number,
                Value::Float(number) if !number.is_nan() => number.floor() as i64,
                _ => return None,
            };
            Some(condition.around(pivot, &Value::Int(pivot)))
        };
        Some(match (self, &condition.value) {
            (Self::Int8(values), _) => within(nulls, values, integers()?, i8::MIN..=i8::MAX),
            (Self::Int16(values), _) => within(nulls, values, integers()?, i16::MIN..=i16::MAX),
            (Self::Int32(values), _) => within(nulls, values, integers()?, i32::MIN..=i32::MAX),
            (Self::Int64(values), _) => wide(values, integers()?),
            (Self::Temporal(values, scale), time) => {
                let pivot = scale.position(time)?;
                wide(values, condition.around(pivot, &scale.value(pivot)))
            }
            (Self::Float(values), other) => {
                let pivot = match *other {
                    Value::Float(number) => number,
                    Value::Int(number) => number as f64,
                    _ => return None,
                };
                // No float lies between an integer and the nearest one.
                let is_at = condition.holds(&Value::Float(pivot));
                let (is_below, is_above) = (condition.side.is_lt(), condition.side.is_gt());
                bits_but(nulls, values, |value| {
                    is_below & (*value < pivot)
                        | is_at & (*value == pivot)
                        | is_above & (*value > pivot)
                })
            }
            _ => return None,
        })
    }
}

fn each<T>(values: &[Value], f: impl Fn(&Value) -> T) -> Box<[T]> {
    values.iter().map(f).collect()
}

/// A bit for each value that is not null and lies in a range; `all` are those that its type has.
fn within<T>(
    nulls: &[u64],
    values: &[T],
    wanted: RangeInclusive<i128>,
    all: RangeInclusive<T>,
) -> Vec<u64>
where
    T: Copy + Ord + Into<i128> + TryFrom<i128>,
{
    bounds(&wanted, &all).map_or_else(Vec::new, |[least, most]| {
        bits_but(nulls, values, |value| (least <= *value) & (*value <= most))
    })
}

/// The bounds of a range in a type, which has `all`; none if the range lies outside.
fn bounds<T>(wanted: &RangeInclusive<i128>, all: &RangeInclusive<T>) -> Option<[T; 2]>
where
    T: Copy + Into<i128> + TryFrom<i128>,
{
    let least = T::try_from((*wanted.start()).max((*all.start()).into()));
    let most = T::try_from((*wanted.end()).min((*all.end()).into()));
    Some([least.ok()?, most.ok()?])
}

#[cfg(test)]
mod tests {
    use std::cmp::Ordering;

    use super::*;
    use crate::ids::KeyId;
    use crate::value::temporal::DateTime;

    #[test]
    fn arrays_meet_a_condition_as_their_values_do() {
        let ints = |numbers: &[i64]| numbers.iter().copied().map(Value::Int).collect::<Vec<_>>();
        let time = |epoch_second, offset_seconds| {
            Value::DateTime(Arc::new(DateTime {
                epoch_second,
                nanosecond: 0,
                offset_seconds,
                zone: None,
            }))
        };
        let (odd, infinite) = ((1 << 53) + 1, f64::INFINITY);
        let floats = [
            -infinite,
            -1e30,
            -1.5,
            -0.0,
            0.0,
            1.0,
            126.5,
            odd as f64,
            1e30,
            infinite,
            f64::NAN,
        ];
        let kinds = [
            ints(&[-128, -1, 0, 1, 127]),
            ints(&[-32_768, -129, 128, 32_767]),
            ints(&[i32::MIN.into(), 40_000, i32::MAX.into()]),
            ints(&[i64::MIN, odd - 1, odd, i64::MAX]),
            floats.map(Value::Float).to_vec(),
            vec![Value::Bool(false), Value::Bool(true)],
            vec![time(-1, 0), time(0, 0), time(1, 0)],
            vec![time(0, -3_600), time(0, 3_600), time(i64::MAX / 2, 0)],
            vec![
                Value::String("a".into()),
                Value::String("b".into()),
                Value::Int(1),
            ],
            vec![Value::Null],
        ];
        for kind in &kinds {
            let values: Vec<Value> = kind
                .iter()
                .chain([&Value::Null])
                .cycle()
                .take(70)
                .cloned()
                .collect();
            let entries = Entries::new(&values);
            for value in kinds.iter().flatten() {
                for side in [Ordering::Less, Ordering::Equal, Ordering::Greater] {
                    for or_equal in [false, true] {
                        let condition = Condition {
                            key: KeyId(0),
                            side,
                            or_equal,
                            value: value.clone(),
                        };
                        let found = entries.meeting(&condition);
                        for (entry, value) in values.iter().enumerate() {
                            let expected = condition.holds(value);
                            assert_eq!(is_set(&found, entry), expected, "{value:?} {condition:?}");
                        }
                    }
                }
            }
        }
    }
}
