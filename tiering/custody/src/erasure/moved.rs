//! Personal values that a commit has moved from one element to another, as a merge of nodes or the redirection of a relationship
//! does. Each element seals the value with a key of its own, so both have to be erased.
//!
//! A merge that keeps only one of two values is known by the relationships that it has moved.
//!
//! The other element is only named, and never erased unasked, because two people may have the same value.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::ids::{ElementId, KeyId, NodeId, RelationshipId, Version};
use retrograph_graph::{Graph, GraphError, GraphRead, RuleKind};

use super::reach::Check;

/// Properties, with their values in a form that can be hashed.
type Values = HashSet<(KeyId, String)>;

/// The elements that a commit has deleted while it gave their values to one of `elements`, or the other way round.
pub(super) fn partners(
    graph: &Arc<Graph>,
    elements: &BTreeSet<ElementId>,
    check: Check<'_>,
) -> Result<BTreeSet<ElementId>, QueryError> {
    let (latest, mut changes) = (
        graph.read_latest(),
        BTreeMap::<Version, Vec<ElementId>>::new(),
    );
    let catalog = latest.catalog();
    let rules = catalog.rules();
    let rules = rules.iter().filter(|rule| rule.kind == RuleKind::Personal);
    let keys = Vec::from_iter(rules.flat_map(|rule| rule.keys.iter().copied()));
    for &element in elements {
        let mut last = latest.version();
        while let Some(version) = latest.last_change(element, last)? {
            changes.entry(version).or_default().push(element);
            last = Version(version.0 - 1);
        }
    }
    let mut partners = BTreeSet::new();
    for (version, changed) in changes {
        let reads = [
            graph.read_at(Version(version.0 - 1))?,
            graph.read_at(version)?,
        ];
        let (mut gained, mut lost) = (Values::new(), Values::new());
        for element in changed {
            let [more, fewer] = exchange(&reads, element, &keys)?;
            gained.extend(more);
            lost.extend(fewer);
        }
        if gained.is_empty() && lost.is_empty() {
            continue;
        }
        let touched = graph
            .commit_record(version)?
            .map(|commit| commit.touched)
            .unwrap_or_default();
        for other in touched
            .into_iter()
            .filter(|other| !elements.contains(other))
        {
            check()?;
            // Without a loss of our own, only an element that was there before can be a partner.
            if lost.is_empty() && !exists(&reads[0], other)? {
                continue;
            }
            let [more, fewer] = exchange(&reads, other, &keys)?;
            if !more.is_disjoint(&lost) || !fewer.is_disjoint(&gained) {
                partners.insert(other);
            }
        }
    }
    Ok(partners)
}

/// The nodes that were merged into one of some `nodes`, whatever became of their values: a commit deleted such a node, and replaced
/// a relationship of it by one of `relationships`, which are those that the nodes have ever had.
pub(super) fn merged(
    graph: &Arc<Graph>,
    nodes: &BTreeSet<NodeId>,
    relationships: impl IntoIterator<Item = RelationshipId>,
    check: Check<'_>,
) -> Result<BTreeSet<ElementId>, QueryError> {
    let (latest, mut created) = (graph.read_latest(), BTreeMap::<Version, HashSet<_>>::new());
    for id in relationships {
        let birth = latest.next_change(id.into(), graph.horizon())?;
        if let Some((version, (type_id, start, end))) = birth.zip(latest.ends_ever(id)?) {
            let gained = created.entry(version).or_default();
            gained.extend(nodes.contains(&start).then_some((type_id, true, end)));
            gained.extend(nodes.contains(&end).then_some((type_id, false, start)));
        }
    }
    let mut found = BTreeSet::new();
    for (version, gained) in created {
        let (before, after) = (
            graph.read_at(Version(version.0 - 1))?,
            graph.read_at(version)?,
        );
        for element in graph
            .commit_record(version)?
            .map(|commit| commit.touched)
            .unwrap_or_default()
        {
            check()?;
            let ElementId::Relationship(id) = element else {
                continue;
            };
            let Some((type_id, start, end)) = before.ends(id)? else {
                continue;
            };
            for (node, is_start, other) in [(start, true, end), (end, false, start)] {
                if gained.contains(&(type_id, is_start, other))
                    && !nodes.contains(&node)
                    && !after.node_exists(node)?
                {
                    found.insert(node.into());
                }
            }
        }
    }
    Ok(found)
}

/// The values that an element has gained between two versions, and those that it had if it was deleted.
fn exchange(
    [before, after]: &[GraphRead; 2],
    element: ElementId,
    keys: &[KeyId],
) -> Result<[Values; 2], GraphError> {
    let values = |read: &GraphRead| {
        let mut values = Values::new();
        if exists(read, element)? {
            for &key in keys {
                let value = read.property(element, key)?;
                values.extend((!value.is_null()).then(|| (key, value.to_string())));
            }
        }
        Ok::<_, GraphError>(values)
    };
    let had = values(before)?;
    Ok(match exists(after, element)? {
        true => [&values(after)? - &had, Values::new()],
        false => [Values::new(), had],
    })
}

pub(super) fn exists(read: &GraphRead, element: ElementId) -> Result<bool, GraphError> {
    match element {
        ElementId::Node(id) => read.node_exists(id),
        ElementId::Relationship(id) => read.relationship_exists(id),
    }
}
