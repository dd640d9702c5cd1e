//! The matches of a pattern in groups: what most views store.

use retrograph_cypher::ast::{
    Clause, ComparisonOperator, Expression, ExpressionKind as Kind, Projection,
};

use super::expression::{
    Name, any, as_variable, is_aggregate, is_opaque, mentions, quoted, shadows, variable, walk,
};
use super::pattern::Pattern;

/// The parameters of an [upkeep query](Grouping::changed_matches): the changed elements at which it starts, and all changed ones.
pub(crate) const STARTS: &str = "starts";
pub(crate) const NODES: &str = "nodes";
pub(crate) const RELATIONSHIPS: &str = "relationships";

/// The functions of an element that depend on nothing but its id, labels or type.
const OF_ELEMENT: [&str; 5] = ["id", "elementid", "labels", "type", "count"];

/// How an aggregate is maintained.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Function {
    Count,
    Sum,
    /// A match cannot be taken out of it.
    Other,
}

impl Function {
    pub fn of(aggregate: &Expression) -> Self {
        match &aggregate.kind {
            Kind::Function(call) if !call.distinct => {
                match &*call.name.to_string().to_lowercase() {
                    "count" => Self::Count,
                    "sum" => Self::Sum,
                    _ => Self::Other,
                }
            }
            _ => Self::Other,
        }
    }
}

/// A row for each group. Its columns are the number of matches, the keys, and the aggregates.
pub(crate) struct Grouping {
    pub pattern: Pattern,
    pub keys: Vec<Expression>,
    /// Without `count(*)`.
    pub aggregates: Vec<Expression>,
    /// The variable and the key of each property that is read, if the groups can be maintained incrementally.
    pub properties: Option<Vec<(Name, Name)>>,
}

impl Grouping {
    /// The groups that a projection of a pattern needs.
    pub fn new(pattern: Pattern, projection: &Projection) -> Option<Self> {
        let variables = pattern.variables();
        let (mut keys, mut aggregates) = (Vec::new(), Vec::new());
        let starred = pattern
            .declared
            .iter()
            .filter(|_| projection.star)
            .map(|name| variable(name));
        for mut item in starred.chain(projection.items.iter().map(|item| item.expression.clone())) {
            if any(&item, is_aggregate) {
                walk(&mut item, &mut |part| {
                    if is_aggregate(part)
                        && !counts_matches(part, &pattern)
                        && !aggregates.contains(part)
                    {
                        aggregates.push(part.clone());
                    }
                    !is_aggregate(part)
                });
            } else if variables.iter().any(|name| mentions(&item, name)) && !keys.contains(&item) {
                keys.push(item);
            }
        }
        let all = || pattern.predicates.iter().chain(&keys).chain(&aggregates);
        if all().any(|it| any(it, is_opaque) || shadows(it, &variables)) {
            return None;
        }
        let mut properties = Vec::new();
        let computed = pattern
            .predicates
            .iter()
            .chain(keys.iter().filter(|key| !pattern.is_element(key)))
            .chain(&aggregates);
        let is_incremental = aggregates
            .iter()
            .all(|it| Function::of(it) != Function::Other)
            && computed
                .into_iter()
                .all(|it| is_local(it, &pattern, &mut properties));
        // Without keys there is a row even if nothing matches, which only counts and sums can do without.
        (is_incremental || !keys.is_empty()).then(|| Self {
            pattern,
            keys,
            aggregates,
            properties: is_incremental.then_some(properties),
        })
    }

    pub const fn is_incremental(&self) -> bool {
        self.properties.is_some()
    }

    /// The query of all groups or, for incremental upkeep, of all contributions to them.
    pub fn all_matches(&self) -> String {
        format!("{} {}", self.pattern.text(|_| true), self.returned())
    }

    /// The query of the contributions of the matches whose first changed element is the variable at a place. Each match that has
    /// changed elements is thus found exactly once.
    pub fn changed_matches(&self, place: usize) -> String {
        let variables = self.pattern.variables();
        let is_unchanged = |name: &Name| {
            format!(
                " FILTER NOT {} IN ${}",
                quoted(name),
                if self.pattern.node(name).is_some() {
                    NODES
                } else {
                    RELATIONSHIPS
                }
            )
        };
        let filters: String = variables[..place].iter().map(is_unchanged).collect();
        format!(
            "UNWIND ${STARTS} AS {} {}{filters} {}",
            quoted(&variables[place]),
            self.pattern.text(|_| true),
            self.returned()
        )
    }

    /// A contribution is a number of matches, their keys, and the argument of each aggregate. The engine groups contributions only
    /// by elements, because it would merge values such as 1 and 1.0.
    fn returned(&self) -> String {
        let (count, aggregates) = match self.is_incremental() {
            false => (
                "count(*)",
                Vec::from_iter(self.aggregates.iter().map(Expression::to_string)),
            ),
            true => {
                let is_grouped = self.aggregates.is_empty()
                    && self.keys.iter().all(|key| self.pattern.is_element(key));
                let arguments = self.aggregates.iter().filter_map(|it| match &it.kind {
                    Kind::Function(call) => call.arguments.first().map(Expression::to_string),
                    _ => None,
                });
                (
                    if is_grouped { "count(*)" } else { "1" },
                    arguments.collect(),
                )
            }
        };
        let items = [count.to_owned()]
            .into_iter()
            .chain(self.keys.iter().map(Expression::to_string))
            .chain(aggregates);
        format!(
            "RETURN {}",
            Vec::from_iter(
                items
                    .enumerate()
                    .map(|(at, item)| format!("{item} AS `column {at}`"))
            )
            .join(", ")
        )
    }
}

/// The projection of a `WITH` or a `RETURN`.
pub(crate) const fn projection_of(clause: &Clause) -> Option<&Projection> {
    match clause {
        Clause::With(with) => Some(&with.projection),
        Clause::Return(last) => Some(&last.projection),
        _ => None,
    }
}

/// Whether an aggregate is `count(*)`, or the same in other words.
pub(crate) fn counts_matches(aggregate: &Expression, pattern: &Pattern) -> bool {
    match &aggregate.kind {
        Kind::Function(call) => {
            Function::of(aggregate) == Function::Count
                && call.arguments.iter().all(|it| pattern.is_element(it))
        }
        kind => *kind == Kind::CountStar,
    }
}

/// Whether an expression depends only on the labels of a match's elements, and on properties that it names. Adds these.
fn is_local(
    expression: &Expression,
    pattern: &Pattern,
    properties: &mut Vec<(Name, Name)>,
) -> bool {
    let (mut is_local, is_element) = (true, |it: &Expression| pattern.is_element(it));
    let is_identity = |operator| {
        matches!(
            operator,
            ComparisonOperator::Equal | ComparisonOperator::NotEqual
        )
    };
    walk(&mut expression.clone(), &mut |part| match &part.kind {
        Kind::Property { subject, key } if is_element(subject) => {
            properties.extend(as_variable(subject).map(|name| (name.clone(), key.name.clone())));
            false
        }
        Kind::HasLabels { subject, .. } if is_element(subject) => false,
        Kind::Comparison(chain)
            if is_element(&chain.first)
                && chain
                    .links
                    .iter()
                    .all(|link| is_identity(link.operator) && is_element(&link.operand)) =>
        {
            false
        }
        Kind::Function(call) => {
            let name = call.name.to_string().to_lowercase();
            is_local &= !name.starts_with("apoc.schema.");
            !(OF_ELEMENT.contains(&&*name) && call.arguments.iter().all(is_element))
        }
        _ => {
            is_local &= !is_element(part);
            true
        }
    });
    is_local
}
