//! Turns: a subquery that writes runs once for each row, and each run sees all that earlier ones wrote, by later clauses too.
//!
//! The rows that leave the turns wait at a barrier, behind which a turn of its own begins that sees them all
//! ([`Context::catch_up`]).

use retrograph_graph::Sequence;

use super::Context;

/// The turns of one subquery, for the rows that reach it together.
pub(crate) struct Turns {
    /// The turn around it.
    outer: u32,
    /// The first of its own.
    first: Option<Sequence>,
}

impl Context<'_> {
    /// Begins to run a subquery that writes, once for each row.
    pub(crate) fn begin_turns(&self) -> Turns {
        Turns {
            outer: self.turn(),
            first: None,
        }
    }

    /// Begins the next run of a subquery. The runs before are over: what they saw on the way nobody
    /// asks for any more.
    pub(crate) fn next_turn(&mut self, turns: &mut Turns) {
        let Some(writer) = &mut self.writer else {
            return;
        };
        writer.next_turn();
        let begin = writer.sequence(0);
        match turns.first {
            None => turns.first = Some(begin),
            Some(first) => writer.transaction.settle(first, begin),
        }
    }

    /// Returns to the turn around a subquery.
    pub(crate) fn end_turns(&mut self, turns: &Turns) {
        self.set_turn(turns.outer);
    }

    /// The running turn.
    pub(crate) fn turn(&self) -> u32 {
        self.writer.as_ref().map_or(0, |writer| writer.turn)
    }

    /// Returns to a turn.
    pub(crate) fn set_turn(&mut self, turn: u32) {
        if let Some(writer) = &mut self.writer {
            writer.turn = turn;
        }
    }

    /// Begins a turn that sees the writes of all before it, unless this one does.
    pub(crate) fn catch_up(&mut self) {
        if let Some(writer) = &mut self.writer
            && writer.turns > writer.turn
        {
            writer.next_turn();
        }
    }
}
