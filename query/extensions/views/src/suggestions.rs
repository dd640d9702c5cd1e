//! The views that would have served the slow queries.
//!
//! The log has no literals, so a suggested view keeps the pattern and leaves out the predicates that compare with a value. The
//! elements that these predicates read become grouping keys. The view then serves the query for any value.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use retrograph_cypher::ast::{Expression, ExpressionKind, Query, StatementBody};

use crate::rewriting::definition::Definition;
use crate::rewriting::expression::{Name, any, is_aggregate, is_opaque, mentions, quoted, walk};
use crate::rewriting::grouping::{Function, counts_matches, projection_of};
use crate::rewriting::pattern::Pattern;
use crate::view::View;

pub(crate) struct Suggestion {
    pub statement: String,
    /// How many slow queries the view would have served, and how long they took together.
    pub queries: u64,
    pub time: Duration,
    /// The one that took the most time.
    pub example: Arc<str>,
}

pub(crate) fn suggest(slow: &[(Arc<str>, Duration)], views: &[Arc<View>]) -> Vec<Suggestion> {
    let mut by_text = BTreeMap::<&Arc<str>, (u64, Duration)>::new();
    for (text, time) in slow {
        let total = by_text.entry(text).or_default();
        *total = (total.0 + 1, total.1 + *time);
    }
    let mut texts = Vec::from_iter(by_text);
    texts.sort_by_key(|(_, (_, time))| Reverse(*time));
    let mut found = Vec::<(Definition, Suggestion)>::new();
    for (text, (queries, time)) in texts {
        let Ok(StatementBody::Query(query)) =
            retrograph_cypher::parse(&text.replace('?', "$value")).map(|it| it.body)
        else {
            continue;
        };
        let serves = |definition: &Definition| definition.rewrite(&query, || Some(1)).is_some();
        if views.iter().any(|view| serves(&view.definition)) {
            continue;
        }
        if let Some((_, known)) = found.iter_mut().find(|(definition, _)| serves(definition)) {
            (known.queries, known.time) = (known.queries + queries, known.time + time);
        } else if let Some((name, view)) = view_for(&query)
            && let Some(definition) = Definition::parse(&view)
                .ok()
                .filter(|it| it.incremental().is_some() && serves(it))
        {
            let is_taken = |name: &str| {
                views.iter().any(|view| *view.name == *name)
                    || found
                        .iter()
                        .any(|(_, it)| it.statement.contains(&format!("VIEW {} AS", quoted(name))))
            };
            let numbered =
                (2..=views.len() + found.len() + 2).map(|number| format!("{name}_{number}"));
            let name = [name.clone()]
                .into_iter()
                .chain(numbered)
                .find(|name| !is_taken(name))
                .unwrap_or_default();
            let statement = format!("CREATE MATERIALIZED VIEW {} AS {view}", quoted(&name));
            found.push((
                definition,
                Suggestion {
                    statement,
                    queries,
                    time,
                    example: text.clone(),
                },
            ));
        }
    }
    found.sort_by_key(|(_, it)| Reverse(it.time));
    found
        .into_iter()
        .map(|(_, suggestion)| suggestion)
        .collect()
}

/// The name and the query of a view for a query whose pattern has a relationship.
fn view_for(query: &Query) -> Option<(String, String)> {
    let (mut pattern, rest) =
        Pattern::leading(query).filter(|(pattern, _)| !pattern.relationships.is_empty())?;
    let is_fixed = |it: &Expression| {
        !any(it, |part| {
            matches!(part.kind, ExpressionKind::Parameter(_)) || is_opaque(part)
        })
    };
    let mut read: Vec<Expression>;
    (pattern.predicates, read) = std::mem::take(&mut pattern.predicates)
        .into_iter()
        .partition(is_fixed);
    let (projection, mut aggregates) = (
        projection_of(rest.first()?).filter(|it| !it.star),
        Vec::new(),
    );
    for mut item in projection
        .iter()
        .flat_map(|it| {
            it.items
                .iter()
                .map(|item| &item.expression)
                .chain(it.order_by.iter().map(|key| &key.expression))
        })
        .cloned()
    {
        walk(&mut item, &mut |part| {
            let counts = is_aggregate(part) && counts_matches(part, &pattern);
            if counts || (Function::of(part) != Function::Other && is_fixed(part)) {
                let aggregate = std::mem::replace(&mut part.kind, ExpressionKind::CountStar);
                let aggregate = Expression::new(aggregate, part.span);
                if !counts && !aggregates.contains(&aggregate) {
                    aggregates.push(aggregate);
                }
            }
            true
        });
        read.push(item);
    }
    let is_key = |name: &Name| {
        read.iter().any(|it| mentions(it, name))
            || (projection.is_none() && pattern.declared.contains(name))
    };
    let keys = pattern
        .variables()
        .into_iter()
        .filter(is_key)
        .map(|name| quoted(&name));
    let items = keys
        .chain(["count(*)".to_owned()])
        .chain(aggregates.iter().map(Expression::to_string));
    let clause =
        pattern.text(|name| is_key(name) || pattern.predicates.iter().any(|it| mentions(it, name)));
    let mut types = Vec::from_iter(
        pattern
            .relationships
            .iter()
            .flat_map(|it| &it.types)
            .map(|name| name.to_lowercase()),
    );
    types.dedup();
    let name = if types.is_empty() {
        "pattern".to_owned()
    } else {
        types.join("_").chars().take(30).collect()
    };
    Some((
        name,
        format!("{clause} RETURN {}", Vec::from_iter(items).join(", ")),
    ))
}
