//! The names that a transaction or a bulk batch uses and that the catalog did not have.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::store::rows::meta::TokenKind;

/// See the module.
#[derive(Default)]
pub(crate) struct OwnTokens {
    /// For each kind.
    by_name: [BTreeMap<Arc<str>, u32>; 3],
    by_id: BTreeMap<(TokenKind, u32), Arc<str>>,
}

impl OwnTokens {
    pub fn insert(&mut self, kind: TokenKind, id: u32, name: Arc<str>) {
        self.by_name[kind as usize].insert(Arc::clone(&name), id);
        self.by_id.insert((kind, id), name);
    }

    pub fn id(&self, kind: TokenKind, name: &str) -> Option<u32> {
        self.by_name[kind as usize].get(name).copied()
    }

    pub fn name(&self, kind: TokenKind, id: u32) -> Option<Arc<str>> {
        self.by_id.get(&(kind, id)).cloned()
    }

    /// In order of kind and number.
    pub fn all(&self) -> impl Iterator<Item = (TokenKind, u32, Arc<str>)> {
        self.by_id
            .iter()
            .map(|((kind, id), name)| (*kind, *id, Arc::clone(name)))
    }
}
