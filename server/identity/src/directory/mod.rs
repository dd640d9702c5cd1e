//! Users, roles and keys: read and changed.
//!
//! Reading goes through a snapshot of the system graph's latest version: asking costs a comparison of
//! versions, and a change counts from the next request on, for those who are logged in as well. Changes are
//! transactions on the system graph, made one after the other, and name who made them.

mod caps;
mod guard;
mod keys;
mod policies;
mod privileges;
mod records;
mod roles;
mod tenants;
mod users;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use arc_swap::{ArcSwap, ArcSwapOption};
use parking_lot::Mutex;
use retrograph_engine::Refusal;
use retrograph_engine::{Collected, Output, Parameters, QueryError, RunOptions};
use retrograph_graph::Graph;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_policy::PolicyError;
use retrograph_server::Policies;
use retrograph_server::{Database, DatabaseError};
use sha2::{Digest, Sha256};

pub use self::guard::{Guard, UserChange};
pub use caps::Cap;
pub use keys::ApiKeyInfo;
pub use policies::{check_attribute, new_policy};
pub(crate) use privileges::{Privileges, command};
pub use privileges::{privilege_policies, privilege_statement};
pub use records::{Record, Records};
pub use roles::RoleGrant;
pub use tenants::TenantInfo;
pub use users::{UserChanges, UserInfo};

use crate::failures::FailedLogins;
use crate::restrictions::Compiled;
use crate::snapshot::{self, Malformed, Snapshot, User};
use crate::{
    Action, Actions, Author, Context, EVERY_GRAPH, PasswordError, Principal, Proof, Resource,
    decide,
};

/// The graph that holds it all.
pub(crate) const SYSTEM: &str = "system";
/// What users are told by a member whose users may be out of date.
pub const STALE_USERS: &str = "this member reaches no majority, so it cannot tell whether your \
    rights still hold; use another member, or start this one with --trust-stale-users";
/// What is done by a commit that records failed logins.
pub(crate) const RECORDING: &str = "record failed logins";
/// The longest name, in bytes.
const NAME_BYTES_MAX: usize = 63;

/// Users, roles and keys cannot be read or changed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DirectoryError {
    /// The system graph cannot be opened.
    #[error(transparent)]
    Database(#[from] DatabaseError),
    /// A query on the system graph failed.
    #[error("the system graph refuses")]
    Query(#[from] QueryError),
    /// It holds what this program does not understand.
    #[error(transparent)]
    Malformed(#[from] Malformed),
    /// The password cannot be used.
    #[error(transparent)]
    Password(#[from] PasswordError),
    /// A name that users and roles cannot have.
    #[error(
        "`{0}` cannot be a name: use up to {NAME_BYTES_MAX} letters, digits and `.`, `_`, `-`, `@`, \
         beginning with a letter"
    )]
    BadName(String),
    /// There is one already.
    #[error("there is a {what} `{name}` already")]
    Exists {
        /// `user` or `role`.
        what: &'static str,
        /// Its name.
        name: String,
    },
    /// There is none.
    #[error("there is no {what} `{name}`")]
    Missing {
        /// `user`, `role` or `API key`.
        what: &'static str,
        /// Its name.
        name: String,
    },
    /// The role is always there and always the same.
    #[error("the role `{0}` is built in and cannot be changed; make another one")]
    BuiltIn(String),
    /// The tenant is always there.
    #[error("the tenant `{0}` is that of users and graphs that have no other; it stays")]
    DefaultTenant(String),
    /// The tenant still has users or graphs.
    #[error("the tenant `{tenant}` still has {of}; assign it to another tenant or drop it first")]
    InUse {
        /// The tenant.
        tenant: String,
        /// What belongs to it.
        of: String,
    },
    /// Nobody could administer any more.
    #[error(
        "`{0}` is the last user with a password and the role `admin`; give it to another one first"
    )]
    LastAdmin(String),
    /// The old password is wrong.
    #[error("the old password is wrong")]
    WrongPassword,
    /// There were too many wrong ones, or too many are looked at.
    #[error("too many attempts; try again in {} s", wait.as_secs().max(1))]
    TooOften {
        /// How long to wait.
        wait: Duration,
    },
    /// A policy is wrong, or cannot be applied.
    #[error(transparent)]
    Policy(#[from] PolicyError),
    /// A policy names a role or a user, and would no longer apply under another name.
    #[error("the policy `{policy}` names `{name}`; change that policy first")]
    NamedInPolicy {
        /// The role or the user.
        name: String,
        /// The policy.
        policy: Arc<str>,
    },
    /// A role is to be copied that a `forbid` names, which would not cover the copy.
    #[error(
        "the policy `{policy}` has a `forbid` that names the role `{role}`, and would not apply to a copy of that role; create the role \
         `{copy}`, forbid the same to it in that policy, and then run CREATE OR REPLACE ROLE … AS COPY OF"
    )]
    CopyLiftsDenial {
        /// The role.
        role: String,
        /// The name of the copy.
        copy: String,
        /// The policy.
        policy: Arc<str>,
    },
    /// A value that an attribute cannot have.
    #[error(
        "the attribute `{0}` has to be a string, an integer, a boolean, a zoned datetime, or a list of one of these"
    )]
    BadAttribute(String),
    /// A quota would be shared through a third tenant.
    #[error(
        "the tenant `{tenant}` shares the quota of `{owner}`; a tenant cannot both use another's quota and lend its own"
    )]
    QuotaChain {
        /// The tenant that uses the quota.
        tenant: Arc<str>,
        /// Whose it is.
        owner: Arc<str>,
    },
    /// A cap would have no effect, because the tenant's own limits do not count.
    #[error(
        "the tenant `{tenant}` uses the quota of `{owner}`; cap `{owner}`, or limit single users with `user.setLimits`"
    )]
    CapWithoutQuota {
        /// The tenant that was to be capped.
        tenant: Arc<str>,
        /// Whose quota it uses.
        owner: Arc<str>,
    },
    /// The new password is the old one.
    #[error("the new password is the old one; choose another one")]
    SamePassword,
}

/// What making something does if there is one of the name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Existing {
    /// It fails.
    Fail,
    /// It does nothing.
    Keep,
    /// It drops the one that is there.
    Replace,
}

type Result<T> = std::result::Result<T, DirectoryError>;

/// See the module.
pub struct Directory {
    database: Arc<Database>,
    system: Arc<Graph>,
    latest: ArcSwap<Snapshot>,
    /// The state that was last asked for by `UNDER POLICY`.
    past: ArcSwapOption<Snapshot>,
    pub(crate) compiled: Compiled,
    /// Held while that is read anew, so that one caller does it for all.
    reading: Mutex<()>,
    /// Held while the graph is changed.
    changing: Mutex<()>,
    guard: OnceLock<Arc<dyn Guard>>,
}

impl Directory {
    /// Opens the directory of a database, making what it needs.
    ///
    /// # Errors
    /// If the system graph cannot be read or changed.
    pub fn open(database: Arc<Database>) -> Result<Self> {
        let directory = Self::with(database, Arc::default());
        if !directory.database.sets_up() {
            // Another member of the cluster did.
            directory.read_again()?;
            return Ok(directory);
        }
        for (name, label, key) in [
            ("user_name", "User", "name"),
            ("user_id", "User", "id"),
            ("role_name", "Role", "name"),
            ("api_key_id", "ApiKey", "id"),
            ("tenant_name", "Tenant", "name"),
        ] {
            let text = format!(
                "CREATE CONSTRAINT {name} IF NOT EXISTS FOR (n:{label}) REQUIRE n.{key} IS UNIQUE"
            );
            directory.change(SYSTEM, "create schema", &text, [])?;
        }
        directory.read_again()?;
        Ok(directory)
    }

    fn with(database: Arc<Database>, snapshot: Arc<Snapshot>) -> Self {
        Self {
            system: Arc::clone(database.system_graph()),
            database,
            latest: ArcSwap::new(snapshot),
            past: ArcSwapOption::default(),
            compiled: Compiled::default(),
            reading: Mutex::new(()),
            changing: Mutex::new(()),
            guard: OnceLock::new(),
        }
    }

    /// The database whose users these are.
    #[must_use]
    pub const fn database(&self) -> &Arc<Database> {
        &self.database
    }

    /// The state of the latest version.
    pub(crate) fn snapshot(&self) -> Result<Arc<Snapshot>> {
        let wanted = self.system.latest();
        let known = || Some(self.latest.load_full()).filter(|known| known.version >= wanted);
        if let Some(known) = known() {
            return Ok(known);
        }
        let _reading = self.reading.lock();
        known().map_or_else(|| self.read_again(), Ok)
    }

    fn read_again(&self) -> Result<Arc<Snapshot>> {
        let snapshot = self.read_at(self.system.latest())?;
        self.compiled.keep_only(&snapshot.policies);
        self.latest.store(Arc::clone(&snapshot));
        Ok(snapshot)
    }

    /// The state at an instant; none before the first user or graph was made.
    pub(crate) fn snapshot_at(&self, time: SystemTime) -> Result<Option<Arc<Snapshot>>> {
        let Some(version) = self.system.reached_at(time).map_err(QueryError::from)? else {
            return Ok(None);
        };
        let known = self
            .past
            .load_full()
            .filter(|known| known.version == version);
        let snapshot = known.map_or_else(|| self.read_at(version), Ok)?;
        self.past.store(Some(Arc::clone(&snapshot)));
        Ok(Some(snapshot))
    }

    /// Fetches the changes of users that other members have acknowledged. False if there can be none, or none can be had.
    ///
    /// # Errors
    /// The users known here are then too old to decide by.
    pub fn has_news(&self) -> std::result::Result<bool, Refusal> {
        let has_news = self.database.is_member() && self.database.refresh_users(None);
        match self.database.are_users_recent() {
            true => Ok(has_news),
            false => Err(Refusal::Undecided(STALE_USERS.to_owned())),
        }
    }

    fn read_at(&self, version: Version) -> Result<Arc<Snapshot>> {
        let options = RunOptions {
            as_of: Some(retrograph_engine::AsOf::Version(version)),
            is_read_only: true,
            ..RunOptions::default()
        };
        let read = self.system.read_at(version).map_err(QueryError::from)?;
        let policies = Policies::read(&read).map_err(DatabaseError::from)?;
        read_snapshot(version, policies, |text| {
            self.query(text, Parameters::new(), &options)
        })
    }

    /// A directory that decides as this one would if a transaction on `system` were committed. It must not be changed.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn preview(&self, records: &Records<'_>) -> Result<Arc<Self>> {
        let policies = Policies::read(&records.state()).map_err(DatabaseError::from)?;
        // No commit has a later version, so the snapshot is never read anew.
        let snapshot = read_snapshot(Version::MAX, policies, |text| Ok(records.rows(text)?))?;
        Ok(Arc::new(Self::with(Arc::clone(&self.database), snapshot)))
    }

    /// The tenant that owns a graph.
    ///
    /// # Errors
    /// If the system graph cannot be read.
    pub fn tenant_of(&self, graph: &str) -> Result<Arc<str>> {
        Ok(self.snapshot()?.tenant_of(graph))
    }

    /// A principal as of now: with today's roles; none if the user is gone or suspended, or may not be acted
    /// for any more by whom acts.
    ///
    /// # Errors
    /// If the system graph cannot be read.
    pub fn refresh(&self, principal: &Principal, now: SystemTime) -> Result<Option<Principal>> {
        if let Proof::Impersonated(by) = &principal.proof
            && !self.may_impersonate(by, now)?
        {
            return Ok(None);
        }
        Ok(self.snapshot()?.refreshed(principal))
    }

    /// Whether somebody may act for others now.
    fn may_impersonate(&self, by: &Principal, now: SystemTime) -> Result<bool> {
        let Some(by) = self.refresh(by, now)? else {
            return Ok(false);
        };
        let everything = Resource {
            graph: EVERY_GRAPH,
            tenant: &by.tenant,
        };
        Ok(decide(&by, Action::Admin, &everything, &Context { now }).is_allowed())
    }

    /// The graph that holds it all.
    pub(crate) fn system(&self) -> &Graph {
        &self.system
    }

    /// A user as one who acts, if there is one of the name who may.
    ///
    /// # Errors
    /// If the system graph cannot be read.
    pub fn principal(&self, name: &str) -> Result<Option<Principal>> {
        let snapshot = self.snapshot()?;
        let user = snapshot.users.get(name).filter(|user| !user.is_suspended);
        Ok(user.map(|user| snapshot.principal(user, None)))
    }

    /// A value that changes whenever the password of a user is set, and reveals nothing about the password.
    ///
    /// # Errors
    /// If the system graph cannot be read.
    pub fn password_stamp(&self, name: &str) -> Result<Option<[u8; 32]>> {
        let snapshot = self.snapshot()?;
        let hash = snapshot
            .users
            .get(name)
            .and_then(|user| user.password.as_deref());
        Ok(hash.map(|hash| Sha256::digest(hash).into()))
    }

    /// Keeps releases from opening the database that could not read a grant of these actions.
    fn require_format_of(&self, actions: Actions) -> Result<()> {
        let require = |format| self.database.require_system_format(format);
        Ok(actions.format().map_or(Ok(()), require)?)
    }

    /// Records failed logins for auditors.
    ///
    /// # Errors
    /// This member does not lead, or the system graph cannot be changed.
    pub fn record_failures(&self, failures: &[FailedLogins]) -> Result<()> {
        let row = |failed: &FailedLogins| {
            let entries = [
                ("user", Value::String(Arc::clone(&failed.user))),
                ("peer", failed.peer.as_str().into()),
                ("addresses", Value::Int(failed.addresses)),
                ("count", Value::Int(failed.count)),
                ("first", Value::Int(failed.first)),
                ("last", Value::Int(failed.last)),
            ];
            let entries = entries
                .into_iter()
                .map(|(key, value)| (Arc::from(key), value));
            Value::Map(Arc::new(entries.collect()))
        };
        let rows: Vec<Value> = failures.iter().map(row).collect();
        let text = "UNWIND $rows AS row CREATE (f:FailedLogin) SET f = row";
        let parameters = [("rows", Value::List(rows.into()))];
        self.change(SYSTEM, RECORDING, text, parameters)
    }

    pub(crate) fn query(
        &self,
        text: &str,
        parameters: Parameters,
        options: &RunOptions,
    ) -> Result<Vec<Vec<Output>>> {
        let mut collected = Collected::default();
        let engine = self.database.engine();
        engine.run(&self.system, text, &parameters, options, &mut collected)?;
        Ok(collected.rows)
    }

    fn change<'p>(
        &self,
        actor: impl Into<Author>,
        activity: &str,
        text: &str,
        parameters: impl IntoIterator<Item = (&'p str, Value)>,
    ) -> Result<()> {
        let parameters = parameters
            .into_iter()
            .map(|(name, value)| (name.to_owned(), value));
        let (author, parameters) = (actor.into(), Parameters::from_iter(parameters));
        if let Some(guard) = self.guard_for(&author) {
            let change = |records: &Records<'_>| records.run_with(text, &parameters).map(drop);
            guard.commit(&self.database, &author, activity, &change)?;
        } else {
            let options = RunOptions {
                commit: author.commit(activity),
                ..RunOptions::default()
            };
            self.query(text, parameters, &options)?;
        }
        if activity != RECORDING {
            self.database.spread_rules();
        }
        Ok(())
    }
}

fn read_snapshot(
    version: Version,
    policies: Policies,
    rows: impl Fn(&str) -> Result<Vec<Vec<Output>>>,
) -> Result<Arc<Snapshot>> {
    let (users, roles) = (rows(snapshot::USERS)?, rows(snapshot::ROLES)?);
    let (keys, graphs) = (rows(snapshot::KEYS)?, rows(snapshot::GRAPHS)?);
    let mut snapshot = Snapshot::read(version, &users, &roles, &keys, &graphs)?;
    snapshot.read_tenants(
        &rows(&snapshot::tenants())?,
        &rows(snapshot::TENANT_GRANTS)?,
        &rows(&snapshot::user_limits())?,
    )?;
    snapshot.read_rules(
        policies,
        &rows(snapshot::ATTRIBUTES)?,
        &rows(snapshot::QUOTAS)?,
    )?;
    snapshot.read_caps(&rows(snapshot::CAPS)?)?;
    Ok(Arc::new(snapshot))
}

/// Refuses a name that a user, a role, a tenant or a policy cannot have.
///
/// # Errors
/// It is such a name.
pub fn check_name(name: &str) -> Result<()> {
    let is_part =
        |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-' | b'@');
    let is_good = name.len() <= NAME_BYTES_MAX
        && name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name.bytes().all(is_part);
    match is_good {
        true => Ok(()),
        false => Err(DirectoryError::BadName(name.to_owned())),
    }
}

/// Whether something is to be made whose name may be taken.
fn is_to_be_made(
    existing: Existing,
    is_taken: bool,
    what: &'static str,
    name: &str,
) -> Result<bool> {
    match existing {
        Existing::Fail if is_taken => Err(DirectoryError::Exists {
            what,
            name: name.to_owned(),
        }),
        Existing::Keep => Ok(!is_taken),
        Existing::Fail | Existing::Replace => Ok(true),
    }
}

/// Names for the record.
fn quoted<S: AsRef<str>>(names: &[S]) -> String {
    let names: Vec<String> = names
        .iter()
        .map(|name| format!("`{}`", name.as_ref()))
        .collect();
    names.join(", ")
}

fn texts<S: AsRef<str>>(names: &[S]) -> Value {
    Value::List(names.iter().map(|name| name.as_ref().into()).collect())
}

fn known_user<'s>(snapshot: &'s Snapshot, name: &str) -> Result<&'s User> {
    snapshot
        .users
        .get(name)
        .ok_or_else(|| DirectoryError::Missing {
            what: "user",
            name: name.to_owned(),
        })
}

#[cfg(test)]
mod tests;
