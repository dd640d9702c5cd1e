//! The log store of a member, and the driver that commits entries through it.
//!
//! - [`LogStore`]: the logs, votes and bookkeeping of all the groups a member belongs to, in one
//!   RocksDB instance, so that one fsync serves every commit waiting at the time.
//! - [`SingleMember`]: the replication of a group with one voter. What is durable is committed, and
//!   what is committed is applied to a [`StateMachine`], in order and once.
//! - [`ReplicatedGroup`]: the replication of a group among its members, through openraft, whose types stay in
//!   here. The members talk through a [`Transport`].
//! - [`GroupLog`]: the log of a group as the graph sees it; only this crate knows how entries are
//!   replicated.
//!
//! Order comes from indexes and terms alone.
//! The file system is RocksDB's, or a [`MemoryDisk`] in simulations. What is relied on is that `fdatasync` is
//! honest and that a file grows in order (`docs/decisions/0002-log-store-on-rocksdb.md`).

mod answer;
mod backlog;
mod driver;
mod error;
mod group;
mod members;
mod pending;
mod port;
mod record;
mod recovery;
mod replication;
mod room;
mod rows;
mod simulation;
mod stamps;
mod store;
mod transport;
mod types;
mod wal;
mod watch;

pub use driver::{DriverOptions, OpenError, SingleMember};
pub use error::{LogError, explain};
pub use group::{
    ChangeError, FoundError, GroupOptions, Pause, ReadError, ReplicatedGroup, TransferError,
};
pub use members::Members;
pub use port::GroupLog;
pub use recovery::{begin_after, drop_uncommitted, take_over, take_over_group, voters};
pub use replication::{
    ApplyError, CommitError, EntryPayload, Leadership, Proposal, ProposeError, PurgeError,
    ReplicatedMachine, StateMachine, StopCause,
};
pub use rows::MemoryDisk;
pub use simulation::simulate;
pub use stamps::{Progress, Stamp};
pub use store::{Done, LogOptions, LogStats, LogStore};
pub use transport::{
    Answering, Append, Appended, Candidacy, ImageChunk, ImageFile, ImageManifest, MemoryNetwork,
    Peer, Request, Response, Transfer, Transferred, Transport, TransportError,
};
pub use types::{GroupId, LogEntry, LogIndex, LogPosition, MemberId, Payload, Term, Vote};
