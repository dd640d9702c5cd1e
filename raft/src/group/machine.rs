//! The state of a group as openraft applies entries to it.
//!
//! The state machine says which entry it holds last, and makes that durable when it sees fit; what openraft
//! wants to know besides, the term of that entry and who the members are, stands in the log store. A snapshot
//! is a promise here, not files: the state is durable up to there, and an image of it can be made. The files
//! are only written when a member needs them, and hold what is applied at that moment.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use openraft::EntryPayload as RaftPayload;
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use openraft::type_config::alias::SnapshotOf;
use parking_lot::Mutex;
use retrograph_graph::apply::Verdict;
use tokio_stream::{Stream, StreamExt};

use super::image::{Image, ImageFiles, MakeImage};
use super::log::GroupRows;
use super::types::{self, Applied, LogId, RaftEntry, SnapshotMeta, StoredMembership, Types};
use crate::driver::OpenError;
use crate::error::LogError;
use crate::members::Members;
use crate::pending::Change;
use crate::record::ImageMark;
use crate::replication::{ApplyError, EntryPayload, ReplicatedMachine, StopCause};
use crate::simulation;
use crate::transport::ImageManifest;
use crate::types::{LogIndex, LogPosition, MemberId, Payload};

/// The state machine of a group, with what openraft asks about it.
pub(crate) struct State {
    pub(crate) machine: Arc<dyn ReplicatedMachine>,
    rows: GroupRows,
    /// Where images are written.
    directory: PathBuf,
    images: AtomicU64,
    /// Held while an entry is applied and while an image is made.
    held: Mutex<Held>,
}

/// What the state holds.
#[derive(Debug, Clone)]
struct Held {
    last: LogPosition,
    membership: StoredMembership,
    /// Whether openraft was told of a snapshot.
    is_promised: bool,
}

impl Held {
    fn meta(&self) -> SnapshotMeta {
        SnapshotMeta {
            last_log_id: types::log_id(self.last),
            last_membership: self.membership.clone(),
        }
    }
}

impl State {
    /// Finds out what the state of `machine` holds.
    pub(crate) async fn open(
        machine: Arc<dyn ReplicatedMachine>,
        rows: GroupRows,
        member: MemberId,
        directory: PathBuf,
    ) -> Result<Self, OpenError> {
        let group = rows.group;
        let failed = |source| OpenError::Log { group, source };
        let membership = read_members(&rows, member).await?;
        let (purged, end) = rows.ends().map_err(failed)?;
        let state = machine.applied_index();
        let image = rows.store.read_image(group).map_err(failed)?;
        let last = match image {
            Some(image) if image.state == state => image.position,
            _ if state < purged.index => {
                return Err(OpenError::LogPurged {
                    group,
                    purged: purged.index,
                    applied: state,
                });
            }
            _ if state > end.index => {
                return Err(OpenError::LogTooShort {
                    group,
                    last: end.index,
                    applied: state,
                });
            }
            _ => rows.store.position(group, state).map_err(failed)?,
        };
        Ok(State {
            machine,
            rows,
            directory,
            images: AtomicU64::default(),
            held: Mutex::new(Held {
                last,
                membership,
                is_promised: false,
            }),
        })
    }

    /// Applies an entry. Called by one task, in the order of the log.
    async fn apply(&self, entry: RaftEntry) -> io::Result<Verdict> {
        let membership = match &entry.payload {
            RaftPayload::Membership(membership) => Some(membership.clone()),
            _ => None,
        };
        let membership = membership.map(|new| StoredMembership::new(Some(entry.log_id), new));
        let entry = types::entry(entry);
        let position = entry.position();
        self.rows.until_durable(position.index).await?;
        if let Payload::Members(members) = &entry.payload {
            // Durable before the state can be: the log may be purged up to what the state holds.
            let change = Change::Members(position, members.clone());
            self.rows.write(change).await?;
        }
        let mut held = self.held.lock();
        let applied = match held.last {
            last if position.index != last.index.next() || position.term < last.term => {
                let reason = format!("it is of term {}, and follows {last}", position.term);
                Err(ApplyError::new(reason))
            }
            _ => {
                let payload = EntryPayload::new(&entry.payload);
                let apply = || self.machine.apply(position.index, position.term, payload);
                catch_unwind(AssertUnwindSafe(apply))
                    .unwrap_or_else(|_| Err(ApplyError::new("it panicked")))
            }
        };
        let verdict = applied.map_err(|source| {
            self.failed(StopCause::Apply {
                index: position.index,
                source,
            })
        })?;
        held.last = position;
        if let Some(membership) = membership {
            held.membership = membership;
        }
        Ok(verdict)
    }

    /// From where on the entries of the log up to `to` take about so many bytes, and no more.
    pub(crate) fn start_of_last(&self, to: LogIndex, bytes_max: u64) -> Result<LogIndex, LogError> {
        let GroupRows { store, group, .. } = &self.rows;
        store.start_of_last(*group, to, bytes_max)
    }

    /// The last entry applied.
    pub(crate) fn last(&self) -> LogPosition {
        self.held.lock().last
    }

    fn failed(&self, cause: StopCause) -> io::Error {
        io::Error::other(self.rows.failure.set(cause).explain())
    }

    /// Takes the state of an image in place of what there is.
    async fn install(self: &Arc<Self>, image: Image) -> io::Result<()> {
        let state = Arc::clone(self);
        let image = blocking(move || match image {
            Image::Ours(source) => source.make(),
            Image::Received(files) => Ok(files),
        })
        .await?;
        let manifest = &image.manifest;
        let mark = ImageMark {
            position: manifest.position,
            state: manifest.state,
        };
        let (since, members) = (manifest.members_since, &manifest.members);
        let membership = types::stored_membership(since, members)
            .ok_or_else(|| io::Error::other("the image names members that no group can have"))?;
        let change = Change::Members(since, members.clone());
        self.rows.write(change).await?;
        // Before the state: if it is the one that is found after a crash, this says what it holds.
        self.rows.write(Change::Image(mark)).await?;
        blocking(move || {
            let mut held = state.held.lock();
            let installed = state.machine.install(&image.directory);
            let installed = installed.and_then(|()| match state.machine.applied_index() {
                found if found == mark.state => Ok(()),
                found => Err(ApplyError::new(format!(
                    "the image holds entry {found}, not {}",
                    mark.state
                ))),
            });
            installed.map_err(|source| {
                state.failed(StopCause::Apply {
                    index: mark.position.index,
                    source,
                })
            })?;
            *held = Held {
                last: mark.position,
                membership,
                is_promised: true,
            };
            Ok(())
        })
        .await
    }
}

/// Who belongs to the group, and since which entry.
///
/// This is written when a log is first opened here. One that has something and does not say it was written by a
/// member that was alone.
async fn read_members(rows: &GroupRows, member: MemberId) -> Result<StoredMembership, OpenError> {
    let group = rows.group;
    let failed = |source| OpenError::Log { group, source };
    if let Some((since, members)) = rows.store.read_members(group).map_err(failed)? {
        let membership = types::stored_membership(since, &members);
        return membership.ok_or(OpenError::Members { group });
    }
    let vote = rows.store.read_vote(group).map_err(failed)?;
    let members = match vote.and_then(|vote| vote.voted_for) {
        None => Members::default(),
        Some(owner) if owner == member => Members::voting([(member, String::new())]),
        Some(owner) => {
            return Err(OpenError::OtherMember {
                group,
                owner,
                member,
            });
        }
    };
    let since = LogPosition::default();
    let membership = types::stored_membership(since, &members);
    let change = Change::Members(since, members);
    rows.write_rows(change).await.map_err(failed)?;
    membership.ok_or(OpenError::Members { group })
}

/// Does what takes time on a thread that may wait.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    simulation::blocking(work).await?
}

impl MakeImage for State {
    fn make(&self) -> io::Result<ImageFiles> {
        let number = self.images.fetch_add(1, Ordering::Relaxed);
        let directory = self.directory.join(format!("image-{number}"));
        let failed = |error: ApplyError| io::Error::other(error.to_string());
        // So that little is left to be written while nothing can be applied.
        self.machine.flush().map_err(failed)?;
        let held = self.held.lock();
        self.machine.checkpoint(&directory).map_err(failed)?;
        let (state, held_now) = (self.machine.applied_index(), held.clone());
        drop(held);
        ImageFiles::collect(directory, |files| ImageManifest {
            position: held_now.last,
            state,
            members_since: types::position(*held_now.membership.log_id()),
            members: types::members(held_now.membership.membership()),
            files,
        })
    }
}

/// The state machine in the hands of openraft.
pub(crate) struct Machine(pub(crate) Arc<State>);

impl Machine {
    fn snapshot(&self) -> SnapshotOf<Types, Image> {
        let state = Arc::clone(&self.0);
        SnapshotOf::<Types, Image> {
            meta: self.0.held.lock().meta(),
            snapshot: Image::Ours(state),
        }
    }
}

impl RaftSnapshotBuilder<Types> for Machine {
    type SnapshotData = Image;

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<Types, Image>> {
        self.0.held.lock().is_promised = true;
        Ok(self.snapshot())
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotData = Image;
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let SnapshotMeta {
            last_log_id,
            last_membership,
        } = self.0.held.lock().meta();
        Ok((last_log_id, last_membership))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send,
    {
        while let Some(next) = entries.next().await {
            let (entry, responder) = next?;
            let verdict = self.0.apply(entry).await?;
            if let Some(responder) = responder {
                responder.send(Applied(verdict));
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        Machine(Arc::clone(&self.0))
    }

    async fn install_snapshot(&mut self, _meta: &SnapshotMeta, image: Image) -> io::Result<()> {
        self.0.install(image).await
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<Types, Image>>> {
        let is_promised = self.0.held.lock().is_promised;
        Ok(is_promised.then(|| self.snapshot()))
    }
}
