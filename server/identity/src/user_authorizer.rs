//! Decides for the statements of one user on one graph: whether they run, and what they see.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use retrograph_cypher::ast::{SchemaCommand, StatementBody};
use retrograph_engine::plan::Access as Touches;
use retrograph_engine::{
    Authorizer, Duty, PRIVATE_QUERY, Refusal, RequiredPrivileges, Restriction, Right, Rights,
    Shape, ViewRequest,
};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_server::Use;

use crate::directory::{STALE_USERS, SYSTEM};
use crate::restrictions::Asking;
use crate::{
    Action, CHANGE_PASSWORD, Context, Decision, Directory, DirectoryError, EVERY_GRAPH, Principal,
    Proof, Resource, decide,
};

fn undecided(error: DirectoryError) -> Refusal {
    Refusal::Undecided(error.to_string())
}

/// Whether a statement lists something.
fn is_show(text: &str) -> bool {
    let statement = retrograph_cypher::parse(text).map(|statement| statement.body);
    matches!(statement, Ok(StatementBody::Schema(SchemaCommand::Show(_))))
}

/// The refusal of a graph on standby to somebody who is no administrator.
#[must_use]
pub fn on_standby(graph: &str) -> Refusal {
    Refusal::Forbidden(format!(
        "graph `{graph}` is on standby for a release, and only administrators may name it, apart from auditors who list its \
         receipts; SHOW ALIASES FOR DATABASES lists the names in service"
    ))
}

/// The actions that are of use without `read`.
const WITHOUT_READING: [Action; 6] = [
    Action::Private,
    Action::Audit,
    Action::Erase,
    Action::Hold,
    Action::Budget,
    Action::Plan,
];

/// The procedures that a member runs however long ago it last reached a majority.
const WITHOUT_MAJORITY: [&str; 4] = [
    "cluster.members",
    "cluster.graphs",
    "backup.create",
    "backup.jobs",
];

/// Decides for one user on one graph, each time by what they may do then.
pub struct UserAuthorizer {
    principal: Principal,
    directory: Arc<Directory>,
    graph: Arc<str>,
    /// The group of the graph, if it is known. Policies go by it, because a name may come to stand for another graph.
    group: Option<u64>,
    purpose: Option<Arc<str>>,
    /// Whether the user has named a graph on standby, which they may only audit.
    only_audits: bool,
    /// Whether something was allowed by a policy alone. If that policy is dropped, the user must not be left unrestricted.
    has_relied_on_permit: AtomicBool,
}

/// The data that the private queries of a user may aggregate.
#[derive(Clone, Debug, Default)]
pub struct PrivateView {
    /// What policies leave of the graph.
    pub restriction: Restriction,
    /// The names of those policies.
    pub policies: Vec<Arc<str>>,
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
    /// Decides for a user on the graph of a name, or on [`EVERY_GRAPH`].
    #[must_use]
    pub fn new(principal: &Principal, directory: &Arc<Directory>, graph: Arc<str>) -> Self {
        Self {
            principal: principal.clone(),
            directory: Arc::clone(directory),
            graph,
            group: None,
            purpose: None,
            only_audits: false,
            has_relied_on_permit: AtomicBool::new(false),
        }
    }

    /// The same for statements on the graph of a [group](retrograph_server::Database::group_number), with the purpose that
    /// the user claims.
    #[must_use]
    pub fn for_statements(self, group: Option<u64>, purpose: Option<Arc<str>>) -> Self {
        Self {
            group,
            purpose,
            ..self
        }
    }

    /// The same for a user who may only audit the graph, or not, because it is on standby.
    #[must_use]
    pub fn only_auditing(self, only_audits: bool) -> Self {
        Self {
            only_audits,
            ..self
        }
    }

    /// Decides for the same user on another graph.
    #[must_use]
    pub fn on(&self, graph: &str) -> Self {
        Self::new(
            &self.principal,
            &self.directory,
            self.directory.database().graph_name(graph),
        )
        .for_statements(None, self.purpose.clone())
    }

    /// The user as they are now.
    ///
    /// # Errors
    /// The user is gone, has to change their password, or their credentials have ended.
    pub fn principal(&self) -> Result<Principal, Refusal> {
        match self.decide(&[Action::Read])? {
            Decision::Allow | Decision::Deny { .. } => self.refreshed(&Context {
                now: MachineClock.now(),
            }),
            refusal => refusal.into_result().map(|()| self.principal.clone()),
        }
    }

    /// The names of the user's roles.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn roles(&self) -> Result<Vec<Arc<str>>, Refusal> {
        if let Proof::Token {
            roles: Some(roles), ..
        } = &self.principal.proof
        {
            return Ok(roles.to_vec());
        }
        let snapshot = self.directory.snapshot().map_err(undecided)?;
        let user = snapshot
            .users
            .get(&self.principal.name)
            .filter(|user| user.id == self.principal.id);
        Ok(user.map(|user| user.roles.clone()).unwrap_or_default())
    }

    /// The name of the graph that it decides about.
    #[must_use]
    pub fn graph(&self) -> &str {
        &self.graph
    }

    /// What a private query may aggregate: what the user could read if the action `private` were `read`.
    ///
    /// # Errors
    /// The user lacks that action, or it cannot be decided.
    pub fn private_view(&self, group: u64) -> Result<PrivateView, Refusal> {
        self.require(&[Action::Private])?;
        let snapshot = self.directory.snapshot().map_err(undecided)?;
        if snapshot.name_of(group).is_none() || self.group.is_some_and(|own| own != group) {
            return Err(Refusal::Undecided(format!(
                "graph `{}` is not there any more",
                self.graph
            )));
        }
        if !snapshot.has_policies(group) {
            return Ok(PrivateView::default());
        }
        let asking = Asking {
            reading: Action::Private,
            ..self.asking(
                group,
                &Context {
                    now: MachineClock.now(),
                },
            )
        };
        let decided = self.directory.decided(&snapshot, &asking)?;
        Ok(match decided.is_concerned() {
            true => PrivateView {
                restriction: decided.restriction(false),
                policies: decided.policy_names(),
            },
            false => PrivateView::default(),
        })
    }

    /// Bytes that change with the policies that concern the user on the graph of a group, and with the roles and attributes
    /// that these read. They are the same on every member and at every time, and empty if no policy concerns the user.
    ///
    /// # Errors
    /// It cannot be decided.
    pub fn policy_fingerprint(&self, group: u64) -> Result<Vec<u8>, Refusal> {
        let (snapshot, now) = (
            self.directory.snapshot().map_err(undecided)?,
            MachineClock.now(),
        );
        let decided = self
            .directory
            .decided(&snapshot, &self.asking(group, &Context { now }))?;
        match decided.is_concerned() {
            true => decided.standing_grounds(),
            false => Ok(Vec::new()),
        }
    }

    /// The names of the policies that concern the user on the graph. There are none if that cannot be decided.
    #[must_use]
    pub fn policy_names(&self) -> Vec<Arc<str>> {
        let decided = self.directory.snapshot().ok().and_then(|snapshot| {
            let group = self.group.or_else(|| snapshot.group_of(&self.graph))?;
            self.directory
                .decided(
                    &snapshot,
                    &self.asking(
                        group,
                        &Context {
                            now: MachineClock.now(),
                        },
                    ),
                )
                .ok()
        });
        decided
            .map(|decided| decided.policy_names())
            .unwrap_or_default()
    }

    /// Whether the user may reach the graph by its name. A graph on standby is for administrators, because its policies are
    /// not those in force.
    #[must_use]
    pub fn may_name_graph(&self) -> bool {
        let found = self.directory.database().resolve(&self.graph);
        !found.is_some_and(|found| found.is_standby) || self.rights().administers
    }

    fn is_allowed(&self, action: Action) -> bool {
        self.decide(&[action])
            .is_ok_and(|decision| decision.is_allowed())
    }

    /// The user with the roles of now.
    fn refreshed(&self, context: &Context) -> Result<Principal, Refusal> {
        let found = self.directory.refresh(&self.principal, context.now);
        found.map_err(undecided)?.ok_or_else(|| {
            let name = &self.principal.name;
            Refusal::Forbidden(match &self.principal.proof {
                Proof::Impersonated(by) => {
                    format!("`{}` may not act for `{name}` any more", by.name)
                }
                _ => format!("the user `{name}` may not log in any more"),
            })
        })
    }

    /// The first decision against one of some actions. To read and to write is also allowed to those whom a policy
    /// permits it on some elements.
    ///
    /// # Errors
    /// The user is gone, or it cannot be decided.
    pub fn decide(&self, actions: &[Action]) -> Result<Decision, Refusal> {
        let context = Context {
            now: MachineClock.now(),
        };
        let principal = self.refreshed(&context)?;
        let tenant = match &*self.graph {
            // What is about no single graph is about the own tenant.
            EVERY_GRAPH => Arc::clone(&principal.tenant),
            graph => self.directory.tenant_of(graph).map_err(undecided)?,
        };
        let resource = Resource {
            graph: &self.graph,
            tenant: &tenant,
        };
        for action in actions {
            match decide(&principal, *action, &resource, &context) {
                Decision::Allow => {}
                Decision::Deny {
                    action: Action::Read | Action::Write,
                    ..
                } if self.is_permitted(*action, &context)? => {}
                against => return Ok(against),
            }
        }
        Ok(Decision::Allow)
    }

    /// Whether a policy permits reading, or writing, some elements.
    fn is_permitted(&self, action: Action, context: &Context) -> Result<bool, Refusal> {
        let snapshot = self.directory.snapshot().map_err(undecided)?;
        let group = self.group.or_else(|| snapshot.group_of(&self.graph));
        let Some(group) = group
            .filter(|group| snapshot.name_of(*group).is_some() && snapshot.has_policies(*group))
        else {
            return Ok(false);
        };
        let decided = self
            .directory
            .decided(&snapshot, &self.asking(group, context))?;
        let is_permitted = decided.permits(action);
        self.has_relied_on_permit
            .fetch_or(is_permitted, Ordering::Relaxed);
        Ok(is_permitted)
    }

    fn asking(&self, group: u64, context: &Context) -> Asking<'_> {
        Asking {
            principal: &self.principal,
            group,
            purpose: self.purpose.as_ref(),
            reading: Action::Read,
            time: context.now,
        }
    }

    /// Refuses a user who may not take some actions.
    ///
    /// # Errors
    /// They may not, or it cannot be decided.
    pub fn require(&self, actions: &[Action]) -> Result<(), Refusal> {
        self.surely(|| self.decide(actions)?.into_result())
    }

    /// Decides, and once more after a refusal if a grant may not have reached this member yet.
    fn surely(&self, decide: impl Fn() -> Result<(), Refusal>) -> Result<(), Refusal> {
        match decide() {
            Err(Refusal::Forbidden(_) | Refusal::ChangeCredentials(_))
                if self.directory.has_news()? =>
            {
                decide()
            }
            decided => decided,
        }
    }

    /// Whether a user who may not read the graph can run statements on it that need only a login.
    fn takes_logins(&self) -> bool {
        &*self.graph == SYSTEM
            || WITHOUT_READING
                .into_iter()
                .any(|action| self.is_allowed(action))
    }

    /// Whether a user who may not read the graph can make the bare call of a procedure that declares a right. The engine checks
    /// the right to audit and the duties.
    fn takes_call(&self, right: Right) -> bool {
        match right {
            Right::Login | Right::Audit | Right::Duty(_) => self.takes_logins(),
            Right::Receipts if &*self.graph == SYSTEM => self.rights().audits,
            Right::Receipts => self.rights().audits_graph,
            Right::Read | Right::ReadPast | Right::Write | Right::Admin => false,
        }
    }

    fn decide_text(&self, text: &str) -> Result<(), Refusal> {
        if self.only_audits && !matches!(Shape::of(text), Shape::Call(_)) && !is_show(text) {
            return Err(on_standby(&self.graph));
        }
        let decision = self.decide(&[Action::Read])?;
        let shape = match &decision {
            Decision::Allow => return Ok(()),
            Decision::MustChangePassword | Decision::Deny { .. } => Shape::of(text),
            _ => return decision.into_result(),
        };
        match (&decision, shape) {
            (_, Shape::Unreadable) => Ok(()),
            (Decision::MustChangePassword, Shape::Call(name))
                if name.eq_ignore_ascii_case(CHANGE_PASSWORD) =>
            {
                Ok(())
            }
            // What it calls or lists is decided on when it is known.
            (Decision::Deny { .. }, Shape::Call(_)) if self.takes_logins() => Ok(()),
            (Decision::Deny { .. }, Shape::Other) if self.takes_logins() && is_show(text) => Ok(()),
            (Decision::Deny { .. }, Shape::Private) => {
                self.decide(&[Action::Private])?.into_result()
            }
            (Decision::Deny { .. }, Shape::Schema) => self.decide(&[Action::Schema])?.into_result(),
            _ => decision.into_result(),
        }
    }

    fn decide_plan(&self, required: &RequiredPrivileges<'_>) -> Result<(), Refusal> {
        let is_audit = matches!(
            required.bare_right,
            Some(Right::Login | Right::Receipts | Right::Audit)
        );
        if self.only_audits && (!is_audit || required.only_call == Some(PRIVATE_QUERY)) {
            return Err(on_standby(&self.graph));
        }
        // The engine allows this call only as a private statement was rewritten to it, which reads nothing else.
        if required.only_call == Some(PRIVATE_QUERY) && required.access == Touches::Read {
            return self.decide(&[Action::Private])?.into_result();
        }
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
            required.bare_right.is_some() && required.only_call == Some(CHANGE_PASSWORD);
        match decision {
            Decision::MustChangePassword if is_plain && changes_password => Ok(()),
            Decision::Deny { .. }
                if is_plain
                    && required
                        .bare_right
                        .is_some_and(|right| self.takes_call(right)) =>
            {
                Ok(())
            }
            decision => decision.into_result(),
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
            && !(required.bare_right == Some(Right::Login) || is_for_operators)
            && !self.directory.database().are_users_recent()
        {
            self.directory.has_news()?;
        }
        // `system` is changed by its leader alone, which has every revocation.
        if required.access != Touches::Read && &*self.graph != SYSTEM {
            let confirmed = self.directory.database().confirm_rules(Use::Write);
            confirmed.map_err(|_| Refusal::Undecided(STALE_USERS.to_owned()))?;
        }
        self.surely(|| self.decide_plan(required))
    }

    fn view(&self, request: &ViewRequest) -> Result<Restriction, Refusal> {
        if &*self.graph == SYSTEM {
            return match request.past {
                None => Ok(Restriction::default()),
                Some(_) => Err(Refusal::Forbidden(
                    "the graph `system` has no policies".to_owned(),
                )),
            };
        }
        let snapshot = self.directory.snapshot().map_err(undecided)?;
        // The policies of a graph are dropped with it, a moment before its readers are ended.
        let group = self.group.or_else(|| snapshot.group_of(&self.graph));
        let group = group.filter(|group| snapshot.name_of(*group).is_some());
        let group = group.ok_or_else(|| {
            Refusal::Undecided(format!("graph `{}` is not there any more", self.graph))
        })?;
        let has_relied = self.has_relied_on_permit.load(Ordering::Relaxed);
        if !(snapshot.has_policies(group) || has_relied || request.past.is_some()) {
            return Ok(Restriction::default());
        }
        let asking = self.asking(
            group,
            &Context {
                now: MachineClock.now(),
            },
        );
        let own = self.directory.decided(&snapshot, &asking)?;
        match &request.past {
            None if own.is_concerned() || has_relied => Ok(own.restriction(request.writes)),
            None => Ok(Restriction::default()),
            Some(past) => {
                if past
                    .user
                    .as_ref()
                    .is_some_and(|user| *user != self.principal.name)
                {
                    self.require(&[Action::Audit])?;
                }
                own.with_past(&*self.directory.decided_then(&snapshot, &asking, past)?)
            }
        }
    }

    fn is_restricted_on(&self, database: &str) -> bool {
        let is_unknown = self.directory.snapshot().is_ok_and(|snapshot| {
            !snapshot.has_graph(&self.directory.database().graph_name(database))
        });
        let view = || self.on(database).view(&ViewRequest::READING);
        !is_unknown && !view().is_ok_and(|restriction| restriction.visibility.is_none())
    }

    fn may_see(&self, database: &str) -> bool {
        let graph = self.on(database);
        let may = |action| graph.is_allowed(action);
        Action::ALL.into_iter().any(may) && graph.may_name_graph()
    }

    fn rights(&self) -> Rights {
        let everywhere = self.on(EVERY_GRAPH);
        let may = |action| everywhere.is_allowed(action);
        let administers = may(Action::Admin);
        let audits = administers || may(Action::Audit);
        Rights {
            administers,
            audits,
            audits_graph: administers || audits && self.is_allowed(Action::Audit),
        }
    }

    fn may_read(&self, database: &str) -> bool {
        self.on(database).is_allowed(Action::Read)
    }

    fn has_duty(&self, duty: Duty, database: Option<&str>) -> bool {
        let action = Action::from(duty);
        let has = |principal: Principal| {
            principal
                .grants
                .iter()
                .any(|grant| grant.actions.contains(action))
        };
        match database {
            _ if duty == Duty::Plan => self.on(EVERY_GRAPH).is_allowed(action),
            Some(database) => self.on(database).is_allowed(action),
            None => self.principal().is_ok_and(has),
        }
    }

    fn tenant(&self) -> Option<Arc<str>> {
        self.principal().ok().map(|principal| principal.tenant)
    }

    fn may_audit(&self, database: &str) -> bool {
        let rights = self.rights();
        rights.administers || rights.audits && self.on(database).is_allowed(Action::Audit)
    }
}
