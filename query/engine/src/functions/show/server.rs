//! SHOW DATABASES, ALIASES, SETTINGS and CURRENT USER: what the program around the engine knows.

use std::sync::Arc;

use retrograph_graph::GraphRead;
use retrograph_graph::value::Value;

use super::{Listing, Row, listing_of, named, optional, strings};
use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use crate::base::host::Host;
use crate::base::host_info::{DatabaseDescription, ServedDatabase, ServerDescription, Setting};
use crate::base::needs::Needs;
use crate::base::types::Type;
use crate::functions::temporal::instant_utc;
use crate::functions::{CallContext, list, text};

/// The databases there are; the caller's own if the program names none.
pub(crate) fn described_databases(
    host: &Host,
    context: &CallContext<'_>,
) -> Result<Vec<DatabaseDescription>, QueryError> {
    let found = host.info.read().databases();
    let mut databases = found.map_err(|error| {
        RuntimeError::new(
            RuntimeKind::ProcedureError,
            "ProcedureCallFailed",
            format!("the databases cannot be listed: {error}"),
        )
    })?;
    let is_known = !databases.is_empty();
    if let Some(authorizer) = &context.caller.authorizer {
        databases.retain(|database| authorizer.may_see(&database.name));
    }
    if context.caller.is_tool {
        databases.retain(|database| database.is_named(context.caller.origin.database()));
    }
    if !is_known {
        databases.push(DatabaseDescription {
            name: context.caller.origin.database().into(),
            aliases: Vec::new(),
            is_system: false,
            is_default: true,
            address: None,
            is_writer: true,
            created: None,
        });
    }
    Ok(databases)
}

/// The servers of the cluster; none if the program belongs to none.
fn described_servers(host: &Host) -> Result<Vec<ServerDescription>, QueryError> {
    let servers = host.servers.read().clone();
    let listed = servers.map_or_else(|| Ok(Vec::new()), |servers| servers());
    let listed = listed.map_err(|error| {
        RuntimeError::new(
            RuntimeKind::ProcedureError,
            "ProcedureCallFailed",
            format!("the servers cannot be listed: {error}"),
        )
    });
    Ok(listed?)
}

/// `SHOW DATABASES` of which `is_wanted`, given the name of the caller's own.
pub(super) fn databases(
    host: &Arc<Host>,
    is_wanted: impl Fn(&DatabaseDescription, &str) -> bool + Send + Sync + 'static,
) -> Listing {
    let columns = [
        ("name", Type::String),
        ("type", Type::String),
        ("aliases", strings()),
        ("access", Type::String),
        ("databaseID", Type::String),
        ("serverID", Type::String),
        ("address", Type::String),
        ("role", Type::String),
        ("writer", Type::Boolean),
        ("requestedStatus", Type::String),
        ("currentStatus", Type::String),
        ("statusMessage", Type::String),
        ("default", Type::Boolean),
        ("home", Type::Boolean),
        ("currentPrimariesCount", Type::Integer),
        ("currentSecondariesCount", Type::Integer),
        ("requestedPrimariesCount", Type::Integer),
        ("requestedSecondariesCount", Type::Integer),
        ("creationTime", Type::DateTime),
        ("lastStartTime", Type::DateTime),
        ("lastStopTime", Type::DateTime),
        ("store", Type::String),
        ("lastCommittedTxn", Type::Integer),
        ("replicationLag", Type::Integer),
        ("constituents", strings()),
        ("options", Type::Map),
    ];
    let host = Arc::clone(host);
    listing_of(
        "SHOW DATABASES",
        Needs::LOGIN,
        &columns,
        columns.len(),
        move |context, _| {
            let home = context.caller.origin.database().to_owned();
            let servers = described_servers(&host)?;
            let mut rows = Vec::new();
            for database in described_databases(&host, context)? {
                if !is_wanted(&database, &home) {
                    continue;
                }
                // As in Neo4j there is one for each server that has it.
                let copies = Copy::all(&servers, &database);
                let copies = copies.iter();
                rows.extend(copies.map(|copy| database_row(&database, copy, &home, context)));
                if servers.is_empty() {
                    let copy = Copy::only(&database, &home, context);
                    rows.push(database_row(&database, &copy, &home, context));
                }
            }
            Ok(rows)
        },
    )
    .hiding(&[
        "databaseID",
        "serverID",
        "currentPrimariesCount",
        "currentSecondariesCount",
        "requestedPrimariesCount",
        "requestedSecondariesCount",
        "creationTime",
        "lastStartTime",
        "lastStopTime",
        "store",
        "lastCommittedTxn",
        "replicationLag",
        "options",
    ])
}

/// `SHOW ALIASES FOR DATABASES`, or only the alias of a name.
pub(super) fn aliases(host: &Arc<Host>, wanted: Option<Arc<str>>) -> Listing {
    let columns = ["name", "composite", "database", "location", "url", "user"]
        .map(|name| (name, Type::String));
    let host = Arc::clone(host);
    listing_of(
        "SHOW ALIASES",
        Needs::LOGIN,
        &columns,
        columns.len(),
        move |context, _| {
            let mut found = Vec::new();
            for database in described_databases(&host, context)? {
                found.extend(
                    database
                        .aliases
                        .into_iter()
                        .map(|alias| (alias, Arc::clone(&database.name))),
                );
            }
            found.retain(|(alias, _)| {
                wanted
                    .as_ref()
                    .is_none_or(|wanted| alias.eq_ignore_ascii_case(wanted))
            });
            found.sort();
            let row = |(alias, database)| {
                vec![
                    Value::String(alias),
                    Value::Null,
                    Value::String(database),
                    text("local"),
                    Value::Null,
                    Value::Null,
                ]
            };
            Ok(found.into_iter().map(row).collect())
        },
    )
}

/// A database at a server.
struct Copy<'d> {
    server: Option<&'d Arc<str>>,
    address: Option<&'d Arc<str>>,
    is_writer: bool,
    status: &'static str,
    /// How many servers have it.
    count: usize,
    latest: Option<u64>,
    /// How many versions it lacks.
    lag: u64,
}

impl<'d> Copy<'d> {
    fn only(database: &'d DatabaseDescription, home: &str, context: &CallContext<'_>) -> Self {
        // Of the other graphs only their names are known here.
        let is_home = database.is_named(home);
        Self {
            server: None,
            address: database.address.as_ref(),
            is_writer: database.is_writer,
            status: "online",
            count: 1,
            latest: is_home.then(|| context.read.latest().0),
            lag: 0,
        }
    }

    /// Those of all servers that hold it.
    fn all(servers: &'d [ServerDescription], database: &DatabaseDescription) -> Vec<Self> {
        let holders = servers.iter();
        let holders: Vec<_> = holders
            .filter_map(|server| Some((server, server.databases.get(&database.name)?)))
            .collect();
        let versions = holders.iter().filter_map(|(_, served)| served.version);
        let newest = versions.max().unwrap_or_default();
        let copy = |(server, served): &(&'d ServerDescription, &ServedDatabase)| Self {
            server: Some(&server.id),
            address: server.address.as_ref(),
            is_writer: served.is_writer,
            status: match (server.is_up, served.version) {
                (false, _) => "unknown",
                (true, Some(_)) => "online",
                // It has heard of it and not opened it yet.
                (true, None) => "starting",
            },
            count: holders.len(),
            latest: served.version,
            lag: newest.saturating_sub(served.version.unwrap_or_default()),
        };
        holders.iter().map(copy).collect()
    }
}

fn database_row(
    database: &DatabaseDescription,
    copy: &Copy<'_>,
    home: &str,
    context: &CallContext<'_>,
) -> Row {
    let number = |number: u64| Value::Int(i64::try_from(number).unwrap_or(i64::MAX));
    let is_home = database.is_named(home);
    let read = is_home.then_some(context.read);
    let identity = read.and_then(GraphRead::identity);
    vec![
        Value::String(database.name.clone()),
        text(match database.is_system {
            true => "system",
            false => "standard",
        }),
        list(database.aliases.iter().map(|alias| text(&**alias))),
        text("read-write"),
        identity.map_or(Value::Null, |identity| text(hex(&identity.graph))),
        optional(copy.server),
        optional(copy.address),
        text("primary"),
        Value::Bool(copy.is_writer),
        text("online"),
        text(copy.status),
        text(""),
        Value::Bool(database.is_default),
        Value::Bool(is_home),
        number(copy.count as u64),
        Value::Int(0),
        Value::Null,
        Value::Null,
        database
            .created
            .map_or(Value::Null, |created| instant_utc(created.0)),
        Value::Null,
        Value::Null,
        Value::Null,
        copy.latest.map_or(Value::Null, number),
        number(copy.lag),
        list([]),
        Value::Map(Arc::default()),
    ]
}

/// `SHOW SERVERS`.
pub(super) fn servers(host: &Arc<Host>) -> Listing {
    let columns = [
        ("serverId", Type::String),
        ("name", Type::String),
        ("address", Type::String),
        ("httpAddress", Type::String),
        ("httpsAddress", Type::String),
        ("state", Type::String),
        ("health", Type::String),
        ("hosting", strings()),
        ("requestedHosting", strings()),
        ("tags", strings()),
        ("allowedDatabases", strings()),
        ("deniedDatabases", strings()),
        ("modeConstraint", Type::String),
        ("version", Type::String),
    ];
    let host = Arc::clone(host);
    let rows = move |context: &mut CallContext<'_>, _: &[Value]| {
        let mut servers = described_servers(&host)?;
        if servers.is_empty() {
            // The one that answers.
            let databases = described_databases(&host, context)?.into_iter();
            servers.push(ServerDescription {
                id: "1".into(),
                address: None,
                version: Some(env!("CARGO_PKG_VERSION").into()),
                is_up: true,
                is_drained: false,
                databases: databases
                    .map(|database| {
                        let served = ServedDatabase {
                            version: None,
                            is_writer: true,
                        };
                        (database.name, served)
                    })
                    .collect(),
            });
        }
        Ok(servers.iter().map(server_row).collect())
    };
    let hidden = &[
        "serverId",
        "httpAddress",
        "httpsAddress",
        "requestedHosting",
        "tags",
        "allowedDatabases",
        "deniedDatabases",
        "modeConstraint",
        "version",
    ];
    listing_of(
        "SHOW SERVERS",
        Needs::INSPECT,
        &columns,
        columns.len(),
        rows,
    )
    .hiding(hidden)
}

fn server_row(server: &ServerDescription) -> Row {
    let names = || list(server.databases.keys().map(|name| text(&**name)));
    vec![
        text(&*server.id),
        text(&*server.id),
        optional(server.address.as_ref()),
        Value::Null,
        Value::Null,
        text(match server.is_drained {
            true => "Cordoned",
            false => "Enabled",
        }),
        text(match server.is_up {
            true => "Available",
            false => "Unavailable",
        }),
        names(),
        names(),
        list([]),
        list([]),
        list([]),
        text("NONE"),
        optional(server.version.as_ref()),
    ]
}

/// Bytes as digits.
pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// `SHOW SETTINGS [name, …]`.
pub(super) fn settings(host: &Arc<Host>) -> Listing {
    let columns = [
        ("name", Type::String),
        ("value", Type::String),
        ("isDynamic", Type::Boolean),
        ("defaultValue", Type::String),
        ("description", Type::String),
        ("startupValue", Type::String),
        ("isExplicitlySet", Type::Boolean),
        ("validValues", Type::String),
        ("isDeprecated", Type::Boolean),
    ];
    let host = Arc::clone(host);
    listing_of(
        "SHOW SETTINGS",
        Needs::LOGIN,
        &columns,
        5,
        move |_, arguments| {
            let wanted = named(arguments, "a setting")?;
            Ok(host
                .all_settings()
                .into_iter()
                .filter(|setting| arguments.is_empty() || wanted.contains(&setting.name))
                .map(setting_row)
                .collect())
        },
    )
}

fn setting_row(setting: Setting) -> Row {
    let is_set = setting.value != setting.default;
    vec![
        Value::String(setting.name),
        text(&setting.value),
        Value::Bool(false),
        text(setting.default),
        text(setting.description),
        text(&setting.value),
        Value::Bool(is_set),
        Value::Null,
        Value::Bool(false),
    ]
}

fn user_columns() -> [(&'static str, Type); 5] {
    [
        ("user", Type::String),
        ("roles", strings()),
        ("passwordChangeRequired", Type::Boolean),
        ("suspended", Type::Boolean),
        ("home", Type::String),
    ]
}

/// `SHOW USERS` where nobody keeps any.
pub(super) fn no_users() -> Listing {
    listing_of("SHOW USERS", Needs::LOGIN, &user_columns(), 5, |_, _| {
        Ok(Vec::new())
    })
}

/// `SHOW CURRENT USER` where nobody keeps users.
pub(super) fn current_user() -> Listing {
    listing_of(
        "SHOW CURRENT USER",
        Needs::LOGIN,
        &user_columns(),
        5,
        |context, _| {
            Ok(vec![vec![
                text(&context.caller.user),
                Value::Null,
                Value::Bool(false),
                Value::Bool(false),
                Value::Null,
            ]])
        },
    )
}
