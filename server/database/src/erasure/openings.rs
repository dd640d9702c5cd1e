//! The openings that concern a subject. An opening has the text and the parameters of a query, and a secret with which a guess at
//! its rows can be tested.
//!
//! After a redaction, an opening is erased if it quotes a removed value, if its query wrote a removed property, or if its rows may
//! have depended on one: they differ in a replay, or the query cannot be replayed. One that concerns a held element stays.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use std::time::Duration;

use retrograph_engine::QueryError;
use retrograph_engine::functions::Ending;
use retrograph_engine::output::element_of;
use retrograph_graph::ids::{ElementId, Version};
use retrograph_graph::redaction::ErasedOpenings;
use retrograph_graph::{Graph, GraphError};
use retrograph_keyring::KeyName;
use retrograph_receipt::{Opening, Plan, Statement};

use super::Remainder;
use super::traces::{Traces, has_name, text_with};
use crate::database::Database;
use crate::receipts::records::LAST_RECEIPT;
use crate::receipts::{
    Attribution, KeptOpening, ReplayError, Verdict, Withheld, erased_opening, read_parameters,
    sealing_keys,
};
use crate::typed_records::Field;

/// A query that takes longer than this counts as one that cannot be replayed.
const REPLAY_TIME: Duration = Duration::from_secs(60);

const fn ending() -> Ending {
    Ending {
        cancel: None,
        timeout: Some(REPLAY_TIME),
    }
}

/// Visits the statements of a graph with what is kept of their openings, until `each` returns false. An opening that is damaged
/// gives nothing away, and is passed over.
fn each_opening(
    graph: &Graph,
    mut each: impl FnMut(&Statement, KeptOpening, &[u8]) -> Result<bool, QueryError>,
) -> Result<(), QueryError> {
    graph.statements([[0; 16], LAST_RECEIPT], |stated| {
        let Ok(statement) = Statement::decode(stated.public) else {
            return Ok(true);
        };
        let kept = KeptOpening::read(graph, &statement, stated.private);
        kept.map_or(Ok(true), |kept| each(&statement, kept, stated.private))
    })
}

/// The text and the parameters of an opening, folded.
fn text_of(opening: &Opening) -> String {
    let parameters = read_parameters(&opening.parameters).unwrap_or_default();
    text_with(&opening.text, parameters.values())
}

/// The versions that have changed some elements.
fn versions_of(
    graph: &Graph,
    elements: impl IntoIterator<Item = ElementId>,
) -> Result<HashSet<Version>, GraphError> {
    let mut versions = HashSet::new();
    for element in elements {
        for header in graph.commits_touching(element, graph.latest())? {
            versions.insert(header?.version);
        }
    }
    Ok(versions)
}

/// What one legal hold keeps.
struct Held {
    name: String,
    /// `None` if it keeps the whole graph.
    traces: Option<(Traces, HashSet<Version>)>,
}

impl Held {
    fn all(graph: &Arc<Graph>) -> Result<Vec<Self>, QueryError> {
        let mut all = Vec::new();
        for hold in graph.holds() {
            let ids = read_parameters(&hold.description).and_then(|mut it| it.remove("elements"));
            let ids = ids.as_ref().and_then(Vec::<Arc<str>>::from_value);
            let traces = ids.map(|ids| {
                let elements = || ids.iter().filter_map(|id| element_of(id));
                let traces = Traces::of(graph, elements().map(|it| (it, None)).collect())?;
                Ok::<_, QueryError>((traces, versions_of(graph, elements())?))
            });
            all.push(Self {
                name: format!("legal hold {} (case {})", hold.id, hold.case),
                traces: traces.transpose()?,
            });
        }
        Ok(all)
    }

    /// Whether a query quoted, wrote or returned a held element, or may have returned one.
    fn keeps(
        &self,
        database: &Database,
        graph: &Arc<Graph>,
        statement: &Statement,
        opening: &Opening,
    ) -> bool {
        let Some((traces, versions)) = &self.traces else {
            return true;
        };
        traces.is_quoted_in(&text_of(opening))
            || match database.rows_again(graph, statement, opening, ending()) {
                Ok(rows) => rows.iter().flatten().any(|it| traces.is_shown_in(it)),
                Err(_) => opening.rows > 0 || versions.contains(&Version(statement.version)),
            }
    }
}

impl Database {
    /// Visits the openings of a graph that give a value away.
    ///
    /// # Errors
    /// The graph cannot be read.
    pub fn each_quoting(
        &self,
        graph: &Arc<Graph>,
        traces: &Traces,
        each: &mut dyn FnMut(&Statement, &Opening),
    ) -> Result<(), QueryError> {
        let mut reveals = traces.reveals(self, graph);
        each_opening(graph, |statement, kept, _| {
            if let Some(opening) = kept.opening() {
                let parameters = read_parameters(&opening.parameters).unwrap_or_default();
                if reveals(
                    &opening.text,
                    &parameters,
                    statement.plan == Plan::NotReplayable,
                )? {
                    each(statement, opening);
                }
            }
            Ok(traces.has_values())
        })
    }

    /// The holds of a graph that keep an opening which is sealed under one of some keys.
    ///
    /// # Errors
    /// The graph cannot be read.
    pub fn holds_on_sealed_texts(
        &self,
        graph: &Arc<Graph>,
        is_doomed: &dyn Fn(KeyName) -> bool,
    ) -> Result<Vec<String>, QueryError> {
        let (mut others, mut keeping) = (Held::all(graph)?, Vec::new());
        self.finish_stating();
        each_opening(graph, |statement, kept, bytes| {
            if let Some(opening) = kept.opening()
                && sealing_keys(bytes).into_iter().any(is_doomed)
            {
                let found = others.extract_if(.., |it| it.keeps(self, graph, statement, opening));
                keeping.extend(found.map(|held| held.name));
            }
            Ok(!others.is_empty())
        })?;
        Ok(keeping)
    }

    /// Erases the openings that concern the redactions of a graph that this member leads. Returns why some had to stay, or have
    /// not been examined.
    ///
    /// # Errors
    /// The graph cannot be read or written.
    pub fn examine_openings(
        &self,
        graph: &Arc<Graph>,
        go_on: &dyn Fn() -> bool,
    ) -> Result<BTreeSet<Remainder>, QueryError> {
        let (redactions, mut left) = (graph.unexamined_redactions()?, BTreeSet::new());
        if redactions.is_empty() {
            return Ok(left);
        }
        let erased = || redactions.iter().flat_map(|it| it.erased());
        let catalog = graph.read_latest().catalog();
        let keys = BTreeSet::from_iter(erased().flat_map(|(_, keys)| keys));
        let names = Vec::from_iter(keys.into_iter().filter_map(|key| catalog.key_name(*key)));
        let quoting = HashSet::<_>::from_iter(redactions.iter().flat_map(|it| &it.quoting));
        let written = versions_of(graph, erased().map(|(element, _)| element))?;
        let first = written.iter().min().copied().unwrap_or_default();
        let last = graph.last_redaction();
        let concerns = |statement: &Statement, opening: &Opening| {
            let version = Version(statement.version);
            let has_written = || {
                let text = text_of(opening);
                written.contains(&version) && names.iter().any(|name| has_name(&text, name))
            };
            quoting.contains(&statement.id.0)
                || match self.verdict_on(graph, statement, opening, ending()) {
                    Ok(Verdict::Identical | Verdict::Differs) => false,
                    Err(ReplayError::Erased) => true,
                    _ => (first..last).contains(&version) && (opening.rows > 0 || has_written()),
                }
        };
        let (holds, mut change) = (graph.holds(), ErasedOpenings::default());
        let all_held = Held::all(graph)?;
        each_opening(graph, |statement, kept, bytes| {
            match &kept {
                KeptOpening::Whole(opening) if concerns(statement, opening) => {
                    match all_held
                        .iter()
                        .find(|it| it.keeps(self, graph, statement, opening))
                    {
                        Some(held) => drop(left.insert(Remainder::new(format!(
                            "{}, which keeps a query text that also concerns the subject",
                            held.name
                        )))),
                        None => change
                            .rests
                            .push((statement.id.0, erased_opening(Attribution::of(opening)))),
                    }
                }
                KeptOpening::Withheld(_, Withheld::Locked) if !sealing_keys(bytes).is_empty() => {
                    left.insert(Remainder::new(
                        "sealed query texts, which cannot be examined without the keyring",
                    ));
                }
                _ => {}
            }
            Ok(go_on())
        })?;
        // A hold that was placed meanwhile may keep more.
        if !go_on() || graph.holds() != holds {
            return Ok([Remainder::new("the query texts, which are being examined")].into());
        }
        if left.is_empty() {
            change.finished = redactions
                .iter()
                .map(|it| Arc::clone(&it.erasure))
                .collect();
        }
        if change != ErasedOpenings::default() {
            graph.erase_openings(change)?;
        }
        Ok(left)
    }
}
