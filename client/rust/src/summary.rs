//! What a query reports besides its rows.

use std::time::Duration;

use retrograph_proto::v1;

use crate::value::temporal::Timestamp;
use crate::wire;

/// What a query reports besides its rows.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Summary {
    /// The number of rows.
    pub rows: u64,
    /// The version that was read or, for a write, made. Nothing for a statement in a transaction that may
    /// write and is still open.
    pub version: Option<u64>,
    /// The system time of that version.
    pub time: Option<Timestamp>,
    /// Why the answer is about that version; nothing from a server that does not say.
    pub consistency: Option<Consistency>,
    /// Stands for that version in later queries and transactions, on whichever server they run.
    pub bookmark: Option<String>,
    /// What was changed.
    pub counters: Counters,
    /// The plan as a table, for `explain` and `profile`.
    pub plan: Option<String>,
    /// Remarks on the query, such as names that do not exist.
    pub notifications: Vec<String>,
    /// The time from text to plan, at the server.
    pub compile_time: Duration,
    /// The time from plan to last row with the commit, at the server.
    pub run_time: Duration,
    /// What proves the answer, if that was asked for.
    pub receipt: Option<Receipt>,
    /// The promise of it, if that was asked for instead.
    pub promise: Option<Receipt>,
}

/// Which state an answer is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Consistency {
    /// One with all that was acknowledged anywhere before the query, or its transaction, began.
    Linearizable,
    /// One with all that the bookmarks name; other members of a cluster may know of later ones.
    Bookmark,
    /// The version or moment that was asked for.
    AsOf,
    /// The latest that the member has, as the others could not be asked. Only of the graph `system`.
    Local,
}

/// What proves an answer. `retrograph verify` checks it, and other tools that know COSE.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Receipt {
    /// The receipt, a COSE message. It says nothing of who asked what.
    pub message: Vec<u8>,
    /// That is in here.
    pub opening: Vec<u8>,
}

macro_rules! counters {
    ($($(#[$doc:meta])+ $name:ident: $words:literal,)*) => {
        /// What a query changed, counted by the operations it performed.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        #[non_exhaustive]
        pub struct Counters {
            $($(#[$doc])+ pub $name: u64,)*
        }

        impl Counters {
            /// The counts that are not zero, with their names.
            #[must_use]
            pub fn named(&self) -> Vec<(&'static str, u64)> {
                let all = [$(($words, self.$name)),*];
                all.into_iter().filter(|(_, count)| *count > 0).collect()
            }
        }

        impl From<v1::Counters> for Counters {
            fn from(counters: v1::Counters) -> Self {
                Self { $($name: counters.$name,)* }
            }
        }
    };
}

counters! {
    /// Nodes created.
    nodes_created: "nodes created",
    /// Nodes deleted.
    nodes_deleted: "nodes deleted",
    /// Relationships created.
    relationships_created: "relationships created",
    /// Relationships deleted.
    relationships_deleted: "relationships deleted",
    /// Properties set or removed.
    properties_set: "properties set",
    /// Labels given to nodes.
    labels_added: "labels added",
    /// Labels taken from nodes.
    labels_removed: "labels removed",
    /// Indexes created.
    indexes_added: "indexes added",
    /// Indexes dropped.
    indexes_removed: "indexes removed",
    /// Constraints created.
    constraints_added: "constraints added",
    /// Constraints dropped.
    constraints_removed: "constraints removed",
    /// Transactions that subqueries committed on the way.
    transactions_committed: "transactions committed",
}

impl Counters {
    /// Whether anything was changed.
    #[must_use]
    pub fn contains_updates(&self) -> bool {
        *self != Self::default()
    }
}

impl From<v1::Summary> for Summary {
    fn from(summary: v1::Summary) -> Self {
        Self {
            consistency: match summary.consistency() {
                v1::Consistency::Unspecified => None,
                v1::Consistency::Linearizable => Some(Consistency::Linearizable),
                v1::Consistency::Bookmark => Some(Consistency::Bookmark),
                v1::Consistency::AsOf => Some(Consistency::AsOf),
                v1::Consistency::Local => Some(Consistency::Local),
            },
            rows: summary.rows,
            version: summary.version,
            time: summary.time.map(wire::from_timestamp),
            bookmark: summary.bookmark,
            counters: summary.counters.unwrap_or_default().into(),
            plan: summary.plan,
            notifications: summary.notifications,
            compile_time: wire::from_duration(summary.compile_time),
            run_time: wire::from_duration(summary.run_time),
            promise: (!summary.promise.is_empty()).then(|| Receipt {
                message: summary.promise,
                opening: summary.opening.clone(),
            }),
            receipt: (!summary.receipt.is_empty()).then_some(Receipt {
                message: summary.receipt,
                opening: summary.opening,
            }),
        }
    }
}
