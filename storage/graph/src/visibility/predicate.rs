//! Predicates over one element. They are two-valued and cannot fail: a test of a value of another type is false.

use std::cmp::Ordering;
use std::ops::Not;
use std::sync::Arc;

use crate::value::Value;

/// A condition on the labels, the type and the properties of one element.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Predicate {
    /// The same for every element.
    Constant(bool),
    /// The element is a node.
    IsNode,
    /// The element is a node with this label.
    Label(Arc<str>),
    /// The element is a relationship of this type.
    Type(Arc<str>),
    /// The property of this key passes a test.
    Property(Arc<str>, Test),
    /// The negation.
    Not(Box<Self>),
    /// The conjunction.
    All(Vec<Self>),
    /// The disjunction.
    Any(Vec<Self>),
    /// A predicate of the past. Where a view would judge an element by its latest state, this one is judged by the state at
    /// the [earlier version](crate::GraphRead::restricted_as_of) of the view.
    Earlier(Box<Self>),
}

impl Predicate {
    /// Holds for every element.
    pub const TRUE: Self = Self::Constant(true);
    /// Holds for no element.
    pub const FALSE: Self = Self::Constant(false);

    /// The conjunction of some predicates, with constants folded.
    pub fn all(parts: impl IntoIterator<Item = Self>) -> Self {
        Self::joined(parts, false)
    }

    /// The disjunction of some predicates, with constants folded.
    pub fn any(parts: impl IntoIterator<Item = Self>) -> Self {
        Self::joined(parts, true)
    }

    /// The predicate as one [of the past](Self::Earlier).
    #[must_use]
    pub fn earlier(self) -> Self {
        match self {
            Self::Constant(_) => self,
            other => Self::Earlier(Box::new(other)),
        }
    }

    /// Joins predicates by the operator whose result one operand of the value `decisive` determines.
    fn joined(parts: impl IntoIterator<Item = Self>, decisive: bool) -> Self {
        let mut kept = Vec::new();
        for part in parts {
            match part {
                Self::Constant(value) if value == decisive => return part,
                Self::Constant(_) => {}
                Self::Any(inner) if decisive => kept.extend(inner),
                Self::All(inner) if !decisive => kept.extend(inner),
                part => kept.push(part),
            }
        }
        match kept.len() {
            0 | 1 => kept.pop().unwrap_or(Self::Constant(!decisive)),
            _ if decisive => Self::Any(kept),
            _ => Self::All(kept),
        }
    }

    /// Visits the predicates within it that have no parts.
    pub(super) fn visit_atoms(&self, visit: &mut impl FnMut(&Self)) {
        match self {
            Self::Not(inner) | Self::Earlier(inner) => inner.visit_atoms(visit),
            Self::All(parts) | Self::Any(parts) => {
                parts.iter().for_each(|part| part.visit_atoms(visit));
            }
            atom => visit(atom),
        }
    }
}

impl Not for Predicate {
    type Output = Self;

    fn not(self) -> Self {
        match self {
            Self::Constant(value) => Self::Constant(!value),
            Self::Not(inner) => *inner,
            other => Self::Not(Box::new(other)),
        }
    }
}

/// A constant with which a property is compared.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Literal {
    /// A boolean.
    Boolean(bool),
    /// An integer. No float is equal to it.
    Integer(i64),
    /// A string.
    String(Arc<str>),
    /// An instant in milliseconds since 1970. It is compared with zoned datetimes, which are rounded down to that unit.
    Instant(i64),
}

impl Literal {
    /// The literal that a value stands for, if it is of one of these types.
    #[must_use]
    pub fn of(value: &Value) -> Option<Self> {
        Some(match value {
            Value::Bool(value) => Self::Boolean(*value),
            Value::Int(value) => Self::Integer(*value),
            Value::String(value) => Self::String(Arc::clone(value)),
            Value::DateTime(value) => Self::Instant(
                value
                    .instant_nanoseconds()
                    .div_euclid(1_000_000)
                    .try_into()
                    .ok()?,
            ),
            _ => return None,
        })
    }

    /// Its type.
    #[must_use]
    pub const fn kind(&self) -> Kind {
        match self {
            Self::Boolean(_) => Kind::Boolean,
            Self::Integer(_) => Kind::Integer,
            Self::String(_) => Kind::String,
            Self::Instant(_) => Kind::Instant,
        }
    }

    /// How a value compares with it; `None` for a value of another type.
    fn order_of(&self, value: &Value) -> Option<Ordering> {
        if let (Value::String(own), Self::String(other)) = (value, self) {
            return Some(own.cmp(other));
        }
        let own = Self::of(value).filter(|own| own.kind() == self.kind())?;
        Some(own.cmp(self))
    }
}

/// The type of a [`Literal`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Kind {
    /// Booleans.
    Boolean,
    /// Integers.
    Integer,
    /// Strings.
    String,
    /// Zoned datetimes.
    Instant,
}

impl Kind {
    fn has(self, value: &Value) -> bool {
        match self {
            Self::String => matches!(value, Value::String(_)),
            _ => Literal::of(value).is_some_and(|literal| literal.kind() == self),
        }
    }
}

/// How a property has to compare with a literal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Comparison {
    /// `<`
    Less,
    /// `=`
    Equal,
    /// `>`
    Greater,
}

/// A test of one property. An absent property passes none.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Test {
    /// It has any value.
    Exists,
    /// It is of a type.
    Is(Kind),
    /// It is a list whose items are all of a type.
    IsListOf(Kind),
    /// It is of the literal's type and compares with it so.
    Compares(Comparison, Literal),
    /// It is a list that has this item.
    Contains(Literal),
    /// It is a list all of whose items are among these.
    Within(Vec<Literal>),
    /// It is a string that consists of these pieces, with any text between two of them.
    Like(Vec<Arc<str>>),
}

impl Test {
    /// Whether a value passes.
    #[must_use]
    pub fn passes(&self, value: &Value) -> bool {
        let equals = |literal: &Literal, item| literal.order_of(item) == Some(Ordering::Equal);
        match (self, value) {
            (Self::Exists, _) => !value.is_null(),
            (Self::Is(kind), _) => kind.has(value),
            (Self::Compares(comparison, literal), _) => {
                let wanted = match comparison {
                    Comparison::Less => Ordering::Less,
                    Comparison::Equal => Ordering::Equal,
                    Comparison::Greater => Ordering::Greater,
                };
                literal.order_of(value) == Some(wanted)
            }
            (Self::IsListOf(kind), Value::List(items)) => items.iter().all(|item| kind.has(item)),
            (Self::Contains(literal), Value::List(items)) => {
                items.iter().any(|item| equals(literal, item))
            }
            (Self::Within(literals), Value::List(items)) => items
                .iter()
                .all(|item| literals.iter().any(|literal| equals(literal, item))),
            (Self::Like(pieces), Value::String(text)) => is_like(text, pieces),
            _ => false,
        }
    }
}

fn is_like(text: &str, pieces: &[Arc<str>]) -> bool {
    let [first, middle @ .., last] = pieces else {
        return text == pieces.first().map_or("", |only| only);
    };
    let between = text.strip_prefix(&**first);
    let between = between.and_then(|rest| rest.strip_suffix(&**last));
    let after_piece = |rest: &'_ str, piece: &Arc<str>| Some(rest.find(&**piece)? + piece.len());
    between.is_some_and(|between| {
        let mut found = middle.iter();
        let end = found.try_fold(0, |at, piece| {
            Some(at + after_piece(&between[at..], piece)?)
        });
        end.is_some()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn like(pattern: &str, text: &str) -> bool {
        let pieces = pattern.split('*').map(Arc::from).collect();
        Test::Like(pieces).passes(&Value::String(text.into()))
    }

    #[test]
    fn the_pieces_of_a_pattern_do_not_overlap() {
        assert!(like("ab*ba", "abba") && !like("ab*ba", "aba"));
        assert!(like("*a*a*", "banana") && !like("*a*a*", "ba"));
        assert!(like("é", "é") && !like("é", "éé") && like("*", "") && like("", ""));
    }

    #[test]
    fn a_value_of_another_type_passes_no_comparison() {
        for comparison in [Comparison::Less, Comparison::Equal, Comparison::Greater] {
            let test = Test::Compares(comparison, Literal::Integer(5));
            let others = [
                Value::Null,
                Value::Float(5.0),
                Value::String("5".into()),
                Value::Bool(true),
            ];
            assert!(!others.iter().any(|value| test.passes(value)));
        }
    }
}
