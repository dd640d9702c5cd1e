//! What the graph `system` says about the keyring. The crate `retrograph-custody` writes these records.
//!
//! ```text
//! (:Keyring {id})                     the keyring of the database
//! (:KeyDestruction {epoch, ranges})   keys that no member may keep; the epochs ascend
//! (:TextRetention {domain})           a graph whose openings are sealed, so that they can expire
//! ```

use std::collections::HashSet;
use std::sync::Arc;

use retrograph_graph::GraphRead;
use retrograph_graph::value::Value;
use retrograph_keyring::KeyRange;

use crate::registry::{RegistryError, key, nodes, property};

const DESTRUCTION: &str = "KeyDestruction";

pub(super) struct Orders {
    pub keyring: Option<Arc<str>>,
    pub retained_texts: HashSet<u64>,
    /// The keys of the destructions that were not applied yet.
    pub destroyed: Vec<KeyRange>,
    /// The number of all destructions, and the last epoch.
    pub applied: (u64, u64),
}

impl Orders {
    /// Reads the records, leaving out the destructions that a keyring has undergone.
    pub fn read(read: &GraphRead, applied: (u64, u64)) -> Result<Self, RegistryError> {
        let field = |node: retrograph_graph::ids::NodeId, name| {
            property(read, node.into(), key(read, name))
        };
        let mut orders = Self {
            keyring: None,
            retained_texts: HashSet::new(),
            destroyed: Vec::new(),
            applied,
        };
        for node in nodes(read, "Keyring")? {
            let Value::String(id) = field(node, "id")? else {
                return Err(RegistryError::Malformed(node));
            };
            orders.keyring = Some(id);
        }
        for node in nodes(read, "TextRetention")? {
            let Value::Int(domain) = field(node, "domain")? else {
                return Err(RegistryError::Malformed(node));
            };
            orders.retained_texts.insert(domain.cast_unsigned());
        }
        let label = read.catalog().label(DESTRUCTION);
        orders.applied.0 = label.map_or(Ok(0), |label| read.count_nodes(Some(label)))?;
        if orders.applied.0 == applied.0 {
            return Ok(orders);
        }
        for node in nodes(read, DESTRUCTION)? {
            let (Value::Int(epoch), Value::Bytes(ranges)) =
                (field(node, "epoch")?, field(node, "ranges")?)
            else {
                return Err(RegistryError::Malformed(node));
            };
            if epoch.cast_unsigned() > applied.1 {
                orders
                    .destroyed
                    .extend(KeyRange::decode_all(&ranges).ok_or(RegistryError::Malformed(node))?);
                orders.applied.1 = orders.applied.1.max(epoch.cast_unsigned());
            }
        }
        Ok(orders)
    }
}
