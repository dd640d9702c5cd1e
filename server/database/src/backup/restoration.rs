//! A database that was restored as a whole, or recovered from one member, is a copy until an administrator confirms it. The original may still be running, and
//! whatever happened after the backup is missing, such as revocations and legal holds.
//!
//! ```text
//! (:Restore {time, through, confirmed, scratch, recovered})   one for each restore; microseconds since 1970
//! (:UnconfirmedHolds)                              no history is given up and no key destroyed; earlier releases know only this
//! ```

use std::sync::Arc;

use parking_lot::RwLock;
use retrograph_engine::functions::Procedure;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError, RuntimeError};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph, GraphRead};

use crate::REPOSITORIES_FILE;
use crate::database::{Database, DatabaseError};
use crate::procedures::{author, open};
use crate::registry::{self, GraphInfo, RegistryError, doing, key, nodes, property};
use crate::system_records::Records;
use crate::typed_records::datetime;

const UNCONFIRMED: &str = "UnconfirmedHolds";

/// The last restore of a database.
#[derive(Clone, Copy, Debug)]
pub struct Restoration {
    /// When the database was restored.
    pub time: SystemTime,
    /// The instant up to which it has every commit of `system`.
    through: SystemTime,
    is_confirmed: bool,
    /// Whether it is the temporary copy of a drill or a check.
    is_scratch: bool,
    /// Whether it is what one member had of a cluster. No repository was read for it.
    is_recovered: bool,
}

impl Restoration {
    fn last(read: &GraphRead) -> Result<Option<Self>, RegistryError> {
        let keys =
            ["time", "through", "confirmed", "scratch", "recovered"].map(|name| key(read, name));
        let mut all = Vec::new();
        for node in nodes(read, "Restore")? {
            let [time, through, confirmed, scratch, recovered] =
                keys.map(|key| property(read, node.into(), key));
            let (Value::Int(time), Value::Int(through)) = (time?, through?) else {
                return Err(RegistryError::Malformed(node));
            };
            all.push(Self {
                time: SystemTime(time),
                through: SystemTime(through),
                is_confirmed: !confirmed?.is_null(),
                is_scratch: scratch? == Value::Bool(true),
                is_recovered: recovered? == Value::Bool(true),
            });
        }
        Ok(all.into_iter().max_by_key(|restoration| restoration.time))
    }
}

/// Something that may have changed after a backup.
#[derive(Clone, Copy, Debug)]
pub struct Outdated {
    /// What it is, such as "legal holds".
    pub what: &'static str,
    /// The pattern that finds those that the restored database has.
    pub pattern: &'static str,
    /// What the administrator has to do about it.
    pub advice: &'static str,
}

const CORE: [Outdated; 4] = [
    Outdated {
        what: "users",
        pattern: "(:User)",
        advice: "Repeat later drops, suspensions and changes of passwords and roles; see SHOW USERS.",
    },
    Outdated {
        what: "API keys",
        pattern: "(:ApiKey)",
        advice: "Revoke again the keys that were revoked later; see apiKey.list().",
    },
    Outdated {
        what: "grants and policies",
        pattern: "(:Grant|Policy)",
        advice: "Repeat later revocations and denials; see SHOW PRIVILEGES and SHOW POLICIES.",
    },
    Outdated {
        what: "retention periods",
        pattern: "(g:Graph WHERE g.retention IS NOT NULL)",
        advice: "Repeat later extensions, because the confirmation lets older history go; see graph.retention().",
    },
];

/// The two moments at which a feature takes part in a confirmation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Confirmation {
    /// The database is still a copy. An error keeps it one.
    Coming,
    /// What has waited can be done.
    Made,
}

/// What a feature does at a confirmation.
pub type AtConfirmation = dyn Fn(&Database, Confirmation) -> Result<(), QueryError> + Send + Sync;

/// What features have added.
#[derive(Default)]
pub(crate) struct AfterRestore {
    outdated: RwLock<Vec<Outdated>>,
    hooks: RwLock<Vec<Arc<AtConfirmation>>>,
}

/// Whether no history may be given up, and no key destroyed, because legal holds may be missing.
pub(crate) fn are_holds_unconfirmed(system: &Arc<Graph>) -> Result<bool, RegistryError> {
    Ok(!nodes(&system.read_latest(), UNCONFIRMED)?.is_empty())
}

impl Records<'_> {
    /// The last restore of the database, whether or not it is confirmed.
    ///
    /// # Errors
    /// `system` cannot be read.
    pub fn last_restore(&self) -> Result<Option<Restoration>, QueryError> {
        Ok(Restoration::last(&self.state())?)
    }
}

impl Database {
    /// Adds to what the confirmation of a restore lists.
    pub fn outdated_by_restore(&self, outdated: Outdated) {
        self.after_restore.outdated.write().push(outdated);
    }

    /// Adds a function that is called before and after the confirmation of a restore.
    pub fn at_confirmation(&self, hook: Arc<AtConfirmation>) {
        self.after_restore.hooks.write().push(hook);
    }

    /// Records that the database has just been restored, with every commit of `system` up to an instant.
    pub(super) fn record_restore(&self, through: Option<SystemTime>) -> Result<(), RegistryError> {
        self.record_copy(through, "")
    }

    /// The same for a cluster that has been recovered from one member.
    pub(crate) fn record_recovery(&self, through: SystemTime) -> Result<(), RegistryError> {
        self.record_copy(Some(through), ", recovered: true")
    }

    fn record_copy(&self, through: Option<SystemTime>, more: &str) -> Result<(), RegistryError> {
        let system = self.system.graph();
        let through = through.unwrap_or_else(|| system.applied().time);
        let text = format!(
            "CREATE (:Restore {{time: $time, through: $through{more}}}) MERGE (:{UNCONFIRMED})"
        );
        let parameters = [("time", system.now().max(through)), ("through", through)];
        let by = doing(
            registry::own(),
            "mark the restored database as a copy".to_owned(),
        );
        registry::change(
            &self.engine,
            system,
            by,
            &text,
            parameters.map(|(name, time)| (name, Value::Int(time.0))),
        )
    }

    fn unconfirmed(&self) -> Result<Option<Restoration>, RegistryError> {
        let last = Restoration::last(&self.system.graph().read_latest())?;
        Ok(last.filter(|restoration| !restoration.is_confirmed))
    }

    /// Whether retention and erasure wait for the confirmation of a restore.
    ///
    /// # Errors
    /// `system` cannot be read.
    pub fn are_holds_unconfirmed(&self) -> Result<bool, RegistryError> {
        are_holds_unconfirmed(self.system.graph())
    }

    /// Whether the database is a backup or a copy, which must not write to a repository, a cold store or the keyring's backup. It counts as one if
    /// that cannot be told.
    #[must_use]
    pub fn is_unconfirmed(&self) -> bool {
        self.is_unserved_backup() || !self.unconfirmed().is_ok_and(|found| found.is_none())
    }

    pub(crate) fn is_unserved_backup(&self) -> bool {
        self.is_read_only() && Self::is_backup(self.path())
    }

    /// Refuses an action outside of the data directory, such as "writes to no repository", if the database is a backup or a copy.
    ///
    /// # Errors
    /// It is one.
    pub fn check_confirmed(&self, refusal: &'static str) -> Result<(), DatabaseError> {
        if self.is_unserved_backup() {
            return Err(DatabaseError::IsBackup(refusal));
        }
        match self.unconfirmed()? {
            Some(_) => Err(DatabaseError::Unconfirmed(refusal)),
            None => Ok(()),
        }
    }

    /// The same for an action that is harmless in a [temporary copy](Self::use_as_scratch).
    ///
    /// # Errors
    /// The database is another kind of copy.
    pub fn check_confirmed_or_scratch(&self, refusal: &'static str) -> Result<(), DatabaseError> {
        match self.unconfirmed()? {
            Some(restoration) if !restoration.is_scratch => {
                Err(DatabaseError::Unconfirmed(refusal))
            }
            _ => Ok(()),
        }
    }

    /// Refuses to drop a restored graph before the confirmation. A graph that was made since, such as a fork for a release, lacks no hold.
    pub(crate) fn check_droppable_after_restore(
        &self,
        graph: &GraphInfo,
    ) -> Result<(), DatabaseError> {
        match self
            .unconfirmed()?
            .is_some_and(|restoration| graph.created > restoration.time)
        {
            true => Ok(()),
            false => self.check_confirmed_or_scratch("drops no restored graph"),
        }
    }

    /// Declares a restored database the temporary copy of a drill or a check. Such a copy admits all users and drops graphs, but writes
    /// nothing outside of its directory. Any members may hold its graphs.
    ///
    /// # Errors
    /// `system` cannot be changed.
    pub fn use_as_scratch(&self) -> Result<(), DatabaseError> {
        let text =
            "CALL () { MATCH (g:Graph) REMOVE g.members } MATCH (r:Restore) SET r.scratch = true";
        let by = doing(
            registry::own(),
            "use the restored database as a temporary copy".to_owned(),
        );
        Ok(registry::change(
            &self.engine,
            self.system.graph(),
            by,
            text,
            [],
        )?)
    }

    /// One row for each thing that may be outdated, or none if there is nothing to confirm.
    fn outdated(&self) -> Result<Vec<Vec<Value>>, QueryError> {
        if !self.are_holds_unconfirmed()? {
            return Ok(Vec::new());
        }
        let (records, through) = (
            self.records()?,
            datetime(self.unconfirmed()?.map(|it| it.through)),
        );
        let declared = self.after_restore.outdated.read().clone();
        let row = |Outdated {
                       what,
                       pattern,
                       advice,
                   }| {
            let counted = records.run(
                &format!("RETURN {{count: COUNT {{ MATCH {pattern} }}}}"),
                [],
            )?;
            let count = counted
                .first()
                .map(|found| found.value("count"))
                .unwrap_or_default();
            Ok(vec![
                Value::string(what),
                count,
                through.clone(),
                Value::string(advice),
            ])
        };
        CORE.into_iter().chain(declared).map(row).collect()
    }

    /// Carries out the erasures that the lost members of a cluster have recorded in its repositories.
    fn repeat_lost_erasures(&self) -> Result<(), QueryError> {
        let Some(repositories) = self.repositories() else {
            let message = "a recovered cluster is confirmed at its running server, which repeats the erasures that its repositories \
                           list; start the server first";
            return Err(RuntimeError::argument(message).into());
        };
        let orders = repositories.listed_erasures().map_err(|error| {
            let cause = retrograph_errors::chain(&*error);
            RuntimeError::argument(format!(
                "the erasures that a repository lists cannot be read: {cause}; if that repository is gone, remove it from the setting \
                 `backup.url` and from the file `{REPOSITORIES_FILE}` in the data directory, and restart the server"
            ))
        })?;
        self.take_over_erasures(orders)
    }

    /// Makes a restored database the one that counts. Nothing happens in another database.
    ///
    /// # Errors
    /// This member does not lead the cluster, or `system` cannot be changed.
    pub fn confirm_restore(&self, by: CommitInfo) -> Result<(), QueryError> {
        if !self.are_holds_unconfirmed()? {
            return Ok(());
        }
        let hooks = self.after_restore.hooks.read().clone();
        let tell = |moment| hooks.iter().try_for_each(|hook| hook(self, moment));
        if self.unconfirmed()?.is_some_and(|it| it.is_recovered) {
            self.repeat_lost_erasures()?;
        }
        tell(Confirmation::Coming)?;
        let text = format!(
            "CALL () {{ MATCH (u:{UNCONFIRMED}) DELETE u }} MATCH (r:Restore) WHERE r.confirmed IS NULL SET r.confirmed = $now"
        );
        let (by, now) = (
            doing(by, "confirm the restored database".to_owned()),
            self.system.graph().now(),
        );
        self.change_records(&by, |records| {
            records.run(&text, [("now", Value::Int(now.0))])
        })?;
        self.spread_rules();
        tell(Confirmation::Made)
    }
}

/// The procedures `restore.outdated` and `restore.confirm`.
pub(crate) fn procedures(database: &Arc<Database>) -> [Procedure; 2] {
    let columns = [
        ("what", Type::String),
        ("count", Type::Integer),
        ("asOf", Type::DateTime),
        ("advice", Type::String),
    ];
    let procedure = |name: &str, description: &str, confirms: bool| {
        let database = Arc::downgrade(database);
        Procedure {
            name: name.to_owned(),
            description: description.to_owned(),
            parameters: Vec::new(),
            required: 0,
            results: columns
                .clone()
                .map(|(name, ty)| (name.to_owned(), ty))
                .into(),
            needs: if confirms {
                Needs::ADMINISTER
            } else {
                Needs::INSPECT
            },
            body: Arc::new(move |context, _, sink| {
                let database = open(&database)?;
                let rows = database.outdated()?;
                if confirms {
                    database.confirm_restore(author(context))?;
                }
                rows.into_iter().try_for_each(sink)
            }),
        }
    };
    [
        procedure(
            "restore.outdated",
            "What may be outdated in a restored database that is not confirmed yet. There are no rows in any other database.",
            false,
        ),
        procedure(
            "restore.confirm",
            "Confirms a restored database, which then admits all users, deletes what is due, and takes over the repository, the cold \
             stores and the keyring's backup. It returns what may be outdated.",
            true,
        ),
    ]
}
