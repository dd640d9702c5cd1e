//! `retrograph disclose`: the proof of a part, which shows nothing else.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use retrograph_graph::value::Value;
use retrograph_receipt::Claim;

use crate::evidence::{ask_about, write_file};
use crate::failure::Failure;
use crate::options::{MomentArguments, ServerArguments};
use crate::query;
use crate::query::{QueryArguments, rows};
use crate::remote::Place;

/// `retrograph disclose`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph disclose r.cose --row 3 --to row.proof\n\n\
    Whoever has the receipt checks it with `retrograph verify r.cose --log-key signing.pub --row row.proof`."
)]
#[command(group = ArgGroup::new("what").required(true).args(["row", "fields", "property"]))]
pub struct DiscloseArguments {
    /// The receipt
    #[arg(required_unless_present = "property", conflicts_with = "property")]
    pub receipt: Option<PathBuf>,
    /// Which row, counted from 1 in the order in which the query gives them
    #[arg(long, value_name = "NUMBER")]
    pub row: Option<u32>,
    /// Write an SD-JWT that shows these of query, parameters, principal, purpose and rows
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub fields: Vec<Claim>,
    /// Prove that a commit left an element with this property
    #[arg(long, value_name = "NAME", requires_all = ["graph", "element"])]
    pub property: Option<String>,
    /// With --property: the graph
    #[arg(long, requires = "property")]
    pub graph: Option<String>,
    /// With --property: the id of the element, such as n:7
    #[arg(long, value_name = "ID", requires = "property")]
    pub element: Option<String>,
    #[command(flatten)]
    pub moment: MomentArguments,
    /// Where the proof is written
    #[arg(long, value_name = "FILE")]
    pub to: PathBuf,
    /// The opening [default: beside the receipt, or what the graph keeps]
    #[arg(long, value_name = "FILE")]
    pub open: Option<PathBuf>,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph disclose`
pub fn disclose(place: &Place, arguments: &DiscloseArguments) -> Result<(), Failure> {
    let mut session = query::begin(place, &QueryArguments::default())?;
    let session = &mut *session;
    let mut parameters = Vec::new();
    let (call, missing) = if let Some(receipt) = &arguments.receipt {
        ask_about(session, receipt, arguments.open.as_deref())?;
        let fields = arguments.fields.iter();
        let fields = fields.map(|field| Value::string(field.to_string()));
        parameters.push(("fields", Value::List(fields.collect())));
        match arguments.row {
            Some(number) => (
                format!("graph.proveRow($id, {number}, $opening) YIELD proof"),
                format!("the answer has no row {number}"),
            ),
            None => (
                "graph.receiptToken($id, $fields, $opening) YIELD token AS proof".to_owned(),
                "the server gives no token".to_owned(),
            ),
        }
    } else {
        let named = [&arguments.graph, &arguments.element, &arguments.property];
        let [graph, element, property] = named.map(|name| name.as_deref().unwrap_or_default());
        session.use_graph(graph)?;
        session.travel(arguments.moment.moment())?;
        parameters.extend([("element", element.into()), ("property", property.into())]);
        (
            "graph.proveProperty($element, $property) YIELD proof".to_owned(),
            format!("{element} has no property `{property}`"),
        )
    };
    let parameters = parameters.into_iter();
    let parameters = parameters.map(|(name, value)| (name.to_owned(), value));
    session.parameters_mut().extend(parameters);
    let found = rows(session, &format!("CALL {call} RETURN [proof]"))?;
    match found.first().and_then(|row| row.first()) {
        Some(Value::Bytes(proof)) => write_file(&arguments.to, proof),
        Some(Value::String(token)) => write_file(&arguments.to, token.as_bytes()),
        _ => Err(Failure::new(missing)),
    }
}
