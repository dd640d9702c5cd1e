//! Opens a data directory and serves queries over its graphs.
//!
//! A [`Database`] is one member with its groups: the *system* group, whose graph says which graphs
//! there are, and one group for each of them. The same code runs embedded in a command and in the daemon, alone and
//! as a [`Member`] of a cluster.
//!
//! ```text
//! <data>/LOCK               held by the process that has the directory open
//! <data>/FORMAT             the format of the directory
//! <data>/log/               the logs of all groups (retrograph-raft)
//! <data>/groups/<group>/    the store of one graph (retrograph-graph)
//! <data>/MEMBER             as which member of a cluster it takes part, if it does
//! <data>/WITHDRAWN          why it takes part no more, if its copy of a graph differed
//! <data>/signing.keys       the keys that sign receipts, sealed with <data>/machine.key
//! <data>/keyring            the keys of personal properties, if the database has any
//! <data>/keyring.location   the directory of that file, if it is kept elsewhere
//! <data>/erasures           the erasures that a restore has taken over from a repository
//! <data>/backup.directories the backup directories that were made of it
//! <data>/restoring/         what a restore from a repository has downloaded so far
//! <data>/signing.pub        the public one, for those who check them
//! ```

mod aliases;
mod backup;
mod caches;
mod cluster;
mod cold;
mod copies;
mod data_dir;
mod database;
mod disk;
mod erasure;
mod graphs;
mod group;
mod group_location;
mod health;
mod holds;
mod index_builder;
mod internal_graphs;
mod jobs;
mod keyring;
mod maintenance;
mod objections;
mod procedures;
mod read_only;
mod receipts;
mod registry;
mod replication;
mod residency;
mod retention;
mod schema_assert;
mod statistics;
mod system_records;
mod typed_records;

pub use aliases::Resolved;
pub use backup::Backup;
pub use backup::assembly::Assembly;
pub use backup::repositories::{
    ArchiveReach, BackupJob, BackupRequest, BackupStatistics, Repositories, RepositoryError,
    RestoreRequest,
};
pub use backup::restoration::{AtConfirmation, Confirmation, Outdated, Restoration};
pub use backup::source::{Checkpoint, LogStretch};
pub use caches::Caches;
pub use cluster::auth_freshness::Use;
pub use cluster::clock::MemberClock;
pub use cluster::fork_copies::CopyOrder;
pub use cluster::format_levels::FormatChange;
pub use cluster::leads::{HandOverError, OtherMembers};
pub use cluster::member::{Member, MemberIdentity};
pub use cluster::recovery::Recovered;
pub use cluster::{Leader, MemberInfo};
pub use cold::{
    COLD_FOLDER, ColdPlace, ColdStatistics, ColdTier, ColdTierError, FormerStore, Holder,
};
pub use copies::{Fate, ForkError, Inherited, Policies, SettingKind, Settings};
pub use data_dir::{CHECKPOINTS_FOLDER, DataDirError, REPOSITORIES_FILE, RESTORING_FOLDER};
pub use database::{
    Database, DatabaseError, GroupError, OpenOptions, Passing, failed, failed_saying,
};
pub use disk::Disk;
pub use erasure::{Remainder, Traces};
pub use group::FlushError;
pub use health::Trouble;
pub use holds::HoldInfo;
pub use jobs::{
    CancelJob, DurableJob, JobCounter, JobKind, JobProgress, JobStart, JobState, JobStep,
    RunningImport, RunningJob, StagedJob, kinds as job_kinds,
};
pub use keyring::{
    KEYRING_FILE, KeyringError, MemberKeyring, generation_domain, move_keyring, restore_keyring,
    subject_key, text_domain,
};
pub use objections::{GraphChange, Objection};
pub use receipts::{
    Attribution, AuditEntry, Difference, Gap, INVENTORY_TITLE, InventoryLine, InventoryScope,
    KeptOpening, Receipt, ReceiptError, ReceiptPolicy, RecordedRequest, Replay, ReplayError, Scope,
    Spending, Traffic, Verdict, Wanted, Withheld, check_openings, is_time_observed, is_uncommitted,
    keep_records, ledger_name, policies_in_force, read_parameters, recorded_signing_keys, spend_of,
    write_output, write_parameters,
};
pub use registry::Relative;
pub use registry::policies::{StoredPolicy, StoredPrivilege};
pub use registry::{GraphInfo, RegistryError};
pub use residency::ResidencyError;
pub use retention::{Retention, TierPolicy};
pub use statistics::{GraphStatistics, Statistics};
pub use system_records::{Record, Records};
pub use typed_records::{Field, SystemRecord, damaged_record, datetime};
