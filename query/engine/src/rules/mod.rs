//! The optimiser's rules: their table, which of them are switched off, and which of them applied.
//!
//! A rule makes a query cheaper and leaves its rows as they are. The planner's rules change the plan, and with it the order
//! of rows that no `ORDER BY` fixes. The executor's rules are shortcuts that are chosen while the plan runs.
//!
//! To add a rule, add a line to `table.rs`, guard its code with [`Rules::allows`], call [`Rules::note`] where it takes
//! effect, and give it an example in `tests/rules.rs`.

mod edition;
mod set;
mod table;

use std::sync::atomic::{AtomicU64, Ordering};

pub use edition::Edition;
pub use set::{RuleSet, UnknownRule};
pub use table::Rule;

/// Which rules an engine uses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RuleSettings {
    /// The rules that are switched off.
    pub disabled: RuleSet,
    /// What tests change so that small graphs reach the rules.
    pub stress: Stress,
}

/// Settings for tests. They make queries slower and must not change their rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stress {
    /// Whether the executor takes its shortcuts for a few rows, where they usually wait for many.
    pub lowers_thresholds: bool,
    /// Whether the planner takes the last of the join orders that a slow query would try, in place of the cheapest.
    pub takes_last_order: bool,
    /// Whether operators spill their first rows to disk, where they usually wait until memory is short.
    pub spills_early: bool,
    /// Whether the planner is told of no index.
    pub hides_indexes: bool,
    /// The planner is told of `2^node_doublings` times as many nodes as there are.
    pub node_doublings: u8,
    /// The planner is told of `2^relationship_doublings` times as many relationships as there are.
    pub relationship_doublings: u8,
}

/// The rules of one planning or of one execution. The threads of an execution share them.
#[derive(Debug)]
pub(crate) struct Rules {
    pub(crate) settings: RuleSettings,
    pub(crate) edition: Edition,
    /// Whether the plan is [fixed](crate::plan::fixed_schema), so that the executor has to find the indexes.
    pub(crate) is_fixed: bool,
    /// Whether the plan was made again from a receipt, so that its indexes may be gone.
    pub(crate) is_recorded: bool,
    /// The lower and the upper half of a [`RuleSet`].
    applied: [AtomicU64; 2],
}

impl Rules {
    pub(crate) fn new(settings: RuleSettings, edition: Edition) -> Self {
        Self {
            settings,
            edition,
            is_fixed: false,
            is_recorded: false,
            applied: Default::default(),
        }
    }

    /// Whether a rule is switched on, and the edition has it.
    #[inline]
    pub(crate) fn allows(&self, rule: Rule) -> bool {
        !self.settings.disabled.contains(rule)
            && rule.edition().is_none_or(|first| first <= self.edition)
    }

    /// Records that a rule has taken effect.
    #[inline]
    pub(crate) fn note(&self, rule: Rule) {
        let (half, bit) = (&self.applied[rule as usize / 64], 1 << (rule as u32 % 64));
        // Reading first keeps the threads of a scan from taking the cache line from each other.
        if half.load(Ordering::Relaxed) & bit == 0 {
            half.fetch_or(bit, Ordering::Relaxed);
        }
    }

    /// Whether a rule is allowed. If it is, it is recorded as having taken effect.
    #[inline]
    pub(crate) fn applies(&self, rule: Rule) -> bool {
        let is_allowed = self.allows(rule);
        if is_allowed {
            self.note(rule);
        }
        is_allowed
    }

    /// The rules that have taken effect.
    pub(crate) fn applied(&self) -> RuleSet {
        let [lower, upper] = self
            .applied
            .each_ref()
            .map(|half| half.load(Ordering::Relaxed));
        RuleSet(u128::from(upper) << 64 | u128::from(lower))
    }

    /// The size from which a shortcut is worth taking: the usual one, or the lowered one in tests.
    #[inline]
    pub(crate) fn threshold<T>(&self, usual: T, lowered: T) -> T {
        match self.settings.stress.lowers_thresholds {
            true => lowered,
            false => usual,
        }
    }
}
