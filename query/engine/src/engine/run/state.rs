//! The state of the graph that a statement reads: its version and valid time, and what the caller may see of it.

use std::borrow::Cow;
use std::sync::Arc;

use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphRead};

use super::Run;
use crate::base::determinism::Drawn;
use crate::base::error::{QueryError, RuntimeError};
use crate::base::restriction::{self, PastPolicy, Restriction, ViewRequest};
use crate::engine::options::AsOf;
use crate::engine::prepared::plan_given;
use crate::engine::{authorize, view_of};
use crate::exec::context::{Context, Times};
use crate::exec::{eval_single, resolve_view};
use crate::functions::{instant_named, instant_utc};
use crate::plan::Expression;

impl Run<'_> {
    /// Decides what the caller may see of a version that the statement is about to read. In a cluster it first decides again
    /// whether the caller may run the statement, by rights that are at least as new as that version.
    pub(super) fn admit(
        &self,
        seen: Version,
        request: &ViewRequest,
    ) -> Result<Restriction, QueryError> {
        if let Some(copy) = &self.options.catch_up {
            if !copy.is_cleared() {
                self.limits.wait(|| copy.clear(seen))??;
            }
            authorize(self.options, self.prepared)?;
        }
        let restriction = Restriction::of(self.options.authorizer.as_deref(), request)?;
        *self.restriction.lock() = restriction.clone();
        Ok(restriction)
    }

    /// Turns the owner's view into the caller's, if the caller is [admitted](Self::admit).
    pub(super) fn admitted(&self, read: GraphRead, now: i64) -> Result<GraphRead, QueryError> {
        let read = read.traced(self.options.subjects.clone());
        let present = restriction::present(&read);
        let past = self.past_policy(&read, now)?;
        let earlier = past
            .as_ref()
            .map(|past| read.at_latest().version_or_zero(past.time))
            .transpose()?;
        let restriction = self.admit(
            read.version(),
            &ViewRequest {
                writes: false,
                past,
            },
        )?;
        let Some(visibility) = &restriction.visibility else {
            return Ok(read);
        };
        let present = restriction.present.unwrap_or(present).max(read.version());
        self.restriction.lock().present = Some(present);
        Ok(read.restricted_as_of(visibility, present, earlier.unwrap_or(present))?)
    }

    /// What `UNDER POLICY` names.
    fn past_policy(&self, read: &GraphRead, now: i64) -> Result<Option<PastPolicy>, QueryError> {
        let Some(clause) = &self.prepared.plan.policy else {
            return Ok(None);
        };
        let visible = self.restricted_for_clauses(read)?;
        self.in_clause(visible.as_ref().unwrap_or(read), now, |context, now| {
            let time = match eval_single(&clause.moment, context)? {
                Value::Int(number) => match u64::try_from(number).map(Version) {
                    Ok(version) if version <= read.latest() => read.version_time(version)?,
                    _ => {
                        return Err(RuntimeError::argument(format!(
                            "`UNDER POLICY`: there is no version {number}"
                        ))
                        .into());
                    }
                },
                instant => instant_named(&instant)?,
            };
            if time.0 > now {
                let message = format!("`UNDER POLICY`: {} lies in the future", instant_utc(time.0));
                return Err(RuntimeError::argument(message).into());
            }
            let user = match clause
                .user
                .as_ref()
                .map(|user| eval_single(user, context))
                .transpose()?
            {
                None => None,
                Some(Value::String(name)) => Some(name),
                Some(_) => {
                    return Err(
                        RuntimeError::type_error("the name after `FOR USER` is a string").into(),
                    );
                }
            };
            Ok(Some(PastPolicy { time, user }))
        })
    }

    /// The view that the options name. An instant that the graph has not reached waits for the log.
    pub(super) fn view_of(&self, graph: &Arc<Graph>) -> Result<GraphRead, QueryError> {
        let view = || view_of(graph, self.options);
        match self.options.as_of {
            Some(AsOf::Time(time)) if time > graph.applied().time => self.limits.wait(view)?,
            _ => view(),
        }
    }

    /// The view that the text names, or the given one.
    pub(super) fn resolve(&self, read: GraphRead, now: i64) -> Result<GraphRead, QueryError> {
        let Some(clause) = &self.prepared.plan.view else {
            return Ok(read);
        };
        let (read, mut clause) = (
            read.traced(self.options.subjects.clone()),
            Cow::Borrowed(clause),
        );
        if self.options.overrides_version {
            let own = clause.to_mut();
            (own.version, own.system_time) = (None, None);
        }
        if let Some(visible) = self.restricted_for_clauses(&read)? {
            self.in_clause(&visible, now, |context, _| {
                for operand in clause.to_mut().expressions_mut() {
                    *operand = Expression::Literal(eval_single(operand, context)?);
                }
                Ok(())
            })?;
        }
        match self.in_clause(&read, now, |context, _| resolve_view(&clause, context))? {
            Some(moment) => moment.view(&read),
            None => Ok(read),
        }
    }

    /// The view in which a restricted caller's operands of `AS OF` and `UNDER POLICY` are evaluated, because they may have subqueries.
    fn restricted_for_clauses(&self, read: &GraphRead) -> Result<Option<GraphRead>, QueryError> {
        let latest = read.latest();
        let own = Restriction::of(self.options.authorizer.as_deref(), &ViewRequest::READING)?;
        let present = own.present.unwrap_or(latest).max(read.version());
        let restricted = own
            .visibility
            .map(|visibility| read.clone().restricted(&visibility, present));
        Ok(restricted.transpose()?)
    }

    /// Evaluates a clause that stands before the query. It is also given the time that such clauses take for now.
    fn in_clause<T>(
        &self,
        read: &GraphRead,
        now: i64,
        evaluate: impl FnOnce(&mut Context<'_>, i64) -> Result<T, QueryError>,
    ) -> Result<T, QueryError> {
        // What was acknowledged has happened: `AS OF` now includes a commit whose time is ahead of the
        // clock.
        let given = self.options.circumstances;
        let now = *self
            .clause_us
            .get_or_init(|| given.map_or(now.max(read.reached().0), |it| it.clause_us));
        let clock = || self.engine.settings.clock.now().0;
        let times = Times {
            statement_us: now,
            transaction_us: now,
            clock: &clock,
            latest: self.circumstances.latest,
            // The view that results is named in the summary, and in the key of an answer that is kept.
            drawn: &Drawn::default(),
        };
        let mut context = Context::new(
            read.clone(),
            self.parameters,
            self.limits,
            &times,
            0,
            plan_given,
            &self.rules,
        );
        context.last = self.circumstances.last;
        evaluate(&mut context, now)
    }
}
