//! Values as the keys of hash tables.

use std::borrow::Borrow;
use std::hash::{Hash, Hasher};

use retrograph_graph::value::Value;

/// A value, or a reference to one, that equals those which grouping takes for the same.
#[derive(Clone)]
pub(crate) struct Equivalent<V>(pub(crate) V);

impl<V: Borrow<Value>> PartialEq for Equivalent<V> {
    fn eq(&self, other: &Self) -> bool {
        self.0.borrow().equivalent(other.0.borrow())
    }
}

impl<V: Borrow<Value>> Eq for Equivalent<V> {}

impl<V: Borrow<Value>> Hash for Equivalent<V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.borrow().hash_equivalent(state);
    }
}
