//! Comparisons of properties with values, which scans can make for a whole block at once.

use std::cmp::Ordering;
use std::ops::RangeInclusive;
use std::sync::Arc;

use super::Value;
use crate::ids::KeyId;

/// What an element has to meet.
#[derive(Clone, Debug)]
pub enum Filter {
    /// A comparison.
    One(Condition),
    /// A property is a string, and passes a test together with another.
    Text(KeyId, fn(&str, &str) -> bool, Arc<str>),
    /// At least one of some.
    Any(Vec<Self>),
    /// Each of some.
    All(Vec<Self>),
}

impl Filter {
    /// Appends the keys of the properties that it reads.
    pub(crate) fn add_keys(&self, keys: &mut Vec<KeyId>) {
        match self {
            Self::One(Condition { key, .. }) | Self::Text(key, ..) => keys.push(*key),
            Self::Any(parts) | Self::All(parts) => {
                parts.iter().for_each(|part| part.add_keys(keys))
            }
        }
    }

    /// Whether it is true of an element with some properties.
    pub(crate) fn holds<E>(
        &self,
        property: &impl Fn(KeyId) -> Result<Value, E>,
    ) -> Result<bool, E> {
        let (parts, decisive) = match self {
            Self::One(condition) => return Ok(condition.holds(&property(condition.key)?)),
            Self::Text(key, test, other) => {
                return Ok(matches!(property(*key)?, Value::String(text) if test(&text, other)));
            }
            Self::Any(parts) => (parts, true),
            Self::All(parts) => (parts, false),
        };
        for part in parts {
            if part.holds(property)? == decisive {
                return Ok(decisive);
            }
        }
        Ok(!decisive)
    }
}

/// What a property has to be: `<`, `<=`, `=`, `>=` or `>` a value, as the language compares.
#[derive(Clone, Debug)]
pub struct Condition {
    /// The property.
    pub key: KeyId,
    /// How it has to stand to the value.
    pub side: Ordering,
    /// Whether one that is neither less nor greater will do, too.
    pub or_equal: bool,
    /// What it is compared with.
    pub value: Value,
}

impl Condition {
    /// Whether the comparison is true of a property; it never is of null.
    #[must_use]
    pub fn holds(&self, property: &Value) -> bool {
        // Whole deltas of these are gone through.
        if let (Value::Int(own), Value::Int(other)) = (property, &self.value) {
            return (own.cmp(other) == self.side) | (self.or_equal & (own == other));
        }
        let truth = match (self.side, self.or_equal) {
            (Ordering::Equal, _) => property.equals(&self.value),
            (Ordering::Less, false) => property.compare(&self.value).is_lt(),
            (Ordering::Less, true) => property.compare(&self.value).is_le(),
            (Ordering::Greater, false) => property.compare(&self.value).is_gt(),
            (Ordering::Greater, true) => property.compare(&self.value).is_ge(),
        };
        truth == Some(true)
    }

    /// The numbers for which it holds, where those below `pivot` stand for what is less than the value, those above for
    /// what is greater, and `pivot` itself for `at_pivot`.
    pub(crate) fn around(&self, pivot: i64, at_pivot: &Value) -> RangeInclusive<i128> {
        let (pivot, gap) = (i128::from(pivot), i128::from(!self.holds(at_pivot)));
        match self.side {
            Ordering::Less => i128::MIN..=pivot - gap,
            Ordering::Equal => pivot + gap..=pivot,
            Ordering::Greater => pivot + gap..=i128::MAX,
        }
    }
}
