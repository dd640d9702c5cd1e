//! Rules that do less work because only the first rows or items are wanted.

pub(crate) mod collect_limit;
pub(crate) mod early_termination;
pub(crate) mod ordered_index;
pub(crate) mod sort_elimination;
pub(crate) mod top_n_filter;
pub(crate) mod top_n_pushdown;
