//! `apoc.load.json` and `apoc.import.json`, which read the files that `LOAD CSV` may read.

use std::collections::HashMap;
use std::time::Instant;

use retrograph_graph::value::{Map, Value};

use super::running::{Entry, May, Runner, Task};
use super::{json, map_at, str_at, whole};
use crate::base::csv::{JsonFile, failed, no_folder};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::types::Type;
use crate::functions::procedures::{Sink, with_arguments};
use crate::functions::{CallContext, Procedure, Rows};

/// How many elements one statement creates.
const BATCH: usize = 2_000;

pub(crate) fn reads_files(procedure: &str) -> bool {
    ["apoc.load.json", "apoc.load.jsonArray", IMPORT.name]
        .iter()
        .any(|name| name.eq_ignore_ascii_case(procedure))
}

/// Opens a file. A name without a scheme is one of the import folder.
pub(crate) fn open(context: &CallContext<'_>, url: &str) -> Result<JsonFile, QueryError> {
    let url = if url.contains(':') {
        url.to_owned()
    } else {
        format!("file:///{}", url.trim_start_matches('/'))
    };
    let opened = context
        .files
        .ok_or_else(no_folder)?
        .open_json(&url, &|| (context.check)(0).is_err());
    (context.check)(0)?;
    opened.map_err(failed)
}

pub(super) fn procedures() -> Vec<Procedure> {
    let parameters = [
        ("urlOrKeyOrBinary", Type::String),
        ("path", Type::String),
        ("config", Type::Map),
    ];
    vec![
        with_arguments(
            "apoc.load.json",
            "The objects of a JSON file, or those at a `path` such as `$.items`, one in each row.",
            &parameters,
            1,
            &[("value", Type::Map)],
            |context, arguments, _| load(context, arguments, true),
        ),
        with_arguments(
            "apoc.load.jsonArray",
            "The items of the list in a JSON file, one in each row.",
            &parameters,
            1,
            &[("value", Type::Any)],
            |context, arguments, _| load(context, arguments, false),
        ),
    ]
}

fn load(
    context: &mut CallContext<'_>,
    arguments: &[Value],
    gives_maps: bool,
) -> Result<(), QueryError> {
    let path = str_at(arguments, 1)?
        .filter(|path| !["", "$", "$[*]"].contains(&path.trim()))
        .cloned();
    let may_fail = map_at(arguments, 2)?.and_then(|config| config.get("failOnError"))
        != Some(&Value::Bool(false));
    let mut file = match open(context, str_at(arguments, 0)?.map_or("", |url| url)) {
        Err(QueryError::Runtime(_)) if !may_fail => return Ok(()),
        opened => opened?,
    };
    let mut found = Vec::new().into_iter();
    let next = move |context: &CallContext<'_>| loop {
        match found.next() {
            Some(value @ Value::Map(_)) => return Ok(Some(vec![value])),
            Some(value) => {
                return Ok(Some(vec![if gives_maps {
                    Value::map([("result", value)])
                } else {
                    value
                }]));
            }
            None => (context.check)(0)?,
        }
        let Some(value) = file.next().transpose().map_err(failed)? else {
            return Ok(None);
        };
        found = match &path {
            None => vec![value],
            Some(path) => match json::at_path(&plain(&value), path)?
                .as_ref()
                .map(json::from_json)
                .transpose()?
            {
                Some(Value::List(items)) => items.to_vec(),
                other => Vec::from_iter(other),
            },
        }
        .into_iter();
    };
    context.later = Some(Rows {
        bytes: 0,
        next: Box::new(next),
    });
    Ok(())
}

/// A value that was read from JSON, as JSON again.
fn plain(value: &Value) -> serde_json::Value {
    match value {
        Value::Bool(truth) => (*truth).into(),
        Value::Int(number) => (*number).into(),
        Value::Float(number) => (*number).into(),
        Value::String(text) => (&**text).into(),
        Value::List(items) => items.iter().map(plain).collect(),
        Value::Map(map) => map
            .iter()
            .map(|(key, value)| (&**key, plain(value)))
            .collect(),
        _ => serde_json::Value::Null,
    }
}

pub(super) static IMPORT: Entry = Entry {
    name: "apoc.import.json",
    description: "Creates the nodes and relationships of a file that `apoc.export.json` has written, in the caller's transaction.",
    parameters: &[("urlOrBinaryFile", Type::String), ("config", Type::Map)],
    required: 1,
    results: &[
        ("file", Type::String),
        ("source", Type::String),
        ("format", Type::String),
        ("nodes", Type::Integer),
        ("relationships", Type::Integer),
        ("properties", Type::Integer),
        ("time", Type::Integer),
        ("rows", Type::Integer),
        ("batchSize", Type::Integer),
        ("batches", Type::Integer),
        ("done", Type::Boolean),
        ("data", Type::Any),
    ],
    may: May::Write,
    body: import,
};

fn member<'v>(value: &'v Value, name: &str) -> &'v Value {
    match value {
        Value::Map(map) => map.get(name).unwrap_or(&Value::Null),
        _ => &Value::Null,
    }
}

#[derive(Default)]
struct Import {
    /// By the text of their id in the file.
    created: HashMap<String, Value>,
    nodes: Vec<Value>,
    relationships: Vec<Value>,
    batches: usize,
}

impl Import {
    fn create_nodes(&mut self, runner: &mut dyn Runner) -> Result<(), QueryError> {
        let text = "UNWIND $rows AS row CREATE (n:$(row[1])) SET n = row[2] RETURN row[0], n";
        self.batches += write(runner, text, &mut self.nodes, &mut |row| {
            _ = self.created.insert(row[0].to_string(), row[1].clone())
        })?;
        Ok(())
    }

    fn create_relationships(&mut self, runner: &mut dyn Runner) -> Result<(), QueryError> {
        let text = "UNWIND $rows AS row WITH row[0] AS a, row[1] AS b, row CREATE (a)-[r:$(row[2])]->(b) SET r = row[3]";
        self.batches += write(runner, text, &mut self.relationships, &mut |_| {})?;
        Ok(())
    }
}

/// Runs a statement for some rows, and returns how many statements that were.
fn write(
    runner: &mut dyn Runner,
    text: &str,
    rows: &mut Vec<Value>,
    each: &mut dyn FnMut(&[Value]),
) -> Result<usize, QueryError> {
    if rows.is_empty() {
        return Ok(0);
    }
    let given = Map::from([("rows".into(), Value::List(rows.drain(..).collect()))]);
    runner.run(
        &Task {
            text,
            given: &given,
            may: May::Write,
        },
        &mut |_, row| {
            each(&row);
            Ok(())
        },
    )?;
    Ok(1)
}

fn import(arguments: &[Value], runner: &mut dyn Runner, sink: Sink<'_>) -> Result<(), QueryError> {
    let (url, config, began) = (
        str_at(arguments, 0)?.map_or("", |url| url),
        map_at(arguments, 1)?.cloned().unwrap_or_default(),
        Instant::now(),
    );
    if let Some(key) = config.keys().find(|key| {
        !["importIdName", "cleanup", "unwindBatchSize", "txBatchSize"].contains(&&***key)
    }) {
        return Err(RuntimeError::argument(format!(
            "apoc.import.json() has no setting `{key}` here; convert properties with SET afterwards"
        ))
        .into());
    }
    let id_name = match (config.get("cleanup"), config.get("importIdName")) {
        (Some(Value::Bool(true)), _) => None,
        (_, Some(Value::String(name))) => Some(name.clone()),
        _ => Some("neo4jImportId".into()),
    };
    let (mut import, [mut nodes, mut relationships, mut properties]) = (Import::default(), [0; 3]);
    for (number, element) in (1_u64..).zip(runner.open_json(url)?) {
        let (element, wrong) = (element.map_err(failed)?, |what: &str| {
            failed(format!("{url}: element {number} {what}"))
        });
        let mut fields = if let Value::Map(fields) = member(&element, "properties") {
            Map::clone(fields)
        } else {
            Map::new()
        };
        let id = member(&element, "id");
        match member(&element, "type") {
            Value::String(kind) if **kind == *"node" => {
                fields.extend(
                    id_name
                        .clone()
                        .filter(|_| !id.is_null())
                        .map(|name| (name, id.clone())),
                );
                let labels = Some(member(&element, "labels").clone())
                    .filter(|labels| !labels.is_null())
                    .unwrap_or_else(|| Value::list([]));
                (nodes, properties) = (nodes + 1, properties + fields.len());
                import
                    .nodes
                    .push(Value::list([id.clone(), labels, Value::map(fields)]));
            }
            Value::String(kind) if **kind == *"relationship" => {
                import.create_nodes(runner)?;
                let end = |name| {
                    import
                        .created
                        .get(&member(member(&element, name), "id").to_string())
                        .cloned()
                        .ok_or_else(|| wrong("has an end that no node before it has as its id"))
                };
                (relationships, properties) = (relationships + 1, properties + fields.len());
                import.relationships.push(Value::list([
                    end("start")?,
                    end("end")?,
                    member(&element, "label").clone(),
                    Value::map(fields),
                ]));
            }
            _ => {
                return Err(wrong(
                    "is neither a node nor a relationship; `apoc.load.json` reads other records",
                ));
            }
        }
        if import.nodes.len() + import.relationships.len() >= BATCH {
            import.create_nodes(runner)?;
            import.create_relationships(runner)?;
        }
    }
    import.create_nodes(runner)?;
    import.create_relationships(runner)?;
    let counts = [
        nodes,
        relationships,
        properties,
        began.elapsed().as_millis() as usize,
        nodes + relationships,
        BATCH,
        import.batches,
    ]
    .map(whole);
    sink(
        [url.into(), "file".into(), "json".into()]
            .into_iter()
            .chain(counts)
            .chain([Value::Bool(true), Value::Null])
            .collect(),
    )
}
