//! The one place where the engine decides whose view a statement reads: the owner's, or a restricted caller's.

use std::sync::Arc;

use retrograph_graph::ids::Version;
use retrograph_graph::visibility::Visibility;
use retrograph_graph::{Graph, GraphRead};

use super::authorizer::Authorizer;
use super::error::QueryError;

/// What a caller may see of a graph; `None` for all of it. Without an authorizer the caller is the owner.
pub(crate) fn visibility(
    authorizer: Option<&dyn Authorizer>,
    graph: &Arc<Graph>,
) -> Result<Option<Arc<Visibility>>, QueryError> {
    Ok(authorizer
        .map(|authorizer| authorizer.view(graph))
        .transpose()?
        .flatten())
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
