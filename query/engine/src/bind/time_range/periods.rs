//! How the period of a row passes through groups, subqueries and unions in a query over a range of time.
//!
//! A row keeps the period in which its elements were in force together. Where rows of several periods become one, the period is
//! lost and a later MATCH is refused. The one row of an aggregation without keys is a summary of its subquery, so it holds as long as
//! the row for which the subquery ran.

use retrograph_graph::value::Value;

use super::{Period, Range};
use crate::bind::projection::Column;
use crate::bind::{Binder, Steps};
use crate::functions::{Aggregator, internal};
use crate::plan::operator::AggregateCall;
use crate::plan::{Expression, Operator, Slot};

impl Range {
    /// Since when and until when the rows hold, if that is known. Before any MATCH they hold throughout the range.
    fn period(&self) -> Option<[Expression; 2]> {
        match self.rows {
            Period::Any => Some([
                Expression::Slot(self.ends[0]),
                Expression::Literal(Value::Int(i64::MAX)),
            ]),
            Period::Known(period) => Some(period.map(Expression::Slot)),
            Period::Lost => None,
        }
    }
}

impl Binder<'_> {
    /// Rows are grouped, so they hold at no one time any more. Without keys they become a single summary.
    pub(crate) fn lose_period(&mut self, has_keys: bool) {
        if let Some(range) = &mut self.range {
            range.rows = Period::Lost;
            range.is_narrowed &= has_keys;
        }
    }

    /// Begins a query that runs for each row of a range.
    pub(crate) fn enter_subquery(&mut self, around: Option<Range>) {
        self.range = around.map(|range| Range {
            is_narrowed: false,
            ..range
        });
    }

    /// Ends such a query. Its rows hold as long as the row around it unless it has narrowed that.
    pub(crate) fn leave_subquery(&mut self, around: Option<Range>) {
        if !self.range.is_some_and(|range| range.is_narrowed) {
            self.range = around;
        }
    }

    /// Gives the branches of a union, each with the range at its end, the same slots for the periods of their rows.
    pub(crate) fn unite_periods(&mut self, branches: &mut [(Steps, Option<Range>)]) {
        let ranges = Vec::from_iter(branches.iter().filter_map(|(_, range)| *range));
        let Some(&(mut united)) = ranges.first() else {
            return;
        };
        united.is_narrowed = ranges.iter().any(|range| range.is_narrowed);
        if ranges.iter().any(|range| range.rows != united.rows) {
            let periods: Option<Vec<_>> = ranges.iter().map(Range::period).collect();
            united.rows = periods.map_or(Period::Lost, |periods| {
                let slots = [self.slot(" since"), self.slot(" until")];
                for ((steps, _), period) in branches.iter_mut().zip(periods) {
                    let items = slots.into_iter().zip(period).collect();
                    steps.push(Operator::Project(items), self.clause);
                }
                Period::Known(slots)
            });
        }
        self.range = Some(united);
    }

    /// Adds a row of nulls to an OPTIONAL CALL for each period in which it finds nothing, and gives its columns new slots.
    /// Returns false and changes nothing if its rows have no periods of their own.
    pub(crate) fn fill_gaps(
        &mut self,
        around: Option<Range>,
        columns: &mut [Column],
        steps: &mut Steps,
    ) -> bool {
        let narrowed = self.range.filter(|range| range.is_narrowed);
        let (Some(whole), Some(range)) = (around.as_ref().and_then(Range::period), narrowed) else {
            return false;
        };
        let Period::Known(found) = range.rows else {
            return false;
        };
        let parts = found.into_iter().chain(columns.iter().map(|it| it.slot));
        let parts = Vec::from_iter(parts.map(Expression::Slot));
        let (rows, row) = (self.slot(" found"), self.slot(" row"));
        let collect = AggregateCall {
            slot: rows,
            aggregator: Aggregator::Collect,
            distinct: false,
            arguments: vec![Expression::List(parts)],
            items_read: None,
        };
        let aggregate = Operator::Aggregate {
            keys: Vec::new(),
            aggregates: vec![collect],
            ordered: None,
        };
        steps.push(aggregate, self.clause);
        let arguments = [rows, range.ends[0], range.ends[1]].map(Expression::Slot);
        let arguments = arguments.into_iter().chain(whole).collect();
        let list = Expression::Call(&internal::WITH_GAPS, arguments);
        steps.push(Operator::Unwind { list, item: row }, self.clause);
        let period = [self.slot(" since"), self.slot(" until")];
        for column in columns.iter_mut() {
            column.slot = self.slot(column.name.clone());
        }
        let slots = period.into_iter().chain(columns.iter().map(|it| it.slot));
        let items = (0..).zip(slots).map(|(at, slot)| (slot, item_at(row, at)));
        steps.push(Operator::Project(items.collect()), self.clause);
        self.range = Some(Range {
            rows: Period::Known(period),
            ..range
        });
        true
    }
}

fn item_at(list: Slot, place: i64) -> Expression {
    let place = Expression::Literal(Value::Int(place));
    Expression::Index(Box::new(Expression::Slot(list)), Box::new(place))
}
