//! What an erasure reaches: the values and keys of its subjects in a graph and in every copy of that graph.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_engine::output::element_id;
use retrograph_graph::ids::{ElementId, KeyId, Version};
use retrograph_graph::redaction::{Extent, Order, Subject};
use retrograph_graph::rows::meta::REDACTION_FORMAT;
use retrograph_graph::{Graph, GraphError, RuleKind};
use retrograph_keyring::{KeyName, KeyRange};
use retrograph_server::{Database, GraphInfo, generation_domain, subject_key};

use super::{Erasure, doomed_keys, moved, quoted};
use crate::procedure::{failed, refused};

/// Is asked now and then whether to go on.
pub(super) type Check<'a> = &'a dyn Fn() -> Result<(), QueryError>;

/// Elements, each with the plain properties that it loses; `None` for all.
pub(super) type Chosen = BTreeMap<ElementId, Option<Vec<Arc<str>>>>;

/// The order for some elements of a graph, before its extent is known.
pub(super) fn order(
    graph: &Graph,
    id: &Arc<str>,
    chosen: Chosen,
    identifiers: Option<Vec<Arc<str>>>,
) -> Result<Order, QueryError> {
    let mut subjects = Vec::new();
    for (element, properties) in chosen {
        let unknown = || {
            refused(format!(
                "the graph never had an element {}",
                element_id(element)
            ))
        };
        subjects.push(graph.subject_of(element, properties)?.ok_or_else(unknown)?);
    }
    Ok(Order {
        erasure: Arc::clone(id),
        family: graph
            .identity()
            .map_or([0; 32], |identity| identity.family()),
        extent: Extent::Keys,
        identifiers,
        subjects,
    })
}

/// The graphs of a family that this member can read, each with its group.
pub(super) fn family(
    database: &Database,
    family: u64,
) -> Result<Vec<(u64, Arc<Graph>)>, QueryError> {
    let readable = |info: GraphInfo| {
        let graph = database.graph(&info.name).ok();
        graph.filter(|graph| generation_domain(graph) == family)?;
        Some((info.group, database.current_graph(&info.name).ok()?))
    };
    Ok(database
        .graphs()
        .map_err(failed)?
        .into_iter()
        .filter_map(readable)
        .collect())
}

/// What the subjects have in the graphs that were looked at.
#[derive(Default)]
struct Reach {
    keys: Vec<KeyRange>,
    /// The names of the properties that are sealed, of those whose plain versions go, and of those whose plain versions stay.
    sealed: BTreeSet<Arc<str>>,
    redacted: BTreeSet<Arc<str>>,
    kept: BTreeSet<Arc<str>>,
}

impl Reach {
    /// Adds what a subject has in one graph. Returns the extent that it needs there, and the first version in which it has a
    /// sealed value.
    fn add(
        &mut self,
        graph: &Arc<Graph>,
        subject: &mut Subject,
    ) -> Result<(Extent, Option<Version>), GraphError> {
        let (had, erased) = (graph.subject(subject.element)?, graph.erased_keys(subject)?);
        let catalog = graph.read_latest().catalog();
        let names = |keys: &mut dyn Iterator<Item = &KeyId>| {
            Vec::from_iter(keys.filter_map(|key| catalog.key_name(*key)))
        };
        let redacted = names(&mut had.plain.iter().filter(|key| erased.contains(key)));
        let rules = catalog.rules();
        let mut declarations = rules.iter().filter(|rule| rule.kind == RuleKind::Personal);
        // Backups still have the versions that retention has removed.
        let is_pruned = subject.birth <= graph.horizon();
        let extent = if is_pruned && had.keys.is_empty() && graph.has_personal_properties() {
            Extent::Sealed
        } else if !redacted.is_empty()
            || is_pruned
                && (subject.properties.as_ref().is_none_or(|it| !it.is_empty())
                    && had.keys.is_empty()
                    || declarations.any(|rule| subject.birth < rule.created))
        {
            Extent::Plain
        } else {
            Extent::Keys
        };
        // A copy from before a declaration does not know that the property is personal.
        if let Some(named) = &mut subject.properties {
            named.extend(names(&mut erased.iter()));
            named.sort();
            named.dedup();
        }
        self.redacted.extend(redacted);
        self.kept.extend(names(
            &mut had.plain.iter().filter(|key| !erased.contains(key)),
        ));
        self.sealed.extend(names(&mut had.sealed.iter()));
        self.keys
            .extend(had.keys.iter().map(|key| KeyRange::from(subject_key(*key))));
        Ok((extent, had.sealed_since))
    }
}

/// An erasure with an order, and with all that the subjects of that order have now.
pub(super) fn extend(
    database: &Database,
    (info, graph): (&GraphInfo, &Arc<Graph>),
    mut erasure: Erasure,
    mut order: Order,
    check: Check<'_>,
) -> Result<Erasure, QueryError> {
    let mut copies = family(database, erasure.family)?;
    copies.retain(|(group, _)| *group != info.group);
    let mut unreadable = database.relatives(info.group).map_err(failed)?;
    unreadable.retain(|relative| copies.iter().all(|(group, _)| *group != relative.group));
    let mut reach = Reach::default();
    for subject in &mut order.subjects {
        check()?;
        let (mut extent, sealed_since) = reach.add(graph, subject)?;
        for (_, copy) in &copies {
            if copy.has_subject(subject)? {
                extent = extent.max(reach.add(copy, subject)?.0);
            }
        }
        // An element keeps its key for life, so a copy has another one only if the element had none when the copy was made.
        let has_own_key =
            |common| subject.birth <= common && sealed_since.is_none_or(|since| since > common);
        if unreadable
            .iter()
            .any(|relative| has_own_key(relative.common))
            && (extent > Extent::Keys || sealed_since.is_some())
        {
            extent = Extent::Sealed;
        }
        order.extent = order.extent.max(extent);
    }
    reach.keys.extend(erasure.keys()?);
    reach.sealed.extend(erasure.sealed);
    reach
        .redacted
        .extend(erasure.redacted.into_iter().flatten());
    let elements = BTreeSet::from_iter(order.subjects.iter().map(|subject| subject.element));
    let moved = moved::partners(graph, &elements, check)?.into_iter().map(|other| {
        let id = element_id(other);
        Arc::from(format!("a value was moved from or to {id}, as by a merge; erase that element too, as `--include twins` does"))
    });
    let unreached = BTreeSet::from_iter(moved.chain(erasure.unreached.into_iter().flatten()));
    erasure = Erasure {
        keys: KeyRange::encode_all(&reach.keys).into(),
        sealed: reach.sealed.into_iter().collect(),
        redacted: Some(reach.redacted.into_iter().collect()),
        plain: reach.kept.into_iter().collect(),
        unreached: Some(unreached.into_iter().collect()),
        ..erasure
    };
    erasure.kept_for = holds_on_keys(database, &erasure)?;
    if erasure.kept_for.is_some() {
        order.extent = Extent::Sealed;
    }
    let of_system = quoted::order(database, (info, graph), &order)?;
    // An erasure that only destroys keys is possible while the members hold an earlier format.
    let is_wanted =
        order.extent.removes_values() || of_system.is_some() || graph.can_apply(REDACTION_FORMAT);
    let orders = [order].into_iter().chain(of_system);
    erasure.orders = is_wanted.then(|| orders.map(|it| it.encode().into()).collect());
    Ok(erasure)
}

/// The holds that keep a query text which is sealed under a key of an erasure, if there are any.
pub(super) fn holds_on_keys(
    database: &Database,
    erasure: &Erasure,
) -> Result<Option<Vec<Arc<str>>>, QueryError> {
    let (doomed, mut holds) = (doomed_keys(database, erasure)?, Vec::new());
    let is_doomed = |name: KeyName| {
        let mut ranges = doomed.iter();
        ranges.any(|it| it.domain == name.domain && (it.first..=it.last).contains(&name.number))
    };
    for (_, graph) in family(database, erasure.family)? {
        if !(doomed.is_empty() || graph.holds().is_empty()) {
            holds.extend(
                database
                    .holds_on_sealed_texts(&graph, &is_doomed)?
                    .into_iter()
                    .map(Arc::from),
            );
        }
    }
    Ok((!holds.is_empty()).then_some(holds))
}
