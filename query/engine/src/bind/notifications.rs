//! What is worth knowing about a statement that runs as it is meant.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use retrograph_cypher::ast::{
    Match, NodePattern, PathLink, PathPattern, PathStep, QueryOption, SubqueryCall,
};
use retrograph_cypher::{Detail, Diagnostic, Span};
use retrograph_graph::{IndexSort, RuleKind, Target};

use super::Binder;
use crate::plan::operator::SchemaChange;

/// How many warnings of one kind a statement is given. Showing one takes a pass over its text.
const OF_KIND_MAX: usize = 32;

/// The first warnings of each kind. The last of them says how many are left out.
pub(super) fn first_of_each_kind(warnings: Vec<Diagnostic>) -> Vec<Diagnostic> {
    let mut counts = HashMap::<Detail, (usize, usize)>::new();
    for warning in &warnings {
        counts.entry(warning.detail).or_default().0 += 1;
    }
    let kept = warnings.into_iter().filter_map(|warning| {
        let (all, seen) = counts.get_mut(&warning.detail)?;
        *seen += 1;
        match (*seen, *all - *seen) {
            (OF_KIND_MAX, more @ 1..) => {
                Some(warning.note(format!("{more} more of this kind are not shown")))
            }
            (..=OF_KIND_MAX, _) => Some(warning),
            _ => None,
        }
    });
    kept.collect()
}

impl Binder<'_> {
    pub(super) fn remark(&mut self, detail: Detail, span: Span, message: &str, help: &str) {
        let remark = Diagnostic::information(detail, span, message).help(help);
        self.warnings.push(remark);
    }

    /// Runtimes are chosen by nobody here; whoever asks for one that Neo4j's community edition lacks is told.
    pub(super) fn remark_options(&mut self, options: &[QueryOption]) {
        let chosen = options.iter().find(|option| {
            option.name.as_str() == "runtime"
                && matches!(option.value.as_str(), "pipelined" | "parallel")
        });
        if let Some(QueryOption { value, .. }) = chosen {
            let message = format!("there is no runtime `{value}`; the query runs as always");
            self.remark(
                Detail::UnsupportedRuntime,
                value.span,
                &message,
                "leave the option out",
            );
        }
    }

    /// Says where patterns of one MATCH have nothing in common.
    pub(super) fn remark_product(&mut self, clause: &Match) {
        let mut groups: Vec<BTreeSet<Arc<str>>> = Vec::new();
        for pattern in &clause.patterns {
            let mut names = BTreeSet::new();
            names_of(pattern, &mut names);
            groups.retain(|group| {
                let is_apart = group.is_disjoint(&names);
                if !is_apart {
                    names.extend(group.iter().cloned());
                }
                is_apart
            });
            groups.push(names);
        }
        if groups.len() > 1 {
            self.remark(
                Detail::CartesianProduct,
                clause.span,
                "the patterns have nothing in common, so each match of one is combined with each of the others: \
                 a cartesian product",
                "connect them by a relationship or a variable, unless all combinations are meant",
            );
        }
    }

    /// Says that what is to be made if it does not exist does.
    pub(super) fn remark_existing(&mut self, change: &SchemaChange, span: Span) {
        let schema = self.schema;
        let key = |key: &Arc<str>| schema.key(key);
        let exists = match change {
            SchemaChange::CreateRule {
                is_relationship,
                targets,
                keys,
                kind,
                if_not_exists: true,
                ..
            } => {
                let keys: Option<Vec<_>> = keys.iter().map(key).collect();
                let target = match (&targets[..], is_relationship) {
                    ([name], true) => schema.relationship_type(name).map(Target::Type),
                    ([name], false) => schema.label(name).map(Target::Label),
                    _ => None,
                };
                let rows = target.map(|target| schema.rows(target)).unwrap_or_default();
                let one = match (target, keys.as_deref(), kind) {
                    (
                        Some(Target::Label(label)),
                        Some([key]),
                        RuleKind::Index(IndexSort::Range),
                    ) => schema.index(label, *key),
                    (Some(Target::Label(label)), Some([key]), kind) if kind.is_unique() => {
                        schema.index(label, *key).filter(|index| index.is_unique)
                    }
                    _ => None,
                };
                one.is_some()
                    || rows.iter().any(|known| {
                        Some(&known.keys) == keys.as_ref()
                            && match kind {
                                RuleKind::Index(sort) => known.sort == *sort && !known.is_unique,
                                kind => known.is_unique && kind.is_unique(),
                            }
                    })
            }
            _ => false,
        };
        if exists {
            self.remark(
                Detail::AlreadyThere,
                span,
                "what the command makes is there already, so it does nothing",
                "SHOW INDEXES and SHOW CONSTRAINTS list what there is",
            );
        }
    }

    /// `CALL { WITH a … }` has a successor.
    pub(super) fn remark_imports(&mut self, call: &SubqueryCall) {
        self.remark(
            Detail::DeprecatedFeature,
            call.span,
            "a subquery that imports variables by WITH is deprecated",
            "name them in front of it: `CALL (variable, …) { … }`",
        );
    }
}

/// The variables of a pattern by which it may be connected to others.
fn names_of(pattern: &PathPattern, names: &mut BTreeSet<Arc<str>>) {
    names.extend(pattern.variable.iter().map(|name| name.name.clone()));
    names_in_chain(&pattern.start, &pattern.steps, names);
}

fn names_in_chain(start: &NodePattern, steps: &[PathStep], names: &mut BTreeSet<Arc<str>>) {
    let nodes = std::iter::once(start).chain(steps.iter().map(|step| &step.node));
    names.extend(nodes.filter_map(|node| Some(node.variable.as_ref()?.name.clone())));
    for step in steps {
        match &step.link {
            PathLink::Relationship(link) => {
                names.extend(link.variable.iter().map(|name| name.name.clone()));
            }
            PathLink::Group(group) => names_in_chain(&group.start, &group.steps, names),
        }
    }
}
