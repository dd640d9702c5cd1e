//! Whether any element at all meets a predicate.
//!
//! A predicate is what partial evaluation leaves of the policies for one caller. The search fixes one unknown of the element
//! after the other, and simplifies the predicate each time. A property is compared only with constants, so a few values
//! around these constants stand for all values. Tests of lists and patterns are taken as unknowns of their own. That may find
//! an element which cannot exist, but never misses one.

use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_graph::value::text::to_text;
use retrograph_graph::visibility::{Literal, Predicate, Test};

/// How many simplifications a search may make.
const STEPS_MAX: u32 = 200_000;

/// How many unknowns a search may fix at once.
const DEPTH_MAX: usize = 1_000;

/// What a search has found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Search {
    /// No element meets the predicate.
    Nothing,
    /// An element of which these things are true does.
    Found(Vec<String>),
    /// The predicate is too large to decide.
    GaveUp,
}

/// Searches all possible elements for one that meets a predicate and has some properties.
#[must_use]
pub fn find_element(predicate: &Predicate, properties: &[(Arc<str>, Value)]) -> Search {
    let given = properties
        .iter()
        .fold(fixed(predicate, &|_| None), |rest, (key, value)| {
            fixed(&rest, &|atom| match atom {
                Predicate::Property(own, test) if own == key => Some(test.passes(value)),
                _ => None,
            })
        });
    search(&given, &mut Vec::new(), &mut 0)
}

/// One possibility for an unknown: in words, and as the values that it gives to atoms.
type Choice = (String, Box<dyn Fn(&Predicate) -> Option<bool>>);

fn search(predicate: &Predicate, facts: &mut Vec<String>, steps: &mut u32) -> Search {
    let mut all = Vec::new();
    atoms(predicate, &mut all);
    let Some(first) = all.first() else {
        return if *predicate == Predicate::TRUE {
            Search::Found(facts.clone())
        } else {
            Search::Nothing
        };
    };
    let is_of_kind = |atom: &&&Predicate| {
        matches!(
            atom,
            Predicate::IsNode | Predicate::Label(_) | Predicate::Type(_)
        )
    };
    // Whether it is a node comes first, because labels and types depend on that.
    let choices = match all.iter().find(is_of_kind).filter(|_| facts.is_empty()) {
        Some(_) => kinds(),
        None => choices(first, &all),
    };
    for (fact, value) in choices {
        *steps += 1;
        if *steps > STEPS_MAX || facts.len() > DEPTH_MAX {
            return Search::GaveUp;
        }
        facts.push(fact);
        match search(&fixed(predicate, &value), facts, steps) {
            Search::Nothing => facts.pop(),
            ended => return ended,
        };
    }
    Search::Nothing
}

fn kinds() -> Vec<Choice> {
    let kind = |is_node: bool| -> Choice {
        let value = move |atom: &Predicate| match atom {
            Predicate::IsNode => Some(is_node),
            Predicate::Label(_) if !is_node => Some(false),
            Predicate::Type(_) if is_node => Some(false),
            _ => None,
        };
        (
            if is_node {
                "is a node"
            } else {
                "is a relationship"
            }
            .to_owned(),
            Box::new(value),
        )
    };
    vec![kind(true), kind(false)]
}

/// The possibilities for the unknown of an atom.
fn choices(atom: &Predicate, all: &[&Predicate]) -> Vec<Choice> {
    if let Predicate::Property(key, test) = atom
        && is_exact(test)
    {
        let constants = all.iter().filter_map(|atom| match atom {
            Predicate::Property(own, Test::Compares(_, literal)) if own == key => Some(literal),
            _ => None,
        });
        return representatives(&constants.collect())
            .into_iter()
            .map(|value| having(Arc::clone(key), value))
            .collect();
    }
    let choice = |holds: bool| -> Choice {
        let fact = match (atom, if holds { "has" } else { "lacks" }) {
            (Predicate::Label(name), verb) => format!("{verb} the label `{name}`"),
            (Predicate::Type(name), verb) => format!("{verb} the type `{name}`"),
            (Predicate::Property(key, _), verb) => {
                format!("{verb} a `{key}` that passes a policy's test of a list or pattern")
            }
            (_, verb) => format!("{verb} what a policy asks for"),
        };
        let own = atom.clone();
        // A relationship has one type.
        let excludes = holds && matches!(own, Predicate::Type(_));
        let value = move |atom: &Predicate| {
            (*atom == own)
                .then_some(holds)
                .or_else(|| (excludes && matches!(atom, Predicate::Type(_))).then_some(false))
        };
        (fact, Box::new(value))
    };
    vec![choice(false), choice(true)]
}

/// Whether the representatives of a property decide a test for all values that they stand for.
const fn is_exact(test: &Test) -> bool {
    matches!(test, Test::Exists | Test::Is(_) | Test::Compares(..))
}

fn having(key: Arc<str>, value: Value) -> Choice {
    let fact = match value {
        Value::Null => format!("has no `{key}`"),
        Value::String(ref text) => format!("has `{key}` = {text:?}"),
        _ => format!("has `{key}` = {}", to_text(&value)),
    };
    let decide = move |atom: &Predicate| match atom {
        // The float stands for lists too, which pass no exact test but `Exists` either.
        Predicate::Property(own, test)
            if *own == key
                && (is_exact(test) || !matches!(value, Value::Float(_) | Value::String(_))) =>
        {
            Some(test.passes(&value))
        }
        _ => None,
    };
    (fact, Box::new(decide))
}

/// A value from each range into which some constants divide all values.
fn representatives(constants: &BTreeSet<&Literal>) -> Vec<Value> {
    let instant = |milliseconds: i64| {
        Value::DateTime(
            SystemTime(milliseconds.saturating_mul(1_000))
                .datetime()
                .into(),
        )
    };
    let mut values = vec![
        Value::Null,
        Value::string(""),
        Value::Int(0),
        Value::Bool(false),
        Value::Bool(true),
        instant(0),
        Value::Float(0.5),
    ];
    for constant in constants {
        let around = |number: i64| [number, number.saturating_sub(1), number.saturating_add(1)];
        match constant {
            Literal::Boolean(_) => {}
            Literal::Integer(number) => values.extend(around(*number).map(Value::Int)),
            Literal::Instant(milliseconds) => values.extend(around(*milliseconds).map(instant)),
            Literal::String(text) => values.extend([
                Value::String(Arc::clone(text)),
                Value::string(format!("{text}\0")),
            ]),
        }
    }
    values
}

fn atoms<'p>(predicate: &'p Predicate, found: &mut Vec<&'p Predicate>) {
    match predicate {
        Predicate::Constant(_) => {}
        Predicate::Not(inner) | Predicate::Earlier(inner) => atoms(inner, found),
        Predicate::All(parts) | Predicate::Any(parts) => {
            parts.iter().for_each(|part| atoms(part, found))
        }
        atom => found.push(atom),
    }
}

/// A predicate in which some atoms have values.
fn fixed(predicate: &Predicate, value: &dyn Fn(&Predicate) -> Option<bool>) -> Predicate {
    match predicate {
        Predicate::Constant(_) => predicate.clone(),
        Predicate::Not(inner) => !fixed(inner, value),
        Predicate::Earlier(inner) => fixed(inner, value),
        Predicate::All(parts) => Predicate::all(parts.iter().map(|part| fixed(part, value))),
        Predicate::Any(parts) => Predicate::any(parts.iter().map(|part| fixed(part, value))),
        atom => value(atom).map_or_else(|| atom.clone(), Predicate::Constant),
    }
}

#[cfg(test)]
mod tests {
    use retrograph_graph::visibility::{Comparison, Kind};

    use super::*;
    use crate::Element;

    /// A small generator, so that a failure names its seed.
    struct Dice(u64);

    impl Dice {
        fn below(&mut self, count: u64) -> usize {
            self.0 = self
                .0
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            ((self.0 >> 33) % count) as usize
        }

        fn predicate(&mut self, depth: u32, is_exact: bool) -> Predicate {
            let (name, key): (Arc<str>, Arc<str>) = (
                ["A", "B"][self.below(2)].into(),
                ["x", "y"][self.below(2)].into(),
            );
            let literal = [
                Literal::Integer(1),
                Literal::Integer(2),
                Literal::String("a".into()),
            ][self.below(3)]
            .clone();
            let comparison =
                [Comparison::Less, Comparison::Equal, Comparison::Greater][self.below(3)];
            match self.below(if depth == 0 { 9 } else { 30 }) {
                0 => Predicate::IsNode,
                1 => Predicate::Label(name),
                2 => Predicate::Type(name),
                3 => Predicate::Property(key, Test::Exists),
                4 => Predicate::Property(key, Test::Is(Kind::Integer)),
                5 if !is_exact => Predicate::Property(key, Test::Contains(literal)),
                6 if !is_exact => Predicate::Property(key, Test::Like(vec!["".into(), "b".into()])),
                5..9 => Predicate::Property(key, Test::Compares(comparison, literal)),
                9..14 => !self.predicate(depth - 1, is_exact),
                14..17 => Predicate::any([(); 2].map(|()| self.predicate(depth - 1, is_exact))),
                _ => Predicate::all([(); 2].map(|()| self.predicate(depth - 1, is_exact))),
            }
        }
    }

    fn elements() -> Vec<Element> {
        let mut values = vec![
            Value::Null,
            Value::Float(1.0),
            Value::list([Value::Int(1)]),
            Value::list([Value::Int(2), "a".into()]),
        ];
        values.extend(
            (0..4)
                .map(Value::Int)
                .chain(["", "a", "ab", "c"].map(Value::from)),
        );
        let kinds: [(bool, &[&str]); 7] = [
            (true, &[]),
            (true, &["A"]),
            (true, &["B"]),
            (true, &["A", "B"]),
            (false, &["A"]),
            (false, &["B"]),
            (false, &["C"]),
        ];
        let mut all = Vec::new();
        for (is_node, labels) in kinds {
            for (x, y) in values
                .iter()
                .flat_map(|x| values.iter().map(move |y| (x, y)))
            {
                let properties = [("x".into(), x.clone()), ("y".into(), y.clone())].into();
                all.push(Element {
                    is_node,
                    labels: labels.iter().map(|label| (*label).into()).collect(),
                    properties,
                });
            }
        }
        all
    }

    #[test]
    fn nothing_is_found_only_where_no_element_fits() {
        let (elements, mut proven) = (elements(), 0);
        for seed in 0..2_000 {
            let is_exact = seed % 2 == 0;
            let predicate = Dice(seed).predicate(4, is_exact);
            let (exists, is_found) = (
                elements.iter().any(|it| it.meets(&predicate)),
                find_element(&predicate, &[]) != Search::Nothing,
            );
            assert!(
                if is_exact {
                    is_found == exists
                } else {
                    is_found || !exists
                },
                "seed {seed}: {predicate:?}"
            );
            proven += u32::from(!is_found);
        }
        assert!((200..1_800).contains(&proven), "{proven}");
    }
}
