//! What a procedure, or a method of a service, declares about itself: the right that it needs, and what it changes.
//!
//! Bodies do not check either. The engine does, before anything of a statement runs, in [`Plan::authorize`](crate::plan::Plan).

/// The right that a caller needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Right {
    /// A login. The answer is about the caller or the server, and reads no graph.
    Login,
    /// The action `read` on the graph.
    Read,
    /// The actions `read` and `read-past` on the graph.
    ReadPast,
    /// The actions `read` and `write` on the graph.
    Write,
    /// The action `read` or the action `audit` on the graph.
    Receipts,
    /// The action `audit` on every graph of the tenant.
    Audit,
    /// The action of a duty on some graph. Only the body knows which graph is meant, so it has to [ask](crate::Caller::require) too.
    Duty(Duty),
    /// The action `admin` on every graph of every tenant.
    Admin,
}

/// A part of administration that can be granted by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Duty {
    /// Erasing personal data.
    Erase,
    /// Placing legal holds, and asking for their release.
    Hold,
    /// Setting privacy budgets.
    Budget,
    /// Reading the rules of all tenants, and planning their changes.
    Plan,
}

impl Duty {
    /// The name of its action in grants.
    #[must_use]
    pub const fn action(self) -> &'static str {
        match self {
            Self::Erase => "erase",
            Self::Hold => "hold",
            Self::Budget => "budget",
            Self::Plan => "plan",
        }
    }
}

/// What is changed, from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// Nothing.
    None,
    /// A record of what was read is kept: a receipt, a step of a job, a backup. Read mode allows that.
    Record,
    /// Nodes, relationships or the schema of the graph.
    Data,
    /// Graphs as a whole, users, settings, members, or what others are running.
    Administration,
}

/// A declaration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Needs {
    /// The right that a caller needs.
    pub right: Right,
    /// What is changed.
    pub effect: Effect,
    /// Whether an administration leaves the graph `system` alone, so that the leader of any graph can do it.
    pub is_local: bool,
    /// Whether the rows follow from the arguments and the state that is read, so that a receipt can be replayed.
    pub is_of_state: bool,
}

impl Needs {
    /// Tells callers about themselves or the server.
    pub const LOGIN: Self = Self::reading(Right::Login);
    /// Reads the graph.
    pub const READ: Self = Self::reading(Right::Read);
    /// Reads the history of the graph.
    pub const READ_PAST: Self = Self::reading(Right::ReadPast);
    /// Writes the graph.
    pub const WRITE: Self = Self::new(Right::Write, Effect::Data);
    /// Reads who did what.
    pub const AUDIT: Self = Self::reading(Right::Audit);
    /// Reads what concerns all tenants.
    pub const INSPECT: Self = Self::reading(Right::Admin);
    /// Changes what concerns all tenants.
    pub const ADMINISTER: Self = Self::new(Right::Admin, Effect::Administration);

    /// The same declaration for a procedure whose rows follow from its arguments and the state.
    #[must_use]
    pub const fn of_state(self) -> Self {
        Self {
            is_of_state: true,
            ..self
        }
    }

    /// Does a duty.
    #[must_use]
    pub const fn duty(duty: Duty) -> Self {
        Self::new(Right::Duty(duty), Effect::Administration)
    }

    /// Any other combination.
    #[must_use]
    pub const fn new(right: Right, effect: Effect) -> Self {
        Self {
            right,
            effect,
            is_local: false,
            is_of_state: false,
        }
    }

    /// An administration of the member or the graph on which it is called.
    #[must_use]
    pub const fn administering_locally(right: Right) -> Self {
        Self {
            right,
            effect: Effect::Administration,
            is_local: true,
            is_of_state: false,
        }
    }

    const fn reading(right: Right) -> Self {
        Self::new(right, Effect::None)
    }

    /// Whether read mode and a state of the past allow it.
    #[must_use]
    pub const fn is_read(self) -> bool {
        matches!(self.effect, Effect::None | Effect::Record)
    }
}
