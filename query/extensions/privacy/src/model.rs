//! What the owner of a graph declares: the unit, what it owns, what is public, bounds and group keys.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_cypher::ast::{Clause, Direction, LabelExpression, NodePattern, StatementBody};
use retrograph_graph::value::Value;

use crate::term::Key;
use crate::{Refused, quoted};

/// The largest bound on a value. Sums of such values fit into 128 bits with room to spare.
const BOUND_MAX: i64 = 1_000_000_000_000_000;

/// The most rows, and the most groups, that one unit may be allowed.
const CONTRIBUTIONS_MAX: i64 = 10_000;

const FIELDS: [&str; 7] = [
    "unit",
    "owns",
    "public",
    "rowsPerUnit",
    "groupsPerUnit",
    "bounds",
    "keys",
];

/// The relationship by which nodes of one label own those of another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Ownership {
    pub(crate) owner: Arc<str>,
    pub(crate) kind: Arc<str>,
    /// Whether the relationship starts at the owner.
    pub(crate) is_outgoing: bool,
    pub(crate) owned: Arc<str>,
}

impl Ownership {
    fn parse(text: &str) -> Option<Self> {
        let StatementBody::Query(query) = retrograph_cypher::parse(&format!("MATCH {text} FINISH"))
            .ok()?
            .body
        else {
            return None;
        };
        let [Clause::Match(matching), _] = &query.first.clauses[..] else {
            return None;
        };
        let ([path], None) = (&matching.patterns[..], &matching.predicate) else {
            return None;
        };
        let [step] = &path.steps[..] else {
            return None;
        };
        let label = |node: &NodePattern| match (
            node.labels.as_ref().and_then(LabelExpression::as_labels)?,
            &node.properties,
            &node.predicate,
        ) {
            ([label], None, None) => Some(Arc::clone(&label.name)),
            _ => None,
        };
        let link = step.relationship()?;
        let is_plain = link.direction != Direction::Either
            && link.types.len() == 1
            && (link.length.is_none() && link.quantifier.is_none())
            && (link.properties.is_none() && link.predicate.is_none());
        Some(Self {
            owner: label(&path.start).filter(|_| is_plain)?,
            kind: Arc::clone(&link.types.first()?.name),
            is_outgoing: link.direction == Direction::Outgoing,
            owned: label(&step.node)?,
        })
    }

    /// The pattern with the given variables.
    pub(crate) fn pattern(&self, owner: &str, owned: &str) -> String {
        let (left, right) = if self.is_outgoing {
            ("-", "->")
        } else {
            ("<-", "-")
        };
        let [from, kind, to] = [&self.owner, &self.kind, &self.owned].map(|name| quoted(name));
        format!("({owner}:{from}){left}[:{kind}]{right}({owned}:{to})")
    }
}

/// A query that finds where a graph contradicts its model.
#[derive(Clone, Debug)]
pub struct Check {
    /// It returns the number of such elements, and the element id of one.
    pub query: String,
    /// What is wrong with them, as the end of a sentence that begins with "3 elements".
    pub problem: String,
}

/// See the module.
#[derive(Clone, Debug)]
pub struct Model {
    pub(crate) unit: Arc<str>,
    pub(crate) owns: Vec<Ownership>,
    pub(crate) public: BTreeSet<Arc<str>>,
    /// How many rows of one unit count in one group.
    pub(crate) rows_per_unit: Option<u64>,
    /// In how many groups one unit counts.
    pub(crate) groups_per_unit: Option<u64>,
    /// By `Label.property` or `TYPE.property`.
    pub(crate) bounds: BTreeMap<Arc<str>, [i64; 2]>,
    pub(crate) keys: BTreeMap<Arc<str>, BTreeSet<Key>>,
}

fn wrong(field: &str, wanted: &str) -> Refused {
    Refused(format!("`{field}` of the privacy model must be {wanted}"))
}

impl Model {
    /// Reads a declaration.
    ///
    /// # Errors
    /// A field is unknown or wrong, or the fields contradict each other.
    pub fn new(fields: &BTreeMap<String, Value>) -> Result<Self, Refused> {
        if let Some(name) = fields.keys().find(|name| !FIELDS.contains(&name.as_str())) {
            return Err(Refused(format!(
                "a privacy model has no field `{name}`; it has {}",
                FIELDS.join(", ")
            )));
        }
        let field = |name: &str| fields.get(name).unwrap_or(&Value::Null);
        let Value::String(unit) = field("unit") else {
            return Err(wrong(
                "unit",
                "the label of the nodes to protect, such as 'Person'",
            ));
        };
        let limit = |name: &str| match *field(name) {
            Value::Null => Ok(None),
            Value::Int(limit @ 1..=CONTRIBUTIONS_MAX) => Ok(Some(limit.cast_unsigned())),
            _ => Err(wrong(name, "an integer from 1 to 10000")),
        };
        let patterns =
            "a list of patterns with the owner first, such as '(:Person)-[:OWNS]->(:Account)'";
        let owns = texts(field("owns"))
            .and_then(|owns| owns.iter().map(|text| Ownership::parse(text)).collect());
        let model = Self {
            unit: Arc::clone(unit),
            owns: owns.ok_or_else(|| wrong("owns", patterns))?,
            public: texts(field("public")).map(BTreeSet::from_iter).ok_or_else(|| wrong("public", "a list of labels"))?,
            rows_per_unit: limit("rowsPerUnit")?,
            groups_per_unit: limit("groupsPerUnit")?,
            bounds: by_property(field("bounds"), bounds)
                .ok_or_else(|| wrong("bounds", "a map such as {`Person.age`: [0, 120]}, with integers up to 10^15"))?,
            keys: by_property(field("keys"), keys).ok_or_else(|| {
                wrong("keys", "a map such as {`Person.city`: ['Oslo', 'Riga']}, with strings, integers, booleans or dates")
            })?,
        };
        model.check_labels()?;
        Ok(model)
    }

    /// Refuses a model in which a unit can have several rows, unless it says how many of them count. Models that were released
    /// without saying so stay readable, and [`Plan`](crate::Plan) refuses the queries that would need the limits.
    ///
    /// # Errors
    /// A limit is missing.
    pub fn check_limits(&self) -> Result<(), Refused> {
        let has_rows = !self.owns.is_empty() || !self.public.is_empty();
        match has_rows && self.rows_per_unit.and(self.groups_per_unit).is_none() {
            true => Err(Refused(
                "a privacy model with `owns` or `public` must state `rowsPerUnit` and `groupsPerUnit`: how many rows of one unit count in \
                 a group, and in how many groups. Rows beyond these limits are left out of every answer, and higher limits need more noise"
                    .to_owned(),
            )),
            false => Ok(()),
        }
    }

    /// For each owned label, a query that returns how many such nodes the units own, how many of those `rowsPerUnit` leaves out
    /// of a count, and the most that one unit owns.
    #[must_use]
    pub fn cuts(&self) -> Vec<(Arc<str>, String)> {
        let limit = self.rows_per_unit.unwrap_or(1);
        let query = |last: &Ownership| {
            let chain = Vec::from_iter(std::iter::successors(Some(last), |step| {
                self.ownership_of(&step.owner)
            }));
            let steps = chain
                .iter()
                .enumerate()
                .map(|(at, step)| step.pattern(&format!("n{}", at + 1), &format!("n{at}")));
            format!(
                "MATCH {} WITH n{} AS unit, count(*) AS owned \
                 RETURN sum(owned), sum(CASE WHEN owned > {limit} THEN owned - {limit} ELSE 0 END), max(owned)",
                Vec::from_iter(steps).join(", "),
                chain.len()
            )
        };
        self.owns
            .iter()
            .map(|last| (Arc::clone(&last.owned), query(last)))
            .collect()
    }

    /// For each property with bounds, a query that returns how many values it has, and how many of them lie outside.
    #[must_use]
    pub fn clamps(&self) -> Vec<(Arc<str>, String)> {
        let query = |(name, [low, high]): (&Arc<str>, &[i64; 2])| {
            let (label, key) = name
                .split_once('.')
                .map(|(label, key)| (quoted(label), quoted(key)))?;
            let values = format!(
                "MATCH (n:{label}) RETURN n.{key} AS value UNION ALL MATCH ()-[n:{label}]->() RETURN n.{key} AS value"
            );
            let text = format!(
                "CALL () {{ {values} }} RETURN count(value), count(CASE WHEN value < {low} OR value > {high} THEN 1 END)"
            );
            Some((Arc::clone(name), text))
        };
        self.bounds.iter().filter_map(query).collect()
    }

    fn check_labels(&self) -> Result<(), Refused> {
        let mut private = BTreeSet::from([&self.unit]);
        for Ownership { owner, owned, .. } in &self.owns {
            if !private.contains(owner) {
                return Err(Refused(format!(
                    "the owner `{owner}` is neither the unit nor owned by an earlier pattern"
                )));
            }
            if !private.insert(owned) {
                return Err(Refused(format!(
                    "`{owned}` is the unit or is owned already; a label has one owner"
                )));
            }
        }
        match private
            .into_iter()
            .find(|label| self.public.contains(*label))
        {
            Some(label) => Err(Refused(format!(
                "`{label}` cannot be both private and public"
            ))),
            None => Ok(()),
        }
    }

    pub(crate) fn ownership_of(&self, label: &str) -> Option<&Ownership> {
        self.owns
            .iter()
            .find(|ownership| *ownership.owned == *label)
    }

    /// The checks that a state of the graph must pass before it is released. The guarantee holds only for such states.
    #[must_use]
    pub fn checks(&self) -> Vec<Check> {
        const FOUND: &str = "RETURN count(n), min(elementId(n))";
        let private = Vec::from_iter(
            [&self.unit]
                .into_iter()
                .chain(self.owns.iter().map(|it| &it.owned)),
        );
        let overlaps = private.iter().enumerate().flat_map(|(index, label)| {
            let others = private[index + 1..].iter().copied().chain(&self.public);
            others.map(move |other| Check {
                query: format!("MATCH (n:{}:{}) {FOUND}", quoted(label), quoted(other)),
                problem: format!("have both the labels `{label}` and `{other}`"),
            })
        });
        let shared = self.owns.iter().map(|ownership| Check {
            query: format!(
                "MATCH {} WITH n, count(DISTINCT o) AS owners WHERE owners > 1 {FOUND}",
                ownership.pattern("o", "n")
            ),
            problem: format!(
                "with the label `{}` have more than one owner",
                ownership.owned
            ),
        });
        // Sums are of integers, and rounding would shift them by more than their interval says.
        let names = self
            .bounds
            .keys()
            .filter_map(|name| Some((name, name.split_once('.')?)));
        let fractions = names.flat_map(|(name, (label, key))| {
            let (label, value) = (quoted(label), format!("n.{}", quoted(key)));
            [format!("(n:{label})"), format!("()-[n:{label}]->()")].map(|pattern| Check {
                query: format!("MATCH {pattern} WHERE CASE WHEN {value} IS :: FLOAT NOT NULL THEN {value} > floor({value}) END {FOUND}"),
                problem: format!("have a fraction in `{name}`, which sums cannot keep (store it in a smaller unit, such as cents)"),
            })
        });
        overlaps.chain(shared).chain(fractions).collect()
    }
}

fn texts(value: &Value) -> Option<Vec<Arc<str>>> {
    let text = |item: &Value| match item {
        Value::String(text) => Some(Arc::clone(text)),
        _ => None,
    };
    match value {
        Value::Null => Some(Vec::new()),
        Value::List(items) => items.iter().map(text).collect(),
        _ => None,
    }
}

fn by_property<T>(value: &Value, read: fn(&[Value]) -> Option<T>) -> Option<BTreeMap<Arc<str>, T>> {
    let entry = |(name, value): (&Arc<str>, &Value)| match value {
        Value::List(items) if name.contains('.') => Some((Arc::clone(name), read(items)?)),
        _ => None,
    };
    match value {
        Value::Null => Some(BTreeMap::new()),
        Value::Map(entries) => entries.iter().map(entry).collect(),
        _ => None,
    }
}

fn bounds(items: &[Value]) -> Option<[i64; 2]> {
    match *items {
        [Value::Int(low), Value::Int(high)]
            if -BOUND_MAX <= low && low < high && high <= BOUND_MAX =>
        {
            Some([low, high])
        }
        _ => None,
    }
}

fn keys(items: &[Value]) -> Option<BTreeSet<Key>> {
    let key = |item: &Value| Some(Key::of(item)).filter(|key| *key != Key::Null || item.is_null());
    items
        .iter()
        .map(key)
        .collect::<Option<_>>()
        .filter(|_| !items.is_empty())
}
