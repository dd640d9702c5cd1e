//! What the procedures and the task share.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use retrograph_engine::QueryError;
use retrograph_extension::Outdated;
use retrograph_extension::{Extension, Members, Registry};
use retrograph_extension::{Fate, SystemRecord as _};
use retrograph_graph::CommitInfo;
use retrograph_objects::Objects;
use retrograph_server::Database;
use retrograph_server::{Field, GraphChange};

use crate::OMBUDSPERSON;
use crate::procedure::refused;
use crate::two_persons::TwoPersons;
use crate::{erasure, escrow, holds, keyring, seal, texts, upkeep};

/// Opens the object store at a URL for writing.
pub type OpenStore = Arc<dyn Fn(&str) -> Result<Objects, String> + Send + Sync>;

/// Holds, erasures and the keyring of one database on one member.
pub struct Custody {
    database: Weak<Database>,
    pub(crate) open_store: OpenStore,
    /// The cluster, if there is one.
    pub(crate) members: Option<Members>,
    /// Whether there may be ombudspersons who exist only in tokens.
    pub(crate) has_token_approvers: bool,
    /// Held while holds or erasures change, because a hold is written to two logs.
    pub(crate) changing: Mutex<()>,
    /// Held while the backup of the keyring is written, so that an older one is never written after a newer one.
    pub(crate) backing_up: Mutex<keyring::Probes>,
    /// Whether a restored database has got the deferred erasures that the backup of the keyring knows.
    pub(crate) has_recovered: AtomicBool,
    /// Whether tasks do the upkeep. Otherwise each call does it before it returns.
    pub(crate) is_served: bool,
    /// Held while the leader asks the members about erasures, and records their answers.
    pub(crate) advancing: Mutex<()>,
    pub(crate) work: erasure::member::Work,
}

/// Legal holds, erasure, the backup of the keyring, and escrow.
pub struct Feature {
    /// Reaches the backup of the keyring.
    pub open_store: OpenStore,
}

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        registry.record(holds::HoldRecord::LABEL, Fate::Restored)?;
        registry.record(erasure::Erasure::LABEL, Fate::Stays)?;
        registry.record(keyring::Settings::LABEL, Fate::Server)?;
        registry.record(escrow::Deposit::LABEL, Fate::Server)?;
        for label in [
            "Custodian",
            "DepositEnvelope",
            "KeyDestruction",
            "ReleasedShare",
        ] {
            registry.record(label, Fate::Server)?;
        }
        registry.record("TextRetention", Fate::Derived(texts::SETTING))?;
        let custody = Custody::attach(registry, Arc::clone(&self.open_store));
        upkeep::start_erasing(registry, &custody)?;
        upkeep::start(registry, custody)
    }
}

impl Custody {
    /// Registers the procedures, and the answers to other members.
    pub fn attach(registry: &mut Registry<'_>, open_store: OpenStore) -> Arc<Self> {
        let custody = Arc::new(Self {
            database: Arc::downgrade(registry.database()),
            open_store,
            members: registry.members(),
            has_token_approvers: registry
                .authenticator()
                .is_some_and(|it| it.tokens_can_give(OMBUDSPERSON)),
            changing: Mutex::default(),
            backing_up: Mutex::default(),
            has_recovered: AtomicBool::default(),
            is_served: registry.server().is_some(),
            advancing: Mutex::default(),
            work: erasure::member::Work::default(),
        });
        let declared = [
            holds::procedures(),
            erasure::procedures(),
            keyring::procedures(),
            seal::procedures(),
            texts::procedures(),
        ];
        for procedure in declared.into_iter().flatten() {
            procedure.register(registry, &custody);
        }
        registry.procedures_for_users([holds::release_entry(&custody)]);
        if let Some(authenticator) = registry.authenticator() {
            let has_token_approvers = custody.has_token_approvers;
            authenticator.directory().guard_by(Arc::new(TwoPersons {
                has_token_approvers,
            }));
        }
        registry.procedures_for_users(escrow::entries());
        registry.outdated_by_restore(Outdated {
            what: "legal holds",
            pattern: "(:Hold {state: 'active'})",
            advice: "Place again the holds that were placed later; see SHOW HOLDS.",
        });
        registry.outdated_by_restore(Outdated {
            what: "erasures",
            pattern: "(:Erasure)",
            advice: "Restore the keyring, which also brings back the later erasures that were still deferred; see erasure.list().",
        });
        let own = Arc::clone(&custody);
        registry.at_confirmation(move |database, moment| {
            holds::at_confirmation(&own, database, moment)
        });
        // The database itself refuses to drop or prune a graph that is under a hold.
        registry.objection(|records, group, change| {
            let key = [("group", group.to_value()), ("state", "active".into())];
            let is_held = change == GraphChange::Switch
                && !records.find::<holds::HoldRecord>(&key)?.is_empty();
            Ok(is_held.then(|| "a legal hold".to_owned()))
        });
        let cancelling = Arc::clone(&custody);
        registry.durable_job_kind(erasure::job::KIND, move |database, job, by| {
            let _changing = cancelling.changing.lock();
            erasure::job::cancel(database, job, by)?;
            // The upkeep tries again to save the cancellation, and reports a failure.
            let _ = keyring::maintain(&cancelling, database);
            Ok(())
        });
        let answering = Arc::clone(&custody);
        registry.answer(keyring::TOPIC, move |member, question| {
            keyring::answer(&answering, member, question)
        });
        let answering = Arc::clone(&custody);
        registry.answer(erasure::member::TOPIC, move |_, question| {
            erasure::member::answer(&answering, question)
        });
        custody
    }

    pub(crate) fn database(&self) -> Result<Arc<Database>, QueryError> {
        self.database
            .upgrade()
            .ok_or_else(|| refused("the database is closed"))
    }

    /// The id of this member. A database that belongs to no cluster is member 1, as it is after founding one.
    pub(crate) fn member_id(&self) -> u64 {
        self.members.as_ref().map_or(1, |members| members.own_id)
    }

    /// Does what is due: completes holds, carries out erasures that had to wait, lets query texts expire, and finds out
    /// which erasures are final. Any member may call it; most of it is done by the leader only.
    ///
    /// # Errors
    /// The first step that has failed. The others were still tried.
    pub fn maintain(&self) -> Result<(), QueryError> {
        let database = self.database()?;
        let changed = {
            let _changing = self.changing.lock();
            holds::reconcile(&database).and_then(|()| match database.leads() {
                true => erasure::deferred::recover(self, &database)
                    .and_then(|()| erasure::carry_out_deferred(&database))
                    .and(texts::expire(&database)),
                false => Ok(()),
            })
        };
        // Each member knows the repositories that it has backed up to. A later backup tries again after a failure.
        if let Some(repositories) = database
            .repositories()
            .filter(|_| self.is_served && has_records(&database, "Hold"))
        {
            let _ = repositories.record_holds();
        }
        let advanced = match self.is_served {
            true => erasure::progress::advance(self, &database).map(drop),
            false => erasure::progress::await_members(self, &database),
        };
        let settled = advanced.and(keyring::maintain(self, &database));
        let _changing = self.changing.lock();
        let recorded = database
            .leads()
            .then(|| erasure::job::record_all(&database));
        changed.and(settled).and(recorded.unwrap_or(Ok(())))
    }
}

/// A commit that the database makes by itself.
pub(crate) fn own(activity: String) -> CommitInfo {
    CommitInfo {
        actor: "system".into(),
        activity: Some(activity.into()),
        ..CommitInfo::default()
    }
}

/// Whether `system` has ever had records of a kind. A database that uses none of this runs no query for it.
pub(crate) fn has_records(database: &Database, label: &str) -> bool {
    database
        .system_graph()
        .read_latest()
        .catalog()
        .label(label)
        .is_some()
}
