//! Time clauses, patterns over a range of time, and writes for a period of valid time.

pub(crate) mod portions;
pub(crate) mod time_clause;
pub(crate) mod time_range;
pub(crate) mod valid_period;
