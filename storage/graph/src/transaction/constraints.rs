//! What must hold whatever the isolation: nodes to be deleted have no relationships, and what the
//! [rules](super::rules) say.
//!
//! A constraint is checked twice. At the end of each statement against the view and the own writes,
//! which gives an exact error; and by certification against what others commit meanwhile, for which
//! the ranges that were looked at are noted.

use std::cell::LazyCell;
use std::sync::Arc;

use super::holders::Holders;
use super::{Changed, Result, Transaction};
use crate::ElementSet;
use crate::error::GraphError;
use crate::ids::{ElementId, IndexId, KeyId, LabelId, NodeId};
use crate::read::RawRead;
use crate::schema::index::{IndexSort, RuleKind, Target};

/// So many unchecked elements are looked at under one lock. If they are staged, their blocks are still at hand for the check.
const CHOSEN_TOGETHER: usize = 1_024;

impl Transaction {
    /// Checks what must hold at the end of the transaction: deleted nodes have no relationships left,
    /// unique values are unique, indexed values are short enough, demanded properties are there.
    pub fn check_statement(&self) -> Result<()> {
        self.check(true)
    }

    /// Checks what must hold at the end of each statement of a transaction that goes on: later ones may still
    /// delete the relationships of a deleted node and set the properties that a constraint demands.
    pub fn check_so_far(&self) -> Result<()> {
        self.check(false)
    }

    fn check(&self, is_end: bool) -> Result<()> {
        if !self.state.has_writes() {
            return Ok(());
        }
        let checked = self.check_elements(is_end);
        // What could not be read from disk has looked as if it had not been written, whatever came of that.
        self.state.overlay.read_as_is().check_staged().and(checked)
    }

    fn check_elements(&self, is_end: bool) -> Result<()> {
        self.check_new_states()?;
        let mut unfinished = ElementSet::default();
        // What another statement can mend counts at the end only.
        let mut settle = |element: ElementId, checked: Result<()>| match checked {
            Err(GraphError::NodeStillConnected { .. } | GraphError::PropertyMissing { .. })
                if !is_end =>
            {
                unfinished.insert(element);
                Ok(())
            }
            Err(error) => Err(self.concealed(element, error)?),
            Ok(()) => Ok(()),
        };
        let (read, has_times) = (LazyCell::new(|| self.raw_read()), self.has_stated_times());
        let mut holders = Holders::default();
        for element in self.to_be_checked(is_end, has_times) {
            let (state, before, is_once, changed) = {
                let overlay = self.state.overlay.read();
                match overlay.written(element) {
                    Some(written) => (
                        overlay
                            .unchecked_state(element, &written)
                            .or_else(|| written.latest().cloned()),
                        written.before().map(|(_, state)| Arc::clone(state)),
                        written.is_written_once(),
                        written.changed,
                    ),
                    None => continue,
                }
            };
            if let Some(state) = &state {
                settle(
                    element,
                    self.check_rules(
                        element,
                        before.as_deref(),
                        state,
                        (is_once, changed),
                        &mut holders,
                    ),
                )?;
            }
            if has_times {
                settle(element, self.check_times(element, changed))?;
            }
            let ElementId::Node(id) = element else {
                continue;
            };
            if state.is_none() {
                settle(
                    element,
                    self.check_disconnected(&read, id, before.is_none()),
                )?;
            }
        }
        let mut overlay = self.state.overlay.write_as_is();
        overlay.unfinished.add(&unfinished);
        overlay.all_checked();
        Ok(())
    }

    /// The elements that are unchecked, without those of which nothing is demanded: they exist, have no rules, and hold when they did.
    fn to_be_checked(&self, is_end: bool, has_times: bool) -> impl Iterator<Item = ElementId> {
        let overlay = match has_times {
            true => self.state.overlay.read(),
            false => self.state.overlay.read_as_is(),
        };
        let mut unchecked = overlay.unchecked(is_end, !has_times).peekable();
        let some = move || {
            unchecked.peek()?;
            let catalog = self.state.replica.catalog.load();
            let overlay = self.state.overlay.read_as_is();
            let is_due = |element: &ElementId| {
                overlay.written(*element).is_some_and(|written| {
                    (has_times && written.changed.meets(Changed::EXISTENCE))
                        || written.is_demanding(*element, &catalog)
                })
            };
            Some(Vec::from_iter(
                unchecked.by_ref().take(CHOSEN_TOGETHER).filter(is_due),
            ))
        };
        std::iter::from_fn(some).flatten()
    }

    fn check_disconnected(&self, read: &RawRead, id: NodeId, is_new: bool) -> Result<()> {
        if !is_new {
            self.state.footprint.lock().adjacency(id);
        }
        let mut left = None;
        read.expand(id, None, &[], |_, relationship, _| {
            left.get_or_insert(relationship);
        })?;
        match left {
            Some(relationship) => Err(GraphError::NodeStillConnected {
                node: id,
                relationship,
            }),
            None => Ok(()),
        }
    }

    /// Creates an index on a property of the nodes of a label. It is built after the commit, in
    /// steps (see [`crate::schema::index_build`]).
    ///
    /// # Errors
    /// As [`Transaction::create_rule`].
    pub fn create_index(&self, name: &str, label: LabelId, key: KeyId) -> Result<IndexId> {
        let kind = RuleKind::Index(IndexSort::Range);
        self.create_rule(name, vec![Target::Label(label)], vec![key], kind)
    }

    /// Makes a property unique among the nodes of a label.
    ///
    /// # Errors
    /// As [`Transaction::create_rule`].
    pub fn create_unique_constraint(
        &self,
        name: &str,
        label: LabelId,
        key: KeyId,
    ) -> Result<IndexId> {
        let targets = vec![Target::Label(label)];
        self.create_rule(name, targets, vec![key], RuleKind::Unique)
    }
}
