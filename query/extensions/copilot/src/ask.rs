//! `copilot.ask`: from a question to rows with citations, or to the reason why there are none.

use std::sync::Arc;

use retrograph_engine::output::{NodeOutput, RelationshipOutput, element_id};
use retrograph_engine::{Output, Parameters, QueryError};
use retrograph_graph::ids::Version;
use retrograph_graph::value::{Map, Value};
use retrograph_receipt::ReceiptId;
use retrograph_server::{Scope, Wanted};

use crate::asker::{Asker, Bounded, ROWS_MAX};
use crate::citation::{Citation, Supported, compact};
use crate::definition::QUESTION_BYTES_MAX;
use crate::matcher::{Interpretation, Matcher};
use crate::names::{Mention, mentions};
use crate::wording::Namespace;
use crate::words::words;
use crate::{known, refused};

/// The most citations of an answer. A count over more paths has a receipt that covers them all.
const CITATIONS_MAX: usize = ROWS_MAX;

/// Why a question cannot be answered.
#[derive(Clone, Copy)]
pub(crate) enum Cause {
    /// It is empty or too long.
    Question,
    /// Nothing has the name.
    Name,
    /// It may mean several things.
    Ambiguous,
    /// No such kind of question is defined.
    Kind,
    /// The query finds nothing.
    Fact,
    /// The query finds too much.
    Size,
}

impl Cause {
    pub const ALL: [Self; 6] = [
        Self::Question,
        Self::Name,
        Self::Ambiguous,
        Self::Kind,
        Self::Fact,
        Self::Size,
    ];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Question => "question",
            Self::Name => "name",
            Self::Ambiguous => "ambiguous",
            Self::Kind => "kind",
            Self::Fact => "fact",
            Self::Size => "size",
        }
    }
}

/// What `copilot.ask` returns. It is an answer if there is no `cause`.
#[derive(Default)]
pub(crate) struct Reply {
    pub cause: Option<Cause>,
    pub reason: Option<String>,
    pub definition: Value,
    pub query: Value,
    pub parameters: Value,
    pub columns: Vec<Value>,
    pub rows: Vec<Value>,
    pub citations: Vec<Value>,
    pub version: Option<Version>,
    pub receipt: Value,
    pub known: Vec<Value>,
}

impl Reply {
    fn cannot(
        self,
        cause: Cause,
        reason: String,
        asker: &Asker<'_, '_>,
        named: &[&Mention<'_>],
    ) -> Result<Self, QueryError> {
        Ok(Self {
            cause: Some(cause),
            reason: Some(reason),
            version: self.version.or(Some(asker.context.read.version())),
            known: known::describe(asker, named)?,
            ..self
        })
    }
}

pub(crate) fn ask(
    asker: &Asker<'_, '_>,
    matcher: &Matcher,
    question: &str,
) -> Result<Reply, QueryError> {
    let cannot = |cause, reason: String, named: &[&Mention<'_>]| {
        Reply::default().cannot(cause, reason, asker, named)
    };
    if question.len() > QUESTION_BYTES_MAX {
        return cannot(
            Cause::Question,
            format!("the question is longer than {QUESTION_BYTES_MAX} bytes"),
            &[],
        );
    }
    let words = words(question);
    if words.is_empty() {
        return cannot(Cause::Question, "the question has no words".to_owned(), &[]);
    }
    if matcher.definitions.is_empty() {
        return cannot(
            Cause::Kind,
            "no question is defined for this graph; `copilot.define` declares one".to_owned(),
            &[],
        );
    }
    let mentions = mentions(asker.context, &matcher.namespaces(), question)?;
    let meanings = matcher.interpret(&words, &mentions);
    let named = Vec::from_iter(
        meanings
            .iter()
            .take(1)
            .flat_map(|meaning| &meaning.names)
            .map(|(_, mention)| *mention),
    );
    match (
        &meanings[..],
        named.iter().find(|mention| mention.nodes.len() > 1),
    ) {
        ([], _) => {
            let named = named_in(matcher, &words, &mentions);
            let (cause, reason) = not_understood(asker, matcher, &words, &named)?;
            cannot(cause, reason, &named)
        }
        ([meaning], None) if meaning.is_in_other_tense && !asker.context.read.is_dated() => {
            let name = &meaning.definition.name;
            cannot(
                Cause::Kind,
                format!(
                    "the question is about the past, and `{name}` is about the present; ask it AS OF a moment"
                ),
                &named,
            )
        }
        ([meaning], None) => answer(asker, meaning, &named),
        ([_], Some(shared)) => {
            let (count, label, name) = (
                shared.nodes.len(),
                &shared.namespace.label,
                words[shared.words.clone()].join(" "),
            );
            cannot(
                Cause::Ambiguous,
                format!("at least {count} nodes with the label {label} are named \"{name}\""),
                &named,
            )
        }
        (several, _) => {
            let meanings = Vec::from_iter(several.iter().map(about));
            cannot(
                Cause::Ambiguous,
                format!("the question may mean {}", meanings.join(", or ")),
                &named,
            )
        }
    }
}

/// An interpretation in words.
fn about(meaning: &Interpretation<'_>) -> String {
    let names = meaning.names.iter().flat_map(|(it, mention)| {
        Some(format!(
            "{} \"{}\"",
            it.namespace.label,
            mention.nodes.first()?.1
        ))
    });
    match Vec::from_iter(names).join(" and ") {
        names if names.is_empty() => format!("`{}`", meaning.definition.name),
        names => format!("`{}` for {names}", meaning.definition.name),
    }
}

/// The mentions that are probably meant as names: they are not words of definitions, nor parts of longer names.
fn named_in<'m>(
    matcher: &Matcher,
    words: &[String],
    mentions: &'m [Mention<'m>],
) -> Vec<&'m Mention<'m>> {
    let mut named: Vec<&Mention<'_>> = Vec::new();
    for mention in mentions {
        let (own, is_known) = (
            &mention.words,
            words[mention.words.clone()]
                .iter()
                .all(|word| matcher.knows(word)),
        );
        let overlaps = |other: &&Mention<'_>| {
            other.words != *own && other.words.start < own.end && own.start < other.words.end
        };
        if !is_known && !named.iter().any(overlaps) {
            named.push(mention);
        }
    }
    named
}

/// Why no wording fits.
fn not_understood(
    asker: &Asker<'_, '_>,
    matcher: &Matcher,
    words: &[String],
    named: &[&Mention<'_>],
) -> Result<(Cause, String), QueryError> {
    let others = words
        .iter()
        .enumerate()
        .filter(|(place, _)| !named.iter().any(|mention| mention.words.contains(place)));
    let unknown = Vec::from_iter(
        others
            .map(|(_, word)| word)
            .filter(|word| !matcher.knows(word))
            .map(|word| format!("\"{word}\"")),
    );
    let wordings = matcher
        .definitions
        .iter()
        .flat_map(|definition| &definition.wordings);
    if let Some((namespace, name)) = wordings
        .filter_map(|wording| wording.name_in(words))
        .min_by_key(|(_, name)| name.len())
        && named.is_empty()
    {
        let hint = hint(asker, namespace, name)?;
        return Ok((
            Cause::Name,
            format!(
                "no {} is named \"{}\"; {hint}",
                namespace.label,
                name.join(" ")
            ),
        ));
    }
    Ok(match (unknown.join(", "), named.is_empty()) {
        (unknown, _) if unknown.is_empty() => (
            Cause::Kind,
            "no question of this kind is defined; `copilot.list` shows the wordings".to_owned(),
        ),
        (unknown, true) => (
            Cause::Name,
            format!("the question has no known name, and no defined question has {unknown}"),
        ),
        (unknown, false) => (
            Cause::Kind,
            format!("no defined question has {unknown}; `copilot.list` shows the wordings"),
        ),
    })
}

/// What to try after a name was not found. Its absence must not read as the answer "there is no such party".
fn hint(
    asker: &Asker<'_, '_>,
    namespace: &Namespace,
    name: &[String],
) -> Result<String, QueryError> {
    let text = format!(
        "MATCH (n:`{}`) UNWIND n.`{}` AS name WITH name WHERE all(word IN $words WHERE toLower(toStringOrNull(name)) CONTAINS word) \
         RETURN DISTINCT toString(name) AS name ORDER BY name LIMIT 3",
        namespace.label, namespace.property
    );
    let parameters = Parameters::from([(
        "words".to_owned(),
        Value::List(name.iter().map(|word| word.as_str().into()).collect()),
    )]);
    let similar = |text: &str, options| {
        let rows = match asker.run(text, &parameters, &options) {
            Err(error) if error.code().is_about_access() => Vec::new(),
            found => found?.0.rows,
        };
        let names = rows.iter().flatten().filter_map(|cell| match cell {
            Output::Value(Value::String(name)) => Some(format!("\"{name}\"")),
            _ => None,
        });
        Ok::<_, QueryError>(names.reduce(|all, next| format!("{all} or {next}")))
    };
    if let Some(names) = similar(&text, asker.reading())? {
        return Ok(format!("did you mean {names}?"));
    }
    if !asker.context.read.is_dated()
        && let Some(names) = similar(&format!("FOR SYSTEM_TIME ALL {text}"), asker.options())?
    {
        return Ok(format!("{names} existed earlier, so ask AS OF a moment"));
    }
    Ok("that does not exclude another spelling".to_owned())
}

/// Runs the query of an interpretation whose names are unique.
fn answer(
    asker: &Asker<'_, '_>,
    meaning: &Interpretation<'_>,
    named: &[&Mention<'_>],
) -> Result<Reply, QueryError> {
    let names = meaning
        .names
        .iter()
        .flat_map(|(it, mention)| Some((it.parameter.clone(), mention.nodes.first()?.0)));
    let parameters =
        Parameters::from_iter(names.map(|(name, node)| (name, Value::string(element_id(node)))));
    let (text, mut found) = (&meaning.definition.query.text, Bounded::default());
    // Only the leader writes the ledger. Another member sends it what the receipt is to state.
    let wanted = if asker.graph.is_leading() {
        Wanted::Receipt
    } else {
        Wanted::Promise
    };
    let (summary, receipt) = asker.database.run_for(
        wanted,
        Scope::Alone(&asker.graph),
        text,
        &parameters,
        &asker.reading(),
        &mut found,
    )?;
    let stated = receipt
        .and_then(|receipt| receipt.id.parse::<ReceiptId>().ok())
        .zip(summary.version);
    let (receipt, version) = stated.ok_or_else(|| refused("the answer has no receipt"))?;
    asker.await_receipt(receipt)?;
    let (rows, width) = (found.0.rows, found.0.columns.len().saturating_sub(1));
    let reply = Reply {
        definition: Value::String(Arc::clone(&meaning.definition.name)),
        query: text.as_str().into(),
        parameters: Value::map(parameters),
        columns: found.0.columns[..width]
            .iter()
            .cloned()
            .map(Value::String)
            .collect(),
        version: Some(version),
        receipt: Value::string(receipt.to_string()),
        ..Reply::default()
    };
    if rows.len() > ROWS_MAX {
        return reply.cannot(
            Cause::Size,
            format!("{} has more than {ROWS_MAX} rows", about(meaning)),
            asker,
            named,
        );
    }
    if rows.iter().flat_map(|row| &row[..width]).all(is_nothing) {
        return reply.cannot(
            Cause::Fact,
            format!("the graph has no answer to {}", about(meaning)),
            asker,
            named,
        );
    }
    let supported = Vec::from_iter(rows.iter().map(|row| Supported::of(row)));
    let cited = compact(&supported);
    let citation = |(path, rows): &(&Vec<_>, Vec<usize>)| {
        let rows = Value::List(rows.iter().map(|row| Value::Int(*row as i64)).collect());
        Value::map(
            Citation {
                receipt,
                version,
                path: (*path).clone(),
            }
            .fields()
            .into_iter()
            .chain([("rows", rows)]),
        )
    };
    Ok(Reply {
        reason: (cited.len() > CITATIONS_MAX).then(|| {
            format!(
                "only {CITATIONS_MAX} of {} citations are listed",
                cited.len()
            )
        }),
        citations: cited.iter().take(CITATIONS_MAX).map(citation).collect(),
        rows: rows
            .iter()
            .map(|row| Value::List(row[..width].iter().map(plain).collect()))
            .collect(),
        ..reply
    })
}

fn is_nothing(output: &Output) -> bool {
    match output {
        Output::List(items) => items.is_empty(),
        other => matches!(other, Output::Value(Value::Null)),
    }
}

/// A value with its elements as maps, because they belong to another query than the calling one.
pub(crate) fn plain(output: &Output) -> Value {
    let properties = |properties: &Map| ("properties", Value::Map(Arc::new(properties.clone())));
    let node = |node: &NodeOutput| {
        let labels = Value::List(node.labels.iter().cloned().map(Value::String).collect());
        Value::map([
            ("elementId", Value::string(node.element_id())),
            ("labels", labels),
            properties(&node.properties),
        ])
    };
    let relationship = |it: &RelationshipOutput| {
        let [start, end] = [it.start, it.end].map(|node| Value::string(element_id(node.into())));
        let name = Value::String(Arc::clone(&it.type_name));
        Value::map([
            ("elementId", Value::string(it.element_id())),
            ("type", name),
            ("start", start),
            ("end", end),
            properties(&it.properties),
        ])
    };
    match output {
        Output::Value(value) => value.clone(),
        Output::List(items) => Value::List(items.iter().map(plain).collect()),
        Output::Map(entries) => Value::map(
            entries
                .iter()
                .map(|(name, value)| (Arc::clone(name), plain(value))),
        ),
        Output::Node(it) => node(it),
        Output::Relationship(it) => relationship(it),
        Output::Path(path) => {
            let mut relationships = path.relationships.iter().map(|(it, _)| relationship(it));
            Value::List(
                path.nodes
                    .iter()
                    .flat_map(|it| [Some(node(it)), relationships.next()])
                    .flatten()
                    .collect(),
            )
        }
    }
}
