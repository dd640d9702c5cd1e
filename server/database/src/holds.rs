//! What a database leaves alone because of legal holds. The crate `retrograph-custody` places and releases them.
//!
//! A hold is an entry of its graph's log, which stops the horizon, and a record in `system`, which all members see:
//!
//! ```text
//! (:Hold {id, case, group, fromTime, state})   `state` is 'active' or 'released'
//! ```

use std::sync::Arc;

use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;

use crate::database::{Database, DatabaseError};
use crate::registry::{GraphInfo, RegistryError, key, nodes, property};

/// A legal hold as `system` lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct HoldInfo {
    /// What identifies it.
    pub id: Arc<str>,
    /// Its case.
    pub case: Arc<str>,
    /// The group of its graph.
    pub group: u64,
    /// The time of the oldest version that it keeps.
    pub from: SystemTime,
    /// Whether it is still in force.
    pub is_active: bool,
}

impl Database {
    /// All legal holds, also those that were released.
    ///
    /// # Errors
    /// `system` cannot be read.
    pub fn holds(&self) -> Result<Vec<HoldInfo>, RegistryError> {
        let read = self.system.graph().read_latest();
        let keys = ["id", "case", "group", "fromTime", "state"].map(|name| key(&read, name));
        let holds = nodes(&read, "Hold")?.into_iter().map(|node| {
            let [id, case, group, from, state] = keys.map(|key| property(&read, node.into(), key));
            match (id?, case?, group?, from?) {
                (Value::String(id), Value::String(case), Value::Int(group), Value::Int(from)) => {
                    Ok(HoldInfo {
                        id,
                        case,
                        group: group.cast_unsigned(),
                        from: SystemTime(from),
                        is_active: state? == Value::string("active"),
                    })
                }
                _ => Err(RegistryError::Malformed(node)),
            }
        });
        holds.collect()
    }

    /// Refuses to drop a graph that is under a hold.
    pub(crate) fn check_not_held(&self, info: &GraphInfo) -> Result<(), DatabaseError> {
        let listed = self
            .holds()?
            .into_iter()
            .filter(|hold| hold.is_active && hold.group == info.group);
        // A restored graph has its holds before `system` lists them. One that does not open can still be dropped.
        let own = self
            .graph(&info.name)
            .map(|graph| graph.holds())
            .unwrap_or_default();
        let mut all = listed
            .map(|hold| (hold.id, hold.case))
            .chain(own.into_iter().map(|hold| (hold.id, hold.case)));
        all.next().map_or(Ok(()), |(id, case)| {
            Err(DatabaseError::Held {
                name: Arc::clone(&info.name),
                id,
                case,
            })
        })
    }
}
