//! Reads whose answers may be known already.

use std::sync::Arc;
use std::time::Instant;

use retrograph_graph::{Graph, GraphRead};

use super::{Outcome, Run, deliver};
use crate::base::error::QueryError;
use crate::base::output::{Control, RowSink, Views};
use crate::base::summary::Counters;
use crate::engine::result_cache::{Answer, Lookup, Question};
use crate::rules::Rule;

impl Run<'_> {
    /// Runs the plan over a view, or gives the answer that it gave before if that lasts.
    pub(super) fn answer(
        &self,
        graph: &Arc<Graph>,
        read: GraphRead,
        times: [i64; 2],
        sink: &mut dyn RowSink,
    ) -> Result<Outcome, QueryError> {
        if let Some(outcome) = self.answer_from_view(graph, &read, times, sink)? {
            return Ok(outcome);
        }
        let past = &self.engine.past_answers;
        let question = match self.is_anew
            || self.is_stated && self.prepared.is_ordered
            || !self.rules.allows(Rule::ResultCache)
        {
            true => None,
            false => Question::of(self.prepared, &read, self.parameters),
        };
        let Some(question) = question else {
            return self.execute(read, None, times, &mut deliver(sink));
        };
        let (answer, notes) = match past.get(&question, &read)? {
            Lookup::Known(known) => {
                self.rules.note(Rule::ResultCache);
                return self.repeat(&known, read, sink);
            }
            Lookup::Unknown { answer, notes } => (answer, notes),
        };
        let read = notes.then(|| read.noting()).flatten().unwrap_or(read);
        let begun = Instant::now();
        let mut answer = Some(answer);
        let outcome = self.execute(read, None, times, &mut |row, views| {
            let control = sink.row(row, views)?;
            let is_kept = control == Control::Continue;
            if !answer
                .as_mut()
                .is_some_and(|answer| answer.push(row) && is_kept)
            {
                answer = None;
            }
            Ok(control)
        })?;
        // Elements of other views would have to be read through these.
        if let (Some(answer), [read]) = (answer, &outcome.views.reads[..])
            && !self.drawn.has_clock()
        {
            past.keep(question, answer.within(begun.elapsed(), read.noted()));
        }
        Ok(outcome)
    }

    /// Gives the rows of an answer that is known; their elements are read through the view.
    fn repeat(
        &self,
        known: &Answer,
        read: GraphRead,
        sink: &mut dyn RowSink,
    ) -> Result<Outcome, QueryError> {
        let views = Views {
            reads: vec![read],
            deleted: Arc::default(),
        };
        let mut rows = 0;
        for row in known.values.chunks(self.prepared.slots.len()) {
            self.limits.check()?;
            rows += 1;
            if let Some(limit) = self.limits.rows_max.filter(|limit| rows > *limit) {
                return Err(QueryError::TooManyRows { limit });
            }
            if sink.row(row, &views)? == Control::Stop {
                break;
            }
        }
        self.limits.account.produced(rows, 0);
        Ok(Outcome {
            rows,
            counters: Counters::default(),
            committed: None,
            profile: None,
            views,
            trials: None,
            alternative: None,
            substitute: None,
        })
    }
}
