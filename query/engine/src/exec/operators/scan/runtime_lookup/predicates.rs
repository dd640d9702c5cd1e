//! Which nodes the filters behind a scan can let pass for one row.
//!
//! All that does not read the node is computed. If that fails, or a test could fail for some node, nothing is known from that test on.

use retrograph_graph::ids::{IndexId, KeyId, LabelId};
use retrograph_graph::value::Value;

use super::ranges::ValueRange;
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::size_limit::if_possible;
use crate::exec::expressions::{eval, used};
use crate::exec::operators::scan::NodeScan;
use crate::exec::operators::scan::seek::is_findable;
use crate::exec::vector::Vector;
use crate::functions::internal::{HAS_LABELS, names_of};
use crate::plan::expression::{Comparison, Quantifier, StringTest};
use crate::plan::purity::{is_movable, is_steady};
use crate::plan::{Expression, Slot};

/// A way to find nodes.
pub(super) enum Lookup {
    Label(LabelId),
    Value {
        index: IndexId,
        is_unique: bool,
        value: Value,
    },
    Range(IndexId, ValueRange),
}

/// What indexes are asked for.
#[derive(Clone, Copy)]
pub(super) enum Served {
    Values,
    /// Ranges too, but for those of a property.
    Ranges {
        but: Option<KeyId>,
    },
    /// Both, of one property alone.
    Only(KeyId),
}

/// For which nodes a test holds.
enum Wanted {
    /// It has this truth for all.
    Alike(Option<bool>),
    /// For none but those that are found so.
    Among(Vec<Lookup>),
    Unknown,
}

/// What a test compares.
enum Operand {
    Given(Value),
    /// Something of the node; the key, if it is a property that the graph knows.
    Own(Option<KeyId>),
}

/// Why the analysis ends.
enum Stop {
    /// A test may fail, or there are too many values.
    Unclear,
    Failed(QueryError),
}

/// See the module.
pub(super) struct Analysis {
    node: Slot,
    label: Option<LabelId>,
    row: Batch,
    served: Served,
    /// How many more items of lists may be gone through.
    items_left: usize,
}

/// Whether values decide if an index or a label serves a test, so that the planner cannot.
pub(super) fn depends_on_values(test: &Expression) -> bool {
    let is_open =
        |side: &Expression| matches!(side, Expression::Coalesce(_) | Expression::Index(..));
    match test {
        Expression::Or(_) | Expression::Case { .. } | Expression::Quantified { .. } => true,
        Expression::In(item, list) => {
            matches!(**item, Expression::List(_)) || !list.arguments_of("labels").is_empty()
        }
        Expression::Compare(Comparison::Equal, left, right) => is_open(left) || is_open(right),
        Expression::Compare(_, left, right) => [left, right]
            .iter()
            .any(|side| is_open(side) || matches!(***side, Expression::List(_))),
        Expression::StringTest(StringTest::Matches, ..) => true,
        _ => false,
    }
}

impl Wanted {
    fn lookups(self) -> Option<Vec<Lookup>> {
        match self {
            Self::Alike(Some(true)) | Self::Unknown => None,
            Self::Alike(_) => Some(Vec::new()),
            Self::Among(lookups) => Some(lookups),
        }
    }

    fn or(self, other: Self) -> Self {
        let Some((mut lookups, more)) = self.lookups().zip(other.lookups()) else {
            return Self::Unknown;
        };
        lookups.extend(more);
        Self::Among(lookups)
    }

    /// Takes the side with fewer lookups that may find many nodes, and rather values than ranges. Two ranges of an index become one.
    fn and(self, other: Self) -> Self {
        let (mut own, more) = (self.lookups(), other.lookups());
        if let (Some([Lookup::Range(index, range)]), Some([Lookup::Range(other, more)])) =
            (own.as_deref_mut(), more.as_deref())
            && index == other
        {
            range.close_by(more);
        }
        let best = own.into_iter().chain(more).min_by_key(|lookups| {
            let count = |test: fn(&Lookup) -> bool| lookups.iter().filter(|it| test(it)).count();
            (
                count(|it| matches!(it, Lookup::Range(_, range) if range.is_open())),
                count(|it| matches!(it, Lookup::Range(..))),
                count(|it| !matches!(it, Lookup::Value { is_unique, .. } if *is_unique)),
            )
        });
        best.map_or(Self::Unknown, Self::Among)
    }
}

impl Analysis {
    pub(super) const fn new(
        scan: &NodeScan<'_>,
        row: Batch,
        served: Served,
        items_max: usize,
    ) -> Self {
        Self {
            node: scan.node,
            label: scan.label,
            row,
            served,
            items_left: items_max,
        }
    }

    /// What finds all nodes that pass some filters in a row, or for which one fails.
    pub(super) fn of_filters<'p>(
        mut self,
        filters: impl Iterator<Item = &'p Expression>,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<Lookup>>, QueryError> {
        let mut all = Wanted::Unknown;
        for test in filters {
            match self.test(test, context) {
                Ok(wanted) => all = all.and(wanted),
                Err(Stop::Unclear) => break,
                Err(Stop::Failed(error)) => return Err(error),
            }
        }
        Ok(all.lookups())
    }

    fn test(&mut self, test: &Expression, context: &mut Context<'_>) -> Result<Wanted, Stop> {
        if !used(test).contains(&self.node) {
            return match self.given(test, context)? {
                Value::Bool(truth) => Ok(Wanted::Alike(Some(truth))),
                Value::Null => Ok(Wanted::Alike(None)),
                _ => Err(Stop::Unclear),
            };
        }
        match test {
            Expression::Or(arms) => self.junction(arms, true, context),
            Expression::And(parts) => self.junction(parts, false, context),
            Expression::Case {
                operand: None,
                arms,
                otherwise,
            } => self.case(arms, otherwise.as_deref(), context),
            Expression::Quantified {
                quantifier,
                item,
                list,
                predicate,
                ..
            } => match quantifier {
                Quantifier::Any if self.is_labels(list) => {
                    self.any_label(*item, predicate, context)
                }
                _ => self.quantified(*quantifier, *item, list, predicate, context),
            },
            Expression::In(name, list) if self.is_labels(list) => {
                Ok(self.labelled(&[self.given(name, context)?], context))
            }
            Expression::In(item, list) => self.among(item, list, context),
            Expression::Compare(comparison, left, right) => match used(left).contains(&self.node) {
                true => self.compared(left, *comparison, right, context),
                false => self.compared(right, comparison.mirrored(), left, context),
            },
            Expression::StringTest(test, subject, other) => {
                self.string_test(subject, *test, other, context)
            }
            _ => self.check(test, context).map(|()| Wanted::Unknown),
        }
    }

    /// A comparison whose first side reads the node. Of two lists, as in a cursor `[n.a, n.b] > [$a, $b]`, the first items decide.
    fn compared(
        &self,
        own: &Expression,
        comparison: Comparison,
        other: &Expression,
        context: &mut Context<'_>,
    ) -> Result<Wanted, Stop> {
        let Expression::List(items) = own else {
            return Ok(
                match (self.operand(own, context)?, self.operand(other, context)?) {
                    (Operand::Own(key), Operand::Given(value)) => {
                        self.beside(key, comparison, value, context)
                    }
                    (Operand::Given(value), Operand::Own(key)) => {
                        self.beside(key, comparison.mirrored(), value, context)
                    }
                    _ => Wanted::Unknown,
                },
            );
        };
        let items = items.iter().map(|item| self.operand(item, context));
        let items = items.collect::<Result<Vec<_>, _>>()?;
        let comparison = match comparison {
            Comparison::Less => Comparison::LessOrEqual,
            Comparison::Greater => Comparison::GreaterOrEqual,
            Comparison::NotEqual => return Ok(Wanted::Unknown),
            same => same,
        };
        Ok(match (items.first(), self.given(other, context)?) {
            (Some(Operand::Own(key)), Value::List(values)) if !values.is_empty() => {
                self.beside(*key, comparison, values[0].clone(), context)
            }
            _ => Wanted::Unknown,
        })
    }

    fn string_test(
        &self,
        subject: &Expression,
        test: StringTest,
        other: &Expression,
        context: &mut Context<'_>,
    ) -> Result<Wanted, Stop> {
        let subject = self.operand(subject, context)?;
        let range = match (test, self.operand(other, context)?) {
            (StringTest::StartsWith, Operand::Given(Value::String(prefix))) => {
                ValueRange::Prefix(prefix)
            }
            (StringTest::Matches, Operand::Given(Value::String(pattern))) => {
                ValueRange::matched(&pattern).ok_or(Stop::Unclear)?
            }
            (StringTest::Matches, _) => return Err(Stop::Unclear),
            _ => return Ok(Wanted::Unknown),
        };
        Ok(match subject {
            Operand::Own(key) => self.within(key, range, context),
            Operand::Given(_) => Wanted::Unknown,
        })
    }

    /// Makes sure that a test which no index serves cannot fail.
    fn check(&mut self, test: &Expression, context: &mut Context<'_>) -> Result<(), Stop> {
        match test {
            Expression::Not(inner) => self.test(inner, context).map(drop),
            Expression::IsNull(of) | Expression::IsNotNull(of) => {
                self.operand(of, context).map(drop)
            }
            Expression::HasLabels(of, _) if self.is_node(of) => Ok(()),
            Expression::Call(function, arguments)
                if function.name == HAS_LABELS.name && self.is_node(&arguments[0]) =>
            {
                let names = self.given(&arguments[1], context)?;
                names_of(&names).map(drop).map_err(|_| Stop::Unclear)
            }
            _ => Err(Stop::Unclear),
        }
    }

    /// OR (`decisive` true) and AND.
    fn junction(
        &mut self,
        parts: &[Expression],
        decisive: bool,
        context: &mut Context<'_>,
    ) -> Result<Wanted, Stop> {
        let mut all = Wanted::Alike(Some(!decisive));
        for part in parts {
            all = match self.test(part, context)? {
                wanted @ Wanted::Alike(Some(truth)) if truth == decisive => return Ok(wanted),
                wanted if decisive => all.or(wanted),
                wanted => all.and(wanted),
            };
        }
        Ok(all)
    }

    fn case(
        &mut self,
        arms: &[(Expression, Expression)],
        otherwise: Option<&Expression>,
        context: &mut Context<'_>,
    ) -> Result<Wanted, Stop> {
        for (when, then) in arms {
            match self.test(when, context)? {
                Wanted::Alike(Some(true)) => return self.test(then, context),
                Wanted::Alike(_) => {}
                _ => return Err(Stop::Unclear),
            }
        }
        otherwise.map_or(Ok(Wanted::Alike(None)), |test| self.test(test, context))
    }

    fn quantified(
        &mut self,
        quantifier: Quantifier,
        item: Slot,
        list: &Expression,
        predicate: &Expression,
        context: &mut Context<'_>,
    ) -> Result<Wanted, Stop> {
        let mut all = Wanted::Alike(Some(quantifier != Quantifier::Any));
        for value in self.items(list, context)? {
            self.row.set(item, Vector::Constant(value));
            let wanted = self.test(predicate, context)?;
            all = match quantifier {
                Quantifier::Any => all.or(wanted),
                Quantifier::All => all.and(wanted),
                Quantifier::None | Quantifier::Single => Wanted::Unknown,
            };
        }
        // An empty list may be null, which is neither true nor false.
        Ok(all.lookups().map_or(Wanted::Unknown, Wanted::Among))
    }

    /// `any(item IN labels(node) WHERE predicate)`.
    fn any_label(
        &mut self,
        item: Slot,
        predicate: &Expression,
        context: &mut Context<'_>,
    ) -> Result<Wanted, Stop> {
        let is_item = |of: &Expression| matches!(of, Expression::Slot(slot) if *slot == item);
        let names = match predicate {
            Expression::In(of, list) if is_item(of) && !used(list).contains(&item) => {
                self.items(list, context)?
            }
            Expression::Compare(Comparison::Equal, of, name)
                if is_item(of) && !used(name).contains(&item) =>
            {
                vec![self.given(name, context)?]
            }
            _ => return Err(Stop::Unclear),
        };
        Ok(self.labelled(&names, context))
    }

    /// `node.key IN list` and `[node.key, …] IN list`.
    fn among(
        &mut self,
        item: &Expression,
        list: &Expression,
        context: &mut Context<'_>,
    ) -> Result<Wanted, Stop> {
        let items = self.items(list, context)?;
        let Expression::List(parts) = item else {
            return Ok(match self.operand(item, context)? {
                Operand::Own(key) => self.sought(key, &items, context),
                Operand::Given(_) => Wanted::Unknown,
            });
        };
        let mut all = Wanted::Unknown;
        for (at, part) in parts.iter().enumerate() {
            if let Operand::Own(key) = self.operand(part, context)? {
                let values = items.iter().filter_map(|item| match item {
                    Value::List(values) => values.get(at),
                    _ => None,
                });
                all = all.and(self.sought(key, values, context));
            }
        }
        Ok(all)
    }

    /// The nodes that have one of some values, if an index finds them.
    fn sought<'v>(
        &self,
        key: Option<KeyId>,
        values: impl IntoIterator<Item = &'v Value>,
        context: &Context<'_>,
    ) -> Wanted {
        let Some((index, is_unique)) = self.index_on(key, context) else {
            return Wanted::Unknown;
        };
        let lookup = |value: &Value| Lookup::Value {
            index,
            is_unique,
            value: value.clone(),
        };
        let values = values.into_iter().filter(|value| is_findable(value));
        Wanted::Among(values.map(lookup).collect())
    }

    /// The same of those whose value compares so with one.
    fn beside(
        &self,
        key: Option<KeyId>,
        comparison: Comparison,
        value: Value,
        context: &Context<'_>,
    ) -> Wanted {
        match comparison {
            Comparison::Equal => self.sought(key, [&value], context),
            _ if value.is_null() => Wanted::Among(Vec::new()),
            _ => ValueRange::compared(comparison, value)
                .map_or(Wanted::Unknown, |range| self.within(key, range, context)),
        }
    }

    /// The same for a range.
    fn within(&self, key: Option<KeyId>, range: ValueRange, context: &Context<'_>) -> Wanted {
        match (self.served, self.index_on(key, context)) {
            (Served::Values, _) => Wanted::Unknown,
            (Served::Ranges { but }, _) if but == key => Wanted::Unknown,
            (_, Some((index, _))) => Wanted::Among(vec![Lookup::Range(index, range)]),
            (_, None) => Wanted::Unknown,
        }
    }

    /// The index that serves a property, and whether it is unique.
    fn index_on(&self, key: Option<KeyId>, context: &Context<'_>) -> Option<(IndexId, bool)> {
        let key = key.filter(|key| !matches!(self.served, Served::Only(only) if only != *key));
        let index = context.read().catalog().index_on(self.label?, key?)?;
        Some((index.id, index.kind.is_unique()))
    }

    /// The nodes that have one of some labels, unless the scan is of one already.
    fn labelled(&self, names: &[Value], context: &Context<'_>) -> Wanted {
        let lookup = |name: &Value| match name {
            Value::String(name) => context.read().catalog().label(name).map(Lookup::Label),
            _ => None,
        };
        match self.label {
            Some(_) => Wanted::Unknown,
            None => Wanted::Among(names.iter().filter_map(lookup).collect()),
        }
    }

    fn operand(&self, of: &Expression, context: &mut Context<'_>) -> Result<Operand, Stop> {
        match of {
            _ if !used(of).contains(&self.node) => self.given(of, context).map(Operand::Given),
            Expression::Property(of, key) if self.is_node(of) => Ok(Operand::Own(context.key(key))),
            Expression::Index(of, name) if self.is_node(of) => match self.given(name, context)? {
                Value::String(name) => Ok(Operand::Own(context.read().catalog().key(&name))),
                _ => Err(Stop::Unclear),
            },
            Expression::Coalesce(parts) => {
                let parts = parts.iter().map(|part| self.operand(part, context));
                let mut parts = parts.collect::<Result<Vec<_>, _>>()?;
                parts.retain(|part| !matches!(part, Operand::Given(Value::Null)));
                Ok(match parts[..] {
                    [Operand::Given(_), ..] | [_] => parts.swap_remove(0),
                    _ => Operand::Own(None),
                })
            }
            Expression::Slot(_) | Expression::Call(..) if is_movable(of) => Ok(Operand::Own(None)),
            _ => Err(Stop::Unclear),
        }
    }

    /// The value of what does not read the node.
    fn given(&self, of: &Expression, context: &mut Context<'_>) -> Result<Value, Stop> {
        if used(of).contains(&self.node) || !is_steady(of) {
            return Err(Stop::Unclear);
        }
        let value = eval(of, &self.row, context).map(|value| value.get(0));
        if_possible(value)
            .map_err(Stop::Failed)?
            .ok_or(Stop::Unclear)
    }

    /// The items of such a list; none for null.
    fn items(&mut self, list: &Expression, context: &mut Context<'_>) -> Result<Vec<Value>, Stop> {
        match self.given(list, context)? {
            Value::Null => Ok(Vec::new()),
            Value::List(items) if items.len() <= self.items_left => {
                self.items_left -= items.len();
                context.tick(items.len()).map_err(Stop::Failed)?;
                Ok(items.to_vec())
            }
            _ => Err(Stop::Unclear),
        }
    }

    fn is_node(&self, of: &Expression) -> bool {
        matches!(of, Expression::Slot(slot) if *slot == self.node)
    }

    fn is_labels(&self, list: &Expression) -> bool {
        matches!(list.arguments_of("labels"), [of] if self.is_node(of))
    }
}
