//! Whether a query gives the same answer again, over the same state.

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
