//! The registry of procedures.

mod alternatives;
mod await_indexes;
mod fulltext;
mod in_use;
pub(crate) mod listing;
mod maintenance;
mod meta;
mod nearest;

use std::sync::Arc;

use hashbrown::HashMap;
use retrograph_graph::value::Value;

pub(crate) use self::alternatives::nearest_alternative;
use self::listing::Listed;
use super::temporal::instant_utc;
use super::{CallContext, Needs, Procedure, algorithms, apoc, list, merging, past, text, vector};
use crate::base::error::QueryError;
use crate::base::host::Host;
use crate::base::schema_items::{constraint_items, index_items, lookup_items};
use crate::base::types::Type;
use crate::functions::show::server::{described_databases, hex};

/// The procedures that a query may call, by name without regard to case.
#[derive(Clone)]
pub struct Procedures {
    by_name: HashMap<String, Arc<Procedure>>,
    host: Arc<Host>,
    /// The same for the procedure that lists them, which copies of the registry share.
    listed: Listed,
}

impl std::fmt::Debug for Procedures {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.all()).finish()
    }
}

/// How the names of procedures begin that stand for functions.
const FUNCTION: &str = "function ";

/// What a body hands each of its rows to.
pub(super) type Sink<'a> = &'a mut dyn FnMut(Vec<Value>) -> Result<(), QueryError>;

impl Default for Procedures {
    /// The built-in procedures of an engine in no program.
    fn default() -> Self {
        Self::new(Arc::default())
    }
}

impl Procedures {
    /// The built-in procedures.
    pub(crate) fn new(host: Arc<Host>) -> Self {
        let listed = Listed::default();
        let built_in = catalog_procedures()
            .into_iter()
            .chain(server_procedures(&host))
            .chain(listing::procedures(&listed))
            .chain(apoc::procedures(&listed))
            .chain(await_indexes::procedures())
            .chain(maintenance::procedures(&host))
            .chain(writing(merging::procedures()))
            .chain(meta::procedures())
            .chain(algorithms::procedures())
            .chain(fulltext::procedures())
            .chain(nearest::procedures())
            .chain(past::procedures(&host))
            .chain(writing(vector::procedures()));
        let mut procedures = Self {
            by_name: HashMap::new(),
            host: Arc::clone(&host),
            listed,
        };
        for procedure in built_in {
            procedures.register(procedure);
        }
        procedures
    }

    /// What listings know beside the graph.
    pub(crate) const fn host(&self) -> &Arc<Host> {
        &self.host
    }

    /// The procedure of this name, in any case.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Arc<Procedure>> {
        self.by_name.get(&name.to_ascii_lowercase())
    }

    /// The procedure that gives the value of a function which is not built in.
    pub(crate) fn function(&self, name: &str) -> Option<&Arc<Procedure>> {
        self.get(&format!("{FUNCTION}{name}"))
    }

    /// Adds a procedure, in place of one of the same name. One named `function NAME` is not listed; the first column of its first
    /// row is the value of the function `NAME`.
    pub fn register(&mut self, procedure: Procedure) {
        let name = procedure.name.to_ascii_lowercase();
        if !name.starts_with(FUNCTION) {
            self.listed.add(&name, &procedure);
        }
        self.by_name.insert(name, Arc::new(procedure));
    }

    /// All procedures by name.
    #[must_use]
    pub fn all(&self) -> Vec<&Arc<Procedure>> {
        let mut all: Vec<&Arc<Procedure>> = self
            .by_name
            .values()
            .filter(|it| !it.name.starts_with(FUNCTION))
            .collect();
        all.sort_by(|left, right| left.name.cmp(&right.name));
        all
    }
}

impl Procedure {
    /// `WRITE` if read mode refuses it, else `DBMS` if it is about the server and `READ` if it is about the graph.
    #[must_use]
    pub fn mode(&self) -> &'static str {
        if !self.needs.is_read() {
            "WRITE"
        } else if self.name.starts_with("dbms.") {
            "DBMS"
        } else {
            "READ"
        }
    }

    /// The same procedure with another declaration.
    pub(super) fn needing(self, needs: Needs) -> Self {
        Self { needs, ..self }
    }

    /// The same procedure, whose rows follow from its arguments and the state.
    pub(super) fn of_state(self) -> Self {
        let needs = self.needs.of_state();
        self.needing(needs)
    }

    /// The signature as documentation shows it: `db.labels() :: (label :: STRING)`.
    #[must_use]
    pub fn signature(&self) -> String {
        let typed = |columns: &[(String, Type)]| {
            let columns: Vec<String> = columns
                .iter()
                .map(|(name, kind)| format!("{name} :: {kind}"))
                .collect();
            columns.join(", ")
        };
        let mut parameters = typed(&self.parameters[..self.required]);
        for (name, kind) in &self.parameters[self.required..] {
            let comma = if parameters.is_empty() { "" } else { ", " };
            parameters.push_str(&format!("[{comma}{name} :: {kind}]"));
        }
        format!("{}({parameters}) :: ({})", self.name, typed(&self.results))
    }
}

/// Declares that some procedures write the graph.
fn writing(procedures: Vec<Procedure>) -> impl Iterator<Item = Procedure> {
    procedures.into_iter().map(|it| it.needing(Needs::WRITE))
}

/// A procedure without parameters.
pub(super) fn procedure(
    name: &str,
    description: &str,
    results: &[(&str, Type)],
    body: impl Fn(&mut CallContext<'_>, Sink<'_>) -> Result<(), QueryError> + Send + Sync + 'static,
) -> Procedure {
    with_arguments(
        name,
        description,
        &[],
        0,
        results,
        move |context, _, sink| body(context, sink),
    )
}

/// A procedure that reads the graph, with parameters of which the first `required` must be given. Its body has only a view.
pub(super) fn with_arguments(
    name: &str,
    description: &str,
    parameters: &[(&str, Type)],
    required: usize,
    results: &[(&str, Type)],
    body: impl Fn(&mut CallContext<'_>, &[Value], Sink<'_>) -> Result<(), QueryError>
    + Send
    + Sync
    + 'static,
) -> Procedure {
    let columns = |columns: &[(&str, Type)]| {
        columns
            .iter()
            .map(|(name, kind)| ((*name).to_owned(), kind.clone()))
            .collect()
    };
    Procedure {
        name: name.to_owned(),
        description: description.to_owned(),
        parameters: columns(parameters),
        required,
        results: columns(results),
        needs: Needs::READ,
        body: Arc::new(body),
    }
}

/// The names of a view.
fn catalog_procedures() -> Vec<Procedure> {
    vec![
        procedure(
            "db.labels",
            "The labels in use: nodes of the view have them, or an index or a constraint is about them.",
            &[("label", Type::String)],
            |context, sink| {
                let labels = in_use::labels(context.read)?.into_iter();
                names(labels.map(|(_, name)| name).collect(), sink)
            },
        ).of_state(),
        procedure(
            "db.relationshipTypes",
            "The relationship types in use: relationships of the view have them, or an index or a constraint is about \
             them.",
            &[("relationshipType", Type::String)],
            |context, sink| {
                let types = in_use::types(context.read)?.into_iter();
                names(types.map(|(_, name)| name).collect(), sink)
            },
        ).of_state(),
        procedure(
            "db.propertyKeys",
            "The property keys that something has or once had.",
            &[("propertyKey", Type::String)],
            |context, sink| {
                context.read.note_names();
                let keys = context.read.key_names()?;
                names(keys.into_iter().map(|(_, name)| name).collect(), sink)
            },
        ).of_state(),
        procedure(
            "db.indexes",
            "The indexes of the view, those behind constraints included.",
            &[
                ("id", Type::Integer),
                ("name", Type::String),
                ("state", Type::String),
                ("populationPercent", Type::Float),
                ("uniqueness", Type::String),
                ("type", Type::String),
                ("entityType", Type::String),
                ("labelsOrTypes", Type::List(Box::new(Type::String))),
                ("properties", Type::List(Box::new(Type::String))),
                ("provider", Type::String),
                ("coversFrom", Type::Integer),
            ],
            |context, sink| {
                let items = lookup_items().into_iter();
                for item in items.chain(index_items(context.read)) {
                    sink(vec![
                        Value::Int(item.id),
                        Value::String(item.name.clone()),
                        text(item.progress.state),
                        Value::Float(item.progress.percent),
                        text(match item.constraint {
                            Some(_) => "UNIQUE",
                            None => "NONUNIQUE",
                        }),
                        text(item.kind.word()),
                        text(item.entity()),
                        list(item.names.iter().map(text)),
                        list(item.properties.iter().map(text)),
                        text(item.provider()),
                        item.covers_from.map_or(Value::Null, Value::Int),
                    ])?;
                }
                Ok(())
            },
        ),
        procedure(
            "db.constraints",
            "The constraints of the view.",
            &[
                ("name", Type::String),
                ("description", Type::String),
                ("details", Type::String),
            ],
            |context, sink| {
                for item in constraint_items(context.read) {
                    let details = text(item.kind());
                    sink(vec![
                        Value::String(item.name.clone()),
                        text(item.statement()),
                        details,
                    ])?;
                }
                Ok(())
            },
        ),
    ]
}

/// The version of Neo4j whose clients find here what they look for.
const COMPATIBLE_VERSION: &str = "5.26.0";

/// `dbms.components` of a program that stands in for another of this name and version, by which clients decide what
/// they may ask. They read the first row; the second says what the program is.
#[must_use]
pub fn components(name: &'static str, version: &'static str) -> Procedure {
    procedure(
        "dbms.components",
        "The name, versions and edition of the server: a row for the Neo4j version that it reports to clients, if any, and a row for Retrograph.",
        &[
            ("name", Type::String),
            ("versions", Type::List(Box::new(Type::String))),
            ("edition", Type::String),
        ],
        move |_, sink| {
            let own = ("Retrograph", env!("CARGO_PKG_VERSION"));
            let rows = [(name, version), own];
            let count = if name == own.0 { 1 } else { 2 };
            rows.into_iter()
                .take(count)
                .try_for_each(|(name, version)| {
                    sink(vec![text(name), list([text(version)]), text("community")])
                })
        },
    )
    .needing(Needs::LOGIN)
}

/// What the program says about itself.
fn server_procedures(host: &Arc<Host>) -> Vec<Procedure> {
    let mut procedures = vec![
        components("Neo4j Kernel", COMPATIBLE_VERSION),
        procedure(
            "db.ping",
            "Answers true: the database can be reached.",
            &[("success", Type::Boolean)],
            |_, sink| sink(vec![Value::Bool(true)]),
        )
        .needing(Needs::LOGIN),
        procedure(
            "db.info",
            "The identity of the graph and when it was made.",
            &[
                ("id", Type::String),
                ("name", Type::String),
                ("creationDate", Type::String),
            ],
            |context, sink| {
                let identity = context.read.identity();
                let (id, created) = match identity {
                    Some(identity) => (text(hex(&identity.graph)), moment(identity.created.0)),
                    None => (Value::Null, Value::Null),
                };
                sink(vec![id, text(context.caller.origin.database()), created])
            },
        )
        .needing(Needs::LOGIN),
        procedure(
            "dbms.showCurrentUser",
            "Who runs this statement.",
            &[
                ("username", Type::String),
                ("roles", Type::List(Box::new(Type::String))),
                ("flags", Type::List(Box::new(Type::String))),
            ],
            |context, sink| sink(vec![text(&context.caller.user), list([]), list([])]),
        )
        .needing(Needs::LOGIN),
        procedure(
            "dbms.licenseAgreementDetails",
            "Always returns the status `yes` and zero trial days, for compatibility with Neo4j clients.",
            &[
                ("status", Type::String),
                ("daysLeftOnTrial", Type::Integer),
                ("totalTrialDays", Type::Integer),
            ],
            |_, sink| sink(vec![text("yes"), Value::Int(0), Value::Int(0)]),
        ),
        procedure(
            "dbms.clientConfig",
            "All settings, as `dbms.listConfig()` returns them.",
            &[
                ("name", Type::String),
                ("description", Type::String),
                ("value", Type::String),
                ("dynamic", Type::Boolean),
                ("defaultValue", Type::String),
                ("startupValue", Type::String),
                ("explicitlySet", Type::Boolean),
                ("validValues", Type::String),
            ],
            {
                let host = Arc::clone(host);
                move |_, sink| settings(&host, sink)
            },
        ),
        with_arguments(
            "dbms.listConfig",
            "The settings whose names contain a text.",
            &[("searchString", Type::String)],
            0,
            &[
                ("name", Type::String),
                ("description", Type::String),
                ("value", Type::String),
                ("dynamic", Type::Boolean),
                ("defaultValue", Type::String),
                ("startupValue", Type::String),
                ("explicitlySet", Type::Boolean),
                ("validValues", Type::String),
            ],
            {
                let host = Arc::clone(host);
                move |_, arguments, sink| {
                    let part = match arguments.first() {
                        Some(Value::String(part)) => part.to_lowercase(),
                        _ => String::new(),
                    };
                    settings(&host, &mut |row: Vec<Value>| match &row[0] {
                        Value::String(name) if !name.to_lowercase().contains(&part) => Ok(()),
                        _ => sink(row),
                    })
                }
            },
        ),
    ];
    let databases = Arc::clone(host);
    procedures.push(procedure(
        "dbms.info",
        "The database that holds what the program knows about itself.",
        &[
            ("id", Type::String),
            ("name", Type::String),
            ("creationDate", Type::String),
        ],
        move |context, sink| {
            let databases = described_databases(&databases, context)?;
            let system = databases
                .iter()
                .find(|database| database.is_system)
                .or(databases.first());
            let Some(database) = system else {
                return Ok(());
            };
            let created = database
                .created
                .map_or(Value::Null, |created| moment(created.0));
            let name = Value::String(database.name.clone());
            sink(vec![name.clone(), name, created])
        },
    ));
    procedures
}

fn settings(host: &Host, sink: Sink<'_>) -> Result<(), QueryError> {
    host.all_settings().into_iter().try_for_each(|setting| {
        let is_set = setting.value != setting.default;
        sink(vec![
            Value::String(setting.name),
            text(setting.description),
            text(&setting.value),
            Value::Bool(false),
            text(setting.default),
            text(setting.value),
            Value::Bool(is_set),
            Value::Null,
        ])
    })
}

/// An instant as text.
fn moment(us: i64) -> Value {
    match instant_utc(us) {
        Value::DateTime(instant) => text(instant.to_string()),
        other => other,
    }
}

/// A row for each name, in order.
fn names(mut names: Vec<Arc<str>>, sink: Sink<'_>) -> Result<(), QueryError> {
    names.sort();
    names
        .into_iter()
        .try_for_each(|name| sink(vec![Value::String(name)]))
}

#[cfg(test)]
mod tests {
    use retrograph_graph::{CommitInfo, Graph, Isolation, Sequence};

    use super::super::testing::with_context;
    use super::*;

    #[test]
    fn names_are_found_in_any_case() {
        let mut procedures = Procedures::default();
        assert_eq!(
            procedures
                .get("DB.RelationshipTypes")
                .map(|found| found.signature()),
            Some("db.relationshipTypes() :: (relationshipType :: STRING)".to_owned())
        );
        assert!(procedures.get("test.my.proc").is_none());
        procedures.register(procedure("test.my.proc", "", &[], |_, _| Ok(())));
        assert!(procedures.get("TEST.my.proc").is_some());
        assert_eq!(
            procedures.all().len(),
            Procedures::default().all().len() + 1
        );
    }

    #[test]
    fn the_catalog_is_listed_in_order() {
        let graph = Graph::in_memory().expect("a graph in memory");
        let transaction = graph.begin(Isolation::Serializable);
        let labels = ["Z", "A"].map(|name| transaction.label_id(name).expect("a label"));
        let key = transaction.key_id("num").expect("a key");
        transaction
            .create_node(Sequence(0), &labels, vec![(key, Value::Int(1))])
            .expect("a node");
        transaction
            .commit(CommitInfo::default())
            .expect("committed");
        let read = graph.read_latest();
        let run = |name: &str| {
            let procedures = Procedures::default();
            let procedure = procedures.get(name).expect("built in");
            let mut rows = Vec::new();
            with_context(&read, |context| {
                (procedure.body)(context, &[], &mut |row| {
                    assert_eq!(row.len(), procedure.results.len());
                    rows.push(row);
                    Ok(())
                })
            })
            .expect("no error");
            rows
        };
        assert_eq!(run("db.labels"), [[text("A")], [text("Z")]]);
        assert_eq!(run("db.propertyKeys"), [[text("num")]]);
        assert!(run("db.relationshipTypes").is_empty());
        assert_eq!(run("dbms.components")[0][0], text("Neo4j Kernel"));
        assert_eq!(run("dbms.components")[1][0], text("Retrograph"));
    }
}
