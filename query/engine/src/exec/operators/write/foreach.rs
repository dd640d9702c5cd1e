//! FOREACH: each item is a turn of its own, which sees what those before it wrote.
//!
//! A single SET or MERGE does that for its rows anyway, and a plain CREATE could not see it. Such a body gets all items in one turn.

use retrograph_graph::value::Value;

use crate::base::error::{QueryError, RuntimeError};
use crate::exec::batch::{All, Batch};
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::expressions::size_limit::if_possible;
use crate::exec::live_slots::Live;
use crate::exec::operators::unwind::{Items, unwind};
use crate::exec::pipeline::{Flow, Rest, State, run_nested};
use crate::exec::vector::Vector;
use crate::plan::operator::Creation;
use crate::plan::purity::{all_parts, is_local};
use crate::plan::{Expression, Operator, Pipeline, Slot};

/// Runs a body for each item of the list of each row.
pub(crate) fn foreach(
    list: &Expression,
    item: Slot,
    body: &Pipeline,
    states: &mut [State],
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    let (mut turns, standing) = (context.begin_turns(), context.standing());
    // No list sees what the body writes. If one fails, that is left to the turn of its row.
    let lists = match batch.rows {
        1 => Some(eval(list, batch, context)?),
        _ if takes_batches(body) => if_possible(eval(list, batch, context))?,
        _ => None,
    };
    let out = &mut |_: &mut Context<'_>, _| Ok(Flow::More);
    let lists = match lists {
        Some(lists) if are_many(&lists, batch.rows) && takes_batches(body) => {
            let live = Live::of(&[item]).with(batch.columns(&All).map(|(slot, _)| *slot));
            let (items, mut rows) = (Items::Lists(lists.into_owned()), batch.clone());
            rows.tags = None;
            context.next_turn(&mut turns);
            let rest = &mut Rest::new(&body.steps, states, out);
            unwind(&items, item, &rows, &live, context, rest)?;
            context.end_turns(&turns);
            return Ok(());
        }
        None => {
            context.return_to(&standing);
            None
        }
        lists => lists,
    };
    for row in 0..batch.rows {
        let one = batch.row(row, &All);
        let list = match &lists {
            Some(lists) => lists.get(row),
            None => eval(list, &one, context)?.get(0),
        };
        for value in items_of(&list)? {
            context.tick(1)?;
            let mut entry = one.clone();
            entry.set(item, Vector::Constant(value.clone()));
            context.next_turn(&mut turns);
            run_nested(&body.steps, states, context, entry, out)?;
        }
        context.end_turns(&turns);
    }
    Ok(())
}

fn items_of(list: &Value) -> Result<&[Value], QueryError> {
    match list {
        Value::Null => Ok(&[]),
        Value::List(items) => Ok(items),
        other => {
            let message = format!("FOREACH takes a list, not {}", other.type_name());
            Err(RuntimeError::type_error(message).into())
        }
    }
}

/// Whether so many rows have nothing but lists and nulls, and more than one item together.
fn are_many(lists: &Vector, rows: usize) -> bool {
    let counts = (0..rows).map(|row| items_of(&lists.value(row)).map(<[Value]>::len).ok());
    counts.sum::<Option<usize>>().is_some_and(|count| count > 1)
}

/// Whether a body does for a batch what it does in a turn for each row.
fn takes_batches(body: &Pipeline) -> bool {
    let [_, step] = &body.steps[..] else {
        return false;
    };
    match &step.operator {
        Operator::Merge { .. } | Operator::Update(_) => true,
        Operator::Create(creation) => is_plain(creation),
        _ => false,
    }
}

/// Whether it reads nothing that it makes, and gives its elements their ids in the order of the rows.
fn is_plain(
    Creation {
        nodes,
        relationships,
    }: &Creation,
) -> bool {
    let of_nodes = nodes.iter().flat_map(|node| &node.properties);
    let mut values = of_nodes.chain(relationships.iter().flat_map(|it| it.expressions()));
    nodes.len() <= 1 && relationships.len() <= 1 && values.all(|value| all_parts(value, &is_local))
}
