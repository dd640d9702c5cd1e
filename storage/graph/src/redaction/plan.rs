//! Turns an order into the redactions of one graph, and puts them into its log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_ledger::Builder;

use super::marker::{is_marker, redacted};
use super::order::{Order, Recorded, Subject};
use super::record::{ErasedOpenings, Redaction, Replacement, Span};
use super::salts::{timeline_salt, value_hash};
use super::suppression::suppression;
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::ids::{ElementId, KeyId, Version};
use crate::log::commit::CommitInfo;
use crate::log::entry::{ENTRY_BYTES_MAX, Entry, PARTS_BYTES_MAX};
use crate::log::leadership::Leader;
use crate::log::replica::Replica;
use crate::log::sequencer::{Body, Proposal};
use crate::personal::Cipher;
use crate::schema::catalog::Catalog;
use crate::schema::index::{RuleKind, Target};
use crate::store::encoding::record::ElementState;
use crate::store::key_list::KeyList;
use crate::store::kv::Family;
use crate::store::rows::meta::{REDACTION_FORMAT, TokenKind, examined_key};
use crate::transaction::footprint::{Footprint, ReadRanges, WriteKeys, fact};
use crate::valid_time::timeline::TIMELINE_KEY;

/// A redaction takes no further element once it has so many replacements and spans.
const ITEMS_PER_REDACTION: usize = 32_768;

/// How often a redaction is planned again because a commit has changed one of its elements.
const ATTEMPTS_MAX: usize = 64;

/// The property that identifies a node which has no uniqueness constraint.
const USUAL_IDENTIFIER: &str = "id";

/// One redaction that is being planned.
struct Plan<'p> {
    graph: &'p Graph,
    replica: &'p Replica,
    catalog: Arc<Catalog>,
    order: &'p Order,
    /// The new salts of timelines derive from it. It is in the log only.
    secret: [u8; 32],
    redaction: Redaction,
}

/// The view of a plan. The leadership keeps the keys of later commits while it lasts.
struct View(Arc<Leader>, Version);

impl Drop for View {
    fn drop(&mut self) {
        self.0.leave(self.1);
    }
}

impl Plan<'_> {
    fn key(&self, name: &str) -> Option<KeyId> {
        let token = self.catalog.token(TokenKind::Key, name);
        token.map(|(id, _)| KeyId(id))
    }

    fn add(&mut self, subject: &Subject) -> Result<(), GraphError> {
        let (element, horizon) = (subject.element, self.redaction.horizon);
        let versions = self.replica.versions_of(element, horizon)?;
        let keys = subject.erased_keys(&self.catalog, &versions);
        for version in &versions {
            self.suppress(&version.state, &keys);
            if let Some(after) = redacted(&version.state, &keys, self.order.extent)? {
                self.count_rows(element, version, &after);
                if version.from > horizon {
                    self.replace(element, version, &after)?;
                }
            }
        }
        self.redaction.elements.insert(element, keys);
        Ok(())
    }

    /// Notes the hashes of the values that differ in the redacted state of a version.
    fn replace(
        &mut self,
        element: ElementId,
        version: &Recorded,
        after: &ElementState,
    ) -> Result<(), GraphError> {
        let salts = self.replica.salts(version.from)?;
        for ((key, old), (_, new)) in version.state.properties().iter().zip(after.properties()) {
            let is_timeline = *key == TIMELINE_KEY;
            if (is_timeline && old != new) || (is_marker(new) && !is_marker(old)) {
                let new_salt = || timeline_salt(&self.secret, version.from, element);
                let replacement = Replacement {
                    before: value_hash(&salts.of(element, *key)?, old),
                    after: is_timeline.then(|| value_hash(&new_salt(), new)),
                };
                let place = (version.from, element, *key);
                self.redaction.replacements.push((place, replacement));
            }
        }
        Ok(())
    }

    /// Notes the rows that a version loses in indexes.
    fn count_rows(&mut self, element: ElementId, version: &Recorded, after: &ElementState) {
        let mut counts = BTreeMap::new();
        for rule in self.catalog.rules_of(after) {
            let kept = rule.rows_of_state(element, after);
            let rows = rule.rows_of_state(element, &version.state);
            for row in rows.iter().filter(|row| kept.binary_search(row).is_err()) {
                for (statistic, by) in rule.counts_of_row(row) {
                    *counts.entry(statistic).or_default() += by;
                }
            }
        }
        let spans = counts.into_iter().map(|(statistic, count)| Span {
            statistic,
            from: version.from,
            to: version.to,
            count,
        });
        self.redaction.spans.extend(spans);
    }

    /// Puts the identifiers of a state on the suppression list. One that is erased is listed only if the order names it.
    fn suppress(&mut self, state: &ElementState, erased: &[KeyId]) {
        let known = self.replica.redactions.lists.read().suppressions.key;
        let cipher = Cipher {
            graph: self.graph,
            trace: None,
        };
        for &label in state.labels() {
            let keys = match &self.order.identifiers {
                Some(names) => Vec::from_iter(names.iter().filter_map(|name| self.key(name))),
                None => {
                    let rules = self.catalog.rules_about(Target::Label(label)).iter();
                    let unique = rules.filter(|rule| {
                        matches!(rule.kind, RuleKind::Unique | RuleKind::Key)
                            && rule.keys.len() == 1
                    });
                    let mut keys = Vec::from_iter(unique.map(|rule| rule.keys[0]));
                    keys.retain(|key| !erased.contains(key));
                    let usual = self.key(USUAL_IDENTIFIER).filter(|_| keys.is_empty());
                    keys.extend(usual.filter(|key| !erased.contains(key)));
                    keys
                }
            };
            for key in keys {
                let value = state.property(key).map(|it| cipher.open(key, it.clone()));
                if let Some(Ok(value)) = value
                    && !value.is_null()
                {
                    let hash_key = known.unwrap_or(self.redaction.nonce);
                    let listed = suppression(&hash_key, (label, key), &value);
                    self.redaction.suppressions.push(listed);
                }
            }
        }
    }
}

impl Graph {
    /// The subjects of an order that are elements of this graph and are not redacted yet; `None` if nothing is left to do.
    fn due_subjects<'o>(&self, order: &'o Order) -> Result<Option<Vec<&'o Subject>>, GraphError> {
        let replica = self.replica();
        let earlier = replica.redactions.of_erasure(&order.erasure);
        let is_of_family = self.identity().map(|it| it.family()) == Some(order.family);
        if !is_of_family || earlier.iter().any(|redaction| redaction.is_last) {
            return Ok(None);
        }
        let done = BTreeSet::from_iter(earlier.iter().flat_map(|it| it.elements.keys()));
        let mut due = Vec::new();
        for subject in &order.subjects {
            if !done.contains(&subject.element) && self.has_subject(subject)? {
                due.push(subject);
            }
        }
        // A fork from before the subject was created still has the key from which the subject's salts derive.
        let has_key = order.extent.removes_values() && replica.redactions.keyless_from().is_none();
        Ok((has_key || !due.is_empty()).then_some(due))
    }

    /// Whether an order has something to do in this graph.
    ///
    /// # Errors
    /// The store or a cold file cannot be read.
    pub fn is_due(&self, order: &Order) -> Result<bool, GraphError> {
        Ok(self.due_subjects(order)?.is_some())
    }

    /// Carries an order out, as far as that is not done. When this returns, no new view of this member shows the values.
    /// `quoting` are the receipts whose openings quote one of them. Transactions that began before have to run again.
    ///
    /// # Errors
    /// This member does not lead the graph, another member does not allow the format, or the store or the log fails.
    pub fn redact(
        &self,
        order: &Order,
        mut quoting: Vec<[u8; 16]>,
        info: &CommitInfo,
    ) -> Result<(), CommitError> {
        let mut attempts = 0;
        while let Some(due) = self.due_subjects(order)? {
            if self.replica().format() < REDACTION_FORMAT && !self.can_apply(REDACTION_FORMAT) {
                let reason = format!(
                    "a redaction needs storage format {REDACTION_FORMAT}, which a member does not allow yet"
                );
                return Err(CommitError::Refused { reason });
            }
            let horizon = self.horizon();
            match self.redact_some(order, &due, &quoting, info) {
                Ok(()) => quoting.clear(),
                Err(CommitError::Conflict { .. }) if attempts < ATTEMPTS_MAX => attempts += 1,
                // The salt of a commit may have gone with the horizon.
                Err(_) if self.horizon() > horizon => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Commits one redaction with the first of some subjects.
    fn redact_some(
        &self,
        order: &Order,
        due: &[&Subject],
        quoting: &[[u8; 16]],
        info: &CommitInfo,
    ) -> Result<(), CommitError> {
        let leader = self.leader()?;
        let view = View(Arc::clone(&leader), leader.enter());
        let replica = &*leader.replica;
        let mut plan = Plan {
            graph: self,
            replica,
            catalog: replica.catalog.load_full(),
            order,
            secret: rand::random(),
            redaction: Redaction {
                version: Version(0),
                erasure: Arc::clone(&order.erasure),
                extent: order.extent,
                quoting: quoting.to_vec(),
                is_last: true,
                suppresses: order.identifiers.as_ref().is_none_or(|it| !it.is_empty()),
                horizon: replica.horizon(),
                identity: leader.identity.without_key(),
                nonce: rand::random(),
                elements: BTreeMap::new(),
                replacements: Vec::new(),
                spans: Vec::new(),
                suppressions: Vec::new(),
            },
        };
        let mut footprint = Footprint::default();
        footprint.point(&fact::schema());
        for subject in due {
            let Redaction {
                replacements,
                spans,
                ..
            } = &plan.redaction;
            if replacements.len() + spans.len() >= ITEMS_PER_REDACTION {
                plan.redaction.is_last = false;
                break;
            }
            footprint.point(&fact::element(subject.element));
            plan.add(subject)?;
        }
        plan.redaction.suppressions.sort_unstable();
        plan.redaction.suppressions.dedup();
        let record = plan.redaction.encode();
        if record.len() > PARTS_BYTES_MAX {
            let limit = PARTS_BYTES_MAX;
            return Err(GraphError::TransactionTooLarge { limit }.into());
        }
        let proposal = Proposal {
            leader: Arc::clone(&leader),
            view: view.1,
            ahead: Vec::new(),
            info: info.clone(),
            footprint: Arc::new(ReadRanges::new(footprint)),
            keys: Arc::new(WriteKeys::new(KeyList::default())),
            body: Body::Redaction {
                secret: plan.secret,
                record,
                removes_values: order.extent.removes_values(),
            },
            salt: None,
            effect_count: 0,
            effects_root: Builder::new().root(),
        };
        leader.commit(self, proposal).map(drop)
    }

    /// The redactions after which the openings of receipts still have to be examined.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn unexamined_redactions(&self) -> Result<Vec<Arc<Redaction>>, GraphError> {
        let (replica, mut unexamined) = (self.replica(), Vec::new());
        for redaction in replica.redactions.all() {
            let key = examined_key(&redaction.erasure);
            if redaction.extent.removes_values()
                && !redaction.elements.is_empty()
                && replica.store.get(Family::Meta, &key)?.is_none()
            {
                unexamined.push(redaction);
            }
        }
        Ok(unexamined)
    }

    /// Replaces the openings of some receipts on all members.
    ///
    /// # Errors
    /// This member does not lead the graph, or the log cannot be written.
    pub fn erase_openings(&self, erased: ErasedOpenings) -> Result<(), CommitError> {
        let (leader, ErasedOpenings { finished, rests }) = (self.leader()?, erased);
        let (mut entry, mut bytes) = (ErasedOpenings::default(), 0);
        for (id, rest) in rests {
            if bytes > ENTRY_BYTES_MAX / 2 {
                let full = Entry::Openings(std::mem::take(&mut entry));
                leader.put_alone(self, &full, std::mem::take(&mut bytes))?;
            }
            bytes += id.len() + rest.len() + size_of::<u32>();
            entry.rests.push((id, rest));
        }
        entry.finished = finished;
        leader.put_alone(self, &Entry::Openings(entry), bytes)
    }
}
