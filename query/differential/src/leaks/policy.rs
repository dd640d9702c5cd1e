//! Random policies, and a naive evaluation of them that shares no code with the store's.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_graph::value::Value;
use retrograph_graph::visibility::{Comparison, Literal, Predicate, Test, Visibility};

use crate::generate::Generator;

/// One state of an element, by names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct State {
    pub labels: Vec<Arc<str>>,
    /// `None` for a node.
    pub type_name: Option<Arc<str>>,
    pub properties: BTreeMap<Arc<str>, Value>,
}

/// Whether a predicate of the kinds that [`some_policy`] makes holds.
pub(super) fn holds(predicate: &Predicate, state: &State) -> bool {
    match predicate {
        Predicate::Constant(value) => *value,
        Predicate::IsNode => state.type_name.is_none(),
        Predicate::Label(label) => state.labels.contains(label),
        Predicate::Type(name) => state.type_name.as_ref() == Some(name),
        Predicate::Not(inner) => !holds(inner, state),
        Predicate::Earlier(inner) => holds(inner, state),
        Predicate::All(parts) => parts.iter().all(|part| holds(part, state)),
        Predicate::Any(parts) => parts.iter().any(|part| holds(part, state)),
        Predicate::Property(key, test) => match (test, state.properties.get(key)) {
            (Test::Exists, found) => found.is_some(),
            (
                Test::Compares(Comparison::Equal, Literal::Integer(wanted)),
                Some(Value::Int(found)),
            ) => found == wanted,
            (
                Test::Compares(Comparison::Greater, Literal::Integer(least)),
                Some(Value::Int(found)),
            ) => found > least,
            _ => false,
        },
    }
}

/// The properties that predicates read. They are never hidden, because the twin needs them to be judged alike.
const ATTRIBUTES: [&str; 2] = ["a", "e"];

fn name_test(generator: &mut Generator) -> Predicate {
    match generator.chance(2, 3) {
        true => Predicate::Label(generator.pick(&["A", "B", "C"]).into()),
        false => Predicate::Type(generator.pick(&["R", "S", "T"]).into()),
    }
}

fn property_test(generator: &mut Generator) -> Predicate {
    let number = Literal::Integer(generator.below(3) as i64);
    match generator.below(3) {
        0 => Predicate::Property(ATTRIBUTES[1].into(), Test::Exists),
        1 => Predicate::Property(
            ATTRIBUTES[0].into(),
            Test::Compares(Comparison::Equal, number),
        ),
        _ => Predicate::Property(
            ATTRIBUTES[0].into(),
            Test::Compares(Comparison::Greater, number),
        ),
    }
}

/// The condition of one denial.
fn denial(generator: &mut Generator) -> Predicate {
    match generator.below(6) {
        0 | 1 => name_test(generator),
        2 => property_test(generator),
        3 => Predicate::all([name_test(generator), property_test(generator)]),
        4 => Predicate::all([name_test(generator), !property_test(generator)]),
        _ => Predicate::all([
            Predicate::IsNode,
            name_test(generator),
            !name_test(generator),
        ]),
    }
}

/// A policy that hides some elements, some properties, or both.
pub(super) fn some_policy(generator: &mut Generator) -> Visibility {
    let mut policy = Visibility::unrestricted();
    let denials = Vec::from_iter((0..generator.below(3)).map(|_| denial(generator)));
    let keys = generator.below(3) + usize::from(denials.is_empty());
    policy.traverse = !Predicate::any(denials);
    for _ in 0..keys {
        let key = generator.pick(&["b", "b", "c", "c", "d", "l", "i"]);
        let hidden = match generator.below(3) {
            0 => Predicate::TRUE,
            1 => name_test(generator),
            _ => denial(generator),
        };
        policy.read.named.insert(key.into(), !hidden);
    }
    policy.reclassify = Predicate::Constant(generator.chance(1, 2));
    policy
}
