//! Time clauses.

use retrograph_cypher::ast::{self, SystemTime, ValidTime};
use retrograph_cypher::{Detail, Diagnostic};

use super::expression::typing::check;
use super::syntax::is_updating;
use super::{Binder, Bound, Steps};
use crate::base::types::Type;
use crate::plan::time_range::Axis;
use crate::plan::{Access, PolicyClause};
use crate::plan::{Expression, ViewClause};

impl Binder<'_> {
    /// Begins a query in the state or states that its time clause names: gives the view if it is one. A whole statement
    /// (`is_top`) over a range of valid time may write.
    pub(super) fn begin_time(
        &mut self,
        query: &ast::Query,
        is_top: bool,
        steps: &mut Steps,
    ) -> Bound<Option<ViewClause>> {
        let Some(time) = &query.time else {
            return Ok(None);
        };
        self.range = None;
        let is_portion =
            time.system.is_none() && !matches!(time.valid, None | Some(ValidTime::AsOf(_)));
        if is_updating(query) && !(is_top && is_portion) {
            return Err(Diagnostic::error(
                Detail::WriteToPast,
                time.span,
                "a query that reads the past cannot write",
            )
            .help(
                "to change what held in the world, begin the statement with FOR VALID_TIME FROM … TO …; to copy from \
                 the past, read it in CALL { … } and write outside of it",
            ));
        }
        (self.reads_past, self.is_past) = (true, true);
        let accepted = [
            Type::DateTime,
            Type::LocalDateTime,
            Type::Date,
            Type::String,
        ];
        let mut view = ViewClause::default();
        match &time.system {
            None => {}
            Some(SystemTime::AsOf(instant)) => {
                view.span = instant.span;
                view.system_time = Some(self.constant(instant, &accepted)?);
            }
            Some(SystemTime::Version(number)) => {
                view.span = number.span;
                view.version = Some(self.constant(number, &[Type::Integer])?);
            }
            Some(SystemTime::Range { from, to } | SystemTime::Between { from, to }) => {
                let span = from.span.to(to.span);
                let accepted = [&accepted[..], &[Type::Integer]].concat();
                let from = self.constant(from, &accepted)?;
                let to = self.constant(to, &accepted)?;
                let has_last = matches!(time.system, Some(SystemTime::Between { .. }));
                self.begin_range(Axis::System, Some([from, to]), has_last, span, steps);
            }
            Some(SystemTime::All) => {
                self.begin_range(Axis::System, None, true, time.span, steps);
            }
        }
        let Some(valid) = &time.valid else {
            return Ok(self.range.is_none().then_some(view));
        };
        if self.range.is_some() {
            return Err(Diagnostic::error(
                Detail::InvalidTimeClause,
                time.span,
                "a range of system time cannot be combined with a valid time",
            )
            .help("ask for one state after the other with CALL { AS OF … FOR VALID_TIME … }"));
        }
        match valid {
            ValidTime::AsOf(instant) => {
                view.span = instant.span;
                view.valid_time = Some(self.constant(instant, &accepted)?);
            }
            ValidTime::Range { from, to } | ValidTime::Between { from, to } => {
                let span = from.span.to(to.span);
                let from = self.constant(from, &accepted)?;
                let to = self.constant(to, &accepted)?;
                let has_last = matches!(valid, ValidTime::Between { .. });
                self.begin_range(Axis::Valid, Some([from, to]), has_last, span, steps);
            }
            ValidTime::All => self.begin_range(Axis::Valid, None, true, time.span, steps),
        }
        if let Some(range) = &mut self.range {
            range.writes = is_updating(query);
        }
        let is_named = view.expressions().next().is_some();
        Ok((is_named || self.range.is_none()).then_some(view))
    }

    /// `UNDER POLICY` before a query that was bound.
    pub(super) fn policy_clause(
        &mut self,
        clause: &ast::PolicyClause,
        access: Access,
    ) -> Bound<PolicyClause> {
        let changes = self
            .called
            .iter()
            .any(|procedure| !procedure.needs.is_read());
        if access != Access::Read || self.commits || changes {
            let message = "a query under a policy of the past cannot change anything";
            return Err(Diagnostic::error(Detail::WriteToPast, clause.span, message));
        }
        self.reads_past = true;
        let accepted: &[Type] = match clause.is_version {
            true => &[Type::Integer],
            false => &[
                Type::DateTime,
                Type::LocalDateTime,
                Type::Date,
                Type::String,
            ],
        };
        Ok(PolicyClause {
            moment: self.constant(&clause.moment, accepted)?,
            user: clause.user.as_ref().map(|user| self.given_name(user)),
        })
    }

    /// An expression of literals, parameters and functions.
    fn constant(&mut self, written: &ast::Expression, accepted: &[Type]) -> Bound<Expression> {
        let scope = std::mem::take(&mut self.scope);
        let bound = self.expression(written);
        self.scope = scope;
        let typed = bound.map_err(|error| {
            if error.detail == Detail::UndefinedVariable {
                error.note("a time clause stands before all variables")
            } else {
                error
            }
        })?;
        check(&typed.ty, accepted, written.span, "a time clause")?;
        Ok(typed.expression)
    }
}
