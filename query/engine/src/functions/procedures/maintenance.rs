//! Procedures by which tools look after a database, and what a transaction carries.
//!
//! Counts are always those of the view, plans are made anew when they change, and names need not be made before they
//! are used: there is less to do here than elsewhere.

use std::sync::Arc;

use retrograph_errors::ErrorCode;
use retrograph_graph::value::{Map, Value};

use super::{in_use, procedure, with_arguments};
use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use crate::base::host::Host;
use crate::base::schema_items::{LOOKUPS, index_items};
use crate::base::types::Type;
use crate::functions::show::server::described_databases;
use crate::functions::show::transactions::attached;
use crate::functions::{CallContext, Needs, Procedure, list, text};

/// How many seconds a client may use a routing table.
const ROUTES_SECONDS: i64 = 300;

pub(crate) fn procedures(host: &Arc<Host>) -> Vec<Procedure> {
    let void = |name, description, parameters: &[(&str, Type)], required| {
        with_arguments(name, description, parameters, required, &[], |_, _, _| {
            Ok(())
        })
    };
    let [clearing, replanning] = [(); 2].map(|()| Arc::clone(host));
    let mut procedures = vec![
        procedure(
            "db.clearQueryCaches",
            "Forgets the cached plans and past answers of this graph on this member.",
            &[("value", Type::String)],
            move |context, sink| {
                (clearing.clear_caches)(context.read);
                sink(vec![text("Query caches successfully cleared.")])
            },
        ),
        with_arguments(
            "db.prepareForReplanning",
            "Does the same as `db.clearQueryCaches`, because the counts that plans are made by are always the present ones.",
            &[("timeOutSeconds", Type::Integer)],
            0,
            &[],
            move |context, _, _| {
                (replanning.clear_caches)(context.read);
                Ok(())
            },
        ),
        void(
            "db.resampleOutdatedIndexes",
            "Does nothing: the counts of indexes are always the present ones.",
            &[],
            0,
        ),
        with_arguments(
            "db.resampleIndex",
            "Does nothing, but fails if there is no such index.",
            &[("indexName", Type::String)],
            1,
            &[],
            |context, arguments, _| index_exists(context, arguments.first()),
        ),
        void(
            "db.createLabel",
            "Does nothing: a label is there once something has it.",
            &[("newLabel", Type::String)],
            1,
        ),
        void(
            "db.createRelationshipType",
            "Does nothing: a relationship type is there once something has it.",
            &[("newRelationshipType", Type::String)],
            1,
        ),
        void(
            "db.createProperty",
            "Does nothing: a property key is there once something has it.",
            &[("newProperty", Type::String)],
            1,
        ),
        with_arguments(
            "db.stats.retrieve",
            "The counts that plans are made by (`GRAPH COUNTS`), or the names in use (`TOKENS`).",
            &[("section", Type::String), ("config", Type::Map)],
            1,
            &[("section", Type::String), ("data", Type::Map)],
            |context, arguments, sink| {
                let section = match arguments.first() {
                    Some(Value::String(section)) => section.to_uppercase(),
                    _ => String::new(),
                };
                let data = match section.as_str() {
                    "GRAPH COUNTS" => counts(context)?,
                    "TOKENS" => tokens(context)?,
                    _ => {
                        let message = format!(
                            "there are the sections 'GRAPH COUNTS' and 'TOKENS', not '{section}'"
                        );
                        return Err(RuntimeError::argument(message).into());
                    }
                };
                sink(vec![text(section), data])
            },
        ),
        with_arguments(
            "dbms.queryJmx",
            "Returns no rows, because Retrograph has no JMX beans. It exists for compatibility with Neo4j clients.",
            &[("query", Type::String)],
            1,
            &[
                ("name", Type::String),
                ("description", Type::String),
                ("attributes", Type::Map),
            ],
            |_, _, _| Ok(()),
        ),
    ];
    procedures.push(with_arguments(
        "dbms.listCapabilities",
        "Returns no rows. It exists for compatibility with Neo4j clients.",
        &[],
        0,
        &[
            ("name", Type::String),
            ("description", Type::String),
            ("value", Type::Any),
        ],
        |_, _, _| Ok(()),
    ));
    procedures.extend(of_transactions(host));
    procedures.extend(
        [
            "dbms.routing.getRoutingTable",
            "dbms.cluster.routing.getRoutingTable",
        ]
        .map(|name| routes(name, host).needing(Needs::LOGIN)),
    );
    procedures
}

/// What is attached to transactions, and the connections they came over.
fn of_transactions(host: &Arc<Host>) -> [Procedure; 3] {
    let (reader, writer, lister) = (Arc::clone(host), Arc::clone(host), Arc::clone(host));
    [
        procedure(
            "tx.getMetaData",
            "What is attached to the transaction.",
            &[("metadata", Type::Map)],
            move |context, sink| {
                let (caller, began) = (context.caller, context.transaction_time_us);
                let metadata = reader.activity.metadata(caller, began, |_| {});
                sink(vec![attached(metadata.as_deref())])
            },
        ),
        with_arguments(
            "tx.setMetaData",
            "Attaches a map to the transaction, in place of what was.",
            &[("data", Type::Map)],
            1,
            &[],
            move |context, arguments, _| {
                let data = match arguments.first() {
                    Some(Value::Map(data)) => Some(Arc::clone(data)),
                    _ => None,
                };
                let (caller, began) = (context.caller, context.transaction_time_us);
                writer
                    .activity
                    .metadata(caller, began, |attached| *attached = data);
                Ok(())
            },
        ),
        procedure(
            "dbms.listConnections",
            "The connections over which a transaction runs.",
            &[
                ("connectionId", Type::String),
                ("connectTime", Type::String),
                ("connector", Type::String),
                ("username", Type::String),
                ("userAgent", Type::String),
                ("serverAddress", Type::String),
                ("clientAddress", Type::String),
            ],
            move |context, sink| {
                let mut seen: Vec<Arc<str>> = Vec::new();
                for running in lister.activity.running() {
                    let (caller, origin) = (context.caller, &running.caller.origin);
                    let Some(connection) = &origin.connection else {
                        continue;
                    };
                    if seen.contains(connection)
                        || (caller.is_confined && caller.user != running.caller.user)
                    {
                        continue;
                    }
                    seen.push(Arc::clone(connection));
                    let optional =
                        |text: &Option<Arc<str>>| text.clone().map_or(Value::Null, Value::String);
                    sink(vec![
                        Value::String(Arc::clone(connection)),
                        Value::Null,
                        optional(&origin.protocol),
                        text(&running.caller.user),
                        Value::Null,
                        Value::Null,
                        optional(&origin.client_address),
                    ])?;
                }
                Ok(())
            },
        ),
    ]
}

fn routes(name: &str, host: &Arc<Host>) -> Procedure {
    let host = Arc::clone(host);
    with_arguments(
        name,
        "Where clients read and write a database.",
        &[("context", Type::Map), ("database", Type::String)],
        1,
        &[("ttl", Type::Integer), ("servers", Type::list())],
        move |context, arguments, sink| {
            let wanted = match arguments.get(1) {
                Some(Value::String(name)) => Arc::clone(name),
                _ => context.caller.origin.database().into(),
            };
            let databases = described_databases(&host, context)?;
            let Some(database) = databases.iter().find(|known| known.name == wanted) else {
                let message = format!("there is no database `{wanted}`");
                return Err(RuntimeError::new(
                    RuntimeKind::ProcedureError,
                    "GraphNotFound",
                    message,
                )
                .with_code(ErrorCode::GraphNotFound)
                .into());
            };
            let addresses = list(
                database
                    .address
                    .iter()
                    .map(|address| Value::String(Arc::clone(address))),
            );
            let servers = ["WRITE", "READ", "ROUTE"].map(|role| {
                let server = [("addresses", addresses.clone()), ("role", text(role))];
                map(server)
            });
            sink(vec![Value::Int(ROUTES_SECONDS), list(servers)])
        },
    )
}

fn map<const N: usize>(entries: [(&str, Value); N]) -> Value {
    let entries = entries
        .into_iter()
        .map(|(name, value)| (name.into(), value));
    Value::Map(Arc::new(entries.collect::<Map>()))
}

fn index_exists(context: &CallContext<'_>, name: Option<&Value>) -> Result<(), QueryError> {
    let Some(Value::String(name)) = name else {
        return Err(RuntimeError::type_error("an index is named by a string").into());
    };
    let is_known = LOOKUPS.contains(&&**name)
        || index_items(context.read)
            .iter()
            .any(|item| item.name == *name);
    if is_known {
        return Ok(());
    }
    let message = format!("there is no index `{name}`");
    let error = RuntimeError::new(RuntimeKind::ProcedureError, "IndexNotFound", message);
    Err(error.with_code(ErrorCode::IndexNotFound).into())
}

fn whole(count: u64) -> Value {
    Value::Int(i64::try_from(count).unwrap_or(i64::MAX))
}

fn counts(context: &CallContext<'_>) -> Result<Value, QueryError> {
    let read = context.read;
    let mut nodes = vec![map([("count", whole(read.count_nodes(None)?))])];
    for (id, name) in in_use::labels(read)? {
        let count = whole(read.count_nodes(Some(id))?);
        nodes.push(map([("label", Value::String(name)), ("count", count)]));
    }
    let mut relationships = vec![map([("count", whole(read.count_relationships(None)?))])];
    for (id, name) in in_use::types(read)? {
        let count = whole(read.count_relationships(Some(id))?);
        relationships.push(map([
            ("relationshipType", Value::String(name)),
            ("count", count),
        ]));
    }
    let indexes = index_items(read).into_iter().map(|item| {
        let kind = if item.is_relationship {
            "relationshipTypes"
        } else {
            "labels"
        };
        map([
            ("name", Value::String(item.name.clone())),
            (kind, list(item.names.iter().map(text))),
            ("properties", list(item.properties.iter().map(text))),
            ("indexType", text(item.kind.word())),
        ])
    });
    let indexes = list(indexes.collect::<Vec<_>>());
    Ok(map([
        ("nodes", list(nodes)),
        ("relationships", list(relationships)),
        ("indexes", indexes),
    ]))
}

fn tokens(context: &CallContext<'_>) -> Result<Value, QueryError> {
    let read = context.read;
    let labels = in_use::labels(read)?.into_iter();
    let types = in_use::types(read)?.into_iter();
    let keys = read.key_names()?.into_iter();
    Ok(map([
        ("labels", list(labels.map(|(_, name)| Value::String(name)))),
        (
            "relationshipTypes",
            list(types.map(|(_, name)| Value::String(name))),
        ),
        (
            "propertyKeys",
            list(keys.map(|(_, name)| Value::String(name))),
        ),
    ]))
}
