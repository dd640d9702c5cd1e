//! `retrograph disclose`: the proof of a part, which shows nothing else.

use retrograph_graph::value::Value;

use super::query;
use super::receipt::{ask_about, rows};
use crate::args::{DiscloseArguments, QueryArguments};
use crate::evidence::write_file;
use crate::failure::Failure;
use crate::remote::Place;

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
