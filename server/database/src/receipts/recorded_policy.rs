//! The view under which a receipt is replayed: the one that its policies gave, whatever has become of them.

use std::sync::Arc;

use retrograph_engine::{
    Authorizer, Refusal, RequiredPrivileges, Restriction, Rights, ViewRequest,
};
use retrograph_errors::chain;
use retrograph_graph::ids::Version;
use retrograph_graph::visibility::Visibility;
use retrograph_policy::{Decision, Grounds, Layer, Policy};

use super::ReplayError;
use crate::registry::policies;
use crate::{Database, StoredPolicy};

/// Gives a replay the view of its receipt. The default is the owner's.
#[derive(Clone, Debug, Default)]
pub(super) struct RecordedPolicy {
    /// What the caller could see; `None` for everything.
    own: Option<Arc<Visibility>>,
    /// What `UNDER POLICY` allowed.
    past: Option<Visibility>,
    /// The version whose attributes counted as the latest.
    present: Option<Version>,
    /// What the caller of the replay may see today, if the replay shows rows.
    viewer: Option<Arc<Visibility>>,
}

impl RecordedPolicy {
    /// Makes a recorded decision again.
    pub fn new(database: &Database, present: Version, grounds: &[u8]) -> Result<Self, ReplayError> {
        let grounds = Grounds::decode(grounds).map_err(|_| ReplayError::Opening)?;
        let stored = policies::ever(database.system_graph())
            .map_err(|error| ReplayError::Policy(chain(&error)))?;
        let stored = stored.concat();
        let own = visibility(&grounds.own, &stored)?;
        Ok(Self {
            own: own.for_reading().map(Arc::new),
            past: grounds
                .past
                .map(|layer| visibility(&layer, &stored))
                .transpose()?,
            present: Some(present),
            viewer: None,
        })
    }

    /// The same, but without what is hidden from somebody today.
    pub fn shown_to(&self, viewer: &Arc<Visibility>) -> Self {
        Self {
            present: None,
            viewer: Some(Arc::clone(viewer)),
            ..self.clone()
        }
    }
}

fn visibility(layer: &Layer, stored: &[StoredPolicy]) -> Result<Visibility, ReplayError> {
    let mut policies = Vec::new();
    for cited in &layer.policies {
        let inherited = stored.iter().map(StoredPolicy::without_permits);
        let found = stored
            .iter()
            .cloned()
            .chain(inherited)
            .find(|policy| policy.digest() == cited.digest);
        let missing =
            || ReplayError::Policy(format!("the policy `{}` is not kept here", cited.name));
        policies.push(Policy::parse(&cited.name, &found.ok_or_else(missing)?.text));
    }
    let decision = Result::from_iter(policies)
        .and_then(|policies: Vec<Policy>| Decision::new(&layer.request, &policies));
    Ok(decision
        .map_err(|error| ReplayError::Policy(error.to_string()))?
        .visibility())
}

impl Authorizer for RecordedPolicy {
    fn authorize_text(&self, _: &str) -> Result<(), Refusal> {
        Ok(())
    }

    fn authorize(&self, _: &RequiredPrivileges<'_>) -> Result<(), Refusal> {
        Ok(())
    }

    fn view(&self, request: &ViewRequest) -> Result<Restriction, Refusal> {
        let past = self.past.clone().filter(|_| request.past.is_some());
        let limits = [
            self.own.clone(),
            past.map(|past| Arc::new(past.earlier())),
            self.viewer.clone(),
        ];
        Ok(Restriction {
            visibility: limits
                .into_iter()
                .flatten()
                .reduce(|one, other| Arc::new(one.within(&other))),
            present: self.present,
            ..Restriction::default()
        })
    }

    fn may_see(&self, _: &str) -> bool {
        true
    }

    fn rights(&self) -> Rights {
        Rights {
            administers: true,
            audits: true,
            audits_graph: true,
        }
    }
}
