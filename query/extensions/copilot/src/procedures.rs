//! The procedures `copilot.*`.

use std::sync::Arc;
use std::time::Instant;

use retrograph_engine::plan::Access;
use retrograph_engine::types::Type;
use retrograph_engine::{
    Effect, Needs, Parameters, QueryError, Repeats, RequiredPrivileges, Right,
};
use retrograph_extension::{Registry, Signature, UnderPolicy};
use retrograph_graph::Among;
use retrograph_graph::value::Value;
use retrograph_identity::{Arguments, Rows};
use retrograph_server::Record;

use crate::asker::Asker;
use crate::check::Status;
use crate::definition::Definition;
use crate::words::ANALYZER;
use crate::{Copilot, ask, catalog, check, citation, refused};

type Body = fn(&Copilot, &Asker<'_, '_>, &Arguments<'_>) -> Result<Rows, QueryError>;

pub(crate) fn register(copilot: &Arc<Copilot>, registry: &Registry<'_>) {
    let add = |name,
               needs,
               description,
               parameters: &[(&str, Type)],
               results: &[(&str, Type)],
               body: Body| {
        let signature = Signature::new(needs, name, description)
            .takes_all(parameters, parameters.len())
            .gives_all(results);
        let copilot = Arc::clone(copilot);
        registry.procedure(signature, UnderPolicy::Checked, move |call| {
            body(
                &copilot,
                &Asker::new(call.database, call.context)?,
                &call.arguments,
            )
        });
    };
    let (text, list) = (
        |name| (name, Type::String),
        |name, of| (name, Type::List(Box::new(of))),
    );
    let (changes, definition) = (
        Needs::new(Right::Read, Effect::Administration),
        [text("name"), list("wordings", Type::String), text("query")],
    );
    add(
        "copilot.define",
        changes,
        "Declares a question of this graph, in place of one with the same name. A placeholder such as {Movie} in its `wordings` \
         is the node $Movie in its `query`. It needs the action `schema`, and creates a full-text index for each label.",
        &definition,
        &[],
        define,
    );
    add(
        "copilot.drop",
        changes,
        "Deletes a question. Its indexes and its citations stay.",
        &[text("name")],
        &[],
        |_, asker, arguments| {
            check_schema_right(asker)?;
            catalog::remove(asker, &arguments.text(0)?).map(|()| Rows::new())
        },
    );
    add(
        "copilot.list",
        Needs::READ,
        "The questions that are declared for this graph, without those that name something which a policy hides from the caller.",
        &[],
        &definition,
        |_, asker, _| {
            Ok(catalog::list(asker)?
                .iter()
                .filter(|it| is_shown(asker, it))
                .map(|it| {
                    ["name", "wordings", "query"]
                        .map(|key| it.value(key))
                        .into()
                })
                .collect())
        },
    );
    add(
        "copilot.ask",
        Needs::new(Right::Read, Effect::Record),
        "Answers a question with rows, citations and the query that it ran. If it cannot, it gives the `reason`, and what is \
         `known` about the things named.",
        &[text("question")],
        &[
            ("answerable", Type::Boolean),
            text("cause"),
            text("reason"),
            text("definition"),
            text("query"),
            ("parameters", Type::Map),
            list("columns", Type::String),
            list("rows", Type::Any),
            list("citations", Type::Map),
            ("version", Type::Integer),
            text("receipt"),
            list("known", Type::Map),
        ],
        ask,
    );
    add(
        "copilot.check",
        Needs::READ_PAST,
        "Tells whether a citation, or its id, `held` at its version and whether it still `holds`. The `status` is `holds`, \
         `changed`, `unverified` or `broken`.",
        &[("citation", Type::Any)],
        &[
            text("status"),
            ("held", Type::Boolean),
            ("holds", Type::Boolean),
            text("reason"),
            list("missing", Type::String),
        ],
        check,
    );
}

fn check_schema_right(asker: &Asker<'_, '_>) -> Result<(), QueryError> {
    let authorizer = asker.context.caller.authorizer.as_ref();
    Ok(authorizer.map_or(Ok(()), |it| {
        it.authorize(&RequiredPrivileges::only(Access::Schema))
    })?)
}

fn define(
    _: &Copilot,
    asker: &Asker<'_, '_>,
    arguments: &Arguments<'_>,
) -> Result<Rows, QueryError> {
    check_schema_right(asker)?;
    let record = Record::of([
        ("name", Value::string(arguments.text(0)?)),
        ("wordings", arguments.value(1).clone()),
        ("query", Value::string(arguments.text(2)?)),
    ]);
    let wordings = record.texts("wordings");
    if !matches!(arguments.value(1), Value::List(all) if all.len() == wordings.len()) {
        return Err(arguments.wrong(1, "a list of strings"));
    }
    let definition =
        Definition::new(record.text("name"), &wordings, &record.text("query")).map_err(refused)?;
    let run = |text: &str| {
        asker
            .run(text, &Parameters::new(), &asker.options())
            .map(|(_, summary)| summary)
    };
    let explained =
        run(&format!("EXPLAIN {}", definition.query.text)).map_err(|error| match error {
            QueryError::Compile(wrong) => {
                refused(format!("the query cannot be compiled: {}", wrong.message))
            }
            other => other,
        })?;
    if explained.repeats == Repeats::Never {
        return Err(refused(
            "the answers of this query cannot be replayed: it writes, calls a procedure or uses random values",
        ));
    }
    for namespace in definition.namespaces() {
        let (index, label, property) = (namespace.index(), &namespace.label, &namespace.property);
        if asker.context.read.at_latest().text_index(&index).is_none() {
            run(&format!(
                "CREATE FULLTEXT INDEX `{index}` FOR (n:`{label}`) ON EACH [n.`{property}`] \
                 OPTIONS {{indexConfig: {{`fulltext.analyzer`: '{ANALYZER}'}}}}"
            ))?;
        }
    }
    catalog::put(asker, &record).map(|()| Rows::new())
}

fn optional(text: Option<impl AsRef<str>>) -> Value {
    text.map_or(Value::Null, |text| text.as_ref().into())
}

fn ask(
    copilot: &Copilot,
    asker: &Asker<'_, '_>,
    arguments: &Arguments<'_>,
) -> Result<Rows, QueryError> {
    let (began, question) = (
        Instant::now(),
        arguments.optional_text(0)?.unwrap_or_default(),
    );
    let reply = ask::ask(asker, &*copilot.catalog.matcher(asker)?, &question)?;
    copilot
        .statistics
        .lock()
        .count_question(reply.cause, began.elapsed());
    Ok(vec![vec![
        Value::Bool(reply.cause.is_none()),
        optional(reply.cause.map(ask::Cause::name)),
        optional(reply.reason),
        reply.definition,
        reply.query,
        reply.parameters,
        Value::List(reply.columns.into()),
        Value::List(reply.rows.into()),
        Value::List(reply.citations.into()),
        reply
            .version
            .map_or(Value::Null, |version| Value::Int(version.0.cast_signed())),
        reply.receipt,
        Value::List(reply.known.into()),
    ]])
}

fn check(
    copilot: &Copilot,
    asker: &Asker<'_, '_>,
    arguments: &Arguments<'_>,
) -> Result<Rows, QueryError> {
    let finding = check::check(asker, arguments.value(0))?;
    copilot.statistics.lock().count_check(finding.status);
    let [held, holds] = match finding.status {
        Status::Holds => [Some(true), Some(true)],
        Status::Changed => [Some(true), Some(false)],
        Status::Unverified => [None, (!finding.missing.is_empty()).then_some(false)],
        Status::Broken => [Some(false), Some(false)],
    }
    .map(|known| known.map_or(Value::Null, Value::Bool));
    Ok(vec![vec![
        finding.status.name().into(),
        held,
        holds,
        optional(finding.reason),
        citation::ids(&finding.missing),
    ]])
}

/// Whether the caller sees all that a definition names. Each word of its texts is taken for a name, which errs towards hiding.
fn is_shown(asker: &Asker<'_, '_>, definition: &Record) -> bool {
    let read = asker.context.read;
    if !read.is_restricted() {
        return true;
    }
    let (catalog, mut texts) = (
        asker.graph.read_latest().catalog(),
        definition.texts("wordings"),
    );
    texts.push(definition.text("query"));
    let words = texts.iter().flat_map(|text| {
        text.split(|it: char| !it.is_alphanumeric() && it != '_')
            .chain(text.split('`'))
    });
    let names = Vec::from_iter(words.chain(["name"]));
    let keys = Vec::from_iter(names.iter().filter_map(|it| catalog.key(it)));
    let types = Vec::from_iter(names.iter().filter_map(|it| catalog.relationship_type(it)));
    let mut labels = Vec::from_iter(names.iter().filter_map(|it| catalog.label(it)).map(Some));
    if labels.is_empty() {
        labels.push(None);
    }
    labels
        .into_iter()
        .all(|label| read.shows_all(Among::Nodes(label), &keys))
        && (types.is_empty() || read.shows_all(Among::Relationships(&types), &keys))
}
