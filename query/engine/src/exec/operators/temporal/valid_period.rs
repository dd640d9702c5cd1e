//! What a clause states beside what it writes: when that holds in the world, and where it comes from.
//!
//! The step before the writes evaluates it for each row, and hands rows on together for which it is the same.

use std::sync::Arc;

use retrograph_graph::value::Value;
use retrograph_graph::{Period, Provenance};

use super::time_clause::instant;
use crate::base::error::{QueryError, RuntimeError};
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest};
use crate::functions::temporal::instant_utc;
use crate::plan::Expression;
use crate::plan::operator::Stated;

/// What is stated of writes.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct StatedWrites {
    /// When what is written holds; from the commit on if nothing is said.
    pub(crate) valid: Option<Period>,
    /// Where it comes from, if that is not what the commit says.
    pub(crate) provenance: Option<Arc<Provenance>>,
}

/// Hands rows on to writes of which something is stated, or to steps behind them.
pub(crate) fn state(
    stated: Option<&Stated>,
    batch: Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let Some(stated) = stated else {
        return with(StatedWrites::default(), batch, context, rest);
    };
    let each = each(stated, &batch, context)?;
    let Some(first) = each.first() else {
        return rest.push(context, batch);
    };
    if each.iter().all(|of_row| of_row == first) {
        return with(first.clone(), batch, context, rest);
    }
    let mut row = 0_u32;
    for part in each.chunk_by(|one, next| one == next) {
        let end = row + part.len() as u32;
        let rows: Vec<u32> = (row..end).collect();
        row = end;
        let part_of = batch.gather(&rows, live);
        if with(part[0].clone(), part_of, context, rest)? == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    Ok(Flow::More)
}

fn with(
    stated: StatedWrites,
    batch: Batch,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    // A write may pass all that is stated of an element, which takes far longer than a tick.
    context.check_limits()?;
    if let Some(period) = stated.valid {
        context.read().check_period(period)?;
    }
    let outer = std::mem::replace(&mut context.stated, stated);
    let flow = rest.push(context, batch);
    context.stated = outer;
    flow
}

/// What is stated for each row.
fn each(
    stated: &Stated,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vec<StatedWrites>, QueryError> {
    let mut column = |part: &Option<Expression>| -> Result<Vec<Value>, QueryError> {
        let Some(part) = part else {
            return Ok(Vec::new());
        };
        let values = eval(part, batch, context)?;
        Ok((0..batch.rows).map(|row| values.get(row)).collect())
    };
    let (from, to) = (column(&stated.valid_from)?, column(&stated.valid_to)?);
    let sources = column(&stated.provenance)?;
    let of_row = |row| {
        let valid = from.get(row).map(|from| period(from, to.get(row)));
        Ok(StatedWrites {
            valid: valid.transpose()?,
            provenance: sources.get(row).map(provenance).transpose()?.flatten(),
        })
    };
    (0..batch.rows).map(of_row).collect()
}

/// The period between two instants; null as the end is none.
fn period(from: &Value, to: Option<&Value>) -> Result<Period, QueryError> {
    if from.is_null() {
        let message = "VALID FROM takes an instant, not null; where nothing is known of the beginning, leave VALID FROM out";
        return Err(RuntimeError::argument(message).into());
    }
    let from = instant(from, "VALID FROM")?;
    let to = to.filter(|to| !to.is_null());
    let to = to.map(|to| instant(to, "TO")).transpose()?;
    match to {
        Some(to) if to <= from => {
            let [from, to] = [from, to].map(|time| instant_utc(time.0));
            let message = format!("VALID FROM {from} TO {to} ends before it begins");
            Err(RuntimeError::argument(message).into())
        }
        to => Ok(Period { from, to }),
    }
}

/// Where something comes from, told by a map of texts.
fn provenance(value: &Value) -> Result<Option<Arc<Provenance>>, QueryError> {
    let map = match value {
        Value::Null => return Ok(None),
        Value::Map(map) => map,
        other => {
            return Err(RuntimeError::type_error(format!(
                "PROVENANCE takes a map, not {}",
                other.type_name()
            ))
            .into());
        }
    };
    let mut provenance = Provenance::default();
    for (key, value) in map.iter() {
        let part = match &**key {
            "source" => &mut provenance.source,
            "activity" => &mut provenance.activity,
            "purpose" => &mut provenance.purpose,
            other => {
                return Err(RuntimeError::argument(format!(
                    "PROVENANCE takes `source`, `activity` and `purpose`, not `{other}`"
                ))
                .into());
            }
        };
        *part = match value {
            Value::Null => None,
            Value::String(text) => Some(Arc::clone(text)),
            other => {
                return Err(RuntimeError::type_error(format!(
                    "`{key}` in PROVENANCE is a string, not {}",
                    other.type_name()
                ))
                .into());
            }
        };
    }
    Ok(Some(Arc::new(provenance)))
}
