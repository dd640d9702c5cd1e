//! Whether a query gives the same answer again, over the same state.

use std::sync::atomic::{AtomicU8, Ordering};

use parking_lot::Mutex;
use retrograph_cypher::{Detail, Diagnostic, Span};
use retrograph_graph::ids::Version;

use super::private::SpendSlot;

/// What a run was told beside its state, its parameters and the time of the statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Circumstances {
    /// The start of the transaction, in microseconds since 1970.
    pub transaction_us: i64,
    /// The time that the time clause of the whole query was told.
    pub clause_us: i64,
    /// What time clauses take for the latest version, unless the view is later.
    pub latest: Version,
    /// The last version that the text may name.
    pub last: Version,
}

/// Something beside the state that an answer may depend on. Only a run can tell: `datetime(m)` reads the clock for some
/// maps `m`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Source {
    /// The start of the statement.
    StatementTime = 1,
    /// The start of the transaction.
    TransactionTime = 2,
    /// All history that is kept, which depends on the horizon.
    AllHistory = 4,
    /// Something of today that the version does not have, such as the present name of a user.
    Present = 8,
    /// A version that a subquery, a range or an argument names.
    NamedVersion = 16,
}

/// The sources that a run has drawn on, on any of its threads.
#[derive(Debug, Default)]
pub struct Drawn {
    sources: AtomicU8,
    spend: Option<SpendSlot>,
    /// What procedures have remarked on the run.
    remarks: Mutex<Vec<Diagnostic>>,
    /// Whether the revocations have removed anything, if there were any.
    has_revoked: Mutex<Option<bool>>,
}

impl Drawn {
    /// For a run that may draw on a privacy budget, if it has a slot for the record.
    pub(crate) fn new(spend: Option<SpendSlot>) -> Self {
        Self {
            spend,
            ..Self::default()
        }
    }

    /// Adds a notification to the summary of the run, unless it has that one already.
    pub fn remark(&self, detail: Detail, message: String) {
        let mut remarks = self.remarks.lock();
        if remarks.iter().all(|known| known.message != message) {
            remarks.push(Diagnostic::warning(detail, Span::default(), message));
        }
    }

    /// Notes whether a revocation has removed anything. One statement can make several, and warns only if none has.
    pub fn revoked(&self, has_removed: bool) {
        *self.has_revoked.lock().get_or_insert(false) |= has_removed;
    }

    pub(crate) fn take_remarks(&self) -> Vec<Diagnostic> {
        // The caller may take a right for gone that was granted in other words.
        if self.has_revoked.lock().take() == Some(false) {
            let text = "nothing was revoked, because no role or privilege is granted in exactly these terms; see SHOW USERS and SHOW PRIVILEGES";
            self.remark(Detail::NothingRevoked, text.to_owned());
        }
        std::mem::take(&mut self.remarks.lock())
    }

    /// Where the run records what it spends of a privacy budget. Without a slot it must spend nothing.
    #[must_use]
    pub const fn spend(&self) -> Option<&SpendSlot> {
        self.spend.as_ref()
    }

    pub(crate) fn note(&self, source: Source) {
        if !self.has(source) {
            self.sources.fetch_or(source as u8, Ordering::Relaxed);
        }
    }

    /// Whether it has drawn on a source.
    #[must_use]
    pub fn has(&self, source: Source) -> bool {
        self.sources.load(Ordering::Relaxed) & source as u8 != 0
    }

    /// Whether it has read the time of the statement or of the transaction.
    #[must_use]
    pub fn has_clock(&self) -> bool {
        self.has(Source::StatementTime) || self.has(Source::TransactionTime)
    }
}

impl Clone for Drawn {
    fn clone(&self) -> Self {
        Self {
            sources: AtomicU8::new(self.sources.load(Ordering::Relaxed)),
            spend: self.spend.clone(),
            remarks: Mutex::default(),
            has_revoked: Mutex::default(),
        }
    }
}

/// How far another run of a query over the same state gives the same answer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Repeats {
    /// Always, but for the order of rows.
    #[default]
    Always,
    /// With the same plan, and told the same time: it takes some of many rows, or their order into its values.
    WithSamePlan,
    /// Nothing makes it: it writes, draws random numbers, or asks something that is not in the state.
    Never,
}
