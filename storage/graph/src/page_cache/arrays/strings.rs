//! The dictionary that the column pages of a property share, where it has few different strings.
//!
//! Codes then mean the same in every block, so that whoever groups or compares by them looks at each string once. It only
//! grows: a page has the dictionary as it was when the page was built, which later ones begin with.

use std::collections::HashMap;
use std::sync::Arc;

use super::values::Values;
use crate::value::Value;

/// The most strings, and the longest. Their bytes are counted for no page.
pub(super) const STRINGS_MAX: usize = 512;
const STRING_BYTES_MAX: usize = 128;

/// So many entries of a page for each new string show that strings repeat.
const ENTRIES_PER_STRING: usize = 4;

/// See the module.
#[derive(Default)]
pub(crate) struct SharedStrings {
    codes: HashMap<Arc<str>, u16>,
    values: Arc<[Value]>,
}

impl SharedStrings {
    /// A value, as the string of the dictionary if that has it. Readers find its code by the address.
    pub(crate) fn intern(&self, value: Value) -> Value {
        let code = match &value {
            Value::String(text) if text.len() <= STRING_BYTES_MAX => self.codes.get(text),
            _ => None,
        };
        code.map_or(value, |code| self.values[usize::from(*code)].clone())
    }

    /// Gives values the shared codes, if they are strings for which there is room.
    pub(crate) fn adopt(&mut self, of: &mut Values) {
        let Values::Dictionary {
            codes,
            values,
            is_shared,
        } = of
        else {
            return;
        };
        let Some(own) = short_strings(values) else {
            return;
        };
        let mut new = own.clone();
        new.retain(|text| !self.codes.contains_key(*text));
        let count = self.values.len() + new.len();
        if count > STRINGS_MAX || new.len() * ENTRIES_PER_STRING > codes.len() {
            return;
        }
        if !new.is_empty() {
            let new = new.into_iter().map(Arc::clone);
            self.codes
                .extend(new.clone().zip(self.values.len() as u16..));
            let known = self.values.iter().cloned();
            self.values = known.chain(new.map(Value::String)).collect();
        }
        let shared: Vec<u16> = own.into_iter().map(|text| self.codes[text]).collect();
        for code in codes {
            *code = shared[usize::from(*code)];
        }
        (*values, *is_shared) = (Arc::clone(&self.values), true);
    }
}

fn short_strings(values: &[Value]) -> Option<Vec<&Arc<str>>> {
    let strings = values.iter().map(|value| match value {
        Value::String(text) if text.len() <= STRING_BYTES_MAX => Some(text),
        _ => None,
    });
    (values.len() <= STRINGS_MAX).then(|| strings.collect())?
}
