//! `SET … VALID FROM`, where the value reads the element that is changed.
//!
//! As with SQL's `FOR PORTION OF`, the element is read piece by piece within the period: `SET n.v = n.v + 5` adds to
//! the value of each time. All else that the value reads is of the present.

use retrograph_graph::value::{NodeRef, RelationshipRef, Value};

use super::time_clause::Moment;
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::operators::write::{Items, compute, element_in, target};
use crate::exec::vector::Vector;
use crate::plan::operator::Update;
use crate::plan::slots::Uses;

/// Computes what an update is to write for one row.
pub(crate) fn compute_by_pieces<'u>(
    update: &'u Update,
    clause: u16,
    one: &Batch,
    context: &mut Context<'_>,
    items: &mut Items<'u>,
) -> Result<(), QueryError> {
    let Some(valid) = context.stated.valid else {
        return compute(update, one, context).map(|item| items.push(item));
    };
    let (of, read) = match update {
        Update::Property(of, _, value) => (eval(of, one, context)?.get(0), [value, value]),
        Update::Dynamic(of, key, value) => (eval(of, one, context)?.get(0), [key, value]),
        Update::Replace(of, value) | Update::Extend(of, value) => (one.get(*of, 0), [value, value]),
        _ => return compute(update, one, context).map(|item| items.push(item)),
    };
    let mut uses = Uses::default();
    read.into_iter().for_each(|part| uses.expression(part));
    let mut slots = uses.carried();
    let element = target(&of, context)?;
    slots.retain(|slot| element.is_some() && element_in(&one.get(*slot, 0)) == element);
    let pieces = match element.filter(|_| !slots.is_empty()) {
        Some(element) => context.writer(clause)?.0.pieces(element, valid)?,
        None => Vec::new(),
    };
    if pieces.is_empty() {
        return compute(update, one, context).map(|item| items.push(item));
    }
    if valid.from < context.writer(clause)?.0.began() {
        // The message of an error could tell a value of the past.
        context.may_read_past()?;
    }
    let (version, mut then) = (context.read().version(), one.clone());
    let done = pieces.into_iter().try_for_each(|piece| {
        context.tick(1)?;
        let view = context.view_at(Moment {
            version,
            valid: Some(piece.from),
            is_own: true,
        })?;
        let seen = match of {
            Value::Node(node) => Value::Node(NodeRef { view, ..node }),
            Value::Relationship(relationship) => Value::Relationship(RelationshipRef {
                view,
                ..relationship
            }),
            _ => Value::Null,
        };
        for slot in &slots {
            then.set(*slot, Vector::Constant(seen.clone()));
        }
        context.stated.valid = Some(piece);
        compute(update, &then, context).map(|item| items.push(item))
    });
    context.stated.valid = Some(valid);
    done
}
