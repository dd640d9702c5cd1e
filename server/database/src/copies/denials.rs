//! The policies that are in force, with the denials that copies inherit from their sources.
//!
//! Inherited denials are worked out from each version of `system`, and are not stored. So no way of changing policies can miss a
//! copy, and an earlier version tells what applied then.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use retrograph_graph::GraphRead;

use super::lineage::Lineage;
use crate::database::DatabaseError;
use crate::registry::RegistryError;
use crate::registry::policies::{self, StoredPolicy};

/// A denial that covers a copy because one of its sources has it.
#[derive(Clone, Debug)]
pub struct Inherited {
    /// The group of that source.
    pub source: u64,
    /// The denial as a policy of the copy.
    pub policy: StoredPolicy,
}

/// The policies of all graphs at one version of `system`.
#[derive(Clone, Debug, Default)]
pub struct Policies {
    /// Those that `system` stores, by name.
    pub stored: Vec<StoredPolicy>,
    /// The denials that copies inherit, unless they have the same ones themselves.
    pub inherited: Vec<Inherited>,
    pub(super) lineage: Lineage,
}

/// The role and the text, in which two denials are equal if they deny the same.
type Meaning = (Option<Arc<str>>, Arc<str>);

fn meaning(denial: &StoredPolicy) -> Meaning {
    let role = denial.privilege.as_ref().map(|it| Arc::clone(&it.role));
    (role, Arc::clone(&denial.text))
}

/// Finds the denials of graphs, and parses each text once.
struct Denials<'p> {
    by_group: HashMap<Option<u64>, Vec<&'p StoredPolicy>>,
    found: HashMap<Meaning, Option<Arc<str>>>,
}

impl<'p> Denials<'p> {
    fn among(stored: impl IntoIterator<Item = &'p StoredPolicy>) -> Self {
        let mut by_group = HashMap::<_, Vec<_>>::new();
        for policy in stored {
            by_group.entry(policy.group).or_default().push(policy);
        }
        Self {
            by_group,
            found: HashMap::new(),
        }
    }

    /// The denials that are stored for the graph of a group, or for every graph.
    fn of(&mut self, group: Option<u64>) -> Vec<StoredPolicy> {
        let denial = |policy: &&StoredPolicy| {
            let text = self.found.entry(meaning(policy));
            Some(StoredPolicy {
                text: text.or_insert_with(|| policy.denying_text()).clone()?,
                ..(*policy).clone()
            })
        };
        let stored = self.by_group.get(&group).into_iter().flatten();
        stored.filter_map(denial).collect()
    }

    /// The denials of some sources that the graph of a group lacks, under names that none of its policies has.
    fn lacking(&mut self, group: u64, sources: impl Iterator<Item = u64>) -> Vec<Inherited> {
        let (mut lacking, mut covering) = (Vec::new(), Vec::new());
        for source in sources {
            covering.extend(self.of(Some(source)).into_iter().map(|it| (source, it)));
        }
        if covering.is_empty() {
            return lacking;
        }
        let mut known: HashSet<_> = self.of(Some(group)).iter().map(meaning).collect();
        let own = [None, Some(group)].into_iter();
        let own = own.filter_map(|group| self.by_group.get(&group)).flatten();
        let mut names: HashSet<_> = own.map(|policy| Arc::clone(&policy.name)).collect();
        for (source, mut policy) in covering {
            if known.insert(meaning(&policy)) {
                while !names.insert(Arc::clone(&policy.name)) {
                    policy.name = format!("{}.inherited", policy.name).into();
                }
                policy.group = Some(group);
                lacking.push(Inherited { source, policy });
            }
        }
        lacking
    }
}

/// The policies of the graph of a group among some, with the denials that it lacks of some sources.
pub(super) fn with_denials(
    stored: &[StoredPolicy],
    group: u64,
    sources: impl Iterator<Item = u64>,
) -> Vec<StoredPolicy> {
    let inherited = Denials::among(stored).lacking(group, sources);
    let own = stored.iter().filter(|policy| policy.is_of(group)).cloned();
    own.chain(inherited.into_iter().map(|it| it.policy))
        .collect()
}

impl Policies {
    /// Reads them from a state of `system`.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn read(read: &GraphRead) -> Result<Self, RegistryError> {
        let mut policies = Self {
            stored: policies::current(read)?,
            inherited: Vec::new(),
            lineage: Lineage::read(read)?,
        };
        let mut denials = Denials::among(&policies.stored);
        let copies = policies.lineage.copies.keys();
        let inherited = copies.flat_map(|copy| denials.lacking(*copy, policies.covering(*copy)));
        policies.inherited = inherited.collect();
        Ok(policies)
    }

    /// The stored policies and the inherited ones.
    pub fn in_force(&self) -> impl Iterator<Item = &StoredPolicy> {
        let inherited = self.inherited.iter().map(|it| &it.policy);
        self.stored.iter().chain(inherited)
    }

    /// The policies that apply to the graph of a group.
    pub fn of(&self, group: u64) -> impl Iterator<Item = &StoredPolicy> {
        self.in_force().filter(move |policy| policy.is_of(group))
    }

    /// The groups of the graphs whose denials cover the graph of a group. A graph on standby is exempt from those of its own source,
    /// so that a release can rehearse a revocation; only administrators can name such a graph.
    fn covering(&self, group: u64) -> impl Iterator<Item = u64> {
        self.lineage
            .sources_of(group)
            .skip(self.is_standby(group).into())
    }

    fn is_standby(&self, group: u64) -> bool {
        self.lineage.copies.get(&group) == Some(&true)
    }

    fn name(&self, group: u64) -> Arc<str> {
        self.lineage.names.get(&group).cloned().unwrap_or_default()
    }

    /// Refuses new denials on a graph that a release has replaced. Whoever names it by habit means the graph in service.
    ///
    /// # Errors
    /// One of the policies is such a denial.
    pub fn check_in_service(&self, added: &[StoredPolicy]) -> Result<(), DatabaseError> {
        for (policy, group) in added
            .iter()
            .filter_map(|policy| Some((policy, policy.group?)))
        {
            let is_successor =
                |source: &u64| *source > group && self.lineage.names.contains_key(source);
            if self.is_standby(group)
                && let Some(successor) = self.lineage.sources_of(group).filter(is_successor).last()
                && policy.denying_text().is_some()
            {
                return Err(DatabaseError::DenialOnReplaced {
                    graph: self.name(group),
                    successor: self.name(successor),
                });
            }
        }
        Ok(())
    }

    /// The groups of the copies of the graph of a group, and of their copies.
    pub fn copies_of(&self, group: u64) -> impl Iterator<Item = u64> {
        let copies = self.lineage.copies.keys().copied();
        copies.filter(move |copy| self.lineage.sources_of(*copy).any(|it| it == group))
    }

    /// The denials that the graph of a group inherits once it is in service.
    pub(super) fn inherited_in_service(&self, group: u64) -> Vec<Inherited> {
        Denials::among(&self.stored).lacking(group, self.lineage.sources_of(group))
    }

    /// The name of a denial that covers one graph, and would not cover another one in service.
    pub(super) fn lifted_between(&self, from: u64, to: u64) -> Option<Arc<str>> {
        let mut denials = Denials::among(&self.stored);
        let mut all = |group| {
            let line = [group].into_iter().chain(self.lineage.sources_of(group));
            let groups = line.map(Some).chain([None]);
            Vec::from_iter(groups.flat_map(|group| denials.of(group)))
        };
        let kept: HashSet<_> = all(to).iter().map(meaning).collect();
        let lifted = all(from)
            .into_iter()
            .find(|it| !kept.contains(&meaning(it)));
        lifted.map(|denial| denial.name)
    }

    /// Refuses a change that removes a denial from a copy while a source keeps it, because the copy would stay covered.
    ///
    /// # Errors
    /// The change is such a one.
    pub fn check_change(
        &self,
        removed: &[StoredPolicy],
        added: &[StoredPolicy],
    ) -> Result<(), DatabaseError> {
        let gone: HashSet<_> = removed.iter().map(|it| (it.group, &it.name)).collect();
        let staying = self
            .stored
            .iter()
            .filter(|it| !gone.contains(&(it.group, &it.name)));
        let (mut after, mut lifted) = (
            Denials::among(staying.chain(added)),
            Denials::among(removed),
        );
        for &copy in self.lineage.copies.keys() {
            let lifted: HashSet<_> = lifted.of(Some(copy)).iter().map(meaning).collect();
            if lifted.is_empty() {
                continue;
            }
            let mut inherited = after.lacking(copy, self.covering(copy)).into_iter();
            if let Some(staying) = inherited.find(|it| lifted.contains(&meaning(&it.policy))) {
                // The candidate of a release is removed with the refusal, so the message names the graph of the release.
                let released = self
                    .lineage
                    .sources_of(copy)
                    .next()
                    .filter(|_| self.is_standby(copy));
                return Err(DatabaseError::InheritedDenial {
                    graph: self.name(released.unwrap_or(copy)),
                    of: self.name(staying.source),
                    policy: staying.policy.name,
                });
            }
        }
        Ok(())
    }
}
