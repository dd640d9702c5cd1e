//! `retrograph hold`

use clap::{Args, Subcommand};
use retrograph_graph::value::Value;

use super::{Locate, StepArguments, System, list, optional};
use crate::failure::Failure;
use crate::options::ListingArguments;
use crate::parameters::{Pair, parse_pair};
use crate::past::Point;
use crate::terminal;

/// `retrograph hold …`
#[derive(Debug, Subcommand)]
pub enum HoldAction {
    /// Keep a graph, or the elements that a query finds, from retention, erasure, dropping and pruning
    #[command(
        after_help = "Example: retrograph hold place harbor --case 12 --authority 'Court order 88' --query 'MATCH (a:Account {id: \"A-1177\"}) RETURN a'"
    )]
    Place(PlaceArguments),
    /// List the holds
    #[command(after_help = "Example: retrograph hold list --output json")]
    List(ListingArguments),
    /// Ask an ombudsperson to approve the release of a hold; after the approval, release it
    #[command(after_help = "Example: retrograph hold release 3f9a1c07b2e4 --reason 'case closed'")]
    Release {
        /// The id of the hold
        id: String,
        /// Why, for the ombudsperson
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
        #[command(flatten)]
        step: StepArguments,
    },
}

/// `retrograph hold place`
#[derive(Debug, Args)]
pub struct PlaceArguments {
    /// The graph
    pub graph: String,
    /// The case
    #[arg(long, value_name = "TEXT")]
    pub case: String,
    /// Who has ordered the hold
    #[arg(long, value_name = "TEXT")]
    pub authority: String,
    /// A query that returns the nodes and relationships to hold [default: the whole graph]
    #[arg(long, value_name = "CYPHER")]
    pub query: Option<String>,
    /// A parameter of the query: JSON where the value is JSON, else a string. Can be given many times
    #[arg(long = "param", value_name = "NAME=VALUE", value_parser = parse_pair, requires = "query")]
    pub parameters: Vec<Pair>,
    /// The beginning of the held history: an instant or a version [default: the oldest that is kept]
    #[arg(long, value_name = "MOMENT", value_parser = Point::parse)]
    pub from: Option<Point>,
    /// The end of the period that the case is about [default: open]
    #[arg(long, value_name = "MOMENT", value_parser = Point::parse)]
    pub to: Option<Point>,
    #[command(flatten)]
    pub step: StepArguments,
}

/// `retrograph hold …`
pub fn run(locate: Locate<'_>, action: &HoldAction) -> Result<(), Failure> {
    match action {
        HoldAction::Place(arguments) => place(locate, arguments),
        HoldAction::List(listing) => list(&locate(&listing.server), "SHOW HOLDS", listing.output),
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
