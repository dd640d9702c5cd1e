//! The suppression list, by which imports recognise a node that was erased.
//!
//! ```text
//! hash := HMAC-SHA-256(nonce of the graph's first redaction, label(4) ‖ key(4) ‖ text of the value)
//! ```
//!
//! Files do not agree on the type of an identifier, so the number 7 and the string "7" have the same hash.

use std::collections::{BTreeSet, HashSet};

use ring::hmac;

use super::Redactions;
use super::record::{Redaction, Suppression};
use crate::graph::Graph;
use crate::ids::{ElementId, KeyId, LabelId};
use crate::value::Value;

/// The parameter with which a statement asks that its commit be refused if it concerns an element of the list.
pub const REFUSES_ERASED: &str = "retrograph.refusesErased";

/// The message of a commit that is refused because of the list. Adapters recognise the refusal by it.
pub const SUPPRESSED: &str =
    "the write concerns an element that is on the suppression list of erasures";

#[derive(Default)]
pub(super) struct Suppressions {
    pub key: Option<[u8; 32]>,
    /// The properties that have any hash.
    identifiers: BTreeSet<(LabelId, KeyId)>,
    hashes: HashSet<[u8; 32]>,
    elements: HashSet<ElementId>,
}

pub(super) fn suppression(
    key: &[u8; 32],
    (label, property): (LabelId, KeyId),
    value: &Value,
) -> Suppression {
    let mut hasher = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, key));
    hasher.update([label.0, property.0].map(u32::to_be_bytes).as_flattened());
    match value {
        Value::String(text) => hasher.update(text.as_bytes()),
        other => hasher.update(other.to_string().as_bytes()),
    }
    let mut hash = [0; 32];
    hash.copy_from_slice(hasher.sign().as_ref());
    (label, property, hash)
}

impl Suppressions {
    pub fn add(&mut self, redaction: &Redaction) {
        self.key.get_or_insert(redaction.nonce);
        let elements = redaction.elements.keys();
        self.elements
            .extend(elements.filter(|_| redaction.suppresses));
        for (label, key, hash) in &redaction.suppressions {
            self.identifiers.insert((*label, *key));
            self.hashes.insert(*hash);
        }
    }
}

impl Redactions {
    /// Whether a node with some labels has an identifier that is on the list. `property` gives its plain values.
    pub fn suppresses(
        &self,
        labels: &[LabelId],
        property: impl Fn(KeyId) -> Option<Value>,
    ) -> bool {
        let list = &self.lists.read().suppressions;
        let Some(key) = &list.key else {
            return false;
        };
        let mut identifiers = list.identifiers.iter().filter(|it| labels.contains(&it.0));
        identifiers.any(|&identifier| {
            let hash = |value| suppression(key, identifier, &value).2;
            property(identifier.1).is_some_and(|value| list.hashes.contains(&hash(value)))
        })
    }

    /// Whether an element is on the list.
    pub fn is_erased(&self, element: ElementId) -> bool {
        self.lists.read().suppressions.elements.contains(&element)
    }
}

impl Graph {
    /// Whether an import has to skip a node with some labels and properties, because it was erased.
    #[must_use]
    pub fn suppresses(&self, labels: &[LabelId], properties: &[(KeyId, Value)]) -> bool {
        let property = |wanted| {
            let found = properties.iter().find(|(key, _)| *key == wanted);
            found.map(|(_, value)| value.clone())
        };
        self.replica().redactions.suppresses(labels, property)
    }

    /// Whether an import has to leave an element alone, because it was erased.
    #[must_use]
    pub fn is_erased(&self, element: ElementId) -> bool {
        self.replica().redactions.is_erased(element)
    }
}
