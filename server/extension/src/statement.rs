//! What a server tells its features of each statement that counts as use.

use std::time::Duration;

/// How a statement has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// As it should.
    Done,
    /// With a mistake of the client, a conflict, or a limit on one statement.
    Failed,
    /// With a fault of the server, which spends the error budget.
    Error,
    /// It was turned away because of load or a quota.
    Rejected,
    /// A rule of this name did not allow it.
    Denied(String),
}

/// A statement that has ended.
#[derive(Clone, Debug)]
pub struct Statement<'a> {
    /// The id of its user.
    pub user: &'a str,
    /// The name of its graph.
    pub graph: &'a str,
    /// How it has ended.
    pub ending: Ending,
    /// What it cost, in thousandths of request units.
    pub milliunits: u64,
    /// How long it took, if it had begun.
    pub time: Option<Duration>,
    /// How long of that it waited for its turn.
    pub waited: Duration,
}
