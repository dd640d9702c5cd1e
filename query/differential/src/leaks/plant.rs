//! Leaks that are planted on purpose, to show that the leak test can fail. Each is a mistake that an implementation could make.

use std::sync::Arc;

use retrograph_engine::{Restriction, ViewRequest};
use retrograph_graph::ids::Version;
use retrograph_graph::visibility::Predicate;

/// A leak.
#[derive(Clone, Copy, Debug)]
pub enum Plant {
    /// Hidden properties can be read.
    Properties,
    /// Hidden nodes are found.
    Nodes,
    /// Hidden relationships are followed.
    Relationships,
    /// Statements are planned on the whole graph, so that estimates and warnings tell of hidden data.
    Plans,
    /// A past state is judged by its own attributes alone, so that an element that is hidden today shows in the past.
    Past,
    /// A transaction that writes reads the whole graph.
    Writes,
}

impl Plant {
    /// Every leak.
    pub const ALL: [Self; 6] = [
        Self::Properties,
        Self::Nodes,
        Self::Relationships,
        Self::Plans,
        Self::Past,
        Self::Writes,
    ];

    pub(super) fn weaken(
        self,
        restriction: &mut Restriction,
        request: &ViewRequest,
        is_planning: bool,
    ) {
        let Some(policy) = restriction.visibility.as_mut().map(Arc::make_mut) else {
            return;
        };
        match self {
            Self::Properties => policy.read.named.clear(),
            Self::Nodes => {
                policy.traverse = Predicate::any([policy.traverse.clone(), Predicate::IsNode])
            }
            Self::Relationships => {
                policy.traverse = Predicate::any([policy.traverse.clone(), !Predicate::IsNode])
            }
            Self::Plans if is_planning => restriction.visibility = None,
            Self::Past => restriction.present = Some(Version(0)),
            Self::Writes if request.writes => restriction.visibility = None,
            Self::Plans | Self::Writes => {}
        }
    }
}
