//! What the policies of a graph leave to a user, now or at an earlier instant.
//!
//! A decision is made from one version of `system`, which has the user, their roles and attributes, and the policies. It is
//! cached with the snapshot of that version, so no change has to invalidate it.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use parking_lot::{Mutex, RwLock};
use retrograph_engine::functions::instant_utc;
use retrograph_engine::{PastPolicy, Refusal, Restriction};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::visibility::{Predicate, Visibility};
use retrograph_policy::{
    Cited, Decision, Digest, Grounds, Layer, Policy, PolicyError, Request, Standing,
};
use retrograph_server::{Policies, StoredPolicy};

use crate::authorizer::standing;
use crate::snapshot::Snapshot;
use crate::{Action, Directory, Principal, Proof, Resource, token};

/// How many decisions are cached for one version. All are forgotten when there are more.
const DECISIONS_MAX: usize = 4_096;

/// `context.time` is rounded down to this many microseconds, for which a decision that reads it is reused.
const TIME_STEP: i64 = 1_000_000;

/// Who asks about which graph, and under which circumstances.
#[derive(Clone, Copy)]
pub(crate) struct Asking<'a> {
    pub principal: &'a Principal,
    pub group: u64,
    pub purpose: Option<&'a Arc<str>>,
    /// The action whose grant lets the user read the whole graph: `read`, or `private` within a private query.
    pub reading: Action,
    pub time: SystemTime,
}

/// Everything that a decision depends on besides the snapshot and the time.
#[derive(PartialEq, Eq, Hash)]
struct Key {
    group: u64,
    user: Arc<str>,
    claims: Option<Arc<str>>,
    purpose: Option<Arc<str>>,
    reading: Action,
}

/// The decisions that were made from one snapshot.
#[derive(Default)]
pub(crate) struct Decisions(RwLock<HashMap<Key, Arc<Decided>>>);

/// The name and the digest of a policy.
type PolicyKey = (Arc<str>, Digest);

/// Validated policies.
#[derive(Default)]
pub(crate) struct Compiled(Mutex<HashMap<PolicyKey, Arc<Policy>>>);

impl Compiled {
    pub(crate) fn of(&self, stored: &StoredPolicy) -> Result<Arc<Policy>, PolicyError> {
        let key = (Arc::clone(&stored.name), stored.digest());
        if let Some(known) = self.0.lock().get(&key) {
            return Ok(Arc::clone(known));
        }
        let policy = Arc::new(Policy::parse(&stored.name, &stored.text)?);
        self.0.lock().insert(key, Arc::clone(&policy));
        Ok(policy)
    }

    /// Forgets those that are no longer in force.
    pub(crate) fn keep_only(&self, policies: &Policies) {
        let digests: HashSet<Digest> = policies.in_force().map(StoredPolicy::digest).collect();
        self.0
            .lock()
            .retain(|(_, digest), _| digests.contains(digest));
    }
}

/// What policies leave to one user.
pub(crate) struct Decided {
    pub decision: Decision,
    layer: Layer,
    /// The version of `system`.
    epoch: u64,
    grounds: Arc<[u8]>,
    visibility: Arc<Visibility>,
    /// The same without the limits on changes; none if it hides nothing.
    reading: Option<Arc<Visibility>>,
    restricts_writing: bool,
    /// Whether it holds only for the time of its request.
    reads_time: bool,
}

impl Decided {
    /// Whether any policy concerns the user.
    pub(crate) fn is_concerned(&self) -> bool {
        !self.layer.policies.is_empty()
    }

    /// The names of the policies that concern the user.
    pub(crate) fn policy_names(&self) -> Vec<Arc<str>> {
        self.layer
            .policies
            .iter()
            .map(|cited| Arc::clone(&cited.name))
            .collect()
    }

    /// The policies and the facts about the user that decided, without the time and the member's region.
    pub(crate) fn standing_grounds(&self) -> Result<Vec<u8>, Refusal> {
        let mut own = self.layer.clone();
        (own.request.time, own.request.region) = (SystemTime::default(), None);
        Grounds { own, past: None }.encode().map_err(refused)
    }

    /// Whether the user may read, or write, some element.
    pub(crate) fn permits(&self, action: Action) -> bool {
        let of = &*self.visibility;
        let changes = [
            &of.create,
            &of.delete,
            &of.set_labels,
            &of.set_property.others,
        ];
        match action {
            Action::Read => of.traverse != Predicate::FALSE,
            _ => changes
                .into_iter()
                .chain(of.set_property.named.values())
                .any(|it| *it != Predicate::FALSE),
        }
    }

    pub(crate) fn restriction(&self, writes: bool) -> Restriction {
        Restriction {
            visibility: match writes {
                true => self.restricts_writing.then(|| Arc::clone(&self.visibility)),
                false => self.reading.clone(),
            },
            epoch: self.epoch,
            grounds: Some(Arc::clone(&self.grounds)),
            present: None,
        }
    }

    /// What a user could read then, within what this one may read now.
    pub(crate) fn with_past(&self, then: &Self) -> Result<Restriction, Refusal> {
        let grounds = Grounds {
            own: self.layer.clone(),
            past: Some(then.layer.clone()),
        };
        let past = Visibility::clone(&then.visibility).earlier();
        Ok(Restriction {
            visibility: Some(Arc::new(self.visibility.within(&past))),
            grounds: Some(grounds.encode().map_err(refused)?.into()),
            ..self.restriction(false)
        })
    }
}

fn refused(error: PolicyError) -> Refusal {
    Refusal::Forbidden(format!(
        "{error}; an administrator can change the attribute or the policy, on the graph `system`"
    ))
}

impl Directory {
    /// Decides by the policies, roles and attributes of a snapshot.
    pub(crate) fn decided(
        &self,
        snapshot: &Snapshot,
        asking: &Asking<'_>,
    ) -> Result<Arc<Decided>, Refusal> {
        let time = SystemTime(asking.time.0 - asking.time.0.rem_euclid(TIME_STEP));
        let key = Key {
            group: asking.group,
            user: Arc::clone(&asking.principal.id),
            claims: claims(asking.principal).cloned(),
            purpose: asking.purpose.cloned(),
            reading: asking.reading,
        };
        let holds = |known: &&Arc<Decided>| {
            let request = &known.layer.request;
            (!known.reads_time || request.time == time)
                && request.region.as_deref() == self.database().region().as_deref()
        };
        if let Some(known) = snapshot.decisions.0.read().get(&key).filter(holds) {
            return Ok(Arc::clone(known));
        }
        let decided = Arc::new(
            self.decide_anew(snapshot, &Asking { time, ..*asking })
                .map_err(refused)?,
        );
        let mut decisions = snapshot.decisions.0.write();
        if decisions.len() >= DECISIONS_MAX {
            decisions.clear();
        }
        decisions.insert(key, Arc::clone(&decided));
        Ok(decided)
    }

    /// Decides for the user and the instant that `UNDER POLICY` names. The claims of tokens of then are not known.
    pub(crate) fn decided_then(
        &self,
        now: &Snapshot,
        asking: &Asking<'_>,
        past: &PastPolicy,
    ) -> Result<Arc<Decided>, Refusal> {
        let when = instant_utc(past.time.0);
        let then = self
            .snapshot_at(past.time)
            .map_err(|error| Refusal::Undecided(error.to_string()))?;
        let then = then.filter(|then| then.name_of(asking.group).is_some()).ok_or_else(|| {
            Refusal::Forbidden(format!("the graph did not exist at {when}; for a fork or a restored graph, ask its source"))
        })?;
        let name = past.user.as_ref().unwrap_or(&asking.principal.name);
        // Today's user of the name may have had another one then.
        let id = now.users.get(name).map(|user| &user.id);
        let user = then
            .users
            .values()
            .find(|user| Some(&user.id) == id)
            .or_else(|| then.users.get(name));
        let user = user
            .ok_or_else(|| Refusal::Forbidden(format!("there was no user `{name}` at {when}")))?;
        let principal = &then.principal(user, None);
        self.decided(
            &then,
            &Asking {
                principal,
                time: past.time,
                ..*asking
            },
        )
    }

    fn decide_anew(
        &self,
        snapshot: &Snapshot,
        asking: &Asking<'_>,
    ) -> Result<Decided, PolicyError> {
        let mut request = self.request(snapshot, asking);
        let applies = |policy: &&StoredPolicy| {
            let role = policy.privilege.as_ref().map(|privilege| &*privilege.role);
            role.is_none_or(|role| request.roles.iter().any(|own| own == role))
        };
        let stored = Vec::from_iter(snapshot.policies.of(asking.group).filter(applies));
        let policies = stored
            .iter()
            .map(|stored| self.compiled.of(stored))
            .collect::<Result<Vec<_>, _>>()?;
        let user = snapshot
            .users
            .get(&asking.principal.name)
            .filter(|user| user.id == asking.principal.id);
        for name in policies.iter().flat_map(|policy| policy.attributes()) {
            // What an administrator has set goes before what a token claims.
            let set = user.and_then(|user| user.attributes.get(name).cloned());
            let value = set.or_else(|| token::attribute(claims(asking.principal)?, name));
            request.attributes.extend(
                value
                    .filter(|value| !value.is_null())
                    .map(|value| (name.to_owned(), value)),
            );
        }
        let decision = Decision::new(&request, policies.iter().map(|policy| &**policy))?;
        let concerning = stored
            .iter()
            .filter(|stored| decision.is_concerned_by(&stored.name));
        let cited = concerning.map(|stored| Cited {
            name: Arc::clone(&stored.name),
            digest: stored.digest(),
        });
        let layer = Layer {
            request,
            policies: cited.collect(),
        };
        let visibility = decision.visibility();
        Ok(Decided {
            epoch: snapshot.version.0,
            grounds: Grounds {
                own: layer.clone(),
                past: None,
            }
            .encode()?
            .into(),
            reading: visibility.for_reading().map(Arc::new),
            restricts_writing: visibility != Visibility::unrestricted(),
            reads_time: policies.iter().any(|policy| policy.reads_time()),
            visibility: Arc::new(visibility),
            decision,
            layer,
        })
    }

    /// The request without attributes. A user who cannot log in is barred.
    fn request(&self, snapshot: &Snapshot, asking: &Asking<'_>) -> Request {
        let found = snapshot.refreshed(asking.principal);
        let principal = found.as_ref().unwrap_or(asking.principal);
        let standing = |action| match found.as_ref().zip(snapshot.name_of(asking.group)) {
            Some((principal, graph)) => standing(
                principal,
                action,
                &Resource {
                    graph,
                    tenant: &snapshot.tenant_of(graph),
                },
            ),
            None => Standing::Barred,
        };
        let roles = match &principal.proof {
            Proof::Token {
                roles: Some(roles), ..
            } => roles,
            _ => snapshot
                .users
                .get(&principal.name)
                .map_or(&[][..], |user| &user.roles),
        };
        Request {
            name: principal.name.to_string(),
            tenant: principal.tenant.to_string(),
            roles: roles.iter().map(ToString::to_string).collect(),
            attributes: Default::default(),
            reading: standing(asking.reading),
            writing: standing(Action::Write),
            time: asking.time,
            purpose: asking.purpose.map(ToString::to_string),
            region: self.database().region().map(|region| region.to_string()),
        }
    }
}

const fn claims(principal: &Principal) -> Option<&Arc<str>> {
    match &principal.proof {
        Proof::Token { claims, .. } => Some(claims),
        _ => None,
    }
}
