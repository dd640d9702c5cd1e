//! The rewrite of a query in terms of the groups of a view.
//!
//! The query's `MATCH` becomes a scan of the groups, and its further predicates become a filter. In the projection that follows,
//! what the view has computed is replaced by the view's columns. Later clauses stay as they are.

use retrograph_cypher::ast::{
    BinaryOperator, Clause, ComparisonOperator, Expression, ExpressionKind as Kind, Literal, Query,
    SingleQuery,
};
use retrograph_engine::types::Type;

use super::expression::{
    Name, any, as_variable, call, identifier, is_aggregate, is_opaque, mentions, of_kind, operands,
    quoted, shadows, variable, where_clause,
};
use super::grouping::{Function, Grouping, counts_matches, projection_of};
use super::pattern::{Pattern, has_labels, labels_text};
use super::renaming::{self, Renaming};

/// The variables of a view's computed columns begin with this.
const PREFIX: &str = "view.";

/// The rows that a rewritten query needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rows {
    /// One for each group.
    AsStored,
    /// Groups that are merged, whose sums must not have been rounded.
    Merged,
    /// One for each match.
    Repeated,
}

/// Predicates of the query that may leave few nodes for a column, so that only their rows have to be read.
pub(crate) struct Anchor {
    pub column: usize,
    pub label: Option<Name>,
    /// Whether an index may find the nodes. Otherwise all nodes of the label have to be tested.
    pub is_lookup: bool,
    /// The query of these nodes.
    pub text: String,
}

pub(crate) struct Rewritten {
    pub columns: Vec<(Name, Type)>,
    pub clauses: String,
    pub rows: Rows,
    pub anchor: Option<Anchor>,
    /// Whether the query's own plan finds all matches of the view, and so costs about as much as building the view.
    pub needs_all: bool,
}

pub(crate) fn rewrite(view: &Grouping, query: &Query) -> Option<Rewritten> {
    let (pattern, rest) = Pattern::leading(query)?;
    if query.to_string().contains(&format!("`{PREFIX}")) {
        return None;
    }
    let possible = if view.is_incremental() {
        &[Rows::AsStored, Rows::Merged, Rows::Repeated][..]
    } else {
        &[Rows::AsStored]
    };
    possible.iter().find_map(|rows| {
        renaming::find(&view.pattern, &pattern, &|renaming| {
            Rewriter::new(view, &pattern, renaming).run(renaming, rest, *rows)
        })
    })
}

struct Rewriter<'r> {
    view: &'r Grouping,
    query: &'r Pattern,
    /// What each column holds, in the query's names, and its variable.
    columns: Vec<(Expression, Name)>,
    /// The query's variables that are no column.
    missing: Vec<Name>,
}

impl<'r> Rewriter<'r> {
    fn new(view: &'r Grouping, query: &'r Pattern, renaming: &Renaming) -> Self {
        let held = [of_kind(Kind::CountStar)].into_iter().chain(
            view.keys
                .iter()
                .chain(&view.aggregates)
                .map(|it| renaming.apply(it)),
        );
        let named = |held: Expression| {
            let name = as_variable(&held)
                .cloned()
                .unwrap_or_else(|| format!("{PREFIX}{held}").into());
            (held, name)
        };
        let columns = Vec::from_iter(held.map(named));
        let missing = query
            .variables()
            .into_iter()
            .filter(|name| columns.iter().all(|(_, column)| column != name))
            .collect();
        Self {
            view,
            query,
            columns,
            missing,
        }
    }

    fn keys(&self) -> &[(Expression, Name)] {
        &self.columns[1..=self.view.keys.len()]
    }

    fn run(&self, renaming: &Renaming, rest: &[Clause], rows: Rows) -> Option<Rewritten> {
        let mut filters = self.further_predicates(renaming)?;
        let (anchor, is_filtered) = (
            self.anchors(&filters)
                .into_iter()
                .min_by_key(|it| !it.is_lookup),
            !filters.is_empty(),
        );
        for filter in &mut filters {
            // Unless groups are maintained here, the engine has merged keys that a predicate can tell apart.
            if self.view.is_incremental() {
                self.replace(filter, rows)?;
            }
            self.check(filter, &[])?;
        }
        let mut clauses = rest.to_vec();
        let first = projection_of(clauses.first()?)
            .filter(|it| !it.star)
            .cloned();
        let aggregates = first.as_ref().is_some_and(|it| {
            it.items
                .iter()
                .any(|item| any(&item.expression, is_aggregate))
        });
        let is_distinct = first.as_ref().is_some_and(|it| it.distinct);
        if rows != Rows::Repeated && !aggregates && !(is_distinct && self.view.is_incremental()) {
            return None;
        }
        let scope = match first {
            Some(_) => self
                .project(&mut clauses[0], rows)
                .map(|()| String::new())?,
            None => self.whole_scope()?,
        };
        let is_cut = rest.iter().any(|clause| {
            matches!(clause, Clause::Page(_))
                || projection_of(clause).is_some_and(|it| it.limit.is_some())
        });
        let span = rest[0].span();
        let rest = Query {
            time: None,
            first: SingleQuery {
                graph: None,
                clauses,
                span,
            },
            unions: Vec::new(),
            next: None,
            span,
        };
        Some(Rewritten {
            columns: self
                .columns
                .iter()
                .map(|(held, name)| (name.clone(), self.type_of(held)))
                .collect(),
            clauses: format!("{} {scope}{rest}", where_clause(&filters)),
            rows,
            anchor,
            needs_all: !is_filtered && (aggregates || !is_cut),
        })
    }

    fn type_of(&self, held: &Expression) -> Type {
        match as_variable(held) {
            Some(name) if self.query.node(name).is_some() => Type::Node,
            Some(_) => Type::Relationship,
            None if held.kind == Kind::CountStar || Function::of(held) == Function::Count => {
                Type::Integer
            }
            None => Type::Any,
        }
    }

    /// What the query asks beyond the view; `None` unless it asks all that the view does.
    fn further_predicates(&self, renaming: &Renaming) -> Option<Vec<Expression>> {
        let own = Vec::from_iter(
            self.view
                .pattern
                .predicates
                .iter()
                .map(|it| renaming.apply(it)),
        );
        if !own
            .iter()
            .all(|own| self.query.predicates.iter().any(|it| are_same(own, it)))
        {
            return None;
        }
        let mut further = Vec::new();
        for own in &self.view.pattern.nodes {
            let node = self.query.node(renaming.name(&own.name))?;
            let labels = Vec::from_iter(
                node.labels
                    .iter()
                    .filter(|label| !own.labels.contains(label))
                    .cloned(),
            );
            further.extend((!labels.is_empty()).then(|| has_labels(&node.name, &labels)));
        }
        further.extend(
            self.query
                .predicates
                .iter()
                .filter(|it| !own.iter().any(|own| are_same(own, it)))
                .cloned(),
        );
        Some(further)
    }

    /// The further predicates that read one node among the keys, and no other variable.
    fn anchors(&self, further: &[Expression]) -> Vec<Anchor> {
        let variables = self.query.variables();
        let anchor = |(column, (_, name)): (usize, &(Expression, Name))| {
            let node = self.query.node(name)?;
            let is_own = |it: &&Expression| {
                !any(it, is_opaque)
                    && variables
                        .iter()
                        .all(|other| mentions(it, other) == (other == name))
            };
            let own = Vec::from_iter(further.iter().filter(is_own).cloned());
            (!own.is_empty()).then(|| Anchor {
                column,
                label: node.labels.first().cloned(),
                is_lookup: own.iter().any(|it| is_lookup(it, !node.labels.is_empty())),
                text: format!(
                    "MATCH ({0}{1}){2} RETURN {0}",
                    quoted(name),
                    labels_text(&node.labels),
                    where_clause(&own)
                ),
            })
        };
        self.columns.iter().enumerate().filter_map(anchor).collect()
    }

    /// A clause that leaves exactly the query's variables, for what follows a `MATCH` and may read any of them.
    fn whole_scope(&self) -> Option<String> {
        let declared = &self.query.declared;
        let is_complete =
            !declared.is_empty() && !declared.iter().any(|name| self.missing.contains(name));
        is_complete.then(|| {
            format!(
                "WITH {} ",
                Vec::from_iter(declared.iter().map(|name| quoted(name))).join(", ")
            )
        })
    }

    /// Rewrites the projection that follows the `MATCH`.
    fn project(&self, clause: &mut Clause, rows: Rows) -> Option<()> {
        let (projection, predicate) = match clause {
            Clause::With(with) => (&mut with.projection, with.predicate.as_mut()),
            Clause::Return(last) => (&mut last.projection, None),
            _ => return None,
        };
        let is_key =
            |held: &Expression| projection.items.iter().any(|item| item.expression == *held);
        let aggregates = projection
            .items
            .iter()
            .any(|item| any(&item.expression, is_aggregate));
        if rows == Rows::AsStored
            && aggregates
            && (self.keys().is_empty() || !self.keys().iter().all(|(held, _)| is_key(held)))
        {
            return None;
        }
        let mut renamed = Vec::new();
        for item in &mut projection.items {
            let written = item.expression.clone();
            self.replace(&mut item.expression, rows)?;
            self.check(&item.expression, &[])?;
            match &item.alias {
                Some(alias) if as_variable(&written) != Some(&alias.name) => {
                    renamed.push(alias.name.clone())
                }
                None if item.expression != written => {
                    item.alias = Some(identifier(&written.to_string()))
                }
                _ => {}
            }
        }
        for later in projection
            .order_by
            .iter_mut()
            .map(|key| &mut key.expression)
            .chain(predicate)
        {
            // After `RETURN c.name AS c`, the text `c.name` may mean either of two things.
            let is_ambiguous = |part: &Expression| {
                as_variable(part).is_none()
                    && self.columns.iter().any(|(held, _)| held == part)
                    && renamed.iter().any(|name| mentions(part, name))
            };
            if any(later, is_ambiguous) {
                return None;
            }
            self.replace(later, rows)?;
            self.check(later, &renamed)?;
        }
        Some(())
    }

    /// `None` if an expression needs a variable that is neither a column nor an alias.
    fn check(&self, expression: &Expression, aliases: &[Name]) -> Option<()> {
        (!self
            .missing
            .iter()
            .any(|name| !aliases.contains(name) && mentions(expression, name)))
        .then_some(())
    }

    /// Replaces what the view has computed by its columns.
    fn replace(&self, expression: &mut Expression, rows: Rows) -> Option<()> {
        if shadows(expression, &self.query.variables()) {
            return None;
        }
        self.replace_parts(expression, rows)
    }

    fn replace_parts(&self, expression: &mut Expression, rows: Rows) -> Option<()> {
        if is_aggregate(expression) {
            if counts_matches(expression, self.query) {
                expression.kind = Kind::CountStar;
            }
            match (
                rows,
                self.columns.iter().find(|(held, _)| held == expression),
            ) {
                (Rows::Repeated, _) => {}
                (_, Some((held, name))) => {
                    *expression = self.stored_aggregate(held, name, rows);
                    return Some(());
                }
                (Rows::Merged, None) if ignores_duplicates(expression) => {}
                _ => return None,
            }
        } else if let Some((_, name)) = self.keys().iter().find(|(held, _)| held == expression) {
            *expression = variable(name);
            return Some(());
        }
        match is_opaque(expression) {
            true => Some(()),
            false => operands(expression)
                .into_iter()
                .try_for_each(|operand| self.replace_parts(operand, rows)),
        }
    }

    /// A maintained sum of nothing is stored as null, so that it can be merged with a sum of durations.
    fn stored_aggregate(&self, held: &Expression, name: &str, rows: Rows) -> Expression {
        match rows {
            Rows::Merged => call("sum", vec![variable(name)]),
            _ if Function::of(held) == Function::Sum && self.view.is_incremental() => call(
                "coalesce",
                vec![variable(name), of_kind(Kind::Literal(Literal::Integer(0)))],
            ),
            _ => variable(name),
        }
    }
}

/// Whether a predicate is `id(n) = value` or `id(n) IN values`, or the same for a property of a node that has a label.
fn is_lookup(predicate: &Expression, has_label: bool) -> bool {
    let sides = match &predicate.kind {
        Kind::Comparison(chain) => match &chain.links[..] {
            [link] if link.operator == ComparisonOperator::Equal => [&*chain.first, &link.operand],
            _ => return false,
        },
        Kind::Binary {
            operator: BinaryOperator::In,
            left,
            right,
        } => [&**left, &**right],
        _ => return false,
    };
    sides.iter().any(|side| match &side.kind {
        Kind::Property { .. } => has_label,
        Kind::Function(call) => {
            ["id", "elementid"].contains(&&*call.name.to_string().to_lowercase())
        }
        _ => false,
    })
}

fn ignores_duplicates(aggregate: &Expression) -> bool {
    matches!(&aggregate.kind, Kind::Function(call) if call.distinct || ["min", "max"].contains(&&*call.name.to_string().to_lowercase()))
}

/// Whether two predicates are equal, or are the same comparison with its sides exchanged.
fn are_same(one: &Expression, other: &Expression) -> bool {
    use ComparisonOperator::{Greater, GreaterOrEqual, Less, LessOrEqual};
    let (Kind::Comparison(left), Kind::Comparison(right)) = (&one.kind, &other.kind) else {
        return one == other;
    };
    let ([own], [others]) = (&left.links[..], &right.links[..]) else {
        return one == other;
    };
    let mirrored = match own.operator {
        Less => Greater,
        LessOrEqual => GreaterOrEqual,
        Greater => Less,
        GreaterOrEqual => LessOrEqual,
        symmetric => symmetric,
    };
    one == other
        || (others.operator == mirrored
            && *left.first == others.operand
            && own.operand == *right.first)
}
