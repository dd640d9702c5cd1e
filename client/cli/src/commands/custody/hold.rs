//! `retrograph hold`

use retrograph_graph::value::Value;

use super::{Locate, System, list, optional, print_rows};
use crate::args::{HoldAction, PlaceArguments};
use crate::failure::Failure;
use crate::past::Point;
use crate::terminal;

/// `retrograph hold …`
pub fn run(locate: Locate<'_>, action: &HoldAction) -> Result<(), Failure> {
    match action {
        HoldAction::Place(arguments) => place(locate, arguments),
        HoldAction::List(listing) => list(&locate(&listing.server), "SHOW HOLDS", listing.output),
        HoldAction::Confirm(listing) => print_rows(locate, "CALL hold.confirm()", [], listing),
        HoldAction::Release { id, reason, step } => {
            let parameters = [
                ("id", id.as_str().into()),
                ("reason", optional(reason.as_ref())),
            ];
            let mut system = System::open(&locate(&step.listing.server))?;
            let row = system.call(
                "CALL hold.release($id, $reason)",
                parameters,
                &["state", "approval", "receipt"],
            )?;
            if row.text("state") == "released" {
                return row.finish(step.listing.output, step.receipt.as_deref());
            }
            terminal::remark(&format!(
                "the hold stays until an ombudsperson runs `retrograph approval approve {}` and you repeat this command",
                row.text("approval")
            ));
            row.print(step.listing.output)
        }
    }
}

fn place(locate: Locate<'_>, arguments: &PlaceArguments) -> Result<(), Failure> {
    let PlaceArguments {
        graph,
        case,
        authority,
        query,
        parameters,
        from,
        to,
        step,
    } = arguments;
    let [from, to] = [from, to].map(|moment| moment.as_ref().map_or("null", Point::text));
    let text = format!(
        "CALL hold.place($graph, $case, $authority, {{query: $query, parameters: $parameters, from: {from}, to: {to}}})"
    );
    let parameters = [
        ("graph", graph.as_str().into()),
        ("case", case.as_str().into()),
        ("authority", authority.as_str().into()),
        ("query", optional(query.as_ref())),
        ("parameters", Value::map(parameters.iter().cloned())),
    ];
    let columns = &["id", "elements", "from", "to", "warning", "receipt"];
    let row = System::open(&locate(&step.listing.server))?.call(&text, parameters, columns)?;
    if !row.value("warning").is_null() {
        terminal::complain(&format!("warning: {}", row.text("warning")));
    }
    row.finish(step.listing.output, step.receipt.as_deref())
}
