//! What the features have added to a database, as a server asks for it.

use std::any::Any;
use std::collections::{HashMap, HashSet};
use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use retrograph_engine::QueryError;
use retrograph_runtime::metrics::Exposition;
use retrograph_server::{Database, Records};

use crate::{Environment, Extension, FlagState, Registry, Statement};

type Metrics = dyn Fn(&Database, &mut Exposition) + Send + Sync;
type Observer = dyn Fn(&Arc<str>, &Statement<'_>) + Send + Sync;
type Flags = dyn Fn(&Records<'_>, &str, &str) -> Result<Vec<FlagState>, QueryError> + Send + Sync;
type Answer = dyn Fn(u64, &[u8]) -> Result<Vec<u8>, String> + Send + Sync;
type LeaderAnswer = dyn Fn(&Database, &str) -> Result<String, String> + Send + Sync;

/// The features of one database. Their procedures belong to the database, so only a server has to keep the host.
#[derive(Default)]
pub struct Host {
    pub(crate) kept: Mutex<Vec<Box<dyn Send>>>,
    /// The labels of the features' records.
    pub(crate) labels: HashSet<&'static str>,
    pub(crate) metrics: Vec<Box<Metrics>>,
    pub(crate) observers: Vec<Box<Observer>>,
    pub(crate) flags: Vec<Box<Flags>>,
    pub(crate) answers: HashMap<&'static str, Box<Answer>>,
    pub(crate) leader_answers: HashMap<&'static str, Box<LeaderAnswer>>,
    pub(crate) services: Vec<Box<dyn Any + Send + Sync>>,
}

impl Host {
    /// Adds features to a database, in their order.
    ///
    /// # Errors
    /// A thread of a feature cannot be started.
    pub fn load(
        database: &Arc<Database>,
        environment: Environment,
        extensions: &[Arc<dyn Extension>],
    ) -> io::Result<Self> {
        let mut registry = Registry::new(database, environment);
        if registry.server().is_some() {
            // This task ends last, and so records how the jobs of the features have ended.
            registry.keep(database.record_jobs()?);
        }
        for extension in extensions {
            extension.register(&mut registry)?;
        }
        Ok(registry.into_host())
    }

    /// Ends the tasks of the features, those of the last feature first.
    pub fn stop(&self) {
        let kept = std::mem::take(&mut *self.kept.lock());
        kept.into_iter().rev().for_each(drop);
    }

    /// Writes the metrics of the features.
    pub fn write_metrics(&self, database: &Database, out: &mut Exposition) {
        self.metrics.iter().for_each(|write| write(database, out));
    }

    /// Whether a feature wants to be told of statements.
    #[must_use]
    pub fn observes_statements(&self) -> bool {
        !self.observers.is_empty()
    }

    /// Tells the features of a statement of a tenant.
    pub fn statement_ended(&self, tenant: &Arc<str>, statement: &Statement<'_>) {
        for observer in &self.observers {
            observer(tenant, statement);
        }
    }

    /// The flags of a tenant, as they are for a key.
    ///
    /// # Errors
    /// The records cannot be read.
    pub fn flags(
        &self,
        records: &Records<'_>,
        tenant: &str,
        key: &str,
    ) -> Result<Vec<FlagState>, QueryError> {
        let each = self.flags.iter().map(|source| source(records, tenant, key));
        Ok(each.collect::<Result<Vec<_>, _>>()?.concat())
    }

    /// The answer to a question of another member. None if no feature has the topic.
    #[must_use]
    pub fn answer(
        &self,
        topic: &str,
        member: u64,
        question: &[u8],
    ) -> Option<Result<Vec<u8>, String>> {
        Some(self.answers.get(topic)?(member, question))
    }

    /// The topics that features answer on the leader of the cluster.
    pub fn leader_topics(&self) -> impl Iterator<Item = &'static str> {
        self.leader_answers.keys().copied()
    }

    /// The answer to a question for the leader. None if no feature has the topic.
    #[must_use]
    pub fn answer_as_leader(
        &self,
        database: &Database,
        topic: &str,
        question: &str,
    ) -> Option<Result<String, String>> {
        Some(self.leader_answers.get(topic)?(database, question))
    }

    /// The services of one type.
    pub fn services<S: Any>(&self) -> impl Iterator<Item = &S> {
        self.services.iter().filter_map(|it| it.downcast_ref())
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        self.stop();
    }
}

impl std::fmt::Debug for Host {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Host").finish_non_exhaustive()
    }
}
