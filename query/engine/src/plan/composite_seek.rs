//! Ways to find elements by the rows of indexes and constraints beyond one property of nodes: on
//! several properties, on relationships, on text, on points.
//!
//! What such a seek finds is judged again by the predicates that narrowed it, so a seek may find too
//! much but never too little. An element has a row only if it has *all* properties of the index: an
//! index on several properties serves only where the predicates leave no room for one that lacks
//! some.

use std::ops::Bound;

use retrograph_graph::IndexSort;
use retrograph_graph::ids::IndexId;

use super::expression::{Expression, KeyToken, LabelToken, StringTest, TypeToken};

/// Whose elements are found.
#[derive(Clone, Debug)]
pub enum RowsOf {
    /// The nodes with a label.
    Label(LabelToken),
    /// The relationships of a type.
    Type(TypeToken),
}

/// What one property must be equal to.
#[derive(Clone, Debug)]
pub enum EqualTo {
    /// A value.
    Value(Expression),
    /// One of the items of a list.
    Item(Expression),
}

/// What is asked of the property behind those that must be equal to something.
#[derive(Clone, Debug)]
pub enum Next {
    /// Nothing.
    Any,
    /// Between bounds.
    Range(KeyToken, Bound<Expression>, Bound<Expression>),
    /// A test of strings: `STARTS WITH`, `ENDS WITH` or `CONTAINS`.
    Text(KeyToken, StringTest, Expression),
    /// `point.withinBBox(property, lower, upper)`
    WithinBox(KeyToken, Expression, Expression),
    /// `point.distance(property, point)` is at most a number.
    Near(KeyToken, Expression, Expression),
}

/// A seek in the rows of an index or constraint.
#[derive(Clone, Debug)]
pub struct RowSeek {
    /// The index.
    pub index: IndexId,
    /// How its rows are kept.
    pub sort: IndexSort,
    /// Whose elements it holds.
    pub of: RowsOf,
    /// The first properties and what each must be equal to.
    pub equal: Vec<(KeyToken, EqualTo)>,
    /// What is asked of the next one.
    pub next: Next,
}

/// Calls `$f` for each expression of a seek, borrowed as the seek is.
macro_rules! each_expression {
    ($seek:expr, $f:expr, $($kind:tt)+) => {{
        for (_, EqualTo::Value(value) | EqualTo::Item(value)) in $($kind)+ $seek.equal {
            $f(value);
        }
        match $($kind)+ $seek.next {
            Next::Any => {}
            Next::Range(_, lower, upper) => {
                for bound in [lower, upper] {
                    if let Bound::Included(value) | Bound::Excluded(value) = bound {
                        $f(value);
                    }
                }
            }
            Next::Text(_, _, value) => $f(value),
            Next::WithinBox(_, one, other) | Next::Near(_, one, other) => {
                $f(one);
                $f(other);
            }
        }
    }};
}

impl RowSeek {
    /// Calls `f` for each expression.
    pub fn expressions<'s>(&'s self, f: &mut dyn FnMut(&'s Expression)) {
        each_expression!(self, f, &);
    }

    /// Calls `f` for each expression, which it may change.
    pub fn expressions_mut(&mut self, f: &mut dyn FnMut(&mut Expression)) {
        each_expression!(self, f, &mut);
    }
}
