//! Keeps one administrator from becoming the second person. Every change of users is compared with the state before it, whichever
//! statement makes it, and needs an approval if it touches an ombudsperson or a custodian.
//!
//! ```text
//! (:Role {name: 'ombudsperson', trustedFrom})   when the first ombudsperson may decide about custodians who were there earlier
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_approvals::{GuardedChange, WAITING_PERIOD, commit_guarded};
use retrograph_engine::QueryError;
use retrograph_escrow::PublicKey;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_identity::{Author, Guard, Records, UserChange};
use retrograph_server::{Database, record};
use sha2::{Digest as _, Sha256};

use crate::OMBUDSPERSON;
use crate::procedure::failed;

record! {
    /// All by which somebody can log in as an ombudsperson or a custodian. Certificates and tokens name a user, so the name is a part.
    struct Account: "User" {
        "id" => id: Arc<str>,
        "name" => name: Arc<str>,
        "tenant" => tenant: Arc<str>,
        "password" => password: Option<Arc<str>>,
        "suspended" => is_suspended: Option<bool>,
        "roles" => roles: Vec<Arc<str>>,
        "keys" => keys: Vec<Arc<str>>,
    }
}

record! {
    struct Enrolment: "Custodian" {
        "user" => user: Arc<str>,
        "name" => name: Arc<str>,
        "tenant" => tenant: Arc<str>,
        "key" => key: Arc<str>,
    }
}

impl Account {
    fn has_role(&self, role: &str) -> bool {
        self.roles.iter().any(|own| **own == *role)
    }

    fn approves(&self) -> bool {
        self.has_role(OMBUDSPERSON)
    }

    /// The changes that would let somebody else log in as this user.
    fn takeovers(&self, after: &Self, is_own: bool) -> Vec<String> {
        let name = &self.name;
        let adds_key = after.keys.iter().any(|key| !self.keys.contains(key));
        holding([
            (
                after.name != *name,
                format!("rename `{name}` to `{}`", after.name),
            ),
            (
                !is_own && after.password != self.password,
                format!("set the password of `{name}`"),
            ),
            (
                !is_own && adds_key,
                format!("create an API key for `{name}`"),
            ),
        ])
    }

    /// The changes that would keep this ombudsperson from a veto, or give them more to decide. `may_lock_out` allows a suspension and
    /// the drop of a key.
    fn shifts(&self, after: &Self, may_lock_out: bool) -> Vec<String> {
        let name = &self.name;
        let drops_key = self.keys.iter().any(|key| !after.keys.contains(key));
        let [was_suspended, is_suspended] = [self, after].map(|it| it.is_suspended == Some(true));
        holding([
            (
                !may_lock_out && drops_key,
                format!("drop an API key of `{name}`"),
            ),
            (
                !may_lock_out && is_suspended && !was_suspended,
                format!("suspend `{name}`"),
            ),
            (
                was_suspended && !is_suspended,
                format!("let `{name}` in again"),
            ),
            (
                after.tenant != self.tenant,
                format!("move `{name}` to the tenant `{}`", after.tenant),
            ),
            (
                after.has_role("admin") && !self.has_role("admin"),
                format!("make `{name}` an administrator"),
            ),
        ])
    }
}

fn holding<const N: usize>(changes: [(bool, String); N]) -> Vec<String> {
    changes
        .into_iter()
        .filter_map(|(holds, words)| holds.then_some(words))
        .collect()
}

/// The ombudspersons and the custodians, by the ids of their users.
struct Persons {
    accounts: BTreeMap<Arc<str>, Account>,
    enrolments: BTreeMap<Arc<str>, Enrolment>,
}

impl Persons {
    fn read(records: &Records<'_>) -> Result<Self, QueryError> {
        let text = "CALL () { MATCH (u:User)-[:HAS_ROLE]->(:Role {name: $role}) RETURN u \
                    UNION MATCH (c:Custodian) MATCH (u:User {id: c.user}) RETURN u } \
                    RETURN u {.*, roles: [(u)-[:HAS_ROLE]->(r:Role) | r.name], keys: [(k:ApiKey)-[:OF]->(u) | k.id]}";
        let accounts: Vec<Account> = records.read(text, [("role", OMBUDSPERSON.into())])?;
        let enrolments: Vec<Enrolment> =
            records.read("MATCH (c:Custodian) RETURN properties(c)", [])?;
        Ok(Self {
            accounts: accounts
                .into_iter()
                .map(|it| (Arc::clone(&it.id), it))
                .collect(),
            enrolments: enrolments
                .into_iter()
                .map(|it| (Arc::clone(&it.user), it))
                .collect(),
        })
    }

    fn has_approvers(&self) -> bool {
        self.accounts.values().any(Account::approves)
    }
}

/// What a change does that needs an approval.
#[derive(Default)]
struct Findings {
    words: BTreeSet<String>,
    /// The users concerned, with their tenants.
    concerned: BTreeMap<Arc<str>, Arc<str>>,
    /// The credentials of those who become ombudspersons. An approval does not cover later ones.
    credentials: BTreeSet<Arc<str>>,
    is_about_custodians: bool,
}

impl Findings {
    fn add(&mut self, (user, tenant): (&Arc<str>, &Arc<str>), words: Vec<String>) {
        if !words.is_empty() {
            self.concerned.insert(Arc::clone(user), Arc::clone(tenant));
            self.words.extend(words);
        }
    }

    fn of_accounts(&mut self, [before, after]: [&Persons; 2], author: &Author, is_restored: bool) {
        for (id, old) in &before.accounts {
            let (new, user) = (after.accounts.get(id), (id, &old.tenant));
            let is_own = author.id == *id && author.on_behalf_of.is_none();
            let takeovers = new
                .map(|new| old.takeovers(new, is_own))
                .unwrap_or_default();
            self.is_about_custodians |= !takeovers.is_empty() && before.enrolments.contains_key(id);
            self.add(user, takeovers);
            match new.filter(|new| new.approves()) {
                _ if !old.approves() => {}
                Some(new) => self.add(user, old.shifts(new, is_own || is_restored)),
                None => self.add(
                    user,
                    vec![format!("remove the ombudsperson `{}`", old.name)],
                ),
            }
        }
    }

    fn of_appointments(&mut self, [before, after]: [&Persons; 2]) {
        let is_new = |new: &&Account| {
            new.approves() && !before.accounts.get(&new.id).is_some_and(Account::approves)
        };
        for new in after.accounts.values().filter(is_new) {
            let role = if new.has_role("admin") {
                "administrator "
            } else {
                ""
            };
            let words = format!(
                "make {role}`{}` of the tenant `{}` an ombudsperson (API keys: {})",
                new.name,
                new.tenant,
                new.keys.len()
            );
            self.add((&new.id, &new.tenant), vec![words]);
            self.credentials
                .extend(new.password.iter().chain(&new.keys).cloned());
        }
    }

    /// A new custodian needs no approval, because depositors choose their custodians, unless the newcomer could be taken for another one.
    fn of_enrolments(&mut self, [before, after]: [&Persons; 2]) -> Result<(), QueryError> {
        for (id, new) in &after.enrolments {
            let resembles = |old: &&Enrolment| old.name == new.name || old.key == new.key;
            let replaced = match before.enrolments.get(id) {
                Some(old) => Some(old).filter(|old| old.key != new.key),
                None => before.enrolments.values().find(resembles),
            };
            if let Some(old) = replaced {
                let key = PublicKey::from_pem(&new.key).map_err(failed)?.fingerprint();
                let words = format!(
                    "enrol `{}` with the key {key} in the place of the custodian `{}`",
                    new.name, old.name
                );
                self.add((&old.user, &old.tenant), vec![words]);
                self.is_about_custodians = true;
            }
        }
        Ok(())
    }

    fn into_change(self, records: &Records<'_>) -> Result<Option<GuardedChange>, QueryError> {
        let Some(tenant) = self.concerned.values().next().cloned() else {
            return Ok(None);
        };
        Ok(Some(GuardedChange {
            kind: None,
            subject: Vec::from_iter(self.words).join(", "),
            circumstances: hex::encode(Sha256::digest(Vec::from_iter(self.credentials).join("\n"))),
            role: OMBUDSPERSON,
            tenant,
            concerned: self.concerned.into_keys().collect(),
            approvable_from: trusted_from(records)?.filter(|_| self.is_about_custodians),
        }))
    }
}

/// From when ombudspersons can approve a change of custodians, if the first one was appointed after those. Nobody has approved that
/// appointment, so the administrator may be that user.
pub(crate) fn trusted_from(records: &Records<'_>) -> Result<Option<SystemTime>, QueryError> {
    let found = records.run(
        "MATCH (r:Role {name: $role}) RETURN r {.trustedFrom}",
        [("role", OMBUDSPERSON.into())],
    )?;
    Ok(found.first().and_then(|role| role.time("trustedFrom")))
}

/// Whether a stored user is an ombudsperson.
pub(crate) fn has_approvers(records: &Records<'_>) -> Result<bool, QueryError> {
    Ok(Persons::read(records)?.has_approvers())
}

/// The guard of the directory of users.
pub(crate) struct TwoPersons {
    /// Whether there may be ombudspersons who exist only in tokens.
    pub has_token_approvers: bool,
}

impl Guard for TwoPersons {
    fn commit(
        &self,
        database: &Database,
        author: &Author,
        activity: &str,
        change: &UserChange<'_>,
    ) -> Result<Version, QueryError> {
        commit_guarded(database, author, activity, |records| {
            let before = Persons::read(records)?;
            change(records)?;
            let (after, mut findings) = (Persons::read(records)?, Findings::default());
            // A restore may have brought back an ombudsperson who has left, and who must be locked out before it is confirmed.
            findings.of_accounts([&before, &after], author, database.is_unconfirmed());
            findings.of_enrolments([&before, &after])?;
            if self.has_token_approvers || before.has_approvers() {
                findings.of_appointments([&before, &after]);
            } else if after.has_approvers() {
                let text = "MATCH (r:Role {name: $role}) WHERE EXISTS { (:Custodian|Keyring) } SET r.trustedFrom = $from";
                let from = Value::Int(MachineClock.now().0 + WAITING_PERIOD);
                records.run(text, [("role", OMBUDSPERSON.into()), ("from", from)])?;
            }
            findings.into_change(records)
        })
    }
}
