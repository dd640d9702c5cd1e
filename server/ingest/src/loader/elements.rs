//! What a change does with its nodes and relationships.

use std::sync::Arc;

use retrograph_graph::ids::{NodeId, RelationshipId};
use retrograph_graph::value::Value;

use super::Loader;
use crate::change::{Change, ExternalId, Mode, Properties};
use crate::source::Item;
use crate::writer::{Batch, BatchError, Writer};

/// How a relationship is found and what it becomes.
struct Link<'c> {
    key: Option<&'c ExternalId>,
    type_name: &'c Arc<str>,
    ends: [&'c ExternalId; 2],
    properties: &'c Properties,
    mode: Mode,
}

impl Loader<'_> {
    /// Makes a change, with what is stated of it.
    pub(super) fn change_as(
        &mut self,
        batch: &mut Batch<'_>,
        item: &Item,
    ) -> Result<(), BatchError> {
        batch.writing = item.stated.writing().map_err(BatchError::Rejected)?;
        let mark = match &batch.writer {
            Writer::Transaction(transaction) if batch.writing.valid.is_some() => transaction.mark(),
            _ => return self.change(batch, &item.change),
        };
        let before = self.report;
        self.change(batch, &item.change)?;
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

    fn change(&mut self, batch: &mut Batch<'_>, change: &Change) -> Result<(), BatchError> {
        match change {
            Change::Node {
                key,
                more_keys,
                labels,
                properties,
                mode,
            } => {
                let keys: Vec<&ExternalId> = key.iter().chain(more_keys.iter()).collect();
                self.change_node(batch, &keys, labels, properties, *mode)
            }
            Change::Relationship {
                key,
                type_name,
                start,
                end,
                properties,
                mode,
            } => {
                let link = Link {
                    key: key.as_ref(),
                    type_name,
                    ends: [start, end],
                    properties,
                    mode: *mode,
                };
                self.change_relationship(batch, link)
            }
            // Those have commits of their own; while a job resumes they stand already.
            Change::Schema { .. } => Ok(()),
        }
    }

    fn change_node(
        &mut self,
        batch: &mut Batch<'_>,
        keys: &[&ExternalId],
        labels: &[Arc<str>],
        properties: &Properties,
        mode: Mode,
    ) -> Result<(), BatchError> {
        let known = keys.iter().find_map(|key| Some((*key, self.ids.get(key)?)));
        match (mode, known) {
            (Mode::Create, Some((key, _))) => {
                Err(BatchError::Rejected(format!("node {key} exists already")))
            }
            (Mode::Create | Mode::Merge, None) => {
                let node = batch.create_node(labels, properties)?;
                self.report.nodes_created += 1;
                for key in keys {
                    self.ids.insert(key, node);
                }
                Ok(())
            }
            (Mode::Merge | Mode::Update, Some((_, node))) => {
                self.report.updated += 1;
                batch.update_node(node, labels, properties)
            }
            (Mode::Replace, Some((_, node))) => {
                self.report.updated += 1;
                batch.replace_node(node, labels, properties)
            }
            (Mode::Delete, Some((_, node))) => {
                self.report.deleted += 1;
                // What ends at a stated time is known before it.
                if batch.writing.valid.is_none() {
                    keys.iter().for_each(|key| self.ids.remove(key));
                }
                batch.delete_node(node)
            }
            (_, None) => Err(BatchError::Rejected(match keys.first() {
                Some(key) => format!("there is no node {key}"),
                None => "a node without an id".to_owned(),
            })),
        }
    }

    fn change_relationship(
        &mut self,
        batch: &mut Batch<'_>,
        link: Link<'_>,
    ) -> Result<(), BatchError> {
        let known = link
            .key
            .and_then(|key| self.relationships.get(key).copied());
        if let (Some(known), false) = (known, link.mode == Mode::Create) {
            if let (Mode::Delete, Some(key), None) = (link.mode, link.key, batch.writing.valid) {
                self.relationships.remove(key);
            }
            return self.change_found(batch, vec![known], link.properties, link.mode);
        }
        let may_wait = matches!(link.mode, Mode::Create | Mode::Merge);
        let [start, end] = link.ends;
        let start = self.end(batch, start, may_wait)?;
        let end = self.end(batch, end, may_wait)?;
        let found = match link.mode {
            Mode::Create => Vec::new(),
            _ => batch.relationships(link.type_name, start, end)?,
        };
        if may_wait && found.is_empty() {
            let is_named = link.key.is_some();
            let made = batch.create_relationship(
                link.type_name,
                [start, end],
                link.properties,
                is_named,
            )?;
            self.report.relationships_created += 1;
            if let (Some(key), Some(made)) = (link.key, made) {
                self.relationships.insert(key.clone(), made);
            }
            return Ok(());
        }
        if found.is_empty() && !batch.is_replay() {
            return Err(BatchError::Rejected(format!(
                "there is no relationship {} between these nodes",
                link.type_name
            )));
        }
        self.change_found(batch, found, link.properties, link.mode)
    }

    fn change_found(
        &mut self,
        batch: &mut Batch<'_>,
        found: Vec<RelationshipId>,
        properties: &Properties,
        mode: Mode,
    ) -> Result<(), BatchError> {
        let count = found.len() as u64;
        if mode == Mode::Delete {
            self.report.deleted += count;
        } else {
            self.report.updated += count;
        }
        found.into_iter().try_for_each(|found| match mode {
            Mode::Delete => batch.delete_relationship(found),
            Mode::Replace => batch.replace_relationship(found, properties),
            _ => batch.update_relationship(found, properties),
        })
    }

    /// The node of an end of a relationship.
    fn end(
        &mut self,
        batch: &mut Batch<'_>,
        key: &ExternalId,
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
        let id = Value::string(key.id.as_str());
        let node = batch.create_node(&[label], &vec![("id".into(), id)])?;
        self.report.nodes_created += 1;
        self.ids.insert(key, node);
        Ok(node)
    }

    /// The node of an id. One without an id space may be of any that the graph's own nodes have.
    fn find(&self, key: &ExternalId) -> Result<Option<NodeId>, BatchError> {
        if let Some(node) = self.ids.get(key) {
            return Ok(Some(node));
        }
        if !key.space.is_empty() {
            return Ok(None);
        }
        let spaces = self.options.existing.iter().map(|of| &of.space);
        let found = spaces.filter_map(|space| {
            self.ids.get(&ExternalId {
                space: space.clone(),
                id: key.id.clone(),
            })
        });
        let mut found: Vec<NodeId> = found.collect();
        found.sort_unstable();
        found.dedup();
        match found[..] {
            [] => Ok(None),
            [node] => Ok(Some(node)),
            _ => Err(BatchError::Rejected(format!(
                "{key} is the id of several nodes; say which by a space, as in :START_ID(Person)"
            ))),
        }
    }

    /// Why a relationship lacks an end, and what may help.
    fn dangling(&self, key: &ExternalId) -> String {
        let plain = format!("dangling relationship: there is no node {key}");
        let other = ExternalId {
            space: key.space.clone(),
            id: key.id.trim().trim_end_matches(".0").into(),
        };
        if other != *key && matches!(self.find(&other), Ok(Some(_))) {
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
                "{plain}, as no row of nodes has an id; name the column that holds it, such as `id:ID`"
            );
        }
        let (space, label) = match key.space.is_empty() {
            true => (String::new(), "LABEL"),
            false => (format!("{}=", key.space), &*key.space),
        };
        format!(
            "{plain}; if it is in the graph already, say by which property: --existing {space}{label}.KEY"
        )
    }
}
