//! The part of the [check of the history](super::history) that compares the rows about commits and about the graph itself
//! with the headers and entries, which the ledger covers.

use std::collections::HashSet;

use retrograph_ledger::leaf_hash;
use roaring::RoaringTreemap;

use super::history::{Checked, Cursor, History, ensure};
use super::sums::Kind;
use crate::ids::{SystemTime, Version};
use crate::log::commit::CommitHeader;
use crate::log::entry::{Entry, FORMAT, REDACTION};
use crate::log::incarnation::IncarnationEntry;
use crate::log::outcomes::VERSIONS;
use crate::store::cold::ColdFile;
use crate::store::encoding::varint::Reader;
use crate::store::holds::Holds;
use crate::store::rows::closed::version_in;
use crate::store::rows::entry::{
    CommitRow, LeafRow, Touched, commit_key, leaf_key, read_leaf_key, time_key, time_prefix,
};
use crate::store::rows::meta::{
    COLD_KEY_FORMAT, CUSTODY_FORMAT, FORMAT_KEY, HOLDS_PREFIX, HORIZON_FORMAT, INCARNATION_FORMAT,
    Identity, MOVED_KEY, REDACTION_FORMAT, STORE_FORMAT, SWEPT_KEY, TIER_FORMAT, TIMELINE_FORMAT,
    TokenKind, integer_value, job_step_key, job_step_prefix, job_step_value, outcome_age_key,
    outcome_key, read_format, read_integer,
};

/// What the headers and the other entries say.
struct Log {
    latest: Version,
    time: SystemTime,
    is_observed: bool,
    horizon: Version,
    holds: Holds,
    /// The boundaries with their numbers of cold leaves, and the cold files, that any entry has named.
    boundaries: HashSet<(Version, u64)>,
    cold_files: HashSet<ColdFile>,
    genesis: Option<Identity>,
    /// The leaves whose data is kept.
    leaves: RoaringTreemap,
    /// The first leaf that has a row. Programs before such rows left none.
    first_row: Option<u64>,
}

/// What a version did to the catalog: it named a token of a kind, created a rule, or dropped one.
#[derive(Hash)]
enum Change {
    Named(u8),
    Created,
    Dropped,
}

impl History<'_> {
    /// Returns how many leaves are neither headers nor entries that are kept.
    pub(super) fn check_log(
        &mut self,
        entries: &mut Cursor<'_>,
        identity: Option<&Identity>,
        incarnation_entries: &[IncarnationEntry],
    ) -> Checked<u64> {
        let mut log = Log {
            latest: Version(0),
            time: SystemTime(i64::MIN),
            is_observed: false,
            horizon: Version(0),
            holds: Holds::default(),
            boundaries: HashSet::from_iter([(Version(0), 0)]),
            cold_files: HashSet::new(),
            genesis: None,
            leaves: RoaringTreemap::new(),
            first_row: None,
        };
        self.add_commits(entries, &mut log)?;
        self.each(entries, &time_prefix(), |history, key, value| {
            history.sums.add(Kind::Times, (key, value), -1);
            Ok(())
        })?;
        self.each(entries, &leaf_key(0)[..1], |_, key, value| {
            log.note_row(key, value)
        })?;
        self.take_catalog()?;

        if identity.is_some_and(|identity| identity.salt_key.kept().is_none()) {
            // The first entry has gone with the key, and a redaction stands in for it.
            log.leaves.insert(0);
        }
        let applied = self.applied;
        let unknown = applied.leaves.saturating_sub(log.leaves.len());
        let is_whole = log.first_row.is_none_or(|first| {
            log.leaves.len() - log.leaves.rank(first) + first + 1 == applied.leaves
        });
        let is_within = log.leaves.max().is_none_or(|last| last < applied.leaves);
        ensure(
            is_whole && is_within,
            "ledger",
            "its leaves are not those of the entries that are kept",
        )?;
        ensure(
            log.horizon == self.horizon,
            "horizon",
            "it is not that of the last entry that moved it",
        )?;
        ensure(
            log.boundaries
                .contains(&(self.tiers.boundary, self.tiers.leaves))
                && self.tiers.files.iter().all(|file| {
                    log.cold_files.contains(&ColdFile {
                        key: None,
                        ..ColdFile::clone(file)
                    })
                }),
            "cold files",
            "they are not those that the entries of the log name",
        )?;
        self.holds = log.holds.clone();
        let is_in_time = applied.time == log.time || (unknown > 0 && applied.time > log.time);
        let is_last =
            applied.version == log.latest && applied.observed == log.is_observed && is_in_time;
        ensure(
            is_last,
            "applied position",
            "it is not that of the last entry",
        )?;
        let is_known = match identity {
            Some(identity) => {
                self.follows_from(identity, log.genesis.as_ref(), incarnation_entries)?
            }
            None => applied.leaves == 0,
        };
        ensure(
            is_known,
            "identity",
            "it does not follow from the first entry and the incarnation entries",
        )?;
        Ok(unknown)
    }

    fn follows_from(
        &self,
        identity: &Identity,
        genesis: Option<&Identity>,
        incarnation_entries: &[IncarnationEntry],
    ) -> Checked<bool> {
        let own = (identity.graph, identity.incarnation);
        let is_last = incarnation_entries
            .last()
            .is_none_or(|incarnation_entry| incarnation_entry.incarnation == own);
        if identity.salt_key.kept().is_none() {
            let named = self.redactions.last().map(|last| &last.identity);
            return Ok(is_last
                && named.is_some_and(|named| match incarnation_entries {
                    [] => named == identity,
                    _ => {
                        let (graph, incarnation) = (named.graph, named.incarnation);
                        *named
                            == Identity {
                                graph,
                                incarnation,
                                ..identity.clone()
                            }
                    }
                }));
        }
        let graph = match (
            incarnation_entries
                .first()
                .map_or(own, |incarnation_entry| incarnation_entry.parent),
            genesis,
        ) {
            ((graph, 1), _) => graph,
            // Programs before format 6 gave a copy its id outside of the log.
            (_, Some(genesis)) => genesis.graph,
            (_, None) => return Ok(is_last),
        };
        let first = Entry::Genesis(Identity {
            graph,
            incarnation: 1,
            ..identity.clone()
        });
        Ok(is_last && self.replica.leaf_hash(0)? == Some(leaf_hash(&first.encode(None))))
    }

    fn add_commits(&mut self, entries: &mut Cursor<'_>, log: &mut Log) -> Checked {
        let mut named = HashSet::new();
        self.each(
            entries,
            &commit_key(Version(0))[..1],
            |history, key, value| {
                let row = CommitRow::decode(value)?;
                let (header, version) = (CommitHeader::decode(row.header)?, log.latest.next());
                let is_next = *key == commit_key(version)
                    && header.version == version
                    && log.leaves.insert(row.leaf);
                ensure(is_next, "commits", "one is missing, or is not in its place")?;
                (log.latest, log.time) = (version, log.time.max(header.time));
                log.is_observed |= !header.asserted;
                let (is_recent, number) = (history.has_token_of(version), integer_value(version.0));
                let sums = &mut history.sums;
                sums.add(Kind::Times, (&time_key(header.time)[..], &number[..]), 1);
                if let Some(job) = &header.job {
                    sums.add(
                        Kind::Jobs,
                        (&job_step_key(version)[..], &job_step_value(job)[..]),
                        1,
                    );
                }
                if let Some(token) = header.token.as_ref().filter(|_| is_recent) {
                    sums.add(Kind::Tokens, (&outcome_key(token)[..], &number[..]), 1);
                    sums.add(Kind::Tokens, (&outcome_age_key(version)[..], &token[..]), 1);
                }
                let touched = Touched::decode(&mut Reader::new(row.touched))?;
                for (kind, id) in touched.tokens {
                    if named.insert((kind as u8, id)) {
                        sums.add(Kind::Catalog, (Change::Named(kind as u8), id, version), 1);
                    }
                }
                for (rule, is_dropped) in touched.schema {
                    let change = if is_dropped {
                        Change::Dropped
                    } else {
                        Change::Created
                    };
                    sums.add(Kind::Catalog, (change, rule.0, version), 1);
                }
                if version > history.horizon {
                    for element in touched.elements {
                        sums.add(Kind::Records, (element, version), 1);
                    }
                }
                Ok(())
            },
        )
    }

    /// Whether a version is so recent that its token has to be there.
    fn has_token_of(&self, version: Version) -> bool {
        version.0.saturating_add(VERSIONS) > self.applied.version.0
    }

    fn take_catalog(&mut self) -> Checked {
        for kind in [TokenKind::Label, TokenKind::Type, TokenKind::Key] {
            for id in self.catalog.tokens_of(kind) {
                let created = self
                    .catalog
                    .token_name(kind, id)
                    .map(|(_, created)| created);
                let change = (Change::Named(kind as u8), id, created.unwrap_or_default());
                self.sums.add(Kind::Catalog, change, -1);
            }
        }
        for rule in self.catalog.all_rules() {
            let covers = !rule.is_online() || rule.covers_from <= self.applied.version;
            ensure(
                covers,
                "rules",
                "one is complete only from a version that there is not",
            )?;
            self.sums.add(
                Kind::Catalog,
                (Change::Created, rule.id.0, rule.created),
                -1,
            );
            if let Some(dropped) = rule.dropped {
                self.sums
                    .add(Kind::Catalog, (Change::Dropped, rule.id.0, dropped), -1);
            }
        }
        Ok(())
    }

    pub(super) fn check_meta(
        &mut self,
        meta: &mut Cursor<'_>,
        has_incarnation_entries: bool,
    ) -> Checked {
        let mut format = 0;
        self.each(meta, &FORMAT_KEY, |_, _, value| {
            format = read_format(value)?;
            Ok(())
        })?;
        let needs = [
            (self.applied.leaves > 0, STORE_FORMAT),
            (self.horizon > Version(0), HORIZON_FORMAT),
            (self.stated.is_some(), TIMELINE_FORMAT),
            (has_incarnation_entries, INCARNATION_FORMAT),
            (!self.redactions.is_empty(), REDACTION_FORMAT),
            (self.tiers.boundary > Version(0), TIER_FORMAT),
            (
                self.tiers.files.iter().any(|file| file.key.is_some()),
                COLD_KEY_FORMAT,
            ),
            (
                self.catalog.has_personal() || self.holds != Holds::default(),
                CUSTODY_FORMAT,
            ),
        ];
        let fits = needs
            .into_iter()
            .all(|(is_needed, least)| !is_needed || format >= least);
        ensure(
            fits,
            "store format",
            "it is older than what the store holds",
        )?;
        self.each(meta, &SWEPT_KEY, |history, _, value| {
            ensure(
                read_integer(value)? <= history.horizon.0,
                "horizon",
                "rows were removed beyond it",
            )
        })?;
        self.each(meta, &MOVED_KEY, |history, _, value| {
            ensure(
                read_integer(value)? <= history.tiers.boundary.0,
                "boundary",
                "rows were removed beyond it",
            )
        })?;
        let mut holds = Holds::default();
        self.each(meta, &HOLDS_PREFIX, |_, key, value| {
            Ok(holds.add_row(key, value)?)
        })?;
        ensure(
            holds == self.holds,
            "holds",
            "they are not those that the entries of the log leave in force",
        )?;
        self.each(meta, &job_step_prefix(), |history, key, value| {
            history.sums.add(Kind::Jobs, (key, value), -1);
            Ok(())
        })?;
        self.each(meta, &outcome_key(&[0; 16])[..1], |history, key, value| {
            history.take_token((key, value), Version(read_integer(value)?), &key[1..])
        })?;
        self.each(
            meta,
            &outcome_age_key(Version(0))[..1],
            |history, key, value| {
                history.take_token((key, value), version_in(key, 1).unwrap_or_default(), value)
            },
        )
    }

    /// Subtracts the row of a recent token. An older one may have been removed, but must not be false.
    fn take_token(&mut self, row: (&[u8], &[u8]), version: Version, token: &[u8]) -> Checked {
        if self.has_token_of(version) {
            self.sums.add(Kind::Tokens, row, -1);
            return Ok(());
        }
        let header = self
            .replica
            .commit_leaf(version)?
            .map(|(_, header)| CommitHeader::decode(&header));
        let stated = header.transpose()?.and_then(|header| header.token);
        ensure(
            stated.is_some_and(|stated| stated == token),
            "tokens of commits",
            "one is not that of its commit",
        )
    }
}

impl Log {
    fn note_row(&mut self, key: &[u8], value: &[u8]) -> Checked {
        let leaf = read_leaf_key(key)?;
        self.first_row.get_or_insert(leaf);
        let count = match LeafRow::decode(value)? {
            LeafRow::Statements(ids) => ids.len() as u64,
            LeafRow::Entry([FORMAT, REDACTION, ..]) => 1,
            LeafRow::Entry(entry) => {
                match Entry::decode(0, entry).map(|(_, entry)| entry) {
                    Ok(Entry::Genesis(identity)) => self.genesis = Some(identity),
                    Ok(Entry::Horizon(version)) => {
                        self.horizon = self.horizon.max(self.holds.limit(version))
                    }
                    Ok(Entry::Hold(hold)) => drop(self.holds.place(hold, self.horizon)),
                    Ok(Entry::Release(id)) => self.holds.release(id),
                    Ok(Entry::Tier(change)) => {
                        self.boundaries.insert((change.boundary, change.leaves));
                        self.cold_files.extend(change.added);
                    }
                    Ok(Entry::Mark(time)) => self.time = self.time.max(time),
                    _ => {}
                }

                1
            }
        };
        let added = self.leaves.insert_range(leaf..leaf.saturating_add(count));
        ensure(added == count, "ledger", "two entries have one leaf")
    }
}
