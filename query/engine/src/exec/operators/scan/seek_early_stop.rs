//! Seeks whose rows go to ORDER BY the property of the index with a LIMIT: they end where no row can be within it any more.
//!
//! The sort stays, and gets ties in the order in which it always would. So the rows are those of a seek to the end.

use retrograph_graph::RowsSought;
use retrograph_graph::ids::IndexId;

use super::composite_seek::add_found;
use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::exec::pipeline::{Flow, Kind, Rest, State};
use crate::exec::row_expander::RowExpander;
use crate::optimize::limit::ordered_index;
use crate::plan::Operator;
use crate::plan::operator::Found;
use crate::rules::Rule;

/// Draws what an index has for a row; none if no such sort follows, or the index cannot serve it.
pub(crate) fn draw(
    (index, sought): (IndexId, &RowsSought<'_>),
    found: Found,
    (expander, row): (&mut RowExpander<'_>, u32),
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Option<Flow>, QueryError> {
    let element = match found {
        Found::Node(node) => node,
        Found::Relationship(found) => found.relationship,
    };
    let Some(top) = ordered_index::behind(element, rest.steps())
        .filter(|_| context.rules.allows(Rule::SeekEarlyStop))
    else {
        return Ok(None);
    };
    let begin = |key| {
        context
            .read()
            .seek_ordered(index, sought, key, top.is_descending)
    };
    let Some(mut seek) = context.key(top.key).and_then(begin) else {
        return Ok(None);
    };
    context.rules.note(Rule::SeekEarlyStop);
    let step = &rest.steps()[top.place];
    while !seek.is_done() {
        let page = seek.next_page(context.read(), expander.wanted())?;
        context.tick(page.len().max(1))?;
        add_found(&page, found, expander, row, context)?;
        if expander.flush(context, rest)? == Flow::Stop {
            return Ok(Some(Flow::Stop));
        }
        if let State {
            kind: Kind::Sort(sort),
            live,
            ..
        } = &mut rest.states()[top.place]
            && let Operator::Sort { keys, .. } = &step.operator
            && let Some(last) = sort.last_within_limit(keys, live, context)
        {
            seek.end_at(last);
        }
    }
    Ok(Some(Flow::More))
}
