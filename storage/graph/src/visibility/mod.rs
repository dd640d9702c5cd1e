//! What a restricted caller may see and change.
//!
//! A [`Visibility`] is a set of [`Predicate`]s over the labels, type and properties of one element. It names these by
//! text, so it stays right when a name is first used later. A view is restricted with
//! [`GraphRead::restricted`](crate::GraphRead::restricted), and a transaction with
//! [`Transaction::restrict`](crate::Transaction::restrict).
//!
//! ```
//! use retrograph_graph::visibility::{Predicate, Visibility};
//!
//! let mut analyst = Visibility::unrestricted();
//! analyst.traverse = !Predicate::Label("Informant".into());
//! analyst.read.named.insert("passport".into(), !Predicate::Label("Person".into()));
//! ```
//!
//! A relationship is visible only if both of its nodes are. A past state is visible only if the predicate holds for that
//! state and also for the element's latest state.

mod predicate;
pub(crate) mod resolved;

use std::collections::BTreeMap;
use std::sync::Arc;

pub use predicate::{Comparison, Kind, Literal, Predicate, Test};

/// A predicate for each property key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ByKey {
    /// The keys that have a predicate of their own.
    pub named: BTreeMap<Arc<str>, Predicate>,
    /// The predicate of all other keys.
    pub others: Predicate,
}

impl ByKey {
    /// The same predicate for every key.
    #[must_use]
    pub const fn all(predicate: Predicate) -> Self {
        Self {
            named: BTreeMap::new(),
            others: predicate,
        }
    }

    /// The predicate of a key.
    #[must_use]
    pub fn of(&self, key: &str) -> &Predicate {
        self.named.get(key).unwrap_or(&self.others)
    }

    fn predicates(&self) -> impl Iterator<Item = &Predicate> {
        self.named.values().chain([&self.others])
    }
}

/// For each action, the elements on which a caller may take it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Visibility {
    /// The elements that exist for the caller.
    pub traverse: Predicate,
    /// The elements on which a property is visible. Elsewhere the property reads as absent and cannot be written.
    pub read: ByKey,
    /// The elements that may be created, judged by their state at the end of the statement.
    pub create: Predicate,
    /// The elements that may be deleted.
    pub delete: Predicate,
    /// The elements on which a property may be set or removed.
    pub set_property: ByKey,
    /// The nodes whose labels may be changed.
    pub set_labels: Predicate,
    /// The elements on which the caller may change a label or property that one of these predicates reads. Such a change
    /// could reveal what was hidden, so it needs this right before and after, in addition to the usual one.
    pub reclassify: Predicate,
}

impl Visibility {
    /// Allows everything. Restrictions are made by replacing fields.
    #[must_use]
    pub const fn unrestricted() -> Self {
        Self {
            traverse: Predicate::TRUE,
            read: ByKey::all(Predicate::TRUE),
            create: Predicate::TRUE,
            delete: Predicate::TRUE,
            set_property: ByKey::all(Predicate::TRUE),
            set_labels: Predicate::TRUE,
            reclassify: Predicate::TRUE,
        }
    }

    /// Allows reading where two predicates hold, and no change.
    const fn reading(traverse: Predicate, read: ByKey) -> Self {
        Self {
            traverse,
            read,
            create: Predicate::FALSE,
            delete: Predicate::FALSE,
            set_property: ByKey::all(Predicate::FALSE),
            set_labels: Predicate::FALSE,
            reclassify: Predicate::FALSE,
        }
    }

    /// Whether every element and every property is visible.
    #[must_use]
    pub fn hides_nothing(&self) -> bool {
        let mut all = self.read.predicates().chain([&self.traverse]);
        all.all(|predicate| *predicate == Predicate::TRUE)
    }

    /// The same for a caller who only reads; `None` if it hides nothing.
    #[must_use]
    pub fn for_reading(&self) -> Option<Self> {
        (!self.hides_nothing()).then(|| Self::reading(self.traverse.clone(), self.read.clone()))
    }

    /// Allows reading what both this visibility and another allow, and no change.
    #[must_use]
    pub fn within(&self, other: &Self) -> Self {
        let both =
            |one: &Predicate, other: &Predicate| Predicate::all([one.clone(), other.clone()]);
        let keys = self.read.named.keys().chain(other.read.named.keys());
        let named = keys.map(|key| (Arc::clone(key), both(self.read.of(key), other.read.of(key))));
        let read = ByKey {
            named: named.collect(),
            others: both(&self.read.others, &other.read.others),
        };
        Self::reading(both(&self.traverse, &other.traverse), read)
    }

    /// Allows reading by the same predicates as ones [of the past](Predicate::Earlier), and no change.
    #[must_use]
    pub fn earlier(self) -> Self {
        let named = self.read.named.into_iter();
        let read = ByKey {
            named: named
                .map(|(key, predicate)| (key, predicate.earlier()))
                .collect(),
            others: self.read.others.earlier(),
        };
        Self::reading(self.traverse.earlier(), read)
    }

    fn predicates(&self) -> impl Iterator<Item = &Predicate> {
        let single = [
            &self.traverse,
            &self.create,
            &self.delete,
            &self.set_labels,
            &self.reclassify,
        ];
        let by_key = self.read.predicates().chain(self.set_property.predicates());
        single.into_iter().chain(by_key)
    }
}
