//! A private query together with a model: whose data each row is, what is read, and which groups exist.

use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_cypher::Diagnostic;
use retrograph_cypher::ast::BinaryOperator;
use retrograph_graph::value::{Map, Value};

use crate::shape::{Element, Item, Operands, Pattern, PrivateQuery, Shape};
use crate::term::{Function, Key, Term};
use crate::{Cost, Model, Refused, quoted};

/// How many combinations of declared keys a query may have. Each is a row of the answer.
const GROUPS_MAX: usize = 10_000;

/// How an answer is protected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mechanism {
    /// Differential privacy at this cost.
    Noise(Cost),
    /// Exact values for groups of at least this many units. This is the weaker protection.
    Threshold(u64),
}

/// An aggregate.
#[derive(Clone, Debug)]
pub(crate) enum Measure {
    Count(Term),
    Units,
    /// A column, with its bounds.
    Sum(usize, [i64; 2]),
    Average(usize, [i64; 2]),
}

/// A group key.
#[derive(Clone, Debug)]
pub(crate) struct GroupKey {
    pub(crate) term: Term,
    /// Its values, if they are known without the data. Rows with other values are left out.
    pub(crate) domain: Option<BTreeSet<Key>>,
}

/// See the module.
#[derive(Clone, Debug)]
pub struct Plan {
    /// How the answer is protected.
    pub mechanism: Mechanism,
    /// The statement that gives the rows: the id of the unit, and then the properties that the query reads. It has no
    /// predicate, so the engine's work does not depend on the analyst's conditions.
    pub scan: String,
    pub(crate) conditions: Vec<Term>,
    pub(crate) keys: Vec<GroupKey>,
    pub(crate) measures: Vec<Measure>,
    /// For each item of RETURN, whether it is a key.
    pub(crate) layout: Vec<bool>,
    pub(crate) rows_per_unit: u64,
    pub(crate) groups_per_unit: u64,
    is_limited: bool,
}

fn refused(error: Diagnostic) -> Refused {
    Refused(error.message.clone())
}

impl Plan {
    /// Plans a private query. `model_of` gives the model of the release that the query names, or of the latest one.
    ///
    /// # Errors
    /// The query is refused, or `model_of` fails.
    pub fn new<E: From<Refused>>(
        text: &str,
        parameters: &Map,
        model_of: impl FnOnce(Option<Arc<str>>) -> Result<Model, E>,
    ) -> Result<Self, E> {
        let statement = retrograph_cypher::parse(text).map_err(refused)?;
        let shape = Shape::of(&statement, parameters.clone()).map_err(refused)?;
        let mechanism = match &shape.operands {
            Operands::Noise { epsilon, delta } => Mechanism::Noise(Cost::of_query(epsilon, delta)?),
            Operands::Threshold(Value::Int(k @ 2..)) => Mechanism::Threshold(k.cast_unsigned()),
            Operands::Threshold(_) => {
                return Err(Refused("`K` must be an integer of at least 2".to_owned()).into());
            }
        };
        let model = model_of(match shape.release {
            Value::Null => None,
            Value::String(name) => Some(name),
            _ => return Err(Refused("the name of a release is a string".to_owned()).into()),
        })?;
        Ok(Self::of(shape.query, mechanism, &model)?)
    }

    fn of(query: PrivateQuery, mechanism: Mechanism, model: &Model) -> Result<Self, Refused> {
        let unit = unit_of(&query.pattern, model)?;
        let name_of = |column: usize| {
            let column = &query.columns[column];
            format!("{}.{}", query.pattern.name_of(column.element), column.key)
        };
        let bounds = |column: usize| {
            let name = name_of(column);
            let missing = || {
                Refused(format!(
                    "`{name}` has no declared bounds; ask the owner of the graph for them, or count a histogram with `bin`"
                ))
            };
            model.bounds.get(name.as_str()).copied().ok_or_else(missing)
        };
        let (mut keys, mut measures) = (Vec::new(), Vec::new());
        for (item, text) in &query.items {
            match item {
                Item::Key(term) => {
                    let domain = domain(term, &|column| {
                        model.keys.get(name_of(column).as_str()).cloned()
                    })?;
                    if domain.is_none()
                        && matches!(mechanism, Mechanism::Noise(Cost { delta: 0, .. }))
                    {
                        return Err(Refused(format!(
                            "the values of `{text}` are not declared, so a group would reveal that somebody has its value; \
                             add `DELTA 1e-9` after EPSILON to get only large groups, or list the values with `bin` or CASE"
                        )));
                    }
                    keys.push(GroupKey {
                        term: term.clone(),
                        domain,
                    });
                }
                Item::Count(condition) => measures.push(Measure::Count(condition.clone())),
                Item::Distinct(element) if *element == Element::Node(unit) => {
                    measures.push(Measure::Units)
                }
                Item::Distinct(_) => {
                    return Err(Refused(format!(
                        "`{text}`: only the unit can be counted with DISTINCT; use `count(*)`"
                    )));
                }
                Item::Sum(column) => measures.push(Measure::Sum(*column, bounds(*column)?)),
                Item::Average(column) => measures.push(Measure::Average(*column, bounds(*column)?)),
            }
        }
        let groups = keys.iter().try_fold(1_usize, |groups, key| {
            Some(groups.saturating_mul(key.domain.as_ref()?.len()))
        });
        if groups.is_some_and(|groups| groups > GROUPS_MAX) {
            return Err(Refused(format!(
                "the keys have more than {GROUPS_MAX} combinations; group by fewer or coarser keys"
            )));
        }
        // A pattern without relationships has one row for each unit.
        let has_rows = !query.pattern.relationships.is_empty();
        let is_limited = has_rows && matches!(mechanism, Mechanism::Noise(_));
        let counts_rows = measures
            .iter()
            .any(|measure| !matches!(measure, Measure::Units));
        let limit = |name: &str, declared: Option<u64>, is_needed: bool| match declared {
            None if is_limited && is_needed => Err(Refused(format!(
                "the model of this release does not state `{name}`, so the answer could leave out most of the data; ask the owner of the \
                 graph to declare it and make a new release"
            ))),
            declared => Ok(declared.filter(|_| has_rows).unwrap_or(1)),
        };
        let rows_per_unit = limit("rowsPerUnit", model.rows_per_unit, counts_rows)?;
        let groups_per_unit = limit("groupsPerUnit", model.groups_per_unit, groups != Some(1))?;
        Ok(Self {
            mechanism: match mechanism {
                // Declared keys need no threshold, so no δ is spent.
                Mechanism::Noise(cost) if groups.is_some() => {
                    Mechanism::Noise(Cost { delta: 0, ..cost })
                }
                other => other,
            },
            scan: scan(&query, unit),
            layout: query
                .items
                .iter()
                .map(|(item, _)| matches!(item, Item::Key(_)))
                .collect(),
            conditions: query.conditions,
            keys,
            measures,
            rows_per_unit,
            groups_per_unit: groups_per_unit.min(groups.map_or(u64::MAX, |groups| groups as u64)),
            is_limited,
        })
    }

    /// How many rows of one unit count in a group, and in how many groups, if the answer may leave out rows for that.
    #[must_use]
    pub fn limits(&self) -> Option<[u64; 2]> {
        self.is_limited
            .then_some([self.rows_per_unit, self.groups_per_unit])
    }

    /// Whether all groups are known without the data.
    pub(crate) fn has_declared_keys(&self) -> bool {
        self.keys.iter().all(|key| key.domain.is_some())
    }
}

/// The node that is the unit, if every other node is public or belongs to that unit.
fn unit_of(pattern: &Pattern, model: &Model) -> Result<usize, Refused> {
    let label = &model.unit;
    let mut units = (0..pattern.nodes.len()).filter(|node| pattern.nodes[*node].label == *label);
    let (unit, second) = (units.next(), units.next());
    if second.is_some() {
        return Err(Refused(format!(
            "the pattern has two `{label}` nodes, so one unit could change the rows of any number of others; match one \
             `{label}` with what it owns and public nodes"
        )));
    }
    for (index, node) in pattern.nodes.iter().enumerate() {
        let Some(ownership) = model.ownership_of(&node.label) else {
            if node.label == *label || model.public.contains(&node.label) {
                continue;
            }
            return Err(Refused(format!(
                "the privacy model does not say whose data `{}` is; ask the owner of the graph to declare it",
                node.label
            )));
        };
        // The model has no cycles, so the owners of an owned node lead to the unit.
        let has_owner = pattern.relationships.iter().any(|link| {
            let (owner, owned) = if ownership.is_outgoing {
                (link.start, link.end)
            } else {
                (link.end, link.start)
            };
            link.is_directed
                && link.kind == ownership.kind
                && owned == index
                && pattern.nodes[owner].label == ownership.owner
        });
        if !has_owner {
            return Err(Refused(format!(
                "a `{}` must be reached from its owner, or it could belong to another unit; add `{}` to the pattern",
                node.label,
                ownership.pattern("", &node.variable).replace('`', "")
            )));
        }
    }
    let unit =
        unit.ok_or_else(|| Refused(format!("the pattern has no unit; match a `(:{label})`")))?;
    match is_connected(pattern) {
        true => Ok(unit),
        false => Err(Refused(
            "the pattern falls into parts; join them by relationships".to_owned(),
        )),
    }
}

fn is_connected(pattern: &Pattern) -> bool {
    let (mut reached, mut next) = (BTreeSet::from([0]), vec![0]);
    while let Some(node) = next.pop() {
        let links = pattern
            .relationships
            .iter()
            .filter(|link| link.start == node || link.end == node);
        next.extend(
            links
                .flat_map(|link| [link.start, link.end])
                .filter(|other| reached.insert(*other)),
        );
    }
    reached.len() == pattern.nodes.len()
}

/// The values of a key, if they are known without the data.
fn domain(
    term: &Term,
    declared: &dyn Fn(usize) -> Option<BTreeSet<Key>>,
) -> Result<Option<BTreeSet<Key>>, Refused> {
    use BinaryOperator::{Contains, EndsWith, In, StartsWith};
    let union = |terms: &mut dyn Iterator<Item = &Term>| -> Result<Option<BTreeSet<Key>>, Refused> {
        let domains: Option<Vec<_>> = terms
            .map(|term| domain(term, declared))
            .collect::<Result<_, _>>()?;
        Ok(domains.map(|domains| domains.into_iter().flatten().collect()))
    };
    Ok(match term {
        Term::Constant(value) => Some([Key::of(value)].into()),
        Term::Column(column) => declared(*column),
        Term::Comparison(..)
        | Term::Logical(..)
        | Term::Unary(Function::Not | Function::IsNull, _)
        | Term::Binary(In | StartsWith | EndsWith | Contains, _) => {
            Some([false, true].map(Key::Bool).into())
        }
        Term::Unary(Function::Month, _) => Some((1..=12).map(Key::Int).collect()),
        Term::Coalesce(operands) => union(&mut operands.iter())?,
        Term::Case(branches, otherwise) => {
            union(&mut branches.iter().map(|[_, then]| then).chain([&**otherwise]))?
        }
        Term::Bin(_, edges) => Some(bins(edges)?),
        Term::Unary(..) | Term::Binary(..) => None,
    })
}

fn bins(edges: &Value) -> Result<BTreeSet<Key>, Refused> {
    let is_ascending = |pair: &[Value]| matches!(pair, [Value::Int(_), Value::Int(_)] | [Value::Date(_), Value::Date(_)] if Key::of(&pair[0]) < Key::of(&pair[1]));
    match edges {
        Value::List(edges) if edges.len() >= 2 && edges.windows(2).all(is_ascending) => {
            Ok(edges[..edges.len() - 1].iter().map(Key::of).collect())
        }
        _ => Err(Refused("the edges of `bin` must be at least two ascending integers or dates, such as [0, 18, 65, 120]".to_owned())),
    }
}

fn scan(query: &PrivateQuery, unit: usize) -> String {
    let pattern = &query.pattern;
    let node = |index: usize| format!("(n{index}:{})", quoted(&pattern.nodes[index].label));
    let mut clauses = vec![Vec::new(); pattern.clauses];
    for (index, link) in pattern.relationships.iter().enumerate() {
        let arrow = if link.is_directed { "->" } else { "-" };
        clauses[link.clause].push(format!(
            "{}-[r{index}:{}]{arrow}{}",
            node(link.start),
            quoted(&link.kind),
            node(link.end)
        ));
    }
    clauses.retain(|paths| !paths.is_empty());
    if clauses.is_empty() {
        clauses.push(vec![node(unit)]);
    }
    let matches = clauses
        .iter()
        .map(|paths| format!("MATCH {} ", paths.join(", ")));
    let columns = query.columns.iter().map(|column| match column.element {
        Element::Node(index) => format!(", n{index}.{}", quoted(&column.key)),
        Element::Relationship(index) => format!(", r{index}.{}", quoted(&column.key)),
    });
    format!(
        "{}RETURN id(n{unit}){}",
        matches.collect::<String>(),
        columns.collect::<String>()
    )
}
