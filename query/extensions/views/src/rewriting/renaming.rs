//! The renamings under which a view's pattern is that of a query.

use retrograph_cypher::ast::{Direction, Expression, ExpressionKind};

use super::expression::{Name, walk};
use super::pattern::{Pattern, Relationship};

/// The most steps of one search. A pattern with many symmetries has very many renamings; the written order is tried first.
const STEPS_MAX: usize = 2_000;

/// The query's name for each variable of the view.
pub(crate) struct Renaming(Vec<(Name, Name)>);

impl Renaming {
    pub fn name<'n>(&'n self, of_view: &'n Name) -> &'n Name {
        self.0
            .iter()
            .find(|(from, _)| from == of_view)
            .map_or(of_view, |(_, to)| to)
    }

    /// An expression of the view as the query would write it.
    pub fn apply(&self, expression: &Expression) -> Expression {
        let mut renamed = expression.clone();
        walk(&mut renamed, &mut |part| {
            if let ExpressionKind::Variable(variable) = &mut part.kind {
                variable.name = self.name(&variable.name).clone();
            }
            true
        });
        renamed
    }
}

/// The first result of `attempt` for a renaming under which both patterns have the same relationships, and the query's nodes have
/// at least the labels of the view's.
pub(crate) fn find<T>(
    view: &Pattern,
    query: &Pattern,
    attempt: &dyn Fn(&Renaming) -> Option<T>,
) -> Option<T> {
    let shape = |it: &Pattern| (it.repeats_elements, it.nodes.len(), it.relationships.len());
    if shape(view) != shape(query) {
        return None;
    }
    Search {
        view,
        query,
        attempt,
        steps: 0,
    }
    .extend(&vec![None; view.nodes.len()], &[])
}

struct Search<'s, T> {
    view: &'s Pattern,
    query: &'s Pattern,
    attempt: &'s dyn Fn(&Renaming) -> Option<T>,
    steps: usize,
}

impl<T> Search<'_, T> {
    /// Goes on from the places in the query of some nodes of the view, and of its first relationships.
    fn extend(&mut self, nodes: &[Option<usize>], relationships: &[usize]) -> Option<T> {
        self.steps += 1;
        if self.steps > STEPS_MAX {
            return None;
        }
        let (view, query) = (self.view, self.query);
        if let Some(own) = view.relationships.get(relationships.len()) {
            let others = query
                .relationships
                .iter()
                .enumerate()
                .filter(|(at, other)| !relationships.contains(at) && other.types == own.types);
            let mut choices = others.flat_map(|(at, other)| {
                orientations(own, other)
                    .into_iter()
                    .map(move |ends| (at, ends))
            });
            return choices.find_map(|(at, ends)| {
                let nodes = self.assign(
                    &self.assign(nodes, own.ends[0], ends[0])?,
                    own.ends[1],
                    ends[1],
                )?;
                self.extend(&nodes, &[relationships, &[at]].concat())
            });
        }
        if let Some(lone) = nodes.iter().position(Option::is_none) {
            return (0..nodes.len())
                .find_map(|other| self.extend(&self.assign(nodes, lone, other)?, relationships));
        }
        let names = relationships
            .iter()
            .map(|at| &query.relationships[*at].name)
            .chain(nodes.iter().flatten().map(|at| &query.nodes[*at].name));
        (self.attempt)(&Renaming(
            view.variables().into_iter().zip(names.cloned()).collect(),
        ))
    }

    fn assign(
        &self,
        nodes: &[Option<usize>],
        own: usize,
        other: usize,
    ) -> Option<Vec<Option<usize>>> {
        let is_free = nodes[own].is_none() && !nodes.contains(&Some(other));
        let has_labels = self.view.nodes[own]
            .labels
            .iter()
            .all(|label| self.query.nodes[other].labels.contains(label));
        ((is_free || nodes[own] == Some(other)) && has_labels).then(|| {
            let mut nodes = nodes.to_vec();
            nodes[own] = Some(other);
            nodes
        })
    }
}

/// The ends of `other` that can stand for the left and the right end of `own`.
fn orientations(own: &Relationship, other: &Relationship) -> Vec<[usize; 2]> {
    let [left, right] = other.ends;
    match (own.direction, other.direction) {
        (Direction::Either, Direction::Either) => vec![[left, right], [right, left]],
        (Direction::Either, _) | (_, Direction::Either) => Vec::new(),
        (one, other) if one == other => vec![[left, right]],
        _ => vec![[right, left]],
    }
}
