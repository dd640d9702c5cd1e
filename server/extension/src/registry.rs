//! What a feature can add to a database.

use std::any::Any;
use std::io;
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_engine::functions::Signature;
use retrograph_graph::CommitInfo;
use retrograph_identity::{Authenticator, Entry, Rows};
use retrograph_runtime::metrics::Exposition;
use retrograph_runtime::{Round, Schedule};
use retrograph_server::{
    Confirmation, Database, Fate, GraphChange, JobKind, JobStep, Outdated, Records,
};

use crate::{
    Call, Environment, FlagState, Host, Members, Serving, Statement, UnderPolicy, procedure,
};

/// Takes what the features add to one database.
pub struct Registry<'r> {
    database: &'r Arc<Database>,
    environment: Environment,
    host: Host,
}

impl<'r> Registry<'r> {
    /// A registry to which nothing has been added.
    #[must_use]
    pub fn new(database: &'r Arc<Database>, environment: Environment) -> Self {
        Self {
            database,
            environment,
            host: Host::default(),
        }
    }

    /// All that has been added.
    #[must_use]
    pub fn into_host(self) -> Host {
        self.host
    }

    /// The database.
    #[must_use]
    pub const fn database(&self) -> &'r Arc<Database> {
        self.database
    }

    /// What recognises users, if they log in.
    #[must_use]
    pub const fn authenticator(&self) -> Option<&Arc<Authenticator>> {
        self.environment.authenticator.as_ref()
    }

    /// The server, if the database is served.
    #[must_use]
    pub const fn server(&self) -> Option<&Serving> {
        self.environment.server.as_ref()
    }

    /// The cluster, if the database is served by a member of one.
    #[must_use]
    pub fn members(&self) -> Option<Members> {
        self.server()?.members.clone()
    }

    /// Adds a procedure.
    pub fn procedure(
        &self,
        signature: Signature,
        policy: UnderPolicy,
        body: impl Fn(Call<'_, '_>) -> Result<Rows, QueryError> + Send + Sync + 'static,
    ) {
        let procedure = procedure::of(self.database, signature, policy, Box::new(body));
        self.database.engine().register_procedure(procedure);
    }

    /// Adds procedures that exist only where users log in.
    pub fn procedures_for_users(&self, entries: impl IntoIterator<Item = Entry>) {
        let Some(authenticator) = self.authenticator() else {
            return;
        };
        for entry in entries {
            let procedure = entry.procedure(authenticator);
            self.database.engine().register_procedure(procedure);
        }
    }

    /// Declares that the feature owns the records with a label in `system`, and what becomes of them when a graph is copied or dropped.
    ///
    /// # Errors
    /// Another feature has records with the same label.
    pub fn record(&mut self, label: &'static str, fate: Fate) -> io::Result<()> {
        if !self.host.labels.insert(label) {
            return Err(io::Error::other(format!(
                "two features own the records `{label}`"
            )));
        }
        self.database.declare_fate(label, fate);
        Ok(())
    }

    /// Adds a function that is asked before the graph of a group is dropped or switched. It names what stands against that.
    pub fn objection(
        &self,
        objection: impl Fn(&Records<'_>, u64, GraphChange) -> Result<Option<String>, QueryError>
        + Send
        + Sync
        + 'static,
    ) {
        self.database.object_by(Arc::new(objection));
    }

    /// Adds to what `restore confirm` lists as possibly outdated.
    pub fn outdated_by_restore(&self, outdated: Outdated) {
        self.database.outdated_by_restore(outdated);
    }

    /// Adds a function that is called before and after a restored database is confirmed.
    pub fn at_confirmation(
        &self,
        hook: impl Fn(&Database, Confirmation) -> Result<(), QueryError> + Send + Sync + 'static,
    ) {
        self.database.at_confirmation(Arc::new(hook));
    }

    /// Adds a kind of job that runs on one member. Any member then lists and cancels its jobs, and gives their manifests.
    #[must_use]
    pub fn job_kind(&self, name: &'static str) -> JobKind {
        self.database.job_kind(name)
    }

    /// Adds a kind of job whose state is stored, and is reported with [`Database::record_job`]. `cancel` ends such a job.
    pub fn durable_job_kind(
        &self,
        name: &'static str,
        cancel: impl Fn(&Database, &JobStep, CommitInfo) -> Result<(), QueryError>
        + Send
        + Sync
        + 'static,
    ) {
        self.database.durable_job_kind(name, Arc::new(cancel));
    }

    /// Starts a background task, which runs until the server stops. A database that is not served runs no tasks of features.
    ///
    /// # Errors
    /// The system starts no more threads.
    pub fn task(
        &mut self,
        schedule: Schedule,
        mut work: impl FnMut(&Arc<Database>, &Round<'_>) -> Result<(), String> + Send + 'static,
    ) -> io::Result<()> {
        if self.server().is_some() {
            let database = Arc::clone(self.database);
            let tasks = self.database.tasks();
            self.keep(tasks.start(schedule, move |round| work(&database, round))?);
        }
        Ok(())
    }

    /// Keeps a value until the server stops. Values and tasks end in the reverse of the order in which they were added.
    pub fn keep(&mut self, value: impl Send + 'static) {
        self.host.kept.get_mut().push(Box::new(value));
    }

    /// Calls a function when the server stops, before the tasks end that were added earlier.
    pub fn at_stop(&mut self, stop: impl FnMut() + Send + 'static) {
        self.keep(AtStop(stop));
    }

    /// Adds metrics. The function is called for each scrape.
    pub fn metrics(&mut self, write: impl Fn(&Database, &mut Exposition) + Send + Sync + 'static) {
        self.host.metrics.push(Box::new(write));
    }

    /// Has a function told of each statement that counts as use, with its tenant. The function runs on the statement's thread.
    pub fn observe_statements(
        &mut self,
        observer: impl Fn(&Arc<str>, &Statement<'_>) + Send + Sync + 'static,
    ) {
        self.host.observers.push(Box::new(observer));
    }

    /// Adds a source of flags. The function is given the records of `system`, a tenant and a key.
    pub fn flags(
        &mut self,
        source: impl Fn(&Records<'_>, &str, &str) -> Result<Vec<FlagState>, QueryError>
        + Send
        + Sync
        + 'static,
    ) {
        self.host.flags.push(Box::new(source));
    }

    /// Answers the questions of other members about a topic. The function is given the id of the member that asks.
    pub fn answer(
        &mut self,
        topic: &'static str,
        answer: impl Fn(u64, &[u8]) -> Result<Vec<u8>, String> + Send + Sync + 'static,
    ) {
        self.host.answers.insert(topic, Box::new(answer));
    }

    /// Answers the questions about a topic that members have for the leader of the cluster.
    pub fn answer_as_leader(
        &mut self,
        topic: &'static str,
        answer: impl Fn(&Database, &str) -> Result<String, String> + Send + Sync + 'static,
    ) {
        self.host.leader_answers.insert(topic, Box::new(answer));
    }

    /// Adds a service of a protocol. The listener of that protocol defines the type, and finds the service by it.
    pub fn service(&mut self, service: impl Any + Send + Sync) {
        self.host.services.push(Box::new(service));
    }
}

struct AtStop<F: FnMut()>(F);

impl<F: FnMut()> Drop for AtStop<F> {
    fn drop(&mut self) {
        (self.0)();
    }
}
