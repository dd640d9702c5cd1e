//! What the program around an engine tells the statements that ask about it: which databases there
//! are, with which settings it runs.
//!
//! The engine runs statements over graphs it is handed; it knows neither their names nor where they
//! live. A server says so through [`HostInfo`]; an engine without any knows only the database of
//! the caller.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::authorizer::{Authorizer, Refusal};
use super::needs::Duty;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;

/// Where a run comes from.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Origin {
    /// The name of the user; who commits if absent.
    pub user: Option<Arc<str>>,
    /// The tenant of a user who is not stored, and whom a receipt therefore has to name.
    pub tenant: Option<Arc<str>>,
    /// The name of the graph, as the caller knows it.
    pub database: Option<Arc<str>>,
    /// The connection it came over.
    pub connection: Option<Arc<str>>,
    /// The network address of the caller.
    pub client_address: Option<Arc<str>>,
    /// The protocol spoken, such as `bolt`.
    pub protocol: Option<Arc<str>>,
    /// What the caller attached to the transaction.
    pub metadata: Option<Arc<BTreeMap<Arc<str>, Value>>>,
}

/// The name of a database nobody named.
const UNNAMED: &str = "graph";

impl Origin {
    /// The name of the graph.
    #[must_use]
    pub fn database(&self) -> &str {
        self.database.as_deref().unwrap_or(UNNAMED)
    }
}

/// Who runs a statement, from where.
#[derive(Clone, Debug, Default)]
pub struct Caller {
    /// The name of the user; empty if there is none.
    pub user: Arc<str>,
    /// Who commits, as is recorded.
    pub actor: Arc<str>,
    /// For whom, if for another one.
    pub on_behalf_of: Option<Arc<str>>,
    /// Whether they see and end only what they run themselves.
    pub is_confined: bool,
    /// Whether the statement comes from a tool, which is told of no other graph.
    pub is_tool: bool,
    /// Whether they read who did what in their own tenant.
    pub is_auditor: bool,
    /// Whether they also do so for the graph of the statement.
    pub is_graph_auditor: bool,
    /// Decides which databases they are told of; all if absent.
    pub authorizer: Option<Arc<dyn Authorizer>>,
    /// Where the run comes from.
    pub origin: Origin,
}

impl Caller {
    /// Whether they read who did what in a graph.
    #[must_use]
    pub fn audits(&self, graph: &str) -> bool {
        !self.is_confined
            || self.is_auditor
                && self
                    .authorizer
                    .as_ref()
                    .is_none_or(|it| it.may_audit(graph))
    }

    /// Whether they also see the query texts of others there. Those can quote data, so the caller has to be a reader too.
    #[must_use]
    pub fn audits_texts(&self, graph: &str) -> bool {
        !self.is_confined
            || self.audits(graph) && self.authorizer.as_ref().is_none_or(|it| it.may_read(graph))
    }

    /// Whether they have a duty in a graph, or in any if none is named.
    #[must_use]
    pub fn has_duty(&self, duty: Duty, graph: Option<&str>) -> bool {
        let is_granted = |authorizer: &Arc<dyn Authorizer>| authorizer.has_duty(duty, graph);
        !self.is_confined || !self.is_tool && self.authorizer.as_ref().is_some_and(is_granted)
    }

    /// Refuses a caller who lacks a duty in a graph.
    ///
    /// # Errors
    /// They lack it.
    pub fn require(&self, duty: Duty, graph: &str) -> Result<(), Refusal> {
        match self.has_duty(duty, Some(graph)) {
            true => Ok(()),
            false => Err(Refusal::Forbidden(format!(
                "the action `{}` on graph `{graph}` is not granted; an administrator can grant a role that has it",
                duty.action()
            ))),
        }
    }

    /// The tenant to which their audit is limited. There is none for those who may know about all tenants.
    ///
    /// # Errors
    /// They are limited, and it is not known to which tenant.
    pub fn audited_tenant(&self) -> Result<Option<Arc<str>>, Refusal> {
        let unknown = || Refusal::Undecided("the tenant of the caller is not known".to_owned());
        let tenant = || self.authorizer.as_ref()?.tenant();
        self.is_confined
            .then(|| tenant().ok_or_else(unknown))
            .transpose()
    }
}

/// A database that the program has.
#[derive(Clone, Debug, PartialEq)]
pub struct DatabaseDescription {
    /// Its name.
    pub name: Arc<str>,
    /// Its other names.
    pub aliases: Vec<Arc<str>>,
    /// Whether it holds what the program knows about itself.
    pub is_system: bool,
    /// Whether it is used when a client names none.
    pub is_default: bool,
    /// Where clients reach it, if they can.
    pub address: Option<Arc<str>>,
    /// Whether it is written here, and not at another member of a cluster.
    pub is_writer: bool,
    /// When it was made.
    pub created: Option<SystemTime>,
}

impl DatabaseDescription {
    /// Whether a name is its own or one of its aliases.
    pub(crate) fn is_named(&self, name: &str) -> bool {
        let mut names = self.aliases.iter().chain([&self.name]);
        names.any(|own| own.eq_ignore_ascii_case(name))
    }
}

/// A server of the cluster that the program belongs to.
#[derive(Clone, Debug, PartialEq)]
pub struct ServerDescription {
    /// Its id in the cluster.
    pub id: Arc<str>,
    /// Where clients reach it, if that is known.
    pub address: Option<Arc<str>>,
    /// The version of its program, if that is known.
    pub version: Option<Arc<str>>,
    /// Whether it answers.
    pub is_up: bool,
    /// Whether it is to have no clients and not to write.
    pub is_drained: bool,
    /// The databases that it holds.
    pub databases: BTreeMap<Arc<str>, ServedDatabase>,
}

/// A database at a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ServedDatabase {
    /// Its latest version there; none before it was opened.
    pub version: Option<u64>,
    /// Whether it is written there.
    pub is_writer: bool,
}

/// Lists the servers of a cluster.
pub type Servers = dyn Fn() -> Result<Vec<ServerDescription>, Unreadable> + Send + Sync;

/// A setting of the program.
#[derive(Clone, Debug, PartialEq)]
pub struct Setting {
    /// Its name.
    pub name: Arc<str>,
    /// Its value now.
    pub value: String,
    /// Its value unless set.
    pub default: String,
    /// What it does.
    pub description: String,
}

/// Why what a statement asks for cannot be read.
pub type Unreadable = Box<dyn std::error::Error + Send + Sync>;

/// The program around an engine.
pub trait HostInfo: Send + Sync {
    /// The databases there are, by name; empty if there is only the caller's own.
    ///
    /// # Errors
    /// They cannot be read.
    fn databases(&self) -> Result<Vec<DatabaseDescription>, Unreadable>;

    /// The settings of the program beside those of the engine, by name.
    fn settings(&self) -> Vec<Setting>;

    /// The name of the user whom commits name by an id, if there is one.
    ///
    /// # Errors
    /// The users cannot be read.
    fn user_name(&self, _actor: &str) -> Result<Option<Arc<str>>, Unreadable> {
        Ok(None)
    }

    /// The name of a policy of a graph that tests a property of the elements with one of some labels or types.
    ///
    /// # Errors
    /// The policies cannot be read.
    fn policy_testing(
        &self,
        _graph: &str,
        _names: &[Arc<str>],
        _key: &str,
    ) -> Result<Option<Arc<str>>, Unreadable> {
        Ok(None)
    }
}

/// No program beside the engine.
pub(crate) struct NoHost;

impl HostInfo for NoHost {
    fn databases(&self) -> Result<Vec<DatabaseDescription>, Unreadable> {
        Ok(Vec::new())
    }

    fn settings(&self) -> Vec<Setting> {
        Vec::new()
    }
}
