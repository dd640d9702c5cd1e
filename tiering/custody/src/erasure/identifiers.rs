//! The properties by which imports recognise a subject, if the request names none.

use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::ids::ElementId;
use retrograph_graph::redaction::Order;
use retrograph_graph::{Graph, RuleKind};

/// The property that identifies a node which has no uniqueness constraint.
const USUAL: &str = "id";

/// Has an order suppress its subjects by an erased identifier if they keep none, because the next import would otherwise bring them
/// back. Returns a finding if they have no identifier at all.
pub(super) fn complete(
    graph: &Arc<Graph>,
    order: &mut Order,
) -> Result<Option<String>, QueryError> {
    let catalog = graph.read_latest().catalog();
    let (rules, usual) = (catalog.rules(), catalog.key(USUAL));
    let unique = rules.iter().filter(|rule| {
        matches!(rule.kind, RuleKind::Unique | RuleKind::Key) && rule.keys.len() == 1
    });
    let candidates = BTreeSet::from_iter(unique.map(|rule| rule.keys[0]).chain(usual));
    let (mut lost, mut has_nodes) = (BTreeSet::new(), false);
    let nodes = order
        .subjects
        .iter()
        .filter(|it| matches!(it.element, ElementId::Node(_)));
    for subject in nodes.filter(|_| order.identifiers.is_none()) {
        let erased = graph.erased_keys(subject)?;
        let keys = graph
            .values_of(subject.element)?
            .into_iter()
            .map(|(key, _)| key);
        for key in keys.filter(|key| candidates.contains(key)) {
            if !erased.contains(&key) {
                return Ok(None);
            }
            lost.insert(key);
        }
        has_nodes = true;
    }
    // A guess can be tested against the hash of an identifier, and `id` is the least telling one.
    if let Some(usual) = usual.filter(|usual| lost.contains(usual)) {
        lost = [usual].into();
    }
    if !lost.is_empty() {
        order.identifiers = Some(
            lost.into_iter()
                .filter_map(|key| catalog.key_name(key))
                .collect(),
        );
    }
    let finding = "imports: the subject has no `id` and no unique property, so an import can create it again; see --suppress";
    Ok((has_nodes && order.identifiers.is_none()).then(|| finding.to_owned()))
}
