//! The administrator who takes a step of a release, and what all steps need.

use std::any::Any;
use std::sync::Arc;

use retrograph_approvals::FlagSetting;
use retrograph_engine::CancelToken;
use retrograph_engine::functions::CallContext;
use retrograph_engine::{
    Authorizer, Origin, QueryError, Refusal, RequiredPrivileges, Restriction, Rights, RunOptions,
    ViewRequest,
};
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph};
use retrograph_identity::{DEFAULT_TENANT, Directory, Principal, UserAuthorizer};
use retrograph_server::Settings;
use retrograph_server::{Database, Records};

use crate::record::{Field, Release};
use crate::{failed, int, not_led, refused};

/// One call of a procedure `release.*`.
pub(crate) struct Operator<'a, 'c> {
    pub database: &'a Database,
    /// The users, unless nobody logs in.
    pub directory: Option<&'a Arc<Directory>>,
    pub context: &'a CallContext<'c>,
    /// Ends the call's statements, when the call or its job is cancelled.
    pub cancel: CancelToken,
}

/// A graph that this member leads.
#[derive(Clone)]
pub(crate) struct Target {
    pub name: Arc<str>,
    pub group: u64,
    pub graph: Arc<Graph>,
}

/// A release after a step, with the version of `system` that records the step.
pub(crate) type Recorded = (Release, Version);

impl Operator<'_, '_> {
    /// Fails if the call or its job was cancelled, or the call has run too long.
    pub(crate) fn check_running(&self) -> Result<(), QueryError> {
        (self.context.check)(0)?;
        match self.cancel.is_cancelled() {
            true => Err(QueryError::Cancelled),
            false => Ok(()),
        }
    }

    /// Who is recorded with a commit.
    pub(crate) fn author(&self, activity: String) -> CommitInfo {
        let caller = self.context.caller;
        CommitInfo {
            actor: Arc::clone(&caller.actor),
            on_behalf_of: caller.on_behalf_of.clone(),
            activity: Some(activity.into()),
            ..CommitInfo::default()
        }
    }

    /// Sets fields of a release, and does `work` in the same commit. It returns when all members know of the commit.
    pub(crate) fn record(
        &self,
        release: &Release,
        step: &str,
        fields: &[Field],
        work: impl Fn(&Records<'_>) -> Result<(), QueryError>,
    ) -> Result<Recorded, QueryError> {
        let author = self.author(format!("{}: {step}", release.title()));
        let recorded = self.database.change_records(&author, |records| {
            work(records)?;
            release.update(records, fields)
        })?;
        self.database.spread_rules();
        Ok(recorded)
    }

    /// The graph of a group.
    pub(crate) fn target(&self, group: u64) -> Result<Target, QueryError> {
        let found = self
            .database
            .graphs()
            .map_err(failed)?
            .into_iter()
            .find(|info| info.group == group);
        let name = found
            .ok_or_else(|| {
                refused(
                    "a graph of the release has been dropped; `release remove` ends the release",
                )
            })?
            .name;
        let graph = self.database.recalled_graph(&name).map_err(failed)?;
        match graph.is_leading() {
            true => Ok(Target { name, group, graph }),
            false => Err(not_led(&name)),
        }
    }

    /// The settings of the baseline and of the candidate, as the rehearsal left them.
    pub(crate) fn rehearsed_settings(
        &self,
        release: &Release,
    ) -> Result<[Settings; 2], QueryError> {
        let version = release.rehearsed_at()?;
        let read = |group| Settings::read(&self.database.records()?, group, Some(version));
        Ok([read(release.baseline()?)?, read(release.candidate()?)?])
    }

    /// Drops a fork if it is there and still on standby.
    pub(crate) fn drop_fork(&self, name: &str) -> Result<(), QueryError> {
        match self
            .database
            .resolve(name)
            .is_some_and(|found| found.is_standby)
        {
            true => self
                .database
                .drop_graph_by(name, self.author(String::new()))
                .map_err(failed),
            false => Ok(()),
        }
    }

    /// Switches the flag that follows a release, if it has one.
    pub(crate) fn switch_flag(
        &self,
        records: &Records<'_>,
        release: &Release,
        is_on: bool,
    ) -> Result<(), QueryError> {
        let Some(name) = &release.flag else {
            return Ok(());
        };
        let text = "MATCH (g:Graph) WHERE g.group IN $groups RETURN {tenant: coalesce(g.tenant, $default)} LIMIT 1";
        let groups = Value::list([release.group, release.candidate()?].map(int));
        let found = records.run(
            text,
            [("groups", groups), ("default", DEFAULT_TENANT.into())],
        )?;
        found.iter().try_for_each(|graph| {
            let setting = FlagSetting {
                tenant: &graph.text("tenant"),
                name,
                percent: if is_on { 100.0 } else { 0.0 },
                reason: &release.title(),
                until: None,
                user: &self.context.caller.user,
            };
            setting.record(records)
        })
    }

    /// The administrator as a user, unless nobody logs in.
    pub(crate) fn principal(&self) -> Result<Option<Principal>, QueryError> {
        let authorizer = self.context.caller.authorizer.as_deref();
        let user = authorizer
            .and_then(|authorizer| (authorizer as &dyn Any).downcast_ref::<UserAuthorizer>());
        Ok(user.map(UserAuthorizer::principal).transpose()?)
    }

    /// What decides for a user on a graph.
    pub(crate) fn authorizer(
        &self,
        user: Option<&Principal>,
        target: &Target,
        purpose: Option<Arc<str>>,
    ) -> Option<UserAuthorizer> {
        let authorizer = UserAuthorizer::new(user?, self.directory?, Arc::clone(&target.name));
        Some(authorizer.for_statements(Some(target.group), purpose))
    }

    /// The options of a statement that is cancelled together with this call.
    pub(crate) fn options(&self, target: &Target) -> RunOptions {
        RunOptions {
            cancel: Some(self.cancel.clone()),
            origin: Origin {
                database: Some(Arc::clone(&target.name)),
                ..self.context.caller.origin.clone()
            },
            ..RunOptions::default()
        }
    }
}

/// Decides as a user or the owner would, but allows no administration, which would reach beyond the graph and could not be
/// taken back.
#[derive(Debug)]
pub(crate) struct Confined(pub Option<UserAuthorizer>);

impl Authorizer for Confined {
    fn authorize_text(&self, text: &str) -> Result<(), Refusal> {
        self.0.iter().try_for_each(|user| user.authorize_text(text))
    }

    fn authorize(&self, required: &RequiredPrivileges<'_>) -> Result<(), Refusal> {
        self.0.iter().try_for_each(|user| user.authorize(required))
    }

    fn view(&self, request: &ViewRequest) -> Result<Restriction, Refusal> {
        self.0
            .as_ref()
            .map_or_else(|| Ok(Restriction::default()), |user| user.view(request))
    }

    fn is_restricted_on(&self, database: &str) -> bool {
        self.0
            .as_ref()
            .is_some_and(|user| user.is_restricted_on(database))
    }

    fn may_see(&self, database: &str) -> bool {
        self.0.as_ref().is_none_or(|user| user.may_see(database))
    }

    fn rights(&self) -> Rights {
        Rights::default()
    }
}
