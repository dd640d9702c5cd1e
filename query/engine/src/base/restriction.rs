//! The one place where the engine decides whose view a statement reads: the owner's, or a restricted caller's.

use std::sync::Arc;

use retrograph_graph::GraphRead;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::visibility::Visibility;

use super::authorizer::{Authorizer, Refusal};
use super::error::QueryError;

/// For what the engine asks [`Authorizer::view`].
#[derive(Clone, Debug, Default)]
pub struct ViewRequest {
    /// Whether the view is that of a transaction that writes. Otherwise limits on changes do not matter.
    pub writes: bool,
    /// What `UNDER POLICY` names.
    pub past: Option<PastPolicy>,
}

impl ViewRequest {
    /// For reading under today's policy.
    pub const READING: Self = Self {
        writes: false,
        past: None,
    };
    /// For writing.
    pub const WRITING: Self = Self {
        writes: true,
        past: None,
    };
}

/// `UNDER POLICY AS OF time [FOR USER user]`.
#[derive(Clone, Debug)]
pub struct PastPolicy {
    /// The instant whose policies, roles and attributes count. It is not in the future.
    pub time: SystemTime,
    /// Whose view is read; the caller's if absent.
    pub user: Option<Arc<str>>,
}

/// What policies leave to a caller. The default is everything.
#[derive(Clone, Debug, Default)]
pub struct Restriction {
    /// What may be seen and changed; `None` for all of it.
    pub visibility: Option<Arc<Visibility>>,
    /// Which state of the policies decided; 0 if none concerns the caller.
    pub epoch: u64,
    /// What the authorizer needs to decide the same again. The engine does not read it.
    pub grounds: Option<Arc<[u8]>>,
    /// The version whose attributes count as the latest. The engine fills it in, unless a replay gives it.
    pub present: Option<Version>,
}

impl Restriction {
    /// Asks an authorizer. Without one the caller is the owner.
    pub(crate) fn of(
        authorizer: Option<&dyn Authorizer>,
        request: &ViewRequest,
    ) -> Result<Self, QueryError> {
        match authorizer {
            Some(authorizer) => Ok(authorizer.view(request)?),
            None if request.past.is_none() => Ok(Self::default()),
            None => {
                let reason = "`UNDER POLICY` needs a server whose users log in; the owner of the data is under no policy";
                Err(Refusal::Forbidden(reason.to_owned()).into())
            }
        }
    }

    /// Fails if the policies have changed what a caller may write since changes were made under this restriction. The changes were
    /// judged as they were made, so the transaction has to run again.
    pub(crate) fn check_unchanged(
        &self,
        authorizer: Option<&dyn Authorizer>,
    ) -> Result<(), QueryError> {
        let now = Self::of(authorizer, &ViewRequest::WRITING)?;
        let Some(rights) = now.visibility.as_deref() else {
            return Ok(());
        };
        // The same policies can decide otherwise a moment later, because they can read the clock.
        let unrestricted = Visibility::unrestricted();
        let is_same = match self.visibility.as_deref() {
            Some(before) => now.epoch == self.epoch || allow_same_writes(before, rights),
            None => allow_same_writes(&unrestricted, rights),
        };
        let reason = "your rights to write have changed while the transaction ran, so nothing was written; run it again";
        is_same
            .then_some(())
            .ok_or_else(|| Refusal::Undecided(reason.to_owned()).into())
    }
}

fn allow_same_writes(one: &Visibility, other: &Visibility) -> bool {
    let [one, other] =
        [one, other].map(|it| (&it.create, &it.delete, &it.set_property, &it.set_labels));
    one == other
}

/// The version whose attributes count as the latest for a view. It has to be taken before the visibility is asked for, so
/// that no data is read under a policy that is older than the data.
pub(crate) fn present(read: &GraphRead) -> Version {
    match read.is_dated() {
        true => read.latest(),
        false => read.version(),
    }
}

/// Restricts the owner's view, if the caller is restricted.
pub(crate) fn apply(
    read: GraphRead,
    visibility: Option<&Visibility>,
    present: Version,
) -> Result<GraphRead, QueryError> {
    Ok(match visibility {
        Some(visibility) => read.restricted(visibility, present)?,
        None => read,
    })
}
