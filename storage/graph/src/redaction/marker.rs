//! Markers, which stand in a record where a value was.
//!
//! A marker is a sealed value under a key that does not exist, so views open it to null. All markers are equal, and a later commit
//! hashes one that it inherits like any value. A marker has no row in an index, satisfies every constraint, and is neither
//! true nor false to the condition of a policy.

use std::sync::{Arc, LazyLock};

use super::order::Extent;
use crate::ids::KeyId;
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::{ElementState, Properties};
use crate::valid_time::timeline::rewritten;
use crate::value::{Sealed, Value};

/// No keyring gives this id out.
const MARKER_KEY: u64 = u64::MAX - 1;

static MARKER: LazyLock<Value> = LazyLock::new(|| {
    Value::Sealed(Arc::new(Sealed {
        key_id: MARKER_KEY,
        ciphertext: Vec::new(),
    }))
});

impl Sealed {
    /// Whether it stands for a value that was redacted.
    #[must_use]
    pub const fn is_marker(&self) -> bool {
        self.key_id == MARKER_KEY
    }
}

pub(crate) fn marker() -> Value {
    MARKER.clone()
}

#[inline]
pub(crate) fn is_marker(value: &Value) -> bool {
    matches!(value, Value::Sealed(sealed) if sealed.is_marker())
}

/// A state with markers for some properties at all its valid times; `None` if it has no value to remove. `keys` ascend.
pub(crate) fn redacted(
    state: &ElementState,
    keys: &[KeyId],
    extent: Extent,
) -> Result<Option<ElementState>, DecodeError> {
    let is_removed = |value: &Value| match value {
        Value::Sealed(sealed) => extent == Extent::Sealed && !sealed.ciphertext.is_empty(),
        _ => extent.removes_values(),
    };
    rewritten(state, |properties: &mut Properties| {
        let mut is_changed = false;
        for (key, value) in properties {
            if keys.binary_search(key).is_ok() && is_removed(value) {
                (*value, is_changed) = (marker(), true);
            }
        }
        is_changed
    })
}
