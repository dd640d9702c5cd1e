//! Seals the values of [personal properties](crate::personal) in a bulk load.

use super::BulkLoader;
use crate::error::GraphError;
use crate::ids::{ElementId, KeyId, Version};
use crate::personal::Cipher;
use crate::schema::index::{RuleDefinition, RuleKind};
use crate::store::rows::Key;
use crate::transaction::personal::{reads_values, sealed_under};
use crate::value::Value;

/// The properties of a new element as they are stored.
pub(super) struct SealedElement {
    pub properties: Vec<(KeyId, Value)>,
    /// What transactions that have searched for its personal values are certified against.
    pub rows: Vec<Key>,
}

impl BulkLoader {
    /// Seals what the rules of an element declare personal; `None` if they declare nothing.
    pub(super) fn seal(
        &self,
        element: ElementId,
        rules: &[&std::sync::Arc<RuleDefinition>],
        plain: &[(KeyId, &Value)],
    ) -> Result<Option<SealedElement>, GraphError> {
        let declared = || rules.iter().filter(|rule| rule.kind == RuleKind::Personal);
        if declared().next().is_none() {
            return Ok(None);
        }
        let (replica, cipher) = (
            &self.leader.replica,
            Cipher {
                graph: &self.graph,
                trace: None,
            },
        );
        let (mut subject, mut properties, mut rows) = (Vec::new(), Vec::new(), Vec::new());
        for &(key, value) in plain {
            let before = rows.len();
            let of_key = declared().filter(|rule| rule.keys[0] == key);
            rows.extend(of_key.map(|rule| replica.lookups.token(rule.id, value).row()));
            if rows.len() == before {
                properties.push((key, value.clone()));
            } else if let Some(rule) = rules
                .iter()
                .find(|rule| reads_values(rule) && rule.keys.contains(&key))
            {
                return Err(sealed_under(
                    rule,
                    key,
                    element,
                    &replica.catalog_at(Version::MAX),
                ));
            } else {
                properties.push((key, cipher.seal(&mut subject, key, value)?));
            }
        }
        Ok(Some(SealedElement { properties, rows }))
    }
}
