//! Ranges of values that an index is asked for.

use std::cmp::Ordering;
use std::ops::Bound;
use std::sync::Arc;

use retrograph_graph::NextProperty;
use retrograph_graph::value::Value;

use crate::plan::expression::Comparison;

/// Values of one type. At least one end has a bound.
pub(crate) enum ValueRange {
    Between(Bound<Value>, Bound<Value>),
    Prefix(Arc<str>),
}

impl ValueRange {
    /// The values that compare so with one. None unless that is a number, a string, a boolean or a time.
    pub(super) fn compared(comparison: Comparison, value: Value) -> Option<Self> {
        if matches!(value, Value::List(_)) || order(&value, &value).is_none() {
            return None;
        }
        let (lower, upper) = match comparison {
            Comparison::Equal => (Bound::Included(value.clone()), Bound::Included(value)),
            Comparison::NotEqual => return None,
            Comparison::Less => (Bound::Unbounded, Bound::Excluded(value)),
            Comparison::LessOrEqual => (Bound::Unbounded, Bound::Included(value)),
            Comparison::Greater => (Bound::Excluded(value), Bound::Unbounded),
            Comparison::GreaterOrEqual => (Bound::Included(value), Bound::Unbounded),
        };
        Some(Self::Between(lower, upper))
    }

    /// The strings that a regular expression may match, if it is plain text followed by `.*`.
    pub(super) fn matched(pattern: &str) -> Option<Self> {
        let is_plain = |it: char| it.is_alphanumeric() || " _-,:;/@'".contains(it);
        let prefix = pattern.strip_suffix(".*")?;
        (prefix.chars().all(is_plain)).then(|| Self::Prefix(prefix.into()))
    }

    /// Whether it has no bound at one end.
    pub(super) const fn is_open(&self) -> bool {
        matches!(
            self,
            Self::Between(Bound::Unbounded, _) | Self::Between(_, Bound::Unbounded)
        )
    }

    /// Takes the bounds that it lacks from another range, which has to hold as well.
    pub(super) fn close_by(&mut self, other: &Self) {
        if let (Self::Between(lower, upper), Self::Between(from, to)) = (self, other) {
            for (own, bound) in [(lower, from), (upper, to)] {
                if matches!(own, Bound::Unbounded) {
                    *own = bound.clone();
                }
            }
        }
    }

    /// A range that has all values of two; none if they are of two types, or it would have no bound.
    pub(super) fn with(self, other: Self) -> Option<Self> {
        let ((lower, upper), (from, to)) = (self.into_bounds(), other.into_bounds());
        let values = [&lower, &upper, &from, &to].map(value_of);
        let first = values.iter().flatten().next()?;
        for value in values.iter().flatten() {
            order(first, value)?;
        }
        match (
            outer(lower, from, Ordering::Less),
            outer(upper, to, Ordering::Greater),
        ) {
            (Bound::Unbounded, Bound::Unbounded) => None,
            (lower, upper) => Some(Self::Between(lower, upper)),
        }
    }

    fn into_bounds(self) -> (Bound<Value>, Bound<Value>) {
        match self {
            Self::Between(lower, upper) => (lower, upper),
            Self::Prefix(prefix) => (Bound::Included(Value::String(prefix)), Bound::Unbounded),
        }
    }

    /// As the store is asked for it.
    pub(crate) fn sought(&self) -> NextProperty<'_> {
        match self {
            Self::Between(lower, upper) => NextProperty::Range(lower.as_ref(), upper.as_ref()),
            Self::Prefix(prefix) => NextProperty::Prefix(prefix),
        }
    }
}

/// How two values are ordered by `<`.
fn order(left: &Value, right: &Value) -> Option<Ordering> {
    let comparison = left.compare(right);
    let is_ordered = comparison.is_le() == Some(true) || comparison.is_gt() == Some(true);
    is_ordered.then(|| left.cmp_order(right))
}

const fn value_of(bound: &Bound<Value>) -> Option<&Value> {
    match bound {
        Bound::Included(value) | Bound::Excluded(value) => Some(value),
        Bound::Unbounded => None,
    }
}

/// Of two bounds that which lies further to one side.
fn outer(one: Bound<Value>, other: Bound<Value>, side: Ordering) -> Bound<Value> {
    let Some((own, value)) = value_of(&one).zip(value_of(&other)) else {
        return Bound::Unbounded;
    };
    match own.cmp_order(value) {
        Ordering::Equal if matches!(one, Bound::Included(_)) => one,
        ordering if ordering == side => one,
        _ => other,
    }
}
