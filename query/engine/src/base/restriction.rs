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
