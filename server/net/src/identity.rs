//! Whom a connection acts for, and what they may do.

use std::net::IpAddr;
use std::sync::Arc;

use retrograph_admission::Requester;
use retrograph_bolt::Failure;
use retrograph_cluster::REMOVED;
use retrograph_engine::Right;
use retrograph_engine::{Authorizer, Refusal};
use retrograph_errors::ErrorCode;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_identity::{
    Action, Authenticator, Credentials, DEFAULT_TENANT, Decision, Directory, DirectoryError,
    EVERY_GRAPH, LoginError, Principal, Proof, TokenError, UserAuthorizer,
};
use serde::{Deserialize, Serialize};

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
        /// Members before format 7 do not say, and serve no graph with a policy.
        #[serde(default)]
        claims: String,
    },
}

impl Identity {
    /// Whom a tool acts as in place of an administrator: a reader of one graph, who may also be its editor. Anybody else stays
    /// who they are, and so does an administrator under a policy, which would not apply to that reader.
    pub(crate) fn as_tool(
        &self,
        graph: &Arc<str>,
        is_read_only: bool,
    ) -> Result<Option<Self>, Failure> {
        let (principal, directory) = match self {
            Self::Owner(actor) => return Ok(Some(Self::Owner(format!("{actor} (mcp)").into()))),
            Self::User {
                principal,
                directory,
            } if principal.is_operator && !self.is_restricted_on(graph) => (principal, directory),
            Self::User { .. } => return Ok(None),
        };
        let roles = if is_read_only {
            &["reader"][..]
        } else {
            &["reader", "editor"]
        };
        let principal = Principal {
            id: format!("mcp-{}", principal.id).into(),
            name: format!("{} (mcp)", principal.name).into(),
            tenant: directory
                .tenant_of(graph)
                .map_err(|error| undecided(&error))?,
            is_operator: false,
            proof: Proof::Token {
                issuer: "mcp".into(),
                roles: Some(roles.iter().map(|role| Arc::from(*role)).collect()),
                claims: "{}".into(),
            },
            ..principal.clone()
        };
        let directory = Arc::clone(directory);
        Ok(Some(Self::User {
            principal,
            directory,
        }))
    }

    /// Whether they read who did what in a graph.
    pub(crate) fn may_audit(&self, graph: &Arc<str>) -> bool {
        self.authorizer(graph).is_none_or(|it| it.may_audit(graph))
    }

    /// The tenant of a user who is not stored, because their token states their roles.
    pub(crate) fn unlisted_tenant(&self) -> Option<Arc<str>> {
        match self {
            Self::User { principal, .. }
                if matches!(principal.proof, Proof::Token { roles: Some(_), .. }) =>
            {
                Some(Arc::clone(&principal.tenant))
            }
            _ => None,
        }
    }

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
            Proof::Token {
                issuer,
                roles,
                claims,
            } => Recognition::Token {
                claims: claims.to_string(),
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
                        Recognition::Token {
                            issuer,
                            roles,
                            claims,
                        } => Proof::Token {
                            claims: claims.into(),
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
                match directory
                    .has_news()
                    .map_err(|refusal| of_refusal(&refusal))?
                {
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
            Right::Read | Right::Receipts => (&[Action::Read], graph),
            Right::ReadPast => (&[Action::Read, Action::ReadPast], graph),
            Right::Write => (&[Action::Read, Action::Write], graph),
            Right::Audit => (&[Action::Audit], EVERY_GRAPH),
            Right::Duty(duty) => (&[duty.into()], graph),
            Right::Admin => (&[Action::Admin], EVERY_GRAPH),
        };
        let authorizer = UserAuthorizer::new(principal, directory, graph.into());
        let decided = authorizer.require(actions);
        decided.map_err(|it| of_refusal(&it))
    }

    /// Whether a transaction may be opened on a graph. On the graph `system` everybody may: who they are, which
    /// graphs there are and their own password are asked about there, and each statement is decided on by itself.
    pub(crate) fn may_open(&self, graph: &Arc<str>) -> Result<(), Failure> {
        self.surely(|| match self.is_granted(graph) {
            Err(failure) if &**graph == SYSTEM && failure.code == ErrorCode::Forbidden => Ok(()),
            result => result,
        })
    }

    /// Whether anything may be done with a graph, so that its name may be told.
    pub(crate) fn may_use(&self, graph: &Arc<str>) -> Result<(), Failure> {
        self.is_granted(graph)?;
        self.may_name(graph)
    }

    /// Refuses a graph on standby to all but administrators.
    pub(crate) fn may_name(&self, graph: &Arc<str>) -> Result<(), Failure> {
        match self
            .authorizer(graph)
            .is_none_or(|user| user.may_name_graph())
        {
            true => Ok(()),
            false => Err(of_refusal(&retrograph_identity::on_standby(graph))),
        }
    }

    /// Whether some action on a graph is granted.
    pub(crate) fn is_granted(&self, graph: &Arc<str>) -> Result<(), Failure> {
        let Self::User {
            principal,
            directory,
        } = self
        else {
            return Ok(());
        };
        let authorizer = UserAuthorizer::new(principal, directory, Arc::clone(graph));
        let mut first = None;
        for action in Action::ALL {
            let decision = authorizer
                .decide(&[action])
                .map_err(|refusal| of_refusal(&refusal))?;
            // A password to be changed is told of with the statement: it may be the one that changes it.
            if matches!(decision, Decision::Allow | Decision::MustChangePassword) {
                return Ok(());
            }
            first.get_or_insert(decision);
        }
        first
            .map_or(Ok(()), Decision::into_result)
            .map_err(|refusal| of_refusal(&refusal))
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
                quota: DEFAULT_TENANT.into(),
                user: Arc::clone(actor),
                tenant_limits: Arc::default(),
                user_limits: Arc::default(),
            }),
            Self::User {
                principal,
                directory,
            } => {
                let undecided = |error: DirectoryError| Refusal::Undecided(error.to_string());
                directory.requester(principal).map_err(undecided)
            }
        }
    }

    /// Whether a policy hides anything of a graph from it.
    pub(crate) fn is_restricted_on(&self, graph: &Arc<str>) -> bool {
        self.authorizer(graph)
            .is_some_and(|authorizer| authorizer.is_restricted_on(graph))
    }

    /// What decides over its statements on a graph.
    pub(crate) fn authorizer(&self, graph: &Arc<str>) -> Option<UserAuthorizer> {
        match self {
            Self::Owner(_) => None,
            Self::User {
                principal,
                directory,
            } => Some(UserAuthorizer::new(principal, directory, Arc::clone(graph))),
        }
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
