//! Finding elements by the value of a personal property.
//!
//! A stored index would keep the values, or tokens that confirm a guess, beyond an erasure. The lookup is therefore in
//! memory only. It is built by the first search, and later searches add the commits since then. It lists *candidates*:
//! every element that had a value at some version of a range, and perhaps others. The view checks each of them.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::ops::{ControlFlow, RangeInclusive};

use parking_lot::RwLock;

use super::{Cipher, SubjectTrace};
use crate::error::GraphError;
use crate::graph::Graph;
use crate::ids::{IndexId, RelationshipId, Version};
use crate::log::replica::Replica;
use crate::read::place;
use crate::schema::index::{RuleDefinition, Target};
use crate::store::encoding::record::RecordRef;
use crate::store::rows::{Key, rule_prefix};
use crate::value::Value;
use crate::value::key::key_of;

/// How many lookups one property may have, each for its own range of versions.
const RANGES_MAX: usize = 3;

/// A lookup of any size may grow by so many entries, and catch up by so many versions, before it is built anew.
const SLACK: u64 = 4_096;

/// A value of a personal property, as a hash whose key exists only in this process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Token {
    rule: IndexId,
    hash: u64,
}

impl Token {
    /// The row that stands for the value when transactions are certified. It is never stored.
    pub fn row(self) -> Key {
        let mut row = rule_prefix(self.rule);
        row.extend_from_slice_copy(&self.hash.to_be_bytes());
        row
    }
}

struct Lookup {
    rule: IndexId,
    first: Version,
    last: Version,
    /// Hashes with the ids of elements.
    entries: BTreeSet<(u64, u64)>,
    /// How many entries it was built with.
    built: u64,
    /// Whether it has passed over a value that was erased.
    lacks_erased: bool,
}

impl Lookup {
    fn covers(&self, rule: IndexId, versions: &RangeInclusive<Version>) -> bool {
        self.rule == rule && self.first <= *versions.start() && *versions.end() <= self.last
    }

    /// Whether catching up to a version costs less than building anew.
    fn is_near(&self, version: Version, horizon: Version) -> bool {
        let room = self.built.max(SLACK);
        self.first <= version
            && horizon <= self.last
            && version.0.saturating_sub(self.last.0) <= room
            && self.entries.len() as u64 <= self.built + room
    }

    fn find(&self, token: Token, trace: Option<&SubjectTrace>) -> Vec<u64> {
        trace
            .filter(|_| self.lacks_erased)
            .inspect(|trace| trace.note_erased());
        let found = self.entries.range((token.hash, 0)..=(token.hash, u64::MAX));
        found.map(|(_, id)| *id).collect()
    }
}

/// The lookups of one replica.
#[derive(Default)]
pub(crate) struct Lookups {
    hasher: RandomState,
    /// The one that was extended last comes last.
    all: RwLock<Vec<Lookup>>,
}

impl Lookups {
    /// Equivalent values, such as 1 and 1.0, have the same token.
    pub fn token(&self, rule: IndexId, value: &Value) -> Token {
        let hash = self.hasher.hash_one(key_of(value));
        Token { rule, hash }
    }

    /// Forgets all values.
    pub fn clear(&self) {
        self.all.write().clear();
    }
}

/// Reads the values of one personal property into a lookup.
struct Filling<'f> {
    graph: &'f Graph,
    replica: &'f Replica,
    rule: &'f RuleDefinition,
}

impl Filling<'_> {
    fn add(&self, lookup: &mut Lookup, id: u64, record: &RecordRef<'_>) -> Result<(), GraphError> {
        let (state, trace) = (record.state()?, SubjectTrace::default());
        if !self.rule.is_about(&state) {
            return Ok(());
        }
        let cipher = Cipher {
            graph: self.graph,
            trace: Some(&trace),
        };
        for state in state.at_any_time() {
            let key = self.rule.keys[0];
            let value = cipher.open(key, state.property(key).cloned().unwrap_or_default())?;
            if !value.is_null() {
                lookup
                    .entries
                    .insert((self.replica.lookups.token(self.rule.id, &value).hash, id));
            }
        }
        lookup.lacks_erased |= trace.has_met_erased();
        Ok(())
    }

    fn build(&self, version: Version) -> Result<Lookup, GraphError> {
        let mut lookup = Lookup {
            rule: self.rule.id,
            first: version,
            last: version,
            entries: BTreeSet::new(),
            built: 0,
            lacks_erased: false,
        };
        let mut add = |element, record: &RecordRef<'_>| {
            self.add(&mut lookup, place(element).1, record)
                .map(ControlFlow::Continue)
        };
        let stored = self.replica.stored(version);
        match self.rule.targets[0] {
            _ if version == Version(0) => {}
            Target::Label(label) => stored.scan_label(label, &mut add)?,
            Target::Type(_) => stored.scan_elements(RelationshipId(0).into(), &mut add)?,
        }
        lookup.built = lookup.entries.len() as u64;
        Ok(lookup)
    }

    fn extend(&self, lookup: &mut Lookup, last: Version) -> Result<(), GraphError> {
        while lookup.last < last {
            let version = lookup.last.next();
            let touched = self
                .replica
                .commit_record(version)?
                .map(|commit| commit.touched);
            for element in touched.unwrap_or_default() {
                let (space, id) = place(element);
                if space == self.rule.space() {
                    self.replica
                        .record(element, version, |record| self.add(lookup, id, record))?;
                }
            }
            lookup.last = version;
        }
        Ok(())
    }
}

impl Replica {
    /// The ids of the elements that may have had a value at some of these versions, ascending.
    pub(crate) fn candidates(
        &self,
        cipher: Cipher<'_>,
        rule: &RuleDefinition,
        versions: RangeInclusive<Version>,
        token: Token,
    ) -> Result<Vec<u64>, GraphError> {
        let all = &self.lookups.all;
        if let Some(lookup) = all.read().iter().find(|it| it.covers(rule.id, &versions)) {
            return Ok(lookup.find(token, cipher.trace));
        }
        let (mut all, first) = (all.write(), *versions.start());
        let filling = Filling {
            graph: cipher.graph,
            replica: self,
            rule,
        };
        let near = all
            .iter()
            .rposition(|it| it.rule == rule.id && it.is_near(first, self.horizon()));
        let mut lookup = match near {
            Some(at) => all.remove(at),
            None => filling.build(first)?,
        };
        filling.extend(&mut lookup, *versions.end())?;
        let found = lookup.find(token, cipher.trace);
        let of_rule = Vec::from_iter((0..all.len()).filter(|at| all[*at].rule == rule.id));
        if of_rule.len() >= RANGES_MAX {
            all.remove(of_rule[0]);
        }
        all.push(lookup);
        Ok(found)
    }
}
