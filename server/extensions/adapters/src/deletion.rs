//! Decides which records a run deletes: only those that its own stream has written, and no unusual share of them.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;
use std::str::FromStr;
use std::sync::Arc;

use retrograph_cypher::ast::{Clause, RemoveItemKind, SetItemKind, StatementBody};
use retrograph_cypher::{Span, parse, split_statements};
use retrograph_graph::value::{Map, Value};
use retrograph_ingest::json;
use serde::Deserialize;

use crate::AdapterError;
use crate::mapping::is_of_other_feed;
use crate::mapping::{KeyHash, Mapping, is_of_feed, is_of_stream};
use crate::writer::{Pending, Writer};

/// How many of a stream's records a run may delete because its input lacks them.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(try_from = "toml::Value")]
pub enum DeletionsMax {
    /// A tenth. A small stream may lose up to ten records if that is at most half of it, and two in any case.
    #[default]
    Usual,
    /// So many records.
    Count(usize),
    /// So many percent of the records.
    Percent(usize),
}

impl DeletionsMax {
    fn of(self, records: usize) -> usize {
        match self {
            Self::Usual => (records / 10).max((records / 2).clamp(2, 10)),
            Self::Count(count) => count,
            Self::Percent(percent) => records * percent / 100,
        }
    }
}

impl FromStr for DeletionsMax {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let limit = match text.strip_suffix('%').map(str::parse) {
            Some(Ok(percent @ 0..=100)) => Some(Self::Percent(percent)),
            Some(_) => None,
            None => text.parse().ok().map(Self::Count),
        };
        limit.ok_or_else(|| format!("`{text}` is neither a count nor a share such as 25%"))
    }
}

impl TryFrom<toml::Value> for DeletionsMax {
    type Error = String;

    fn try_from(value: toml::Value) -> Result<Self, String> {
        match value {
            toml::Value::String(text) => text.parse(),
            other => other.to_string().parse(),
        }
    }
}

/// For each statement of a deletion, a query of who wrote the elements that the statement would delete or change. An
/// element that another feed has written to is that feed's, too. There are no queries unless all such elements can be told.
pub(crate) fn owner_queries(script: &str) -> Vec<String> {
    let (of_feed, of_stream) = (is_of_feed("commit"), is_of_stream("commit"));
    let (is_later_own, is_of_other_feed) = (is_of_stream("later"), is_of_other_feed("other"));
    let query = |statement| {
        let (reading, targets) = targets_of(statement)?;
        // The 0 among the targets leaves their type open, so that the query compiles whether they are paths or not.
        Some(format!(
            "UNWIND range(0, size($records) - 1) AS place WITH place, $records[place] AS record
             CALL (record) {{ {reading}\nRETURN [{targets}, 0] AS `the targets` }}
             UNWIND `the targets` AS listed UNWIND listed AS target
             UNWIND CASE WHEN target IS :: PATH NOT NULL THEN nodes(target) + relationships(target) ELSE target END AS element
             WITH DISTINCT place, element WHERE element IS :: NODE NOT NULL OR element IS :: RELATIONSHIP NOT NULL
             OPTIONAL CALL graph.blame(element) YIELD commit
             RETURN place, element IS :: NODE AS isNode, commit.time.epochMillis AS createdAt,
               CASE WHEN {of_stream} THEN true
                    WHEN {of_feed} THEN EXISTS {{ CALL graph.history(element) YIELD commit AS later WHERE {is_later_own} RETURN 1 }}
                    ELSE false END
               AND NOT EXISTS {{ CALL graph.history(element) YIELD commit AS other WHERE {is_of_other_feed} RETURN 1 }} AS isOwn"
        ))
    };
    let queries = split_statements(script).into_iter().map(query);
    queries.collect::<Option<_>>().unwrap_or_default()
}

/// The text of a statement before its first write, and the expressions of the elements that it then deletes or changes. None if
/// the statement may write anywhere else than in one run of clauses.
fn targets_of(statement: &str) -> Option<(&str, String)> {
    let StatementBody::Query(query) = parse(statement).ok()?.body else {
        return None;
    };
    let clauses = &query.first.clauses;
    let first = clauses.iter().position(|it| written_by(it).is_some())?;
    let writes = Vec::from_iter(clauses[first..].iter().map_while(written_by));
    let mut others = clauses[..first]
        .iter()
        .chain(&clauses[first + writes.len()..]);
    if !query.unions.is_empty() || query.next.is_some() || others.any(may_write) {
        return None;
    }
    let targets = Vec::from_iter(writes.iter().flatten().map(|span| span.text(statement)));
    let reading = &statement[..clauses[first].span().start as usize];
    Some((reading, targets.join(", ")))
}

fn may_write(clause: &Clause) -> bool {
    use Clause::{Braced, Call, Conditional, Subquery};
    clause.is_updating() || matches!(clause, Call(_) | Subquery(_) | Conditional(_) | Braced(_))
}

fn written_by(clause: &Clause) -> Option<Vec<Span>> {
    Some(match clause {
        Clause::Stated(stated) => return written_by(&stated.clause),
        Clause::Delete(delete) => delete.expressions.iter().map(|it| it.span).collect(),
        Clause::Set(set) => Vec::from_iter(set.items.iter().map(|item| match &item.kind {
            SetItemKind::Property { subject, .. } | SetItemKind::Dynamic { subject, .. } => {
                subject.span
            }
            SetItemKind::Replace { variable, .. }
            | SetItemKind::Merge { variable, .. }
            | SetItemKind::Labels { variable, .. } => variable.span,
        })),
        Clause::Remove(remove) => {
            Vec::from_iter(remove.items.iter().map(|item| match &item.kind {
                RemoveItemKind::Property { subject, .. }
                | RemoveItemKind::Dynamic { subject, .. } => subject.span,
                RemoveItemKind::Labels { variable, .. } => variable.span,
            }))
        }
        _ => return None,
    })
}

/// The records that the graph has and an input lacks.
pub(crate) struct Missing {
    /// The records that the stream has written.
    pub own: Vec<Pending>,
    /// How many others there are.
    pub foreign: usize,
    listed: usize,
}

impl Writer<'_> {
    /// Splits deletions into those of the stream's own records, and the number of the others.
    ///
    /// A record is the stream's own if the stream created every node that the deletion would touch or, if there is no such node,
    /// every relationship. With `created_before`, in milliseconds since 1970, a younger record counts as neither.
    pub fn own_among(
        &mut self,
        mapping: &Mapping,
        records: &[Pending],
        created_before: Option<i64>,
    ) -> Result<(Vec<Pending>, usize), AdapterError> {
        if self.options.adopts || mapping.deletion.is_none() {
            return Ok((records.to_vec(), 0));
        }
        if mapping.owner_queries.is_empty() {
            return Ok((Vec::new(), records.len()));
        }
        let (mut own, mut foreign) = (Vec::new(), 0);
        for batch in records.chunks(self.batch()) {
            let (mut verdicts, mut younger) = (BTreeMap::new(), HashSet::new());
            for query in &mapping.owner_queries {
                for row in self.query(mapping, query, batch)?.rows {
                    let place = row["place"].as_u64();
                    *verdicts
                        .entry((place, row["isNode"] == true))
                        .or_insert(true) &= row["isOwn"] == true;
                    if created_before.is_some() && row["createdAt"].as_i64() >= created_before {
                        younger.insert(place);
                    }
                }
            }
            for (place, record) in (0..).map(Some).zip(batch) {
                match verdicts
                    .get(&(place, true))
                    .or(verdicts.get(&(place, false)))
                {
                    Some(true) if !younger.contains(&place) => own.push(record.clone()),
                    Some(false) => foreign += 1,
                    _ => {}
                }
            }
        }
        Ok((own, foreign))
    }

    /// Finds the listed records whose keys are not `present`.
    pub fn find_missing(
        &mut self,
        mapping: &Mapping,
        present: &HashSet<KeyHash>,
        created_before: Option<i64>,
    ) -> Result<Missing, AdapterError> {
        let wrong = |reason: String| {
            AdapterError::Invalid(format!(
                "the listing of the stream `{}` {reason}",
                mapping.stream
            ))
        };
        let rows = match &mapping.listing {
            Some(listing) => self.target.run("listing", listing, Map::new())?.rows,
            None => Vec::new(),
        };
        let (mut missing, mut listed, file) = (Vec::new(), 0, Arc::<str>::from("listing"));
        for row in rows {
            let field = |name: &String| {
                let value = row
                    .get(name)
                    .ok_or_else(|| wrong(format!("has no column `{name}`")))?;
                Ok((name.as_str().into(), json::read(value).map_err(wrong)?))
            };
            let fields: Map = mapping
                .key
                .iter()
                .map(field)
                .collect::<Result<_, AdapterError>>()?;
            if mapping.missing_key(&fields).is_some() {
                continue;
            }
            listed += 1;
            if present.contains(&mapping.key_hash(&fields)) {
                continue;
            }
            if let Some(list) = fields
                .values()
                .find(|value| matches!(value, Value::List(_)))
            {
                return Err(wrong(format!(
                    "has the key {list}, as a merge of nodes leaves it; nothing was deleted. Give that node one of its keys, or undo the merge"
                )));
            }
            missing.push(Pending {
                file: Arc::clone(&file),
                line: 0,
                fields: Arc::new(fields),
                is_deletion: true,
            });
        }
        let (own, foreign) = self.own_among(mapping, &missing, created_before)?;
        Ok(Missing {
            own,
            foreign,
            listed: listed - foreign,
        })
    }

    /// Refuses to delete what a file without its last line end lacks, unless the user has stated a limit.
    pub fn check_unterminated(&self, file: &Path, missing: &Missing) -> Result<(), AdapterError> {
        match (self.options.deletions_max, missing.own.len()) {
            (DeletionsMax::Usual, missing @ 1..) => Err(AdapterError::Unterminated {
                file: file.to_owned(),
                missing,
            }),
            _ => Ok(()),
        }
    }

    /// Refuses to delete more than the limit.
    pub fn check_share(&self, mapping: &Mapping, missing: &Missing) -> Result<(), AdapterError> {
        let allowed = self.options.deletions_max.of(missing.listed);
        match missing.own.len() > allowed {
            true => Err(AdapterError::Deletions {
                stream: mapping.stream.clone(),
                missing: missing.own.len(),
                listed: missing.listed,
                allowed,
            }),
            false => Ok(()),
        }
    }
}
