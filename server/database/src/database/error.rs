//! The errors of a database.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_engine::functions::instant_utc;
use retrograph_errors::ErrorCode;
use retrograph_graph::GraphError;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::kv::StoreError;
use retrograph_graph::replicate::LeadError;
use retrograph_graph::value::text::to_text;
use retrograph_raft::{LogError, MemberId};

use super::{NAME_BYTES_MAX, SYSTEM};
use crate::cold::ColdTierError;
use crate::copies::ForkError;
use crate::data_dir::DataDirError;
use crate::group::FlushError;
use crate::registry::RegistryError;
use crate::residency::ResidencyError;

/// The database cannot do what it was asked.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DatabaseError {
    /// The keyring cannot be moved.
    #[error(transparent)]
    Keyring(crate::keyring::KeyringError),
    /// The erasures cannot be carried out in a copy of a graph, so the copy is not made.
    #[error("cannot repeat the erasures in graph `{name}`")]
    Erasure {
        /// The copy.
        name: String,
        /// The cause.
        #[source]
        source: Box<QueryError>,
    },
    /// A graph cannot be dropped.
    #[error(
        "graph `{name}` is under legal hold {id} (case {case}), and cannot be dropped until the hold is released"
    )]
    Held {
        /// The graph.
        name: Arc<str>,
        /// The id of the hold.
        id: Arc<str>,
        /// Its case.
        case: Arc<str>,
    },
    /// A feature objects to dropping a graph.
    #[error("graph `{graph}` has {reason}, and cannot be dropped")]
    Objected {
        /// The graph.
        graph: Arc<str>,
        /// What stands against dropping it.
        reason: String,
    },
    /// The data directory cannot be used.
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    /// The log cannot be opened.
    #[error("the log of {directory} cannot be opened")]
    Log {
        /// The data directory.
        directory: String,
        /// Why not.
        #[source]
        source: LogError,
    },
    /// A graph's store cannot be opened or flushed.
    #[error("graph {graph} is unusable")]
    Graph {
        /// Its name.
        graph: Arc<str>,
        /// Why.
        #[source]
        source: GraphError,
    },
    /// A graph's log cannot be brought into its store.
    #[error("graph {graph} cannot be brought up to its log")]
    Replay {
        /// Its name.
        graph: Arc<str>,
        /// Why not.
        #[source]
        source: GroupError,
    },
    /// The system graph cannot be read or changed.
    #[error(transparent)]
    Registry(#[from] RegistryError),
    /// There is no such graph.
    #[error("graph `{name}` does not exist{}", suggestion(known))]
    NoSuchGraph {
        /// The name asked for.
        name: String,
        /// The graphs there are.
        known: Vec<Arc<str>>,
    },
    /// A backup's files do not fit their checksums, or it has less than it was made with.
    #[error("graph `{graph}` of the backup {} is damaged: {detail}", path.display())]
    DamagedBackup {
        /// The backup.
        path: PathBuf,
        /// The graph in it.
        graph: String,
        /// What is wrong.
        detail: String,
    },
    /// A graph is to be restored as of a moment after its backup was made.
    #[error(
        "the backup has graph `{name}` only up to {}; leave out the moment to restore that state",
        to_text(&instant_utc(through.0))
    )]
    AfterBackup {
        /// Its name.
        name: String,
        /// How far the backup goes.
        through: SystemTime,
    },
    /// A graph was on other members when a backup was made.
    #[error(
        "graph `{name}` was on other members when this backup was made; restore it from one of theirs"
    )]
    NotInBackup {
        /// Its name.
        name: String,
    },
    /// A graph has a format that may not be written here yet.
    #[error(
        "graph `{name}` has format 6, which is held back here: upgrade all members, and start them without \
         --format-level"
    )]
    FormatHeld {
        /// Its name.
        name: String,
    },
    /// A graph is to be placed or read outside of its regions.
    #[error(transparent)]
    Residency(#[from] ResidencyError),
    /// A record is to be stored in `system` that some member would ignore or could not read.
    #[error(
        "this change needs format {0}: upgrade all members, and start them without --format-level"
    )]
    SystemFormatHeld(u32),
    /// A graph is to be dropped, and its audit trail would be lost.
    #[error("graph `{graph}` is not dropped, because its audit trail cannot be saved: {cause}")]
    TrailNotSaved {
        /// The graph.
        graph: Arc<str>,
        /// Why not.
        cause: String,
    },
    /// The receipts of `system` are to be required.
    #[error(
        "receipts cannot be required of `system`, because operators need it when no ledger can be written; keep them without that"
    )]
    RequiredOfSystem,
    /// A policy would test a sealed value.
    #[error(
        "`{key}` is personal in graph `{graph}`, and a policy cannot test a personal property; test a plain one"
    )]
    TestsPersonal {
        /// The graph.
        graph: Arc<str>,
        /// The property.
        key: Arc<str>,
    },
    /// A member may not know internal graphs.
    #[error("all members must run this version first, without `general.format_level`")]
    InternalGraphHeld,
    /// There is no such alias.
    #[error("there is no alias `{0}`; SHOW ALIASES FOR DATABASES lists them")]
    NoSuchAlias(Arc<str>),
    /// There is such an alias already.
    #[error("there is an alias `{0}` already")]
    AliasExists(Arc<str>),
    /// An alias is to stand for a graph that lacks a denial of its present graph.
    #[error(
        "switching the alias `{alias}` would lift the denial `{policy}` of graph `{from}`, which SHOW POLICIES shows; make the same \
         denial on graph `{to}` first, or lift it on purpose by dropping the alias and creating it again"
    )]
    AliasLiftsDenial {
        /// The alias.
        alias: Arc<str>,
        /// The name of the denial.
        policy: Arc<str>,
        /// The graph that the alias stands for.
        from: Arc<str>,
        /// The other graph.
        to: Arc<str>,
    },
    /// A denial is to be removed from a copy whose source has it.
    #[error(
        "graph `{graph}` is a copy of `{of}`, whose denial `{policy}` would still cover it; lift the denial on `{of}` first, or \
         detach the copy with CALL graph.detach('{graph}')"
    )]
    InheritedDenial {
        /// The copy.
        graph: Arc<str>,
        /// The source.
        of: Arc<str>,
        /// The name of the denial.
        policy: Arc<str>,
    },
    /// A restored database is to do what has to wait for its confirmation.
    #[error(
        "this database was restored, and {0} until an administrator runs `retrograph restore confirm`"
    )]
    Unconfirmed(&'static str),
    /// A backup directory is to act on the stores of its database.
    #[error("this directory is a backup, and {0}, because its database may have gone on")]
    IsBackup(&'static str),
    /// A denial is to be added to a graph that a release has replaced.
    #[error(
        "graph `{graph}` has been replaced by `{successor}`, which a denial on `{graph}` would not cover; name `{successor}` or its alias"
    )]
    DenialOnReplaced {
        /// The graph on standby.
        graph: Arc<str>,
        /// The graph in its place.
        successor: Arc<str>,
    },
    /// A graph without a source is to be detached.
    #[error("graph `{0}` is not attached to a source: it is no copy, or has been detached already")]
    NotAttached(Arc<str>),
    /// An alias is given where a graph's own name is needed.
    #[error("`{alias}` is an alias; name the graph itself, which is `{graph}`")]
    IsAlias {
        /// The alias.
        alias: Arc<str>,
        /// Its graph.
        graph: Arc<str>,
    },
    /// A graph that has aliases is to be dropped without them.
    #[error("graph `{graph}` has aliases ({}); drop them first, or use DROP DATABASE … CASCADE ALIASES", aliases.join(", "))]
    HasAliases {
        /// The graph.
        graph: Arc<str>,
        /// Its aliases.
        aliases: Vec<Arc<str>>,
    },
    /// There is such a graph already.
    #[error("there is a graph `{name}` already")]
    GraphExists {
        /// Its name.
        name: String,
    },
    /// The graph that describes the others stays as it is.
    #[error(
        "the graph `{SYSTEM}` describes the others; it cannot be loaded, dropped, renamed, forked, moved or restored by itself"
    )]
    SystemGraph,
    /// A time to keep history for that is none.
    #[error(
        "history is kept for a number of days, hours and so on; months and years are of different lengths"
    )]
    NoTime,
    /// A graph is to forget what has just happened.
    #[error("a graph keeps its history for a minute at least")]
    TooShort,
    /// A retention would make stated periods of valid time unreadable.
    #[error(
        "{elements} nodes and relationships have periods, stated with VALID FROM, that begin before {}, and this retention would cut \
         those off for good; save them with `retrograph export --times`, and accept the loss with --accept-loss or {{acceptLoss: true}}",
        to_text(&instant_utc(instant.0))
    )]
    CutsValidTime {
        /// How many elements have such periods.
        elements: u64,
        /// Before when nothing could be read.
        instant: SystemTime,
    },
    /// An option of a retention is unknown or wrong.
    #[error(
        "the options of a retention are `deletes` and `acceptLoss`, each true or false, and with the URL of a store also `encrypt`, true or \
         false, and `region`, a string"
    )]
    RetentionOption,
    /// Cold history cannot be set up, copied or shared.
    #[error(transparent)]
    Cold(#[from] ColdTierError),
    /// There is no other signing key.
    #[error("the key that signs receipts cannot be changed: {0}")]
    Key(String),
    /// No share of answers.
    #[error("the share of answers that are stated is between 0 and 1")]
    NoShare,
    /// No role has the name.
    #[error("there is no role `{0}`; SHOW ROLES lists them")]
    NoSuchRole(Arc<str>),
    /// A fork is not safe yet.
    #[error(
        "the graph was forked, but this member stopped leading the cluster before a majority had the fork: if this \
         member is lost, so is that"
    )]
    ForkInCluster,
    /// This member cannot copy a graph by itself.
    #[error("this member does not have the graph as it is to be copied")]
    NoCopy,
    /// A graph cannot be forked.
    #[error("graph `{name}` cannot be forked")]
    Fork {
        /// Its name.
        name: String,
        /// Why not.
        #[source]
        source: ForkError,
    },
    /// Graphs without a common past are to be compared.
    #[error(
        "neither of the graphs `{one}` and `{other}` was forked from the other, nor both from a third"
    )]
    NoCommonPast {
        /// The name of one.
        one: String,
        /// That of the other.
        other: String,
    },
    /// A name that graphs cannot have.
    #[error(
        "`{name}` cannot be the name of a graph: use up to {NAME_BYTES_MAX} lower-case letters, \
         digits, `-`, `_` and `.`, beginning with a letter; `{SYSTEM}` is taken"
    )]
    BadName {
        /// The name.
        name: String,
    },
    /// The state of a group was not made durable, or its log not shortened.
    #[error("the graph of group {group} cannot be made durable")]
    Flush {
        /// The group.
        group: u64,
        /// Why not.
        #[source]
        source: FlushError,
    },
    /// The cluster cannot do without a member.
    #[error("member {member} is the last one {role}")]
    LastMember {
        /// The member.
        member: MemberId,
        /// In what it is the last one.
        role: &'static str,
    },
    /// A new member has the address of one that is listed.
    #[error(
        "member {member} has the address {address}; if that member is lost, run `retrograph cluster remove {member}` first"
    )]
    AddressTaken {
        /// The member that is listed.
        member: MemberId,
        /// The address.
        address: String,
    },
    /// A graph is to be recovered by a member that is not its only remaining voter.
    #[error("graph `{graph}` cannot be recovered: {reason}")]
    NotRecoverable {
        /// The graph.
        graph: Arc<str>,
        /// Why not, and what to do.
        reason: String,
    },
    /// There is no such member.
    #[error("there is no member {member}; the members are {}", listed(known))]
    NoSuchMember {
        /// The member.
        member: MemberId,
        /// Those there are.
        known: Vec<MemberId>,
    },
    /// A member is the only one that has a graph.
    #[error(
        "member {member} is the only one that is to hold graph `{graph}`: move that to others first, or drop it"
    )]
    OnlyCopy {
        /// The member.
        member: MemberId,
        /// The graph.
        graph: Arc<str>,
    },
    /// The graph is on other members of the cluster.
    #[error("graph `{graph}` is not on this member; it is on {}", listed(members))]
    Elsewhere {
        /// Its name.
        graph: Arc<str>,
        /// Those that hold it.
        members: Vec<MemberId>,
    },
    /// The only member of a cluster was not elected.
    #[error("this member does not lead its graphs; its log says why")]
    NoLeader,
    /// The leader of the cluster has to lead a graph, and another member does.
    #[error("the leader of the cluster could not take the lead of the graph: {cause}; try again")]
    NotRecalled {
        /// Why not.
        cause: String,
    },
    /// A new graph is on the list, but its store could not be made.
    #[error("graph `{graph}` is created, but cannot be used until the cause is removed")]
    Unopened {
        /// The graph.
        graph: Arc<str>,
        /// Why not.
        #[source]
        source: Box<Self>,
    },
    /// A graph is to be dropped while the archive lacks its last commits.
    #[error("graph `{graph}` is not dropped, because the archive lacks its last commits: {cause}")]
    NotArchived {
        /// The graph.
        graph: Arc<str>,
        /// Why.
        cause: String,
    },
    /// The copy of a graph cannot be written. The graph itself is intact.
    #[error("cannot copy graph `{graph}` into {}: {detail}", target.display())]
    NotCopied {
        /// The graph.
        graph: Arc<str>,
        /// Where the copy was to be.
        target: PathBuf,
        /// What failed.
        detail: String,
    },
    /// The background thread cannot be started.
    #[error("cannot start a thread")]
    Thread(#[source] std::io::Error),
}

impl DatabaseError {
    /// The failure of a checkpoint. The store names its own directory in every error, also if the target is full.
    pub(crate) fn of_checkpoint(graph: Arc<str>, target: &Path, source: GraphError) -> Self {
        let detail = match &source {
            GraphError::Store(
                StoreError::NoSpace { detail, .. } | StoreError::Failed { detail, .. },
            ) => detail.clone(),
            _ => return Self::Graph { graph, source },
        };
        Self::NotCopied {
            graph,
            target: target.to_owned(),
            detail,
        }
    }

    /// The code with which a statement fails: that of a wrong argument, unless the caller is not at fault.
    pub(crate) fn code(&self) -> ErrorCode {
        match self {
            Self::Registry(error) if error.may_be_done() => ErrorCode::CommitOutcomeUnknown,
            Self::Registry(RegistryError::Change(error)) => error.code(),
            // A client would repeat the statement after a transient error, and be told that the graph exists.
            Self::Unopened { .. } => ErrorCode::CommitOutcomeUnknown,
            Self::Registry(_)
            | Self::DataDir(_)
            | Self::Log { .. }
            | Self::Graph { .. }
            | Self::Replay { .. }
            | Self::Flush { .. }
            | Self::NoLeader
            | Self::NotRecalled { .. }
            | Self::NotArchived { .. }
            | Self::NotCopied { .. }
            | Self::Thread(_) => ErrorCode::Unavailable,
            Self::Cold(ColdTierError::Unreachable(_)) => ErrorCode::Unavailable,
            _ => ErrorCode::ArgumentError,
        }
    }
}

/// Why a group's driver did not open.
#[derive(Debug, thiserror::Error)]
pub enum GroupError {
    /// The driver.
    #[error(transparent)]
    Driver(#[from] retrograph_raft::OpenError),
    /// The graph would not lead.
    #[error(transparent)]
    Lead(#[from] LeadError),
    /// The process is ending.
    #[error("this member is stopping")]
    Closing,
}

pub(crate) fn listed(members: &[MemberId]) -> String {
    let members: Vec<_> = members.iter().map(MemberId::to_string).collect();
    members.join(", ")
}

fn suggestion(known: &[Arc<str>]) -> String {
    if known.is_empty() {
        return "; there is none yet: `import` and `graph create` make one".to_owned();
    }
    format!("; there are: {}", known.join(", "))
}
