//! Showing a part and no more, by procedure: a row of an answer, fields of an opening, a property that a commit wrote.

use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure};
use retrograph_engine::output::element_of;
use retrograph_engine::types::Type;
use retrograph_engine::{Effect, Needs, QueryError, Refusal, Right, RuntimeError};
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, ProvenEffect};
use retrograph_receipt::{Claim, EffectProof, Opening, PropertyProof, sd_jwt};

use super::keys::NAME;
use super::procedures::refuse_restricted_auditor;
use super::procedures::{Found, find, listing, sees_all};
use super::releases::Release;
use super::replay::Replayer;
use crate::database::Database;
use crate::procedures::text;

pub(super) fn procedures(database: &Arc<Database>) -> [Procedure; 3] {
    [
        prove_row(database),
        token(database),
        prove_property(database),
    ]
}

/// The opening of a receipt, for who asked and for those who may audit.
fn opening<'f>(
    found: &'f Found,
    context: &CallContext<'_>,
    procedure: &str,
) -> Result<&'f Opening, QueryError> {
    let opening = found.opening.for_replay();
    let opening = opening.map_err(crate::failed)?;
    if !sees_all(context) && opening.principal != context.caller.actor {
        refuse_restricted_auditor(context)?;
        let reason = format!("`{procedure}` needs the action `audit` for answers to others");
        return Err(Refusal::Forbidden(reason).into());
    }
    Ok(opening)
}

fn prove_row(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("graph.proveRow", Needs::READ),
        "The proof that a row was in the answer of a receipt, which shows this row alone. Rows are counted from 1, in the \
         order in which the query gives them. No row if there are fewer. For who asked, and those who may audit.",
        &[
            ("id", Type::String),
            ("number", Type::Integer),
            ("opening", Type::Bytes),
        ],
        2,
        &[("proof", Type::Bytes)],
        Box::new(|database, context, arguments, sink| {
            let found = find(database, context, arguments, arguments.get(2))?;
            let opening = opening(&found, context, "graph.proveRow")?;
            let Some(Value::Int(number)) = arguments.get(1) else {
                return Err(RuntimeError::type_error("the number of a row is an integer").into());
            };
            let number = u64::try_from(*number).unwrap_or(0);
            let (graph, replayer) = (&found.graph, &Replayer::of(context)?);
            let proof =
                database.prove_row_until(graph, &found.statement, opening, number, replayer);
            (context.check)(0)?;
            let proof = proof.map_err(crate::failed)?;
            proof.map_or(Ok(()), |proof| {
                sink(vec![Value::Bytes(proof.encode().into())])
            })
        }),
    )
}

fn token(database: &Arc<Database>) -> Procedure {
    const PROCEDURE: &str = "graph.receiptToken";
    listing(
        database,
        (PROCEDURE, Needs::new(Right::Read, Effect::Record)),
        "An SD-JWT (RFC 9901) that names a receipt and shows some `fields` of its opening: query, parameters, principal, \
         purpose, rows. Its holder can leave out more. For who asked, and those who may audit.",
        &[
            ("id", Type::String),
            ("fields", Type::List(Box::new(Type::String))),
            ("opening", Type::Bytes),
        ],
        2,
        &[("token", Type::String)],
        Box::new(|database, context, arguments, sink| {
            let Some(Value::List(names)) = arguments.get(1) else {
                return Err(RuntimeError::type_error("the fields are a list of names").into());
            };
            let shown = (0..names.len()).map(|at| text(names, at).parse());
            let shown: Vec<Claim> = shown
                .collect::<Result<_, _>>()
                .map_err(RuntimeError::argument)?;
            let found = find(database, context, arguments, arguments.get(2))?;
            let opening = opening(&found, context, PROCEDURE)?;
            let mut release = Release::to(context);
            release.add(found.statement.id, opening);
            release.state(database, context, (PROCEDURE, &arguments[..2]))?;
            let of = (&found.statement, opening);
            let token = database.sign(|key| sd_jwt(of, &shown, NAME, key, rand::random));
            sink(vec![Value::string(
                token.map_err(|error| error.of_query(None))?,
            )])
        }),
    )
}

fn prove_property(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("graph.proveProperty", Needs::READ),
        "The proof that the last commit that changed an `element`, named by its id, left it with a `property`. It shows the \
         header of that commit and nothing else that it wrote. No row if the element has no such property. For those who may \
         audit.",
        &[("element", Type::String), ("property", Type::String)],
        2,
        &[("proof", Type::Bytes)],
        Box::new(|database, context, arguments, sink| {
            super::procedures::may_audit(context, "graph.proveProperty")?;
            let (read, id) = (context.read, text(arguments, 0));
            let Some(element) = element_of(&id) else {
                let message = format!("{id:?} is no id of an element, such as n:7 or r:12");
                return Err(RuntimeError::argument(message).into());
            };
            let key = read.catalog().key(&text(arguments, 1));
            let Some((key, (version, _))) = key.zip(read.interval(element)?) else {
                return Ok(());
            };
            let graph = read.graph_for("a proof of a property")?;
            if graph.has_personal_properties() && graph.subject(element)?.sealed.contains(&key) {
                let message = "a personal property has no such proof, which would outlive its erasure; prove the row of a query instead";
                return Err(RuntimeError::argument(message).into());
            }
            let Some(proven) = graph.prove_property(version, element, key)? else {
                return Ok(());
            };
            let head = database.latest_head(graph);
            let Some(head) = head.map_err(|error| error.of_query(None))? else {
                return Ok(());
            };
            let included = |effect| in_ledger(graph, effect, head.head().size());
            let proof = PropertyProof {
                head: head.to_string(),
                write: included(proven.write)?,
                key: proven.key.0.into(),
                salt: proven.salt,
                value: proven.value,
                name: proven.name.map(included).transpose()?,
            };
            sink(vec![Value::Bytes(proof.encode().into())])
        }),
    )
}

/// An effect with the proof that the ledger of a size holds its commit.
fn in_ledger(graph: &Graph, proven: ProvenEffect, size: u64) -> Result<EffectProof, RuntimeError> {
    let path = graph.ledger().inclusion_proof(proven.leaf, size);
    Ok(EffectProof {
        leaf: proven.leaf,
        header: proven.header,
        ledger_path: path
            .map_err(|error| RuntimeError::argument(retrograph_errors::chain(&error)))?,
        index: proven.index,
        effect: proven.effect,
        path: proven.path,
    })
}
