//! Conditions of a join that hold only where its sides have a value in common: `name IN n.aliases`, `any(x IN a.tags WHERE x IN b.tags)`,
//! `a.email = b.email OR a.phone = b.phone`.

use crate::plan::expression::{Comparison, Expression, LoopId, Quantifier, StringTest};
use crate::plan::purity::{all_parts, is_local, is_steady};
use crate::plan::slots::{SlotSet, expression_reads};

/// The side that reads the slots of a table alone, and the side that reads none of them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Side {
    /// That of the table.
    Own = 0,
    /// That of the row that asks.
    Row = 1,
}

/// What a condition computes of one side.
pub struct Operand {
    /// Its value.
    pub value: Expression,
    /// Whether that has to be a list or null, whose items are compared.
    pub is_list: bool,
}

/// Such a condition. It raises no error where all operands can be computed.
#[derive(Default)]
pub struct Overlap {
    /// For each [`Side`], an operand of each arm. The two of one arm have to share a value.
    pub keys: [Vec<Operand>; 2],
    /// And its other operands.
    pub others: [Vec<Operand>; 2],
}

impl Overlap {
    /// None unless a condition is one.
    pub fn of(own: &SlotSet, test: &Expression) -> Option<Self> {
        let is_of_both = side_of(own, test).is_none();
        (is_of_both && is_steady(test) && all_parts(test, &is_local))
            .then(|| Self::of_part(own, test))?
    }

    fn of_part(own: &SlotSet, test: &Expression) -> Option<Self> {
        let mut all = Self::default();
        match test {
            Expression::Or(arms) => {
                for arm in arms {
                    all.extend(Self::of_part(own, arm)?);
                }
            }
            Expression::And(parts) => {
                for part in parts {
                    let is_open = all.keys[0].is_empty() && side_of(own, part).is_none();
                    match is_open.then(|| Self::of_part(own, part)).flatten() {
                        Some(keyed) => all.extend(keyed),
                        None => all.add_others(own, part)?,
                    }
                }
            }
            _ => {
                for operand in equated(test)? {
                    all.keys[side_of(own, &operand.value)? as usize].push(operand);
                }
            }
        }
        let [of_own, of_row] = &all.keys;
        (!of_own.is_empty() && of_own.len() == of_row.len()).then_some(all)
    }

    fn extend(&mut self, more: Self) {
        let operands = self.keys.iter_mut().chain(&mut self.others);
        for (operands, more) in operands.zip(more.keys.into_iter().chain(more.others)) {
            operands.extend(more);
        }
    }

    /// Adds the operands of a test that is no key; none if it could fail though they can be computed.
    fn add_others(&mut self, own: &SlotSet, test: &Expression) -> Option<()> {
        let operands = match test {
            // This fails if it is no boolean.
            _ if side_of(own, test).is_some() => {
                vec![single(&Expression::Not(test.clone().into()))]
            }
            Expression::Not(inner) => return self.add_others(own, inner),
            Expression::And(parts) | Expression::Or(parts) => {
                return parts.iter().try_for_each(|part| self.add_others(own, part));
            }
            Expression::StringTest(StringTest::Matches, ..) => return None,
            Expression::Compare(_, left, right) | Expression::StringTest(_, left, right) => {
                vec![single(left), single(right)]
            }
            _ => equated(test)?.into(),
        };
        for operand in operands {
            self.others[side_of(own, &operand.value)? as usize].push(operand);
        }
        Some(())
    }
}

/// None if an expression reads both.
fn side_of(own: &SlotSet, expression: &Expression) -> Option<Side> {
    let reads = expression_reads(expression);
    match reads.is_disjoint(own) {
        true => Some(Side::Row),
        false => reads.is_subset(own).then_some(Side::Own),
    }
}

fn single(value: &Expression) -> Operand {
    Operand {
        value: value.clone(),
        is_list: false,
    }
}

/// The two operands of a test that holds if they share a value.
fn equated(test: &Expression) -> Option<[Operand; 2]> {
    let items = |value| Operand {
        value,
        is_list: true,
    };
    match test {
        Expression::Compare(Comparison::Equal, left, right) => Some([single(left), single(right)]),
        Expression::In(item, list) => Some([single(item), items((**list).clone())]),
        Expression::Quantified {
            quantifier: Quantifier::Any,
            item,
            list,
            predicate,
            ..
        } => {
            let reads_item = |operand: &Operand| expression_reads(&operand.value).contains(item);
            let mut operands = equated(predicate)?;
            operands.sort_by_key(reads_item);
            let [other, key] = operands;
            let is_apart = reads_item(&key) && !key.is_list && !reads_item(&other);
            let keys = match key.value {
                Expression::Slot(_) => (**list).clone(),
                value => Expression::ListComprehension {
                    id: LoopId::unique(),
                    item: *item,
                    list: list.clone(),
                    filter: None,
                    map: Some(value.into()),
                },
            };
            is_apart.then(|| [items(keys), other])
        }
        _ => None,
    }
}
