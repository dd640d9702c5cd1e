//! Copies, moves and merges elements with all their periods of valid time.
//!
//! An element for which no period was ever stated is changed from the commit on, as any other write would do. Otherwise the change
//! applies to all of valid time. An element is not replaced if a policy hides some of its properties, because they would be lost.

use std::collections::{BTreeMap, BTreeSet};

use retrograph_graph::ids::{ElementId, KeyId, LabelId, NodeId, RelationshipId, TypeId, Version};
use retrograph_graph::transaction::Writing;
use retrograph_graph::value::{Map, Value};
use retrograph_graph::{GraphError, GraphRead, Holding, Period, RuleKind, Target, Transaction};

use super::merge_rules::merged;
use crate::base::error::{QueryError, RuntimeError};
use crate::functions::apoc::running::Runner;

type Properties = Vec<(KeyId, Value)>;

/// The type, the start and the end of a relationship.
pub(super) type Ends = (TypeId, NodeId, NodeId);

/// What an element has.
pub(super) enum Content {
    /// Its present properties.
    Plain(Properties),
    /// Its periods.
    Timed(Vec<Holding>),
}

impl Content {
    /// The properties of each period.
    pub fn states_mut(&mut self) -> Vec<&mut Properties> {
        match self {
            Self::Plain(properties) => vec![properties],
            Self::Timed(holdings) => holdings.iter_mut().map(|it| &mut it.properties).collect(),
        }
    }

    /// Each of its keys, as a move to the same key.
    pub fn kept_keys(&mut self) -> Vec<[KeyId; 2]> {
        let properties = self.states_mut().into_iter().flatten();
        properties.map(|(key, _)| [*key; 2]).collect()
    }

    /// The first period, and the properties in it.
    fn first(&self) -> Option<(Option<Period>, Properties)> {
        match self {
            Self::Plain(properties) => Some((None, properties.clone())),
            Self::Timed(holdings) => holdings
                .first()
                .map(|it| (Some(it.period), it.properties.clone())),
        }
    }
}

pub(super) struct Editor<'r>(pub &'r mut dyn Runner);

impl Editor<'_> {
    pub fn transaction(&self) -> Result<&Transaction, QueryError> {
        Ok(self.0.writer()?.0)
    }

    /// The graph with all writes so far, also those for earlier rows of the same call.
    pub fn read(&self) -> Result<GraphRead, QueryError> {
        Ok(self.transaction()?.read())
    }

    /// Whether a period was ever stated for an element.
    pub fn is_timed(&self, element: ElementId) -> Result<bool, QueryError> {
        let transaction = self.transaction()?;
        Ok(transaction.has_stated_times()
            && (transaction.has_timeline(element)?
                || transaction.read().has_times_since(element, Version(0))?))
    }

    fn holdings(&self, element: ElementId) -> Result<Vec<Holding>, QueryError> {
        let read = self.read()?;
        let own = read.own_holdings(element, Period::ALWAYS)?;
        Ok(own.map_or_else(|| read.holdings(element, Period::ALWAYS), Ok)?)
    }

    fn properties(&self, element: ElementId) -> Result<Option<Properties>, QueryError> {
        let read = self.read()?;
        Ok(match element {
            ElementId::Node(id) => read.node(id)?.map(|it| it.properties()).transpose()?,
            ElementId::Relationship(id) => read
                .relationship(id)?
                .map(|it| it.properties())
                .transpose()?,
        })
    }

    /// What an element has, with its periods if it has some or `with_periods` asks for them. None if it holds at no such time.
    pub fn content(
        &self,
        element: ElementId,
        with_periods: bool,
    ) -> Result<Option<Content>, QueryError> {
        Ok(match with_periods || self.is_timed(element)? {
            true => Some(self.holdings(element)?)
                .filter(|it| !it.is_empty())
                .map(Content::Timed),
            false => self.properties(element)?.map(Content::Plain),
        })
    }

    pub fn ends(&self, id: RelationshipId) -> Result<Ends, QueryError> {
        Ok(self
            .transaction()?
            .ends_at_any_time(id)?
            .ok_or(GraphError::NoSuchElement(id.into()))?)
    }

    pub fn labels(&self, node: NodeId) -> Result<Vec<LabelId>, QueryError> {
        Ok(match self.read()?.labels_of(node)? {
            Some(labels) => labels,
            None => self
                .holdings(node.into())?
                .pop()
                .map(|it| it.labels)
                .unwrap_or_default(),
        })
    }

    /// The relationships of a node that exist now or have stated periods. `with_periods` adds those that have ended.
    pub fn relationships(
        &self,
        node: NodeId,
        with_periods: bool,
    ) -> Result<BTreeSet<RelationshipId>, QueryError> {
        let (transaction, read, mut all) = (self.transaction()?, self.read()?, BTreeSet::new());
        read.expand(node, None, &[], |_, id, _| _ = all.insert(id))?;
        if transaction.has_stated_times() || with_periods {
            for id in transaction.relationships_within(node, Some(Period::ALWAYS))? {
                all.extend((with_periods || self.is_timed(id.into())?).then_some(id));
            }
        }
        Ok(all)
    }

    /// Gives an element other content.
    pub fn put(&mut self, element: ElementId, content: Content) -> Result<(), QueryError> {
        let count = content
            .first()
            .map_or(0, |(_, properties)| properties.len());
        let (transaction, writing) = self.0.writer()?;
        match content {
            Content::Plain(properties) => {
                transaction.replace_properties(writing, element, properties)?
            }
            Content::Timed(holdings) => transaction.hold(writing, element, &holdings)?,
        }
        self.0
            .count(&|counters| counters.properties_set += count as u64)
    }

    /// Creates an element with some content, unless that has no period.
    fn create<T: Copy + Into<ElementId>>(
        &mut self,
        content: Content,
        create: impl FnOnce(&Transaction, Writing, Properties) -> Result<T, GraphError>,
    ) -> Result<T, QueryError> {
        let (valid, properties) = content.first().unwrap_or_default();
        let ((transaction, writing), count) = (self.0.writer()?, properties.len());
        let created = create(
            transaction,
            Writing {
                valid,
                ..writing.clone()
            },
            properties,
        )?;
        if let Content::Timed(holdings) = content {
            transaction.hold(writing, created.into(), &holdings)?;
        }
        self.0.count(&|counters| {
            counters.properties_set += count as u64;
            match created.into() {
                ElementId::Node(_) => counters.nodes_created += 1,
                ElementId::Relationship(_) => counters.relationships_created += 1,
            }
        })?;
        Ok(created)
    }

    pub fn create_node(
        &mut self,
        labels: &[LabelId],
        content: Content,
    ) -> Result<NodeId, QueryError> {
        self.0
            .count(&|counters| counters.labels_added += labels.len() as u64)?;
        self.create(content, |transaction, writing, properties| {
            transaction.create_node(writing, labels, properties)
        })
    }

    pub fn create_relationship(
        &mut self,
        (type_id, start, end): Ends,
        content: Content,
    ) -> Result<RelationshipId, QueryError> {
        self.create(content, |transaction, writing, properties| {
            transaction.create_relationship(writing, type_id, start, end, properties)
        })
    }

    pub fn relabel(
        &mut self,
        node: NodeId,
        added: &[LabelId],
        removed: &[LabelId],
    ) -> Result<(), QueryError> {
        let own = self.labels(node)?;
        let added = Vec::from_iter(BTreeSet::from_iter(
            added.iter().copied().filter(|label| !own.contains(label)),
        ));
        let (transaction, writing) = self.0.writer()?;
        if !added.is_empty() {
            transaction.add_labels(writing.clone(), node, &added)?;
        }
        if !removed.is_empty() {
            transaction.remove_labels(writing, node, removed)?;
        }
        self.0.count(&|counters| {
            counters.labels_added += added.len() as u64;
            counters.labels_removed += removed.len() as u64;
        })
    }

    /// Deletes an element whose content has gone elsewhere.
    pub fn discard(&mut self, element: ElementId, with_periods: bool) -> Result<(), QueryError> {
        self.transaction()?.check_wholly_shown(element)?;
        match with_periods || self.is_timed(element)? {
            true => self.0.hold(element, &[]),
            false => self.0.delete(element),
        }
    }

    /// The labels or the type of an element.
    pub fn targets(&self, element: ElementId) -> Result<Vec<Target>, QueryError> {
        Ok(match element {
            ElementId::Node(id) => self.labels(id)?.into_iter().map(Target::Label).collect(),
            ElementId::Relationship(id) => vec![Target::Type(self.ends(id)?.0)],
        })
    }

    /// Refuses to move values of an element that are personal to properties that are not, where no erasure could reach them. Each
    /// move is a pair of the old key and the new one, and `targets` are the labels or the type that the values get.
    pub fn check_stays_personal(
        &self,
        element: ElementId,
        moves: impl IntoIterator<Item = [KeyId; 2]>,
        targets: &[Target],
    ) -> Result<(), QueryError> {
        let catalog = self.read()?.catalog();
        let rules = catalog.rules();
        let is_declared = |targets: &[Target], key| {
            rules.iter().any(|rule| {
                rule.kind == RuleKind::Personal
                    && rule.keys.contains(&key)
                    && rule.targets.iter().any(|target| targets.contains(target))
            })
        };
        let (own, sealed) = (
            self.targets(element)?,
            self.transaction()?.sealed_keys(element)?,
        );
        let is_exposed = |&[old, new]: &[KeyId; 2]| {
            (sealed.contains(&old) || is_declared(&own, old)) && !is_declared(targets, new)
        };
        let Some([key, _]) = moves.into_iter().find(is_exposed) else {
            return Ok(());
        };
        let name = catalog.key_name(key).unwrap_or_default();
        let message = format!(
            "`{name}` is personal, and would be stored plain afterwards; declare its new name, label or type personal first"
        );
        Err(RuntimeError::argument(message).into())
    }

    /// Checks that all personal values of an element stay personal under other labels or another type.
    pub fn check_all_stay_personal(
        &self,
        element: ElementId,
        targets: &[Target],
    ) -> Result<(), QueryError> {
        let content = self.content(element, false)?;
        let moves = content
            .into_iter()
            .flat_map(|mut content| content.kept_keys());
        self.check_stays_personal(element, moves, targets)
    }

    /// Replaces a relationship with a copy that has other ends or another type. None if the relationship is gone.
    pub fn replace(
        &mut self,
        id: RelationshipId,
        ends: Ends,
        with_periods: bool,
    ) -> Result<Option<RelationshipId>, QueryError> {
        let Some(mut content) = self.content(id.into(), with_periods)? else {
            return Ok(None);
        };
        self.check_stays_personal(id.into(), content.kept_keys(), &[Target::Type(ends.0)])?;
        self.discard(id.into(), with_periods)?;
        self.create_relationship(ends, content).map(Some)
    }

    /// Gives the first of some elements the properties of all, in each period in which any of them holds.
    pub fn merge_properties(
        &mut self,
        all: &[ElementId],
        config: &Map,
        with_periods: bool,
    ) -> Result<(), QueryError> {
        let (names, is_relationship) = (
            self.read()?.catalog(),
            matches!(all[0], ElementId::Relationship(_)),
        );
        // Merged nodes get all labels, and merged relationships the type of the first.
        let mut targets = self.targets(all[0])?;
        for node in all[1..].iter().filter(|_| !is_relationship) {
            targets.extend(self.targets(*node)?);
        }
        for other in &all[1..] {
            self.check_all_stay_personal(*other, &targets)?;
        }
        let merge =
            |states: &mut dyn Iterator<Item = &Properties>| -> Result<Properties, QueryError> {
                let mut sum = BTreeMap::<KeyId, Value>::new();
                for (key, next) in states.flatten() {
                    let value = match sum.get(key) {
                        Some(own) => merged(
                            config,
                            is_relationship,
                            &names.key_name(*key).unwrap_or_default(),
                            [own, next],
                        )?,
                        None => next.clone(),
                    };
                    sum.insert(*key, value);
                }
                Ok(sum.into_iter().collect())
            };
        if !with_periods {
            let states = all
                .iter()
                .map(|element| self.properties(*element))
                .collect::<Result<Vec<_>, _>>()?;
            return self.put(all[0], Content::Plain(merge(&mut states.iter().flatten())?));
        }
        let timelines = all
            .iter()
            .map(|element| self.holdings(*element))
            .collect::<Result<Vec<_>, _>>()?;
        let bounds = timelines
            .iter()
            .flatten()
            .flat_map(|it| [Some(it.period.from), it.period.to])
            .flatten();
        let (bounds, mut holdings) = (Vec::from_iter(BTreeSet::from_iter(bounds)), Vec::new());
        for (at, &from) in bounds.iter().enumerate() {
            let holding_then = timelines.iter().filter_map(|timeline| {
                let begun = &timeline[..timeline.partition_point(|it| it.period.from <= from)];
                begun
                    .last()
                    .filter(|it| it.period.contains(from))
                    .map(|it| &it.properties)
            });
            let mut states = holding_then.peekable();
            if states.peek().is_some() {
                holdings.push(Holding {
                    period: Period {
                        from,
                        to: bounds.get(at + 1).copied(),
                    },
                    labels: Vec::new(),
                    properties: merge(&mut states)?,
                });
            }
        }
        self.put(all[0], Content::Timed(holdings))
    }

    /// Whether a period was ever stated for one of some elements.
    pub fn is_any_timed(
        &self,
        elements: impl IntoIterator<Item = ElementId>,
    ) -> Result<bool, QueryError> {
        elements
            .into_iter()
            .try_fold(false, |any, element| Ok(any || self.is_timed(element)?))
    }

    /// Merges relationships into the first of them.
    pub fn merge_relationships(
        &mut self,
        all: &[ElementId],
        config: &Map,
    ) -> Result<(), QueryError> {
        let with_periods = self.is_any_timed(all.iter().copied())?;
        self.merge_properties(all, config, with_periods)?;
        all[1..]
            .iter()
            .try_for_each(|other| self.discard(*other, with_periods))
    }
}
