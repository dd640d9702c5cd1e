//! `datetime({epochMillis: x})` and `datetime({epochSeconds: x})` of whole columns, without a map for each row.

use std::borrow::Cow;
use std::sync::Arc;

use retrograph_graph::value::temporal::Scale;

use super::calls::apply;
use super::{eval_part, maps};
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::vector::Vector;
use crate::functions::Function;
use crate::plan::Expression;

/// The nanoseconds of a unit.
pub(super) const MILLISECOND: i64 = 1_000_000;
const SECOND: i64 = 1_000 * MILLISECOND;

/// Such a call. It may name a zone as well.
pub(super) struct Instants<'p> {
    function: &'p Function,
    entries: &'p [(Arc<str>, Expression)],
    /// Which of them counts from 1970, and in what unit.
    count: usize,
    unit: i64,
}

impl<'p> Instants<'p> {
    /// None for any other call.
    pub(crate) fn of(function: &'p Function, arguments: &'p [Expression]) -> Option<Self> {
        let ([Expression::Map(entries)], "datetime") = (arguments, function.name) else {
            return None;
        };
        let mut others = (entries.iter().enumerate()).filter(|(_, (key, _))| &**key != "timezone");
        let (count, (key, _)) = others.next()?;
        let unit = match &**key {
            "epochMillis" => MILLISECOND,
            "epochSeconds" => SECOND,
            _ => return None,
        };
        others.next().is_none().then_some(Self {
            function,
            entries,
            count,
            unit,
        })
    }

    /// Its values. The first row tells the zone.
    pub(crate) fn values(
        &self,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Vector, QueryError> {
        let columns = self
            .entries
            .iter()
            .map(|(_, value)| eval_part(value, batch, context));
        let columns = columns.collect::<Result<Vec<_>, _>>()?;
        let of_rows = |rows| {
            let maps = Cow::Owned(maps(self.entries, &columns, rows)?);
            apply(self.function, &[maps], rows, context)
        };
        let (counts, is_constant) = (&columns[self.count], |it: &Cow<'_, _>| {
            matches!(**it, Vector::Constant(_))
        });
        if columns.iter().filter(|column| !is_constant(column)).count() == 1
            && matches!(**counts, Vector::Int { nulls: None, .. })
            && let Some(scale) = Scale::of(&of_rows(1)?.get(0))
            && let Some(times) = times(counts, self.unit, scale)
        {
            return Ok(times);
        }
        of_rows(batch.rows)
    }
}

/// The times at some numbers of a unit since 1970; none unless these are integers that the scale has room for.
pub(crate) fn times(counts: &Vector, unit: i64, scale: Scale) -> Option<Vector> {
    let Vector::Int { values, nulls } = counts else {
        return None;
    };
    let values = values.iter().map(|count| count.checked_mul(unit));
    Some(Vector::Temporal {
        values: values.collect::<Option<_>>()?,
        nulls: nulls.clone(),
        scale,
    })
}
