//! What a change does with its nodes and relationships.

use std::iter::once;
use std::sync::Arc;

use retrograph_graph::Period;
use retrograph_graph::ids::{NodeId, RelationshipId};
use retrograph_graph::value::Value;

use super::Loader;
use crate::change::{IdRef, Mode};
use crate::events::{ItemRef, Kind};
use crate::writer::{Batch, BatchError, Writer};

fn has_period(item: ItemRef<'_>) -> bool {
    item.stated()
        .is_some_and(|stated| stated.valid_from.is_some())
}

impl Loader<'_> {
    /// Makes a change, with what is stated of it.
    pub(super) fn change_as(
        &mut self,
        batch: &mut Batch<'_>,
        item: ItemRef<'_>,
    ) -> Result<(), BatchError> {
        let Some(stated) = item.stated() else {
            return self.change(batch, item);
        };
        let mut writing = stated.writing().map_err(BatchError::Rejected)?;
        // What holds from its own commit on needs no stated time.
        writing
            .valid
            .take_if(|valid| batch.present.map(Period::since) == Some(*valid));
        if let Some(period) = writing.valid {
            self.graph.check_period(period)?;
        }
        let usual = std::mem::replace(&mut batch.writing, writing);
        let changed = self.change_stated(batch, item);
        batch.writing = usual;
        changed
    }

    fn change_stated(
        &mut self,
        batch: &mut Batch<'_>,
        item: ItemRef<'_>,
    ) -> Result<(), BatchError> {
        let mark = match &batch.writer {
            Writer::Transaction(transaction) if batch.writing.valid.is_some() => transaction.mark(),
            _ => return self.change(batch, item),
        };
        let before = self.report;
        self.change(batch, item)?;
        // Whether times fit each other is found out behind the write, and else only for the batch as a whole.
        if let Writer::Transaction(transaction) = &batch.writer
            && let Err(error) = transaction.check_so_far()
        {
            transaction.rollback_to(mark);
            self.report = before;
            return Err(error.into());
        }
        Ok(())
    }

    fn change(&mut self, batch: &mut Batch<'_>, item: ItemRef<'_>) -> Result<(), BatchError> {
        match item.kind() {
            Kind::Node => self.change_node(batch, item),
            Kind::Relationship(type_name) => self.change_relationship(batch, type_name, item),
            // Those have commits of their own; while a job resumes they stand already.
            Kind::Schema(_) => Ok(()),
        }
    }

    /// A label of a node that nodes had before the job, unless the ids of those were loaded. A merge could duplicate one of them.
    fn unsearched_label(&mut self, item: ItemRef<'_>) -> Result<Option<String>, BatchError> {
        let (existing, catalog) = (&self.options.existing, self.graph.read_latest().catalog());
        if self.before < self.graph.horizon()
            || item
                .labels()
                .any(|label| existing.iter().any(|space| space.label == *label))
        {
            return Ok(None);
        }
        for (name, label) in item
            .labels()
            .filter_map(|name| Some((name, catalog.label(name)?)))
        {
            let had_nodes = match self.had_nodes.get(&label) {
                Some(known) => *known,
                None => self.graph.read_at(self.before)?.count_nodes(Some(label))? > 0,
            };
            self.had_nodes.insert(label, had_nodes);
            if had_nodes {
                return Ok(Some(name.to_string()));
            }
        }
        Ok(None)
    }

    fn change_node(&mut self, batch: &mut Batch<'_>, item: ItemRef<'_>) -> Result<(), BatchError> {
        let found = self.node_to_change(item)?;
        if item.mode() != Mode::Delete && self.skips_erased(batch, found.map(Into::into)) {
            return Ok(());
        }
        match (item.mode(), found) {
            (Mode::Merge, None) if let Some(label) = self.unsearched_label(item)? => {
                Err(BatchError::Rejected(format!(
                    "the graph had {label} nodes before this job, and their ids are not known; say which property has them, as in --existing {label}.id"
                )))
            }
            (Mode::Create, _) | (Mode::Merge | Mode::Put, None) => {
                let Some(node) = self.create_unless_erased(batch, item)? else {
                    return Ok(());
                };
                self.report.nodes_created += 1;
                for key in item.ids() {
                    self.ids.insert(key, node);
                }
                Ok(())
            }
            (Mode::Merge | Mode::Update, Some(node)) => {
                self.report.updated += 1;
                batch.update_node(node, item)
            }
            (Mode::Put, Some(node)) => {
                self.report.updated += 1;
                batch.put(node.into(), item)
            }
            (Mode::Replace, Some(node)) => {
                self.report.updated += 1;
                batch.replace_node(node, item)
            }
            (Mode::Delete, Some(node)) => {
                self.report.deleted += 1;
                // What ends at a stated time is known before it.
                if !has_period(item) {
                    for key in item.ids() {
                        self.ids.remove(key, node, &self.options.existing);
                    }
                }
                batch.delete_node(node)
            }
            (_, None) if self.skips_missing(item.ids()) => Ok(()),
            (_, None) => Err(BatchError::Rejected(match item.ids().next() {
                Some(key) => format!("there is no node {key}"),
                None => "a node without an id".to_owned(),
            })),
        }
    }

    /// The node that an item is about, if there is one. An item that makes a node is rejected if there is.
    #[inline]
    fn node_to_change(&self, item: ItemRef<'_>) -> Result<Option<NodeId>, BatchError> {
        for key in item.ids() {
            if item.mode() == Mode::Create {
                if self.ids.is_taken(key) {
                    return Err(BatchError::Rejected(format!("node {key} exists already")));
                }
            } else if let Some(node) = self.find(key)? {
                self.check_merged(item, key, node)?;
                return Ok(Some(node));
            }
        }
        Ok(None)
    }

    /// With `--existing Person.id`, a `merge` of the Company 7 without a space must not change the Person 7.
    fn check_merged(
        &self,
        item: ItemRef<'_>,
        key: IdRef<'_>,
        node: NodeId,
    ) -> Result<(), BatchError> {
        if item.mode() != Mode::Merge || self.ids.get(key).is_some() || item.labels().len() == 0 {
            return Ok(());
        }
        let mut spaces = self.options.existing.iter();
        match spaces.find(|of| {
            self.ids.get(IdRef {
                space: &of.space,
                ..key
            }) == Some(node)
        }) {
            Some(of) if !item.labels().any(|label| *label == of.label) => {
                Err(BatchError::Rejected(format!(
                    "{key} is also the id of a {} of --existing; say which is meant by \"space\"",
                    of.label
                )))
            }
            _ => Ok(()),
        }
    }

    fn change_relationship(
        &mut self,
        batch: &mut Batch<'_>,
        type_name: &Arc<str>,
        item: ItemRef<'_>,
    ) -> Result<(), BatchError> {
        let (key, mode) = (item.key(), item.mode());
        if let Some(key) = key.filter(|_| mode != Mode::Create).map(IdRef::to_id)
            && let Some(&known) = self.relationships.get(&key)
        {
            if mode == Mode::Delete && !has_period(item) {
                self.relationships.remove(&key);
            }
            return self.change_found(batch, vec![known], item);
        }
        let may_wait = matches!(mode, Mode::Create | Mode::Merge | Mode::Put);
        let [start, end] = item.ends();
        if self.skips_missing([start, end]) {
            return Ok(());
        }
        let start = self.end(batch, start, may_wait)?;
        let end = self.end(batch, end, may_wait)?;
        if !matches!(mode, Mode::Create | Mode::Put) {
            let found = batch.relationships(type_name, start, end)?;
            if !found.is_empty() || (!may_wait && batch.is_replay()) {
                return self.change_found(batch, found, item);
            }
        }
        if !may_wait {
            return Err(BatchError::Rejected(format!(
                "there is no relationship {type_name} between these nodes"
            )));
        }
        if self.skips_erased(batch, [start, end].map(Into::into)) {
            if key.is_some() {
                batch.relationships.push(None);
            }
            return Ok(());
        }
        let made = batch.create_relationship(type_name, [start, end], item, key.is_some())?;
        self.report.relationships_created += 1;
        if let (Some(key), Some(made)) = (key, made) {
            self.relationships.insert(key.to_id(), made);
        }
        Ok(())
    }

    fn change_found(
        &mut self,
        batch: &mut Batch<'_>,
        found: Vec<RelationshipId>,
        item: ItemRef<'_>,
    ) -> Result<(), BatchError> {
        let (count, mode) = (found.len() as u64, item.mode());
        if mode == Mode::Delete {
            self.report.deleted += count;
        } else if self.skips_erased(batch, found.iter().map(|it| (*it).into())) {
            return Ok(());
        } else {
            self.report.updated += count;
        }
        found.into_iter().try_for_each(|found| match mode {
            Mode::Delete => batch.delete_relationship(found),
            Mode::Replace => batch.replace_relationship(found, item),
            Mode::Put => batch.put(found.into(), item),
            _ => batch.update_relationship(found, item),
        })
    }

    /// The node of an end of a relationship.
    #[inline]
    fn end(
        &mut self,
        batch: &mut Batch<'_>,
        key: IdRef<'_>,
        may_wait: bool,
    ) -> Result<NodeId, BatchError> {
        match self.ids.get(key) {
            Some(node) => Ok(node),
            None => self.other_end(batch, key, may_wait),
        }
    }

    /// The same where its id is not known in its own space.
    #[cold]
    fn other_end(
        &mut self,
        batch: &mut Batch<'_>,
        key: IdRef<'_>,
        may_wait: bool,
    ) -> Result<NodeId, BatchError> {
        if let Some(node) = self.find(key)? {
            return Ok(node);
        }
        if self.defers && may_wait {
            return Err(BatchError::Late);
        }
        let label = match &self.options.create_ends {
            Some(label) if !label.is_empty() => label.clone(),
            Some(_) if !key.space.is_empty() => key.space.clone(),
            Some(_) => "Node".into(),
            None => return Err(BatchError::Rejected(self.dangling(key))),
        };
        let (name, id) = ("id".into(), Value::string(key.written()));
        let node = batch.create_node(once(&label), once((&name, &id)))?;
        self.report.nodes_created += 1;
        self.ids.insert(key, node);
        Ok(node)
    }

    fn find(&self, key: IdRef<'_>) -> Result<Option<NodeId>, BatchError> {
        self.ids.find(key, &self.options.existing)
    }

    /// Why a relationship lacks an end, and what may help.
    fn dangling(&self, key: IdRef<'_>) -> String {
        let plain = format!("dangling relationship: there is no node {key}");
        let id = key.exact().trim().trim_end_matches(".0");
        let other = IdRef { id, ..key };
        if id != key.exact() && matches!(self.find(other), Ok(Some(_))) {
            return format!("{plain}, but there is {other}");
        }
        let found = self.options.existing.iter().zip(&self.existing_found);
        let found: Vec<String> = found
            .map(|(of, count)| format!("{count} nodes {} by {}", of.label, of.key))
            .collect();
        if !found.is_empty() {
            return format!("{plain}; --existing found {}", found.join(", "));
        }
        if self.ids.is_empty() && self.report.nodes_created > 0 {
            return format!(
                "{plain}, as no row of nodes has an id; name the column that holds it, such as `id:ID`, in the header or \
                 with --column id:ID"
            );
        }
        let (space, label) = match key.space.is_empty() {
            true => (String::new(), "LABEL"),
            false => (format!("{}=", key.space), &**key.space),
        };
        format!(
            "{plain}; if it is in the graph already, say by which property: --existing {space}{label}.KEY"
        )
    }
}
