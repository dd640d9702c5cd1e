//! Copies of a graph that all members make of their own, so that a fork need not be sent to them.
//!
//! While the member that makes a fork lets nobody write to the graph, the others copy what they have of it. Once the
//! fork is on the list, each goes on from its copy. Who has none, because it was off or too slow, is sent the fork.

use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use retrograph_graph::encoding::varint::Reader;
use retrograph_graph::kv::{Family, RocksOptions, StoreError, WriteBatch};
use retrograph_graph::rows::meta::{IDENTITY_KEY, Identity};
use retrograph_raft::{GroupId, LogError, LogIndex, LogPosition, LogStore, Term};
use serde::{Deserialize, Serialize};

use super::PAUSE;
use crate::copies::ForkError;
use crate::database::{Database, DatabaseError};
use crate::group::Group;
use crate::group_location::Place;

/// How long a member may lack the last entries before it makes no copy.
const PATIENCE: Duration = Duration::from_secs(2);

/// What members are told of a copy.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum CopyOrder {
    /// A graph is to be copied.
    Make {
        /// Its group.
        from: u64,
        /// The group of the copy.
        to: u64,
        /// The last entry that the graph has to have, and its term.
        last: (u64, u64),
        /// Who the copy is: a row of its store.
        identity: Vec<u8>,
    },
    /// The copy of this group is not needed.
    Drop(u64),
}

type Tell = dyn Fn(&CopyOrder) + Send + Sync;

/// How other members are told, once that is known.
#[derive(Clone, Default)]
pub(crate) struct Others(Arc<OnceLock<Box<Tell>>>);

impl Others {
    pub(crate) fn tell(&self, order: &CopyOrder) {
        if let Some(tell) = self.0.get() {
            tell(order);
        }
    }
}

/// Prepares the log of a group whose store is empty, so that the member is sent an image.
///
/// A copy that was given up leaves the place at which its log was to begin. The fork may be listed all the same. The member has
/// never voted in that group or followed its leader, so it breaks no promise when it forgets the log.
pub(crate) fn forget_unused_log(log: &LogStore, group: GroupId) -> Result<(), LogError> {
    let has_voted = log
        .read_vote(group)?
        .is_some_and(|it| it.voted_for.is_some());
    match log.purged(group)?.is_some() && !has_voted {
        true => log.forget(group),
        false => Ok(()),
    }
}

impl Database {
    /// Says how all other members are told of copies; returning, they have done as told, or will not.
    pub fn tell_others_by(&self, tell: impl Fn(&CopyOrder) + Send + Sync + 'static) {
        // It is said once, by who connects the members.
        let _ = self.others.0.set(Box::new(tell));
    }

    /// Does as another member told that leads the graph.
    ///
    /// # Errors
    /// If there is no such graph here, or its copy cannot be as wanted.
    pub fn follow_order(&self, order: &CopyOrder) -> Result<(), DatabaseError> {
        let (from, to, last, identity) = match order {
            CopyOrder::Drop(group) => {
                self.give_up_ordered_copies(|id| id == GroupId(*group));
                return Ok(());
            }
            CopyOrder::Make {
                from,
                to,
                last,
                identity,
            } => (GroupId(*from), GroupId(*to), *last, identity),
        };
        let last = LogPosition {
            index: LogIndex(last.0),
            term: Term(last.1),
        };
        self.open_listed(from)?;
        let group = self.groups.lock().get(&from).cloned();
        let Some(group) = group else {
            return Err(DatabaseError::NoCopy);
        };
        let begun = Instant::now();
        while group.graph().applied().index < last.index.0 {
            if begun.elapsed() > PATIENCE {
                return Err(DatabaseError::NoCopy);
            }
            thread::sleep(PAUSE);
        }
        // Who has taken too long may find the fork open: sent by the others, with votes that it has to keep.
        let _opening = self.opening.lock();
        if self.groups.lock().contains_key(&to) || !self.unfinished.lock().insert(to) {
            return Err(DatabaseError::NoCopy);
        }
        let copy = || {
            // If the process ends before the copy is complete, the note keeps the next one from using it.
            self.directory.leave_group(to)?;
            let groups = self.directory.groups();
            if self.copy_group(from, &group, &groups, self.log(), to)?.0 != last {
                return Err(DatabaseError::NoCopy);
            }
            self.name_copy(&group, to, identity)?;
            Ok(self.directory.keep_group(to)?)
        };
        let copied = copy();
        if copied.is_err() {
            self.discard(to, &group.name());
            self.unfinished.lock().remove(&to);
        }
        copied
    }

    /// Removes the selected copies that this member made on an order, unless they are on the list and open by now.
    pub(super) fn give_up_ordered_copies(&self, is_selected: impl Fn(GroupId) -> bool) {
        let _opening = self.opening.lock();
        let unfinished = self.unfinished.lock().clone();
        for id in unfinished.into_iter().filter(|id| is_selected(*id)) {
            if self.graph_of(id).is_none() {
                self.discard(id, &format!("of group {id}"));
                self.unfinished.lock().remove(&id);
            }
        }
    }

    /// Says who the copy of a graph is that nobody has open.
    pub(crate) fn name_copy(
        &self,
        group: &Group,
        to: GroupId,
        identity: &[u8],
    ) -> Result<(), DatabaseError> {
        let write = || -> Result<(), StoreError> {
            let place = Place::new(self.directory.groups(), to, RocksOptions::default());
            let store = place.open(false)?;
            let mut batch = WriteBatch::default();
            // Each member destroys the salt key at its own time, so the row keeps the key that it has.
            let own = store.get(Family::Meta, &IDENTITY_KEY)?.unwrap_or_default();
            let read = |row| Identity::decode(&mut Reader::new(row));
            let mut row = Vec::new();
            match (read(identity), read(&own)) {
                (Ok(new), Ok(Identity { salt_key, .. })) => {
                    Identity { salt_key, ..new }.encode(&mut row)
                }
                _ => row.extend(identity),
            }
            batch.put(Family::Meta, &IDENTITY_KEY, &row);
            store.write(batch)?;
            store.flush()
        };
        write().map_err(|source| DatabaseError::Fork {
            name: group.name().to_string(),
            source: ForkError::Store(source),
        })
    }
}
