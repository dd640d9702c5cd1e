//! Bound expressions: names resolved to slots, tokens and functions.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use retrograph_graph::value::Value;

use super::operator::Pipeline;
pub use crate::base::token::{KeyToken, LabelToken, Token, TypeToken};
use crate::functions::Function;
pub use crate::functions::operators::{Arithmetic, Comparison, StringTest};

/// What tells a loop over a list from every other. A copy has an id of its own, as it may be rewritten.
pub struct LoopId(u64);

impl LoopId {
    /// One that nothing else has.
    #[must_use]
    pub fn unique() -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        Self(NEXT.fetch_add(1, Ordering::Relaxed))
    }

    /// Its number.
    #[must_use]
    pub const fn number(&self) -> u64 {
        self.0
    }
}

impl Clone for LoopId {
    fn clone(&self) -> Self {
        Self::unique()
    }
}

/// Without the number, so that equal plans are shown alike.
impl std::fmt::Debug for LoopId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("LoopId")
    }
}

/// The place of a variable in a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Slot(pub u16);

/// Quantifiers over lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Quantifier {
    All,
    Any,
    None,
    Single,
}

/// What a subquery expression makes of the rows of its pipeline.
#[derive(Clone, Debug)]
pub enum SubqueryResult {
    /// Whether there is a row.
    Exists,
    /// How many rows there are.
    Count,
    /// The list of this expression's values over the rows (pattern comprehension, COLLECT).
    Collect(Box<Expression>),
}

/// One element of a path expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PathPart {
    /// A node.
    Node(Slot),
    /// A single relationship.
    Relationship(Slot),
    /// The list of relationships of a variable-length pattern; the nodes between them follow from
    /// the relationships.
    Relationships(Slot),
}

/// A selector of a map projection, `n {.a, .*, b: 1}`.
#[derive(Clone, Debug)]
pub enum Projection {
    /// `.key`
    Property(KeyToken),
    /// `.*`
    All,
    /// `name: expression`, also for `variable`
    Entry(Arc<str>, Expression),
}

/// A bound expression.
#[derive(Clone, Debug)]
pub enum Expression {
    /// A constant.
    Literal(Value),
    /// A parameter: its place in [`super::Plan::parameters`].
    Parameter(u16),
    /// A variable.
    Slot(Slot),
    /// `of.key` on a node, relationship, map, temporal value, duration or point; null on null.
    Property(Box<Expression>, KeyToken),
    /// `of:A:B`; for a relationship, its type.
    HasLabels(Box<Expression>, Vec<LabelToken>),
    /// Negation in three-valued logic.
    Not(Box<Expression>),
    /// Conjunction, left to right; a later part runs only where no earlier one is false.
    And(Vec<Expression>),
    /// Disjunction, left to right; a later part runs only where no earlier one is true.
    Or(Vec<Expression>),
    /// Exclusive disjunction.
    Xor(Box<Expression>, Box<Expression>),
    /// Comparison.
    Compare(Comparison, Box<Expression>, Box<Expression>),
    /// Arithmetic.
    Arithmetic(Arithmetic, Box<Expression>, Box<Expression>),
    /// Unary minus.
    Negate(Box<Expression>),
    /// Unary plus: a number, unchanged.
    Plus(Box<Expression>),
    /// `item IN list`.
    In(Box<Expression>, Box<Expression>),
    /// A test on strings.
    StringTest(StringTest, Box<Expression>, Box<Expression>),
    /// `IS ::`.
    IsTyped(Box<Expression>, Arc<retrograph_cypher::ast::TypeName>),
    /// `IS NULL`.
    IsNull(Box<Expression>),
    /// `IS NOT NULL`.
    IsNotNull(Box<Expression>),
    /// `of[index]` on a list, map, node or relationship.
    Index(Box<Expression>, Box<Expression>),
    /// `of[from..to]`.
    Slice(
        Box<Expression>,
        Option<Box<Expression>>,
        Option<Box<Expression>>,
    ),
    /// A list.
    List(Vec<Expression>),
    /// A map.
    Map(Vec<(Arc<str>, Expression)>),
    /// A map projection.
    MapProjection(Box<Expression>, Vec<Projection>),
    /// CASE. With an operand, each arm's first expression is compared with it by `=`.
    Case {
        /// The operand of the simple form.
        operand: Option<Box<Expression>>,
        /// WHEN … THEN …
        arms: Vec<(Expression, Expression)>,
        /// ELSE …; null if absent.
        otherwise: Option<Box<Expression>>,
    },
    /// `coalesce(…)`: later arguments run only while the earlier are null.
    Coalesce(Vec<Expression>),
    /// A scalar function.
    Call(&'static Function, Vec<Expression>),
    /// `[item IN list WHERE filter | map]`.
    ListComprehension {
        /// Which loop it is.
        id: LoopId,
        /// The item.
        item: Slot,
        /// The list.
        list: Box<Expression>,
        /// Which items to keep.
        filter: Option<Box<Expression>>,
        /// What to make of each.
        map: Option<Box<Expression>>,
    },
    /// `all(item IN list WHERE predicate)` and its kin.
    Quantified {
        /// Which loop it is.
        id: LoopId,
        /// Which quantifier.
        quantifier: Quantifier,
        /// The item.
        item: Slot,
        /// The list.
        list: Box<Expression>,
        /// The predicate.
        predicate: Box<Expression>,
    },
    /// `reduce(accumulator = initial, item IN list | body)`.
    Reduce {
        /// Which loop it is.
        id: LoopId,
        /// The accumulator.
        accumulator: Slot,
        /// Its first value.
        initial: Box<Expression>,
        /// The item.
        item: Slot,
        /// The list.
        list: Box<Expression>,
        /// The next value of the accumulator.
        body: Box<Expression>,
        /// `allReduce`: what each value of it must meet; the result is whether all do.
        predicate: Option<Box<Expression>>,
    },
    /// A pipeline run for the current row, beginning with [`super::Operator::Argument`].
    Subquery(Box<Pipeline>, SubqueryResult),
    /// A path made of the elements of a pattern; null if any of them is null.
    Path(Vec<PathPart>),
}

impl Expression {
    /// The property that it reads of a variable, if it is nothing else.
    #[must_use]
    pub fn key_of(&self, element: Slot) -> Option<&KeyToken> {
        match self {
            Self::Property(of, key) if matches!(**of, Self::Slot(slot) if slot == element) => {
                Some(key)
            }
            _ => None,
        }
    }

    /// Its arguments if it is a call of a function; none of anything else.
    #[must_use]
    pub fn arguments_of(&self, name: &str) -> &[Self] {
        match self {
            Self::Call(function, arguments) if function.name == name => arguments,
            _ => &[],
        }
    }
}
