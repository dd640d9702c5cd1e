//! Whom a connection acts for, and what they may do.

use std::net::IpAddr;
use std::sync::Arc;

use retrograph_admission::Requester;
use retrograph_bolt::Failure;
use retrograph_cypher::ast::{SchemaCommand, StatementBody};
use retrograph_engine::Right;
use retrograph_engine::plan::Access as Touches;
use retrograph_engine::{Authorizer, Refusal, RequiredPrivileges, Rights, Shape};
use retrograph_errors::ErrorCode;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_identity::{
    Action, Authenticator, CHANGE_PASSWORD, Context, Credentials, DEFAULT_TENANT, Decision,
    Directory, DirectoryError, EVERY_GRAPH, LoginError, Principal, Proof, Resource, TokenError,
    decide,
};
use serde::{Deserialize, Serialize};

use crate::cluster::{REMOVED, STALE_USERS};

/// The graph that describes the others.
const SYSTEM: &str = "system";

/// Who may connect.
#[derive(Clone)]
pub enum Access {
    /// Whoever can reach the server, as this user: for the owner of the machine, on a loopback address.
    Open {
        /// Who commits, as is recorded.
        actor: Arc<str>,
    },
    /// The users of the database.
    Users(Arc<Authenticator>),
}

impl std::fmt::Debug for Access {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Open { actor } => f.debug_struct("Open").field("actor", actor).finish(),
            Self::Users(_) => f.write_str("Users"),
        }
    }
}

/// Whom a connection acts for.
#[derive(Clone)]
pub(crate) enum Identity {
    /// Nobody was asked.
    Owner(Arc<str>),
    /// A user who was recognised.
    User {
        /// Who they are.
        principal: Principal,
        /// Where to look up what they may do.
        directory: Arc<Directory>,
    },
}

/// Somebody whom a member has recognised, as it tells another one. What they may do is looked up there.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Recognised {
    /// Nobody was asked.
    Owner { actor: String },
    /// A user.
    User {
        id: String,
        name: String,
        tenant: String,
        must_change_password: bool,
        /// In microseconds since 1970.
        expires: Option<i64>,
        proof: Recognition,
    },
}

/// By what somebody was recognised.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Recognition {
    Password,
    ApiKey {
        id: String,
    },
    Certificate,
    Token {
        issuer: String,
        roles: Option<Vec<String>>,
    },
}

impl Identity {
    /// What another member is told of it.
    pub(crate) fn recognised(&self) -> Result<Recognised, Failure> {
        let principal = match self {
            Self::Owner(actor) => {
                let actor = actor.to_string();
                return Ok(Recognised::Owner { actor });
            }
            Self::User { principal, .. } => principal,
        };
        let proof = match &principal.proof {
            Proof::Password => Recognition::Password,
            Proof::ApiKey(id) => Recognition::ApiKey { id: id.to_string() },
            Proof::Certificate => Recognition::Certificate,
            Proof::Token { issuer, roles } => Recognition::Token {
                issuer: issuer.to_string(),
                roles: roles
                    .as_ref()
                    .map(|roles| roles.iter().map(ToString::to_string).collect()),
            },
            Proof::Impersonated(_) => {
                let reason = "who acts for another user cannot be sent to another member";
                return Err(Failure::new(ErrorCode::Forbidden, reason));
            }
        };
        Ok(Recognised::User {
            id: principal.id.to_string(),
            name: principal.name.to_string(),
            tenant: principal.tenant.to_string(),
            must_change_password: principal.must_change_password,
            expires: principal.expires.map(|time| time.0),
            proof,
        })
    }

    /// Somebody whom another member has recognised, with what they may do now.
    pub(crate) fn of_recognised(access: &Access, recognised: Recognised) -> Result<Self, Failure> {
        let refused = |reason: &str| Err(Failure::new(ErrorCode::Unauthenticated, reason));
        match (access, recognised) {
            (Access::Open { .. }, Recognised::Owner { actor }) => Ok(Self::Owner(actor.into())),
            (
                Access::Users(authenticator),
                Recognised::User {
                    id,
                    name,
                    tenant,
                    must_change_password,
                    expires,
                    proof,
                },
            ) => {
                let directory = authenticator.directory();
                let known = Principal {
                    id: id.into(),
                    name: name.into(),
                    tenant: tenant.into(),
                    grants: Arc::default(),
                    tenant_grants: Arc::default(),
                    is_operator: false,
                    proof: match proof {
                        Recognition::Password => Proof::Password,
                        Recognition::ApiKey { id } => Proof::ApiKey(id.into()),
                        Recognition::Certificate => Proof::Certificate,
                        Recognition::Token { issuer, roles } => Proof::Token {
                            issuer: issuer.into(),
                            roles: roles.map(|roles| roles.into_iter().map(Arc::from).collect()),
                        },
                    },
                    must_change_password,
                    expires: expires.map(SystemTime),
                };
                let find = || directory.refresh(&known, MachineClock.now());
                let now = match find() {
                    // The member that recognised the user may be ahead of this one.
                    Ok(None) if directory.database().refresh_users(None) => find(),
                    now => now,
                };
                match now.map_err(|error| undecided(&error))? {
                    Some(principal) => Ok(Self::User {
                        principal,
                        directory: Arc::clone(directory),
                    }),
                    None => refused("there is no such user any more, or they may not log in"),
                }
            }
            _ => refused("the members of the cluster do not agree on whether users have to log in"),
        }
    }

    /// Whom credentials belong to. May take a while: not for a thread that others wait for.
    pub(crate) fn of(
        access: &Access,
        credentials: impl FnOnce() -> Result<Credentials, Failure>,
        address: IpAddr,
    ) -> Result<Self, Failure> {
        let authenticator = match access {
            Access::Open { actor } => return Ok(Self::Owner(Arc::clone(actor))),
            Access::Users(authenticator) => authenticator,
        };
        let (database, credentials) = (authenticator.directory().database(), credentials()?);
        if database.is_removed() {
            return Err(Failure::new(ErrorCode::Unavailable, REMOVED));
        }
        // A password or key that was changed at another member holds here at once.
        let is_current = database.refresh_users(None);
        let principal = authenticator
            .authenticate(&credentials, Some(address), MachineClock.now())
            .map_err(|error| match error {
                LoginError::Refused if !is_current => Failure::new(
                    ErrorCode::Unavailable,
                    format!("{error}, as far as this member knows; it reaches no majority"),
                ),
                error => of_login(&error),
            })?;
        Ok(Self::User {
            principal,
            directory: Arc::clone(authenticator.directory()),
        })
    }

    /// Who commits, as is recorded.
    pub(crate) fn actor(&self) -> Arc<str> {
        match self {
            Self::Owner(actor) => Arc::clone(actor),
            Self::User { principal, .. } => Arc::clone(&principal.id),
        }
    }

    /// Decides something, and once more after a refusal if a grant may not have reached this member yet.
    pub(crate) fn surely<T>(&self, decide: impl Fn() -> Result<T, Failure>) -> Result<T, Failure> {
        match (decide(), self) {
            (Err(failure), Self::User { directory, .. })
                if failure.code == ErrorCode::Forbidden =>
            {
                match has_news(directory).map_err(|refusal| of_refusal(&refusal))? {
                    true => decide(),
                    false => Err(failure),
                }
            }
            (decided, _) => decided,
        }
    }

    /// The name by which others see it.
    pub(crate) fn name(&self) -> Arc<str> {
        match self {
            Self::Owner(actor) => Arc::clone(actor),
            Self::User { principal, .. } => Arc::clone(&principal.name),
        }
    }

    /// Acts as another user, with the rights of that one.
    pub(crate) fn impersonate(&self, name: &str) -> Result<Self, Failure> {
        self.surely(|| self.impersonate_as_known(name))
    }

    fn impersonate_as_known(&self, name: &str) -> Result<Self, Failure> {
        let forbidden = |reason: String| Failure::new(ErrorCode::Forbidden, reason);
        let (principal, directory) = match self {
            Self::Owner(_) => {
                let reason = "nobody can be impersonated: this server asks nobody who they are";
                return Err(forbidden(reason.to_owned()));
            }
            Self::User {
                principal,
                directory,
            } => (principal, directory),
        };
        let authorizer = UserAuthorizer::new(principal, directory, EVERY_GRAPH.into());
        let decision = authorizer
            .decide(&[Action::Admin])
            .map_err(|refusal| of_refusal(&refusal))?;
        if !decision.is_allowed() {
            return Err(forbidden(format!("impersonating `{name}`: {decision}")));
        }
        let found = directory
            .principal(name)
            .map_err(|error| undecided(&error))?;
        match found {
            Some(other) => Ok(Self::User {
                principal: Principal {
                    expires: principal.expires,
                    proof: Proof::Impersonated(Arc::new(principal.clone())),
                    must_change_password: false,
                    ..other
                },
                directory: Arc::clone(directory),
            }),
            None => Err(forbidden(format!(
                "there is no user `{name}` who may log in, so nobody can act for them"
            ))),
        }
    }

    /// Refuses those who lack a right on a graph. The rights to audit and to administer are about no single graph.
    pub(crate) fn require(&self, right: Right, graph: &str) -> Result<(), Failure> {
        let Self::User {
            principal,
            directory,
        } = self
        else {
            return Ok(());
        };
        let (actions, graph): (&[Action], _) = match right {
            Right::Login => return Ok(()),
            Right::Read => (&[Action::Read], graph),
            Right::ReadPast => (&[Action::Read, Action::ReadPast], graph),
            Right::Write => (&[Action::Read, Action::Write], graph),
            Right::Audit => (&[Action::Audit], EVERY_GRAPH),
            Right::Admin => (&[Action::Admin], EVERY_GRAPH),
        };
        let authorizer = UserAuthorizer::new(principal, directory, graph.into());
        let decided = authorizer.surely(|| refusal_of(authorizer.decide(actions)?));
        decided.map_err(|it| of_refusal(&it))
    }

    /// Whether a transaction may be opened on a graph. On the graph `system` everybody may: who they are, which
    /// graphs there are and their own password are asked about there, and each statement is decided on by itself.
    pub(crate) fn may_open(&self, graph: &Arc<str>) -> Result<(), Failure> {
        self.surely(|| match self.may_use(graph) {
            Err(failure) if &**graph == SYSTEM && failure.code == ErrorCode::Forbidden => Ok(()),
            result => result,
        })
    }

    /// Whether anything may be done with a graph, so that its name may be told.
    pub(crate) fn may_use(&self, graph: &Arc<str>) -> Result<(), Failure> {
        let Self::User {
            principal,
            directory,
        } = self
        else {
            return Ok(());
        };
        let authorizer = UserAuthorizer::new(principal, directory, Arc::clone(graph));
        let mut last = Decision::Allow;
        for action in Action::ALL {
            last = authorizer
                .decide(&[action])
                .map_err(|refusal| of_refusal(&refusal))?;
            // A password to be changed is told of with the statement: it may be the one that changes it.
            if matches!(last, Decision::Allow | Decision::MustChangePassword) {
                return Ok(());
            }
        }
        refusal_of(last).map_err(|refusal| of_refusal(&refusal))
    }

    /// Those of some graphs whose names may be told.
    pub(crate) fn usable(&self, mut graphs: Vec<Arc<str>>) -> Vec<Arc<str>> {
        graphs.retain(|graph| self.may_use(graph).is_ok());
        graphs
    }

    /// For whom its statements run, and what they may take.
    pub(crate) fn requester(&self) -> Result<Requester, Refusal> {
        match self {
            Self::Owner(actor) => Ok(Requester {
                tenant: DEFAULT_TENANT.into(),
                user: Arc::clone(actor),
                tenant_limits: Arc::default(),
                user_limits: Arc::default(),
            }),
            Self::User {
                principal,
                directory,
            } => {
                let undecided = |error: DirectoryError| Refusal::Undecided(error.to_string());
                let (tenant, tenant_limits, user_limits) =
                    directory.limits(principal).map_err(undecided)?;
                Ok(Requester {
                    tenant,
                    user: Arc::clone(&principal.id),
                    tenant_limits,
                    user_limits,
                })
            }
        }
    }

    /// What decides over its statements on a graph.
    pub(crate) fn authorizer(&self, graph: &Arc<str>) -> Option<Arc<dyn Authorizer>> {
        match self {
            Self::Owner(_) => None,
            Self::User {
                principal,
                directory,
            } => Some(Arc::new(UserAuthorizer::new(
                principal,
                directory,
                Arc::clone(graph),
            ))),
        }
    }
}

/// Fetches the changes of users that other members have acknowledged. False if there can be none, or none can be had,
/// and an error if the users known here are then too old to decide by.
fn has_news(directory: &Directory) -> Result<bool, Refusal> {
    let database = directory.database();
    let has_news = database.is_member() && database.refresh_users(None);
    match database.are_users_recent() {
        true => Ok(has_news),
        false => Err(Refusal::Undecided(STALE_USERS.to_owned())),
    }
}

fn of_login(error: &LoginError) -> Failure {
    let code = match error {
        LoginError::Refused => ErrorCode::Unauthenticated,
        LoginError::TooOften { .. } => ErrorCode::TooManyLogins,
        // By which clients know to get another one.
        LoginError::Token(TokenError::Expired) => ErrorCode::TokenExpired,
        LoginError::Token(TokenError::KeysUnavailable) => ErrorCode::Unavailable,
        LoginError::Token(_) => ErrorCode::Unauthenticated,
        _ => ErrorCode::Unavailable,
    };
    Failure::new(code, error.to_string())
}

/// What a client is told that was refused.
pub(crate) fn of_refusal(refusal: &Refusal) -> Failure {
    Failure::new(refusal.code(), refusal.to_string())
}

fn undecided(error: &DirectoryError) -> Failure {
    Failure::new(ErrorCode::Unavailable, error.to_string())
}

/// Whether a statement lists something.
fn is_show(text: &str) -> bool {
    let statement = retrograph_cypher::parse(text).map(|statement| statement.body);
    matches!(statement, Ok(StatementBody::Schema(SchemaCommand::Show(_))))
}

fn refusal_of(decision: Decision) -> Result<(), Refusal> {
    match decision {
        Decision::Allow => Ok(()),
        Decision::Expired => Err(Refusal::Expired(decision.to_string())),
        Decision::MustChangePassword => Err(Refusal::ChangeCredentials(decision.to_string())),
        Decision::Deny { .. } => Err(Refusal::Forbidden(decision.to_string())),
    }
}

/// The procedures that a member runs however long ago it last reached a majority.
const WITHOUT_MAJORITY: [&str; 3] = ["cluster.members", "cluster.graphs", "backup.create"];

/// Decides for one user on one graph, each time by what they may do then.
#[derive(Clone)]
struct UserAuthorizer {
    principal: Principal,
    directory: Arc<Directory>,
    graph: Arc<str>,
}

impl std::fmt::Debug for UserAuthorizer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("UserAuthorizer")
            .field("user", &self.principal.name)
            .field("graph", &self.graph)
            .finish_non_exhaustive()
    }
}

impl UserAuthorizer {
    fn new(principal: &Principal, directory: &Arc<Directory>, graph: Arc<str>) -> Self {
        Self {
            principal: principal.clone(),
            directory: Arc::clone(directory),
            graph,
        }
    }

    /// The first decision against one of some actions.
    fn decide(&self, actions: &[Action]) -> Result<Decision, Refusal> {
        let undecided = |error: DirectoryError| Refusal::Undecided(error.to_string());
        let context = Context {
            now: MachineClock.now(),
        };
        let found = self.directory.refresh(&self.principal, context.now);
        let Some(principal) = found.map_err(undecided)? else {
            let name = &self.principal.name;
            return Err(Refusal::Forbidden(match &self.principal.proof {
                Proof::Impersonated(by) => {
                    format!("`{}` may not act for `{name}` any more", by.name)
                }
                _ => format!("the user `{name}` may not log in any more"),
            }));
        };
        let tenant = match &*self.graph {
            // What is about no single graph is about the own tenant.
            EVERY_GRAPH => Arc::clone(&principal.tenant),
            graph => self.directory.tenant_of(graph).map_err(undecided)?,
        };
        let resource = Resource {
            graph: &self.graph,
            tenant: &tenant,
        };
        let decisions = actions
            .iter()
            .map(|action| decide(&principal, *action, &resource, &context));
        let against = decisions
            .into_iter()
            .find(|decision| !decision.is_allowed());
        Ok(against.unwrap_or(Decision::Allow))
    }

    /// See [`Identity::surely`].
    fn surely(&self, decide: impl Fn() -> Result<(), Refusal>) -> Result<(), Refusal> {
        match decide() {
            Err(Refusal::Forbidden(_) | Refusal::ChangeCredentials(_))
                if has_news(&self.directory)? =>
            {
                decide()
            }
            decided => decided,
        }
    }

    fn decide_text(&self, text: &str) -> Result<(), Refusal> {
        let decision = self.decide(&[Action::Read])?;
        let shape = match &decision {
            Decision::Allow => return Ok(()),
            Decision::MustChangePassword | Decision::Deny { .. } => Shape::of(text),
            _ => return refusal_of(decision),
        };
        match (&decision, shape) {
            (_, Shape::Unreadable) => Ok(()),
            (Decision::MustChangePassword, Shape::Call(name))
                if name.eq_ignore_ascii_case(CHANGE_PASSWORD) =>
            {
                Ok(())
            }
            // What it calls or lists is decided on when it is known.
            (Decision::Deny { .. }, Shape::Call(_)) if &*self.graph == SYSTEM => Ok(()),
            (Decision::Deny { .. }, Shape::Other) if &*self.graph == SYSTEM && is_show(text) => {
                Ok(())
            }
            (Decision::Deny { .. }, Shape::Schema) => refusal_of(self.decide(&[Action::Schema])?),
            _ => refusal_of(decision),
        }
    }

    fn decide_plan(&self, required: &RequiredPrivileges<'_>) -> Result<(), Refusal> {
        let mut actions = match required.access {
            Touches::Read => vec![Action::Read],
            // What is written may hold what was read.
            Touches::Write => vec![Action::Read, Action::Write],
            Touches::Schema => vec![Action::Schema],
        };
        if required.reads_past {
            actions.push(Action::ReadPast);
        }
        // Files of the server are for those who load data.
        if required.reads_files {
            actions.push(Action::Write);
        }
        let decision = self.decide(&actions)?;
        let is_plain = actions == [Action::Read];
        let changes_password =
            required.needs_only_login && required.only_call == Some(CHANGE_PASSWORD);
        let is_for_everybody = required.needs_only_login && &*self.graph == SYSTEM;
        match decision {
            Decision::MustChangePassword if is_plain && changes_password => Ok(()),
            Decision::Deny { .. } if is_plain && is_for_everybody => Ok(()),
            decision => refusal_of(decision),
        }
    }
}

impl Authorizer for UserAuthorizer {
    fn authorize_text(&self, text: &str) -> Result<(), Refusal> {
        self.surely(|| self.decide_text(text))
    }

    fn authorize(&self, required: &RequiredPrivileges<'_>) -> Result<(), Refusal> {
        // Other graphs wait for a majority before they are read. `system` does not, because operators ask there how a
        // cluster without one is.
        let is_for_operators = required
            .only_call
            .is_some_and(|name| WITHOUT_MAJORITY.contains(&name));
        if &*self.graph == SYSTEM
            && !(required.needs_only_login || is_for_operators)
            && !self.directory.database().are_users_recent()
        {
            has_news(&self.directory)?;
        }
        self.surely(|| self.decide_plan(required))
    }

    fn may_see(&self, database: &str) -> bool {
        let graph = Self {
            graph: database.into(),
            ..self.clone()
        };
        let may = |action| matches!(graph.decide(&[action]), Ok(Decision::Allow));
        Action::ALL.into_iter().any(may)
    }

    fn rights(&self) -> Rights {
        let everywhere = Self {
            graph: EVERY_GRAPH.into(),
            ..self.clone()
        };
        let may = |action| matches!(everywhere.decide(&[action]), Ok(Decision::Allow));
        let administers = may(Action::Admin);
        Rights {
            administers,
            audits: administers || may(Action::Audit),
        }
    }
}
