//! The steps of a job, each proven to be in the ledger of the graph: what a manifest is made of.

use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure};
use retrograph_engine::types::Type;
use retrograph_engine::{QueryError, RuntimeError};
use retrograph_errors::chain;
use retrograph_graph::value::Value;

use super::exports;
use super::procedures::{int, listing, may_audit, sees_all};
use crate::database::Database;
use crate::procedures::text;

const NAME: &str = "graph.manifest";

/// A step: its version, the number of its leaf, and the data of that.
type Step = (u64, u64, Vec<u8>);

pub(super) fn manifest(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        NAME,
        "The steps of a `job` in their order, of the `kind` 'import' unless it is 'export': the number of the leaf in the \
         ledger, what the leaf hashes, the proof, and the signed tree head that it leads to. For those who may audit, and of \
         an export for who made it.",
        &[("job", Type::String), ("kind", Type::String)],
        1,
        &[
            ("version", Type::Integer),
            ("leaf", Type::Integer),
            ("entry", Type::Bytes),
            ("proof", Type::List(Box::new(Type::Bytes))),
            ("head", Type::String),
        ],
        Box::new(|database, context, arguments, sink| {
            let job = text(arguments, 0);
            let steps = match &*text(arguments, 1) {
                "" | "import" => of_import(context, &job)?,
                "export" => of_export(context, &job)?,
                other => {
                    let message =
                        format!("{other:?} is no kind of job; there are 'import' and 'export'");
                    return Err(RuntimeError::argument(message).into());
                }
            };
            if steps.is_empty() {
                return Ok(());
            }
            let graph = Arc::clone(context.read.graph());
            let head = database.latest_head(&graph);
            let Some(head) = head.map_err(|error| error.of_query(None))? else {
                return Ok(());
            };
            let (size, shown) = (head.head().size(), Value::string(head.to_string()));
            let mut ledger = graph.ledger();
            for (version, leaf, entry) in steps {
                (context.check)(0)?;
                let proof = ledger.inclusion_proof(leaf, size);
                let proof = proof.map_err(|error| RuntimeError::argument(chain(&error)))?;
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
        }),
    )
}

fn of_import(context: &CallContext<'_>, job: &str) -> Result<Vec<Step>, QueryError> {
    may_audit(context, NAME)?;
    let graph = context.read.graph();
    let mut found = Vec::new();
    for (version, step) in graph.job_steps()? {
        if *step.id == *job {
            let commit = graph.commit_leaf(version)?;
            found.extend(commit.map(|(leaf, entry)| (version.0, leaf, entry)));
        }
    }
    Ok(found)
}

fn of_export(context: &CallContext<'_>, job: &str) -> Result<Vec<Step>, QueryError> {
    let mut steps = exports::steps(context.read.graph(), job, 1)?;
    steps.retain(|(_, _, step)| sees_all(context) || *step.actor == *context.caller.actor);
    let steps = steps.into_iter();
    Ok(steps
        .map(|(leaf, data, step)| (step.version, leaf, data))
        .collect())
}
