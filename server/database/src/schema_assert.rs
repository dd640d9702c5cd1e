//! `apoc.schema.assert`: makes the range indexes and uniqueness constraints of nodes what the caller lists.
//!
//! Each change is a schema command with the caller's rights, and so a commit of its own.

use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure};
use retrograph_engine::plan::Access;
use retrograph_engine::types::Type;
use retrograph_engine::{
    Collected, Needs, Output, Parameters, QueryError, RequiredPrivileges, Right, RunOptions,
    RuntimeError,
};
use retrograph_graph::CommitInfo;
use retrograph_graph::value::Value;

use crate::database::Database;

/// An index or a constraint.
#[derive(PartialEq)]
struct Item {
    label: Value,
    keys: Vec<Value>,
    is_unique: bool,
}

pub(crate) fn procedure(database: &Arc<Database>) -> Procedure {
    let (weak, owned) = (Arc::downgrade(database), |fields: &[(&str, Type)]| {
        fields
            .iter()
            .map(|(name, ty)| ((*name).to_owned(), ty.clone()))
            .collect()
    });
    Procedure {
        name: "apoc.schema.assert".to_owned(),
        description: "Creates the `indexes` and uniqueness `constraints` of nodes that are listed by label, and drops the others unless `dropExisting` is false.".to_owned(),
        parameters: owned(&[("indexes", Type::Map), ("constraints", Type::Map), ("dropExisting", Type::Boolean)]),
        required: 2,
        results: owned(&[("label", Type::Any), ("key", Type::String), ("keys", Type::list()), ("unique", Type::Boolean), ("action", Type::String)]),
        needs: Needs::administering_locally(Right::Read),
        body: Arc::new(move |context, arguments, sink| {
            let database = weak.upgrade().ok_or_else(|| RuntimeError::argument("the database is closed"))?;
            assert(&database, context, arguments)?.into_iter().try_for_each(|(item, action)| {
                let key = if let [only] = &item.keys[..] { only.clone() } else { Value::Null };
                sink(vec![item.label, key, Value::list(item.keys), Value::Bool(item.is_unique), action.into()])
            })
        }),
    }
}

fn quoted(name: &Value) -> Result<String, RuntimeError> {
    match name {
        Value::String(name) => Ok(format!("`{}`", name.replace('`', "``"))),
        _ => Err(malformed()),
    }
}

fn malformed() -> RuntimeError {
    RuntimeError::argument(
        "apoc.schema.assert() takes maps such as {Person: ['name', ['born', 'city']]}",
    )
}

fn wanted(labels: &Value, is_unique: bool) -> Result<Vec<Item>, RuntimeError> {
    let mut items = Vec::new();
    for (label, entries) in (if let Value::Map(labels) = labels {
        Some(labels.iter())
    } else {
        None
    })
    .into_iter()
    .flatten()
    {
        let Value::List(entries) = entries else {
            return Err(malformed());
        };
        for entry in entries.iter() {
            let keys = if let Value::List(keys) = entry {
                keys.to_vec()
            } else {
                vec![entry.clone()]
            };
            keys.iter().try_for_each(|key| quoted(key).map(drop))?;
            items.push(Item {
                label: Value::String(label.clone()),
                keys,
                is_unique,
            });
        }
    }
    Ok(items)
}

fn assert(
    database: &Database,
    context: &CallContext<'_>,
    arguments: &[Value],
) -> Result<Vec<(Item, &'static str)>, QueryError> {
    if let Some(authorizer) = &context.caller.authorizer {
        authorizer.authorize(&RequiredPrivileges::only(Access::Schema))?;
    }
    let mut missing = wanted(&arguments[0], false)?;
    missing.extend(wanted(&arguments[1], true)?);
    let (caller, ending) = (context.caller, (context.ending)());
    let graph = database
        .graph_behind(context.read)
        .filter(|_| !context.read.has_own_writes());
    let graph = graph.ok_or_else(|| RuntimeError::argument("apoc.schema.assert() changes the graph of the session, in a transaction that has not written"))?;
    let commit = CommitInfo {
        actor: caller.actor.clone(),
        on_behalf_of: caller.on_behalf_of.clone(),
        ..CommitInfo::default()
    };
    let options = RunOptions {
        authorizer: caller.authorizer.clone(),
        origin: caller.origin.clone(),
        commit,
        cancel: ending.cancel,
        timeout: ending.timeout,
        ..RunOptions::default()
    };
    let run = |text: &str| {
        let mut found = Collected::default();
        database
            .engine()
            .run(&graph, text, &Parameters::new(), &options, &mut found)
            .map(|_| found.rows)
    };
    let mut done = Vec::new();
    for (noun, show, is_unique) in [
        (
            "INDEX",
            "SHOW RANGE INDEXES YIELD name, entityType, labelsOrTypes, properties, owningConstraint WHERE entityType = 'NODE' AND owningConstraint IS NULL",
            false,
        ),
        (
            "CONSTRAINT",
            "SHOW NODE UNIQUENESS CONSTRAINTS YIELD name, labelsOrTypes, properties",
            true,
        ),
    ] {
        for row in run(&format!("{show} RETURN name, labelsOrTypes[0], properties"))? {
            let [Output::Value(name), Output::Value(label), keys] = &row[..] else {
                continue;
            };
            let keys = match keys {
                Output::List(keys) => keys
                    .iter()
                    .filter_map(|key| {
                        if let Output::Value(key) = key {
                            Some(key.clone())
                        } else {
                            None
                        }
                    })
                    .collect(),
                Output::Value(Value::List(keys)) => keys.to_vec(),
                _ => continue,
            };
            let item = Item {
                label: label.clone(),
                keys,
                is_unique,
            };
            if missing.extract_if(.., |wanted| *wanted == item).count() > 0 {
                done.push((item, "KEPT"));
            } else if arguments.get(2) != Some(&Value::Bool(false)) {
                run(&format!("DROP {noun} {}", quoted(name)?))?;
                done.push((item, "DROPPED"));
            }
        }
    }
    // A constraint has an index of its own, so constraints come first.
    missing.sort_by_key(|item| !item.is_unique);
    for item in missing {
        let keys = item
            .keys
            .iter()
            .map(|key| Ok(format!("n.{}", quoted(key)?)))
            .collect::<Result<Vec<_>, RuntimeError>>()?
            .join(", ");
        run(&match item.is_unique {
            true => format!(
                "CREATE CONSTRAINT IF NOT EXISTS FOR (n:{}) REQUIRE ({keys}) IS UNIQUE",
                quoted(&item.label)?
            ),
            false => format!(
                "CREATE INDEX IF NOT EXISTS FOR (n:{}) ON ({keys})",
                quoted(&item.label)?
            ),
        })?;
        done.push((item, "CREATED"));
    }
    Ok(done)
}
