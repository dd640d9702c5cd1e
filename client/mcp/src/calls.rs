//! What each tool does. The arguments of a model are parameters of statements, except for the query of a Cypher tool.

use retrograph_cypher::ast::StatementMode;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::{Limits, Moment, Statement, Table, Tools};

/// The longest text that `find` takes.
const TEXT_BYTES_MAX: usize = 1_000;

/// How many hits of an index `find` returns.
const HITS: usize = 20;

/// How much of the one row of `ask` is read before it is cut down to the limits.
const ANSWER_BYTES_MAX: usize = 64 << 20;

const NODES: &str = "CALL db.schema.nodeTypeProperties() YIELD nodeLabels, propertyName, propertyTypes \
    RETURN nodeLabels AS labels, collect(propertyName + ': ' + apoc.text.join(propertyTypes, ' | ')) AS properties ORDER BY labels";

const RELATIONSHIPS: &str = "CALL db.schema.visualization() YIELD relationships UNWIND relationships AS r \
    WITH type(r) AS type, collect(DISTINCT labels(startNode(r))[0]) AS from, collect(DISTINCT labels(endNode(r))[0]) AS to \
    RETURN type, from, to ORDER BY type";

const RELATIONSHIP_PROPERTIES: &str = "CALL db.schema.relTypeProperties() YIELD relType, propertyName, propertyTypes \
    WHERE propertyName IS NOT NULL \
    RETURN relType AS type, collect(propertyName + ': ' + apoc.text.join(propertyTypes, ' | ')) AS properties ORDER BY type";

const INDEXES: &str = "CALL db.indexes() YIELD name, type, labelsOrTypes, properties WHERE type <> 'LOOKUP' \
    RETURN name, type, labelsOrTypes, properties";

const QUESTIONS: &str =
    "CALL copilot.list() YIELD name, wordings RETURN name, wordings[0] AS wording";

const SEARCH: &str = "CALL db.indexes() YIELD name, type, entityType WHERE type = 'FULLTEXT' AND entityType = 'NODE' \
    CALL db.index.fulltext.queryNodes(name, $words, {limit: $hits}) YIELD node, score \
    WITH node, max(score) AS score ORDER BY score DESC LIMIT $hits \
    RETURN elementId(node) AS id, labels(node) AS labels, properties(node) AS properties";

const SCAN: &str = "MATCH (node) WHERE any(name IN [node.name, node.title] WHERE toLower(toStringOrNull(name)) CONTAINS toLower($text)) \
    RETURN elementId(node) AS id, labels(node) AS labels, properties(node) AS properties";

const DIFF: &str = "CALL graph.diff($from, $to) YIELD kind, change, id, before, after RETURN kind, change, id, before, after";

const EXPLAIN_CHANGE: &str = "CALL graph.explainChange($element, $from, $to) \
    YIELD hop, id, version, time, actor, actorName, source, activity, purpose, change, before, after \
    RETURN hop, id, version, time, coalesce(actorName, actor) AS who, source, activity, purpose, change, before, after";

/// A tool with its arguments.
#[derive(Deserialize)]
#[serde(
    tag = "tool",
    content = "arguments",
    rename_all = "kebab-case",
    deny_unknown_fields
)]
pub(crate) enum Call {
    GetSchema {
        as_of: Option<Moment>,
    },
    ReadCypher {
        query: String,
        params: Option<Map<String, Value>>,
        as_of: Option<Moment>,
        receipt: Option<bool>,
    },
    WriteCypher {
        query: String,
        params: Option<Map<String, Value>>,
    },
    Find {
        text: String,
        as_of: Option<Moment>,
    },
    Ask {
        question: String,
        as_of: Option<Moment>,
    },
    Diff {
        from: Moment,
        to: Option<Moment>,
    },
    ExplainChange {
        element: String,
        from: Option<Moment>,
        to: Option<Moment>,
    },
    CheckCitation {
        citation: Value,
    },
}

fn statement(text: &str, parameters: Value, as_of: Option<Moment>) -> Statement {
    let parameters = if let Value::Object(parameters) = parameters {
        parameters
    } else {
        Map::new()
    };
    Statement {
        text: text.to_owned(),
        parameters,
        as_of: as_of.map(Moment::understood),
        ..Statement::default()
    }
}

impl Tools {
    pub(crate) fn call(&self, call: Call) -> Result<Value, String> {
        let table = |statement| Ok(self.shown(self.backend.run(&statement, &self.limits)?));
        let moment = |moment: Option<Moment>| moment.map(Moment::understood);
        match call {
            Call::GetSchema { as_of } => self.schema(as_of.as_ref()),
            Call::ReadCypher {
                query,
                params,
                as_of,
                receipt,
            } => {
                let parsed = retrograph_cypher::parse(&query).ok();
                let is_run =
                    parsed.is_none_or(|parsed| parsed.mode != Some(StatementMode::Explain));
                table(Statement {
                    wants_receipt: receipt.unwrap_or(is_run),
                    ..statement(&query, json!(params), as_of)
                })
            }
            Call::WriteCypher { .. } if !self.limits.may_write => {
                Err("this server only reads; it writes if it is started with --write".to_owned())
            }
            Call::WriteCypher { query, params } => table(Statement {
                may_write: true,
                ..statement(&query, json!(params), None)
            }),
            Call::Find { text, as_of } => self.find(&text, as_of),
            Call::Ask { question, as_of } => {
                let answer = self.only_row(&statement(
                    "CALL copilot.ask($question)",
                    json!({ "question": question }),
                    as_of,
                ))?;
                Ok(self.shortened(answer))
            }
            Call::Diff { from, to } => table(statement(
                DIFF,
                json!({ "from": from.understood(), "to": moment(to) }),
                None,
            )),
            Call::ExplainChange { element, from, to } => table(statement(
                EXPLAIN_CHANGE,
                json!({ "element": element, "from": moment(from), "to": moment(to) }),
                None,
            )),
            Call::CheckCitation { citation } => self.only_row(&statement(
                "CALL copilot.check($citation)",
                json!({ "citation": citation }),
                None,
            )),
        }
    }

    fn truncated(&self) -> String {
        let Limits { rows, bytes, .. } = self.limits;
        format!(
            "This is not the whole result: a tool returns at most {rows} rows and {bytes} bytes. A query that reads can filter, aggregate, or page with SKIP and LIMIT. One that writes has been committed whole."
        )
    }

    fn shown(&self, table: Table) -> Value {
        let changes = Map::from_iter(
            table
                .changes
                .into_iter()
                .map(|(name, count)| (name, count.into())),
        );
        let optional = [
            ("version", table.version.map(Value::from)),
            // The receipt of a part of an answer does not replay.
            (
                "receipt",
                table
                    .receipt
                    .filter(|_| !table.is_truncated)
                    .map(Value::from),
            ),
            ("changes", (!changes.is_empty()).then_some(changes.into())),
            ("plan", table.plan.map(Value::from)),
            (
                "truncated",
                table.is_truncated.then(|| self.truncated().into()),
            ),
        ];
        let fields = optional
            .into_iter()
            .filter_map(|(name, value)| Some((name.to_owned(), value?)));
        Value::Object(
            [("rows".to_owned(), table.rows.into())]
                .into_iter()
                .chain(fields)
                .collect(),
        )
    }

    fn only_row(&self, statement: &Statement) -> Result<Value, String> {
        let table = self.backend.run(
            statement,
            &Limits {
                bytes: ANSWER_BYTES_MAX,
                ..self.limits.clone()
            },
        )?;
        table
            .rows
            .into_iter()
            .next()
            .ok_or_else(|| format!("the answer has more than {ANSWER_BYTES_MAX} bytes"))
    }

    /// Cuts the rows of `ask` down to the limits, and keeps only the citations of the rows that are left.
    fn shortened(&self, mut answer: Value) -> Value {
        let length = |answer: &Value, field: &str| answer[field].as_array().map_or(0, Vec::len);
        let longest = ["rows", "citations", "known"]
            .map(|field| length(&answer, field))
            .into_iter()
            .max()
            .unwrap_or(0);
        let mut kept = if length(&answer, "rows") > self.limits.rows {
            self.limits.rows
        } else {
            longest
        };
        loop {
            if kept < longest {
                for citation in answer["citations"].as_array_mut().into_iter().flatten() {
                    citation["rows"]
                        .as_array_mut()
                        .into_iter()
                        .for_each(|rows| rows.retain(|row| row.as_u64() < Some(kept as u64)));
                }
                answer["citations"]
                    .as_array_mut()
                    .into_iter()
                    .for_each(|all| all.retain(|citation| length(citation, "rows") > 0));
                for field in ["rows", "citations", "known"] {
                    answer[field]
                        .as_array_mut()
                        .into_iter()
                        .for_each(|items| items.truncate(kept));
                }
                answer["truncated"] = self.truncated().into();
            }
            if kept == 0 || answer.to_string().len() <= self.limits.bytes {
                return answer;
            }
            kept /= 2;
        }
    }

    fn schema(&self, as_of: Option<&Moment>) -> Result<Value, String> {
        let parts = [
            ("nodes", NODES),
            ("relationships", RELATIONSHIPS),
            ("relationshipProperties", RELATIONSHIP_PROPERTIES),
            ("indexes", INDEXES),
            ("questions", QUESTIONS),
        ];
        // A model needs all names, so only their bytes are limited.
        let (mut schema, mut limits) = (
            json!({}),
            Limits {
                rows: usize::MAX,
                ..self.limits.clone()
            },
        );
        for (name, text) in parts {
            let table = self
                .backend
                .run(&statement(text, Value::Null, as_of.cloned()), &limits)?;
            (schema[name], schema["version"]) = (table.rows.into(), json!(table.version));
            limits.bytes = limits.bytes.saturating_sub(schema[name].to_string().len());
            if table.is_truncated {
                schema["truncated"] = format!(
                    "This is not the whole schema: a tool returns at most {} bytes.",
                    self.limits.bytes
                )
                .into();
            }
        }
        Ok(schema)
    }

    /// Searches the full-text indexes for all words of a text. If that finds nothing, it scans names and titles.
    fn find(&self, text: &str, as_of: Option<Moment>) -> Result<Value, String> {
        // A quoted word has no operators.
        let words = Vec::from_iter(
            text.replace(['"', '\\'], " ")
                .split_whitespace()
                .map(|word| format!("+\"{word}\"")),
        );
        if words.is_empty() || text.len() > TEXT_BYTES_MAX {
            return Err(format!(
                "the text needs a word, and may have at most {TEXT_BYTES_MAX} bytes"
            ));
        }
        let search = statement(
            SEARCH,
            json!({ "words": words.join(" "), "hits": HITS }),
            as_of.clone(),
        );
        let table = self.backend.run(&search, &self.limits)?;
        if table.rows.is_empty() && !table.is_truncated {
            return Ok(self.shown(self.backend.run(
                &statement(SCAN, json!({ "text": text.trim() }), as_of),
                &self.limits,
            )?));
        }
        let (is_full, mut found) = (table.rows.len() == HITS, self.shown(table));
        if is_full {
            found["truncated"] = format!("These are only the {HITS} best hits.").into();
        }
        Ok(found)
    }
}
