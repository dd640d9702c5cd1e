//! The steps of a job, each proven to be in the ledger of the graph: what a manifest is made of.

use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure};
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError, RuntimeError};
use retrograph_graph::Graph;
use retrograph_graph::value::Value;

use super::builds::job_named;
use super::kinds;
use super::procedures::{kind, sees};
use super::step::steps;
use crate::database::Database;
use crate::procedures::text;
use crate::receipts::procedures::{int, ledger_of, listing, may_audit, sees_all};

const NAME: &str = "graph.manifest";

/// A step: its version, the number of its leaf, and the data of that.
type Step = (u64, u64, Vec<u8>);

fn columns() -> [(&'static str, Type); 5] {
    [
        ("version", Type::Integer),
        ("leaf", Type::Integer),
        ("entry", Type::Bytes),
        ("proof", Type::List(Box::new(Type::Bytes))),
        ("head", Type::String),
    ]
}

const PARAMETERS: [(&str, Type); 3] = [
    ("job", Type::String),
    ("kind", Type::String),
    ("from", Type::Integer),
];

/// The number of the first step that a call asks for.
fn first_step(arguments: &[Value]) -> u32 {
    match arguments.get(2) {
        Some(Value::Int(first)) => u32::try_from(*first.max(&0)).unwrap_or(u32::MAX),
        _ => 0,
    }
}

/// `graph.manifest`.
pub(super) fn of_graph(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        (NAME, Needs::READ),
        "The steps of a `job` in their order, or those `from` one on: the number of the leaf in the ledger, what the leaf \
         hashes, the proof, and the signed tree head that it leads to. The `kind` tells jobs of one name apart: 'import', \
         'export', 'query', 'adapter', 'verification' or 'index'. For those who may audit, and but for imports for whose job it is.",
        &PARAMETERS,
        1,
        &columns(),
        Box::new(|database, context, arguments, sink| {
            let (graph, job) = (ledger_of(database, context)?, text(arguments, 0));
            let first = first_step(arguments);
            let steps = match &*text(arguments, 1) {
                "" => of_any(database, context, &graph, &job, first)?,
                kinds::IMPORT => of_import(context, &job, first)?,
                _ => of_kind(
                    database,
                    context,
                    &graph,
                    (kind(arguments, 1)?, &job),
                    first,
                )?,
            };
            prove(database, context, &graph, steps, sink)
        }),
    )
}

/// `job.manifest`.
pub(super) fn of_server(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("job.manifest", Needs::LOGIN),
        "The rows of `graph.manifest` for a `job` of the server, such as one of the `kind` 'backup'. The proofs lead to a tree \
         head of `system`. For whoever began the job, and administrators.",
        &PARAMETERS,
        2,
        &columns(),
        Box::new(|database, context, arguments, sink| {
            let (system, kind) = (database.system_graph(), text(arguments, 1));
            if kinds::is_of_graph(&kind) {
                let message = format!("`{NAME}` gives the manifest of a job of the kind '{kind}'");
                return Err(RuntimeError::argument(message).into());
            }
            let job = (&*kind, &*text(arguments, 0));
            let steps = of_kind(database, context, system, job, first_step(arguments))?;
            prove(database, context, system, steps, sink)
        }),
    )
}

/// Gives a row for each step, with its proof under the latest tree head.
fn prove(
    database: &Database,
    context: &CallContext<'_>,
    graph: &Arc<Graph>,
    steps: Vec<Step>,
    sink: &mut dyn FnMut(Vec<Value>) -> Result<(), QueryError>,
) -> Result<(), QueryError> {
    if steps.is_empty() {
        return Ok(());
    }
    let head = database.latest_head(graph);
    let Some(head) = head.map_err(|error| error.of_query(None))? else {
        return Ok(());
    };
    let (size, shown) = (head.head().size(), Value::string(head.to_string()));
    let mut ledger = graph.ledger();
    for (version, leaf, entry) in steps {
        (context.check)(0)?;
        let proof = ledger.inclusion_proof(leaf, size);
        let proof = proof.map_err(crate::failed)?;
        let proof = proof
            .iter()
            .map(|hash| Value::Bytes(hash.as_bytes()[..].into()));
        sink(vec![
            int(version),
            int(leaf),
            Value::Bytes(entry.into()),
            Value::List(proof.collect()),
            shown.clone(),
        ])?;
    }
    Ok(())
}

/// The steps of the first kind of job that has one of a name.
fn of_any(
    database: &Database,
    context: &CallContext<'_>,
    graph: &Arc<Graph>,
    job: &str,
    first: u32,
) -> Result<Vec<Step>, QueryError> {
    let mut found = match sees_all(context) {
        true => of_import(context, job, first)?,
        false => Vec::new(),
    };
    for kind in kinds::STATED_IN_GRAPH {
        if found.is_empty() {
            found = of_kind(database, context, graph, (kind, job), first)?;
        }
    }
    if found.is_empty() {
        may_audit(context, NAME)?;
    }
    Ok(found)
}

fn of_import(context: &CallContext<'_>, job: &str, first: u32) -> Result<Vec<Step>, QueryError> {
    may_audit(context, NAME)?;
    let graph = context.read.graph_for("a manifest")?;
    let mut found = Vec::new();
    for (version, step) in graph.job_steps()? {
        if *step.id == *job && step.sequence >= first.into() {
            let commit = graph.commit_leaf(version)?;
            found.extend(commit.map(|(leaf, entry)| (version.0, leaf, entry)));
        }
    }
    Ok(found)
}

fn of_kind(
    database: &Database,
    context: &CallContext<'_>,
    graph: &Arc<Graph>,
    (kind, job): (&str, &str),
    first: u32,
) -> Result<Vec<Step>, QueryError> {
    let job = match kind {
        kinds::INDEX => job_named(graph, job),
        _ => job.to_owned(),
    };
    let mut steps = steps(graph, (kind, &job), first)?;
    // The first steps of a restore are older than its graph, whose policies cover them too.
    let group = steps.iter().rev().find_map(|(_, _, step)| step.group);
    for (_, _, step) in &mut steps {
        step.group = step.group.or(group);
    }
    let steps = steps
        .into_iter()
        .filter(|(_, _, step)| sees(database, context, step));
    Ok(steps
        .map(|(leaf, data, step)| (step.version, leaf, data))
        .collect())
}
