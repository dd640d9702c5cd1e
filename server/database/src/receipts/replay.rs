//! Replay: the query of a receipt once more, over the state that it read or another one.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_cypher::Detail;
use retrograph_engine::functions::CallContext;
use retrograph_engine::functions::Ending;
use retrograph_engine::plan::corrected::Corrected;
use retrograph_engine::plan::corrected::SEMANTICS;
use retrograph_engine::{
    AsOf, Circumstances, Collected, Control, Drawn, Origin, Output, QueryError, RowSink,
    RunOptions, Source, Views,
};
use retrograph_engine::{Authorizer, ViewRequest};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::redaction::Redaction;
use retrograph_graph::value::Value;
use retrograph_graph::visibility::Visibility;
use retrograph_graph::{CommitInfo, Graph, GraphError};
use retrograph_ledger::Hash;
use retrograph_receipt::{Opening, Plan, RowOrder, RowProof, Statement};
use sha2::{Digest as _, Sha256};

use super::openings::KeptOpening;
use super::pins::{Pins, VALID_AT_ASKED};
use super::recorded_policy::RecordedPolicy;
use super::rows::HashedRows;
use super::values::read_parameters;
use crate::database::Database;

/// What came of a replay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The same rows.
    Identical,
    /// Other rows.
    Differs,
    /// The query does not repeat, it ended early, or it read a clock that its receipt does not have.
    NotReplayable,
}

/// A row of one answer that the other lacks.
#[derive(Clone, Debug, PartialEq)]
pub struct Difference {
    /// Whether it is new, not gone.
    pub is_added: bool,
    /// Its values.
    pub row: Vec<Output>,
}

/// A query that was run again.
#[derive(Clone, Debug)]
pub struct Replay {
    /// What came of it, over the state that the receipt names.
    pub verdict: Verdict,
    /// The columns.
    pub columns: Vec<Arc<str>>,
    /// How the answer over another state differs, if one was asked for: rows that are gone, then new ones.
    pub differences: Vec<Difference>,
}

/// A query cannot be run again.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReplayError {
    /// What was asked is not known.
    #[error("the opening of the receipt is not kept here: give it")]
    NoOpening,
    /// The query read personal values that were erased since.
    #[error("erased: the query concerned personal data that has been erased")]
    Erased,
    /// The opening was kept for a limited time.
    #[error("the text of the query is no longer kept: give the opening")]
    Expired,
    /// The opening has parameters or a plan that no program of ours wrote.
    #[error("the opening cannot be read")]
    Opening,
    /// Nothing gives the same answer again.
    #[error("the query does not repeat, or it ended early")]
    Once,
    /// The version gives another answer than the receipt states.
    #[error(
        "the version gives another answer than the receipt states, so that none of it can be proven"
    )]
    OtherAnswer,
    /// The version is not kept any more.
    #[error("the version of the answer is not kept any more")]
    Pruned(#[source] GraphError),
    /// The release that made the receipt gave another meaning to its query.
    #[error(
        "the receipt is of a release that answered this query differently: {0}; see the changelog"
    )]
    OtherSemantics(String),
    /// The policies that the receipt names cannot be applied again.
    #[error("the policies of the receipt cannot be applied: {0}")]
    Policy(String),
    /// The query failed.
    #[error(transparent)]
    Query(#[from] QueryError),
}

/// For whom a query is run again. The default is the owner.
#[derive(Default)]
pub(super) struct Replayer {
    /// What ends the run before its time.
    ending: Ending,
    /// What they may see today; `None` for everything. The verdict does not depend on it, but rows that are shown do.
    visibility: Option<Arc<Visibility>>,
}

impl Replayer {
    /// The caller of a procedure.
    pub(super) fn of(context: &CallContext<'_>) -> Result<Self, QueryError> {
        let authorizer = context.caller.authorizer.as_ref();
        let restriction = authorizer
            .map(|it| it.view(&ViewRequest::READING))
            .transpose()?;
        Ok(Self {
            ending: (context.ending)(),
            visibility: restriction.and_then(|restriction| restriction.visibility),
        })
    }
}

/// Rows by their bytes, each with how often it came.
type Counted = BTreeMap<Vec<u8>, (u64, Vec<Output>)>;

/// What a query answered.
struct Answer {
    root: Hash,
    columns: Vec<Arc<str>>,
    rows: Counted,
    drawn: Drawn,
}

#[derive(Default)]
struct Columns(Vec<Arc<str>>);

impl RowSink for Columns {
    fn columns(&mut self, columns: &[Arc<str>]) -> Result<(), QueryError> {
        self.0 = columns.to_vec();
        Ok(())
    }

    fn row(&mut self, _: &[Value], _: &Views) -> Result<Control, QueryError> {
        Ok(Control::Continue)
    }
}

impl Database {
    /// Runs the query of a receipt again over the state that it names; and over another version, or the latest if there
    /// is none so late, to tell the rows that differ.
    ///
    /// # Errors
    /// The version is not kept any more, or the query fails.
    pub fn replay(
        &self,
        graph: &Arc<Graph>,
        statement: &Statement,
        opening: &Opening,
        against: Option<Version>,
    ) -> Result<Replay, ReplayError> {
        self.replay_until(graph, statement, opening, against, &Replayer::default())
    }

    /// The verdict alone, of a query that may be ended early.
    ///
    /// # Errors
    /// As [`Self::replay`].
    pub fn verdict_on(
        &self,
        graph: &Arc<Graph>,
        statement: &Statement,
        opening: &Opening,
        ending: Ending,
    ) -> Result<Verdict, ReplayError> {
        let replayer = Replayer {
            ending,
            visibility: None,
        };
        Ok(self
            .replay_until(graph, statement, opening, None, &replayer)?
            .verdict)
    }

    /// The same for a procedure, whose query may be ended.
    pub(super) fn replay_until(
        &self,
        graph: &Arc<Graph>,
        statement: &Statement,
        opening: &Opening,
        against: Option<Version>,
        replayer: &Replayer,
    ) -> Result<Replay, ReplayError> {
        let not_replayable = Replay {
            verdict: Verdict::NotReplayable,
            columns: Vec::new(),
            differences: Vec::new(),
        };
        let asking = match Asking::new(self, graph, statement, opening, replayer) {
            Err(ReplayError::Once) => {
                return self
                    .check_semantics_of_write(graph, statement, opening)
                    .map(|()| not_replayable);
            }
            asking => asking?,
        };
        if against.is_some() && asking.options.spend.is_some() {
            let message = "the answer of a private query cannot be compared with another version; run the query on a later release";
            return Err(
                QueryError::from(retrograph_engine::RuntimeError::argument(message)).into(),
            );
        }
        let again = asking.fitting(
            |options| asking.answer(options, against.is_some()),
            |again| again.root,
        );
        let fits = again
            .as_ref()
            .is_ok_and(|again| again.root == statement.answer);
        match asking.excuse(again.as_ref().map(|again| &again.drawn), fits) {
            Some(ReplayError::Once) => return Ok(not_replayable),
            Some(excuse) => return Err(excuse),
            None => {}
        }
        let again = again?;
        let mut differences = Vec::new();
        if let Some(version) = against.map(|version| version.min(graph.latest())) {
            let shown = |options| asking.answer(&asking.shown(options), true);
            let visible = replayer
                .visibility
                .as_ref()
                .map(|_| shown(asking.options.clone()))
                .transpose()?;
            let (before, other) = (
                visible.as_ref().unwrap_or(&again),
                shown(asking.options_at(version)?)?,
            );
            differences.extend(missing(&before.rows, &other.rows, false));
            differences.extend(missing(&other.rows, &before.rows, true));
            if differences.is_empty() && other.drawn.has(Source::NamedVersion) {
                let message = "the query fixes a version in a subquery, a range or an argument, so it cannot be compared with another version";
                return Err(
                    QueryError::from(retrograph_engine::RuntimeError::argument(message)).into(),
                );
            }
        }
        Ok(Replay {
            verdict: if fits {
                Verdict::Identical
            } else {
                Verdict::Differs
            },
            columns: again.columns,
            differences,
        })
    }

    /// A write is never run again, but its receipt says so if the same statement writes something else today.
    fn check_semantics_of_write(
        &self,
        graph: &Arc<Graph>,
        statement: &Statement,
        opening: &Opening,
    ) -> Result<(), ReplayError> {
        let trailer = Pins::of(opening)
            .ok()
            .flatten()
            .and_then(|pins| pins.trailer);
        let semantics = trailer.map_or(0, |trailer| trailer.semantics);
        let is_corrected = statement.is_complete
            && semantics < Corrected::SetItems.since()
            && self
                .engine()
                .corrected_forms(graph, &opening.text, semantics)
                .is_ok_and(|forms| forms.contains(&Corrected::SetItems));
        match is_corrected {
            true => Err(ReplayError::OtherSemantics(corrected_since(&[
                Corrected::SetItems,
            ]))),
            false => Ok(()),
        }
    }

    /// The answer of a receipt, with its rows in no particular order; `None` if its version now gives another answer. The
    /// rows are those that the asker saw, so the caller must not show them to anyone else.
    ///
    /// # Errors
    /// As for [`Self::replay`], or the query does not repeat.
    pub fn answer_of(
        &self,
        graph: &Arc<Graph>,
        statement: &Statement,
        opening: &Opening,
        ending: Ending,
    ) -> Result<Option<Collected>, ReplayError> {
        let replayer = Replayer {
            ending,
            visibility: None,
        };
        let asking = Asking::new(self, graph, statement, opening, &replayer)?;
        let again = asking.fitting(|options| asking.answer(options, true), |again| again.root);
        let fits = again
            .as_ref()
            .is_ok_and(|again| again.root == statement.answer);
        if let Some(excuse) = asking.excuse(again.as_ref().map(|again| &again.drawn), fits) {
            return Err(excuse);
        }
        let Answer { columns, rows, .. } = again?;
        let rows = rows
            .into_values()
            .flat_map(|(count, row)| (0..count).map(move |_| row.clone()));
        Ok(fits.then(|| Collected {
            columns,
            rows: rows.collect(),
        }))
    }

    /// The distinct rows that the query of a receipt gives now, whether or not they are those of the receipt.
    pub(crate) fn rows_again(
        &self,
        graph: &Arc<Graph>,
        statement: &Statement,
        opening: &Opening,
        ending: Ending,
    ) -> Result<Vec<Vec<Output>>, ReplayError> {
        let replayer = Replayer {
            ending,
            visibility: None,
        };
        let asking = Asking::new(self, graph, statement, opening, &replayer)?;
        let rows = asking.answer(&asking.options, true)?.rows;
        Ok(rows.into_values().map(|(_, row)| row).collect())
    }

    /// The proof that one row was in the answer of a receipt, without the others; `None` if the answer has fewer rows.
    /// Rows are counted from 1, in the order in which the query gives them.
    ///
    /// # Errors
    /// As for [`Self::replay`], or the version gives another answer than the receipt states.
    pub fn prove_row(
        &self,
        graph: &Arc<Graph>,
        statement: &Statement,
        opening: &Opening,
        number: u64,
    ) -> Result<Option<RowProof>, ReplayError> {
        self.prove_row_until(graph, statement, opening, number, &Replayer::default())
    }

    /// The same for a procedure, whose query may be ended.
    pub(super) fn prove_row_until(
        &self,
        graph: &Arc<Graph>,
        statement: &Statement,
        opening: &Opening,
        number: u64,
        replayer: &Replayer,
    ) -> Result<Option<RowProof>, ReplayError> {
        let asking = Asking::new(self, graph, statement, opening, replayer)?;
        let proven = asking.fitting(
            |options| asking.proof(&asking.shown(options.clone()), number),
            |(root, ..)| *root,
        );
        // A root that fits is a proof, whatever the clock was.
        let excuse = match proven {
            Ok((root, _, proof)) if root == statement.answer => return Ok(proof),
            Ok(_) if replayer.visibility.is_some() => {
                let reason = "a row is proven only if today's policies show you the whole answer";
                return Err(ReplayError::Policy(reason.to_owned()));
            }
            Ok((_, ref drawn, _)) => asking.excuse(Ok(drawn), false),
            Err(ref error) => asking.excuse(Err(error), false),
        };
        Err(excuse.or(proven.err()).unwrap_or(ReplayError::OtherAnswer))
    }
}

/// The first semantics whose answers do not depend on their plans. Earlier receipts are planned as they were recorded.
const PLAN_INDEPENDENT_SINCE: u8 = 2;

/// The query of a receipt, ready to be run again.
struct Asking<'a> {
    database: &'a Database,
    graph: &'a Arc<Graph>,
    statement: &'a Statement,
    opening: &'a Opening,
    pins: Option<Pins>,
    /// What it was run with, as far as the receipt says.
    options: RunOptions,
    /// What gives the view in which rows may be shown, if the caller is restricted today.
    shown: Option<Arc<dyn Authorizer>>,
}

impl<'a> Asking<'a> {
    fn new(
        database: &'a Database,
        graph: &'a Arc<Graph>,
        statement: &'a Statement,
        opening: &'a Opening,
        replayer: &Replayer,
    ) -> Result<Self, ReplayError> {
        // A query that does not repeat may write, or call a procedure that does something.
        if statement.plan == Plan::NotReplayable || !statement.is_complete {
            return Err(ReplayError::Once);
        }
        let then = Version(statement.version);
        graph.read_at(then).map_err(ReplayError::Pruned)?;
        let pins = Pins::of(opening).map_err(|_| ReplayError::Opening)?;
        let now = pins
            .as_ref()
            .map_or(SystemTime(statement.answered_at), |pins| pins.now);
        let (circumstances, name) = match pins.as_ref().and_then(|pins| pins.trailer.as_ref()) {
            Some(trailer) => (trailer.circumstances, trailer.database.clone()),
            None => {
                let guessed = Circumstances {
                    transaction_us: now.0,
                    clause_us: now.0.max(statement.system_time),
                    latest: then,
                    last: Version::MAX,
                };
                (
                    guessed,
                    database.graph_with(statement.graph).map(|(name, _)| name),
                )
            }
        };
        let recorded = pins
            .as_ref()
            .and_then(|pins| pins.trailer.as_ref()?.policy.as_ref());
        let recorded = recorded
            .map(|(present, grounds)| RecordedPolicy::new(database, *present, grounds))
            .transpose()?;
        let shown = replayer
            .visibility
            .as_ref()
            .map(|viewer| Arc::new(recorded.clone().unwrap_or_default().shown_to(viewer)) as _);
        let options = RunOptions {
            authorizer: recorded.map(|recorded| Arc::new(recorded) as _),
            as_of: Some(AsOf::Version(then)),
            valid_at: statement.valid_time.map(SystemTime),
            now: Some(now),
            circumstances: Some(circumstances),
            answers: pins.as_ref().and_then(|pins| pins.answers.clone()),
            origin: Origin {
                database: name,
                ..Origin::default()
            },
            is_anew: true,
            is_stated: pins
                .as_ref()
                .and_then(|pins| pins.trailer.as_ref())
                .is_some_and(|it| it.semantics >= PLAN_INDEPENDENT_SINCE),
            subjects: graph.has_personal_properties().then(Arc::default),
            spend: super::spend::replaying(statement, opening),
            drops_failing_rows: true,
            is_read_only: true,
            cancel: replayer.ending.cancel.clone(),
            timeout: replayer.ending.timeout,
            commit: CommitInfo {
                actor: Arc::clone(&opening.principal),
                ..CommitInfo::default()
            },
            ..RunOptions::default()
        };
        Ok(Self {
            database,
            graph,
            statement,
            opening,
            pins,
            options,
            shown,
        })
    }

    /// The options of a run whose rows are shown to the caller.
    fn shown(&self, options: RunOptions) -> RunOptions {
        RunOptions {
            authorizer: self.shown.clone().or(options.authorizer),
            ..options
        }
    }

    /// Runs it as stated. An older receipt does not say which version was the latest, so if the root differs it is run
    /// once more with the version that was the latest when it was answered.
    fn fitting<T>(
        &self,
        run: impl Fn(&RunOptions) -> Result<T, ReplayError>,
        root: impl Fn(&T) -> Hash,
    ) -> Result<T, ReplayError> {
        let fits = |ran: &Result<T, ReplayError>| {
            ran.as_ref()
                .is_ok_and(|it| root(it) == self.statement.answer)
        };
        let first = run(&self.options);
        if fits(&first)
            || self
                .pins
                .as_ref()
                .is_some_and(|pins| pins.trailer.is_some())
        {
            return first;
        }
        let latest = self
            .graph
            .reached_at(SystemTime(self.statement.answered_at));
        let Some(latest) = latest
            .ok()
            .flatten()
            .filter(|latest| latest.0 > self.statement.version)
        else {
            return first;
        };
        let second = run(&RunOptions {
            circumstances: self
                .options
                .circumstances
                .map(|it| Circumstances { latest, ..it }),
            ..self.options.clone()
        });
        if fits(&second) { second } else { first }
    }

    /// The options for the same question at another version. The clock stays, so that changes come from data alone.
    fn options_at(&self, version: Version) -> Result<RunOptions, ReplayError> {
        let graph = self.graph;
        let time = graph.version_time(version).map_err(QueryError::from)?;
        let is_asked = self.pins.as_ref().and_then(|pins| pins.has(VALID_AT_ASKED)) == Some(true);
        // What has ended since the last commit is gone now.
        let instant = if version == graph.latest() {
            graph.now().max(time)
        } else {
            time
        };
        Ok(RunOptions {
            as_of: Some(AsOf::Version(version)),
            valid_at: match is_asked {
                true => self.options.valid_at,
                false => graph.read_latest().valid_instant().map(|_| instant),
            },
            circumstances: self.options.circumstances.map(|it| Circumstances {
                clause_us: time.0,
                latest: version,
                last: Version::MAX,
                ..it
            }),
            overrides_version: true,
            drops_failing_rows: version.0 == self.statement.version,
            ..self.options.clone()
        })
    }

    /// Whether a later redaction explains another answer. It does not if it has examined the opening and has kept it.
    fn may_have_read_redacted(&self) -> bool {
        let (graph, statement) = (self.graph, self.statement);
        let seen = self
            .options
            .circumstances
            .map_or(Version(statement.version), |it| it.latest);
        let is_later = |it: &Arc<Redaction>| it.version > seen && it.extent.removes_values();
        let is_kept = || {
            let mut is_whole = false;
            graph.statements([statement.id.0; 2], |stated| {
                is_whole = KeptOpening::read(graph, statement, stated.private)?
                    .opening()
                    .is_some();
                Ok::<_, GraphError>(false)
            })?;
            Ok::<_, GraphError>(is_whole && graph.unexamined_redactions()?.is_empty())
        };
        graph.redactions().iter().any(is_later) && is_kept().ok() != Some(true)
    }

    /// Why a run says nothing for or against the receipt, if so. `fits` is whether it gave the stated root.
    fn excuse(&self, ran: Result<&Drawn, &ReplayError>, fits: bool) -> Option<ReplayError> {
        let has_drawn = |source| ran.is_ok_and(|drawn| drawn.has(source));
        if self.pins.is_none() && ran.is_ok_and(Drawn::has_clock) {
            return Some(ReplayError::Once);
        }
        let is_cut = match ran {
            _ if fits => return None,
            _ if self
                .options
                .subjects
                .as_ref()
                .is_some_and(|trace| trace.has_met_erased())
                || self.may_have_read_redacted() =>
            {
                return Some(ReplayError::Erased);
            }
            Ok(_) => has_drawn(Source::AllHistory),
            Err(ReplayError::Query(QueryError::Compile(wrong))) => {
                wrong.detail == Detail::TimeBeforeHistory
            }
            Err(ReplayError::Query(QueryError::Graph(GraphError::BeforeHorizon { .. }))) => true,
            Err(ReplayError::Query(QueryError::Runtime(_))) => false,
            Err(_) => return None,
        };
        let trailer = self.pins.as_ref().and_then(|pins| pins.trailer.as_ref());
        let (version, horizon) = (
            trailer.map_or(Version(0), |it| it.horizon),
            self.graph.horizon(),
        );
        if is_cut && horizon > version {
            return Some(ReplayError::Pruned(GraphError::BeforeHorizon {
                version,
                horizon,
            }));
        }
        let reason = match trailer.map_or(0, |trailer| trailer.semantics) {
            SEMANTICS => return None,
            later if later > SEMANTICS => "it is a later one".to_owned(),
            0 if has_drawn(Source::TransactionTime) => return Some(ReplayError::Once),
            earlier => match self.database.engine().corrected_forms(
                self.graph,
                &self.opening.text,
                earlier,
            ) {
                Ok(forms) if forms.is_empty() => return None,
                Ok(forms) => corrected_since(&forms),
                Err(error) => format!("the query is refused now ({error})"),
            },
        };
        Some(ReplayError::OtherSemantics(reason))
    }

    fn run(&self, options: &RunOptions, rows: &mut HashedRows<'_>) -> Result<Drawn, ReplayError> {
        let Opening {
            text, parameters, ..
        } = self.opening;
        let parameters = read_parameters(parameters).ok_or(ReplayError::Opening)?;
        let engine = self.database.engine();
        Ok(engine
            .run(self.graph, text, &parameters, options, rows)?
            .drawn)
    }

    fn answer(&self, options: &RunOptions, keeps_rows: bool) -> Result<Answer, ReplayError> {
        let (secret, order) = (&self.opening.secret, self.statement.order);
        let mut counted = Counted::new();
        let mut keep = |bytes: &[u8], row: &[Output]| {
            let entry = counted.entry(bytes.to_vec());
            entry.or_insert_with(|| (0, row.to_vec())).0 += 1;
        };
        let mut columns = Columns::default();
        let mut rows = HashedRows::new(&mut columns, secret).in_order(order);
        if keeps_rows {
            rows = rows.keeping(&mut keep);
        }
        let drawn = self.run(options, &mut rows)?;
        let root = rows.end().rows.root(secret, order).root;
        Ok(Answer {
            root,
            columns: columns.0,
            rows: counted,
            drawn,
        })
    }

    /// The root of the answer, what it drew on, and the proof of one row if it has so many.
    fn proof(
        &self,
        options: &RunOptions,
        number: u64,
    ) -> Result<(Hash, Drawn, Option<RowProof>), ReplayError> {
        let (mut at, mut wanted, mut equal) = (0, None, 0);
        let mut rows: Vec<[u8; 32]> = Vec::new();
        let mut keep = |bytes: &[u8], _: &[Output]| {
            at += 1;
            if at <= number {
                // Equal rows are told apart by how many came before.
                rows.push(Sha256::digest(bytes).into());
            }
            if at == number {
                equal = rows.iter().filter(|row| Some(*row) == rows.last()).count() - 1;
                wanted = Some(bytes.to_vec());
            }
        };
        let mut columns = Columns::default();
        let hashed =
            HashedRows::new(&mut columns, &self.opening.secret).in_order(self.statement.order);
        let mut hashed = hashed.keeping(&mut keep);
        let drawn = self.run(options, &mut hashed)?;
        let tree = hashed.into_tree().ok_or(ReplayError::Opening)?;
        let which = match self.statement.order {
            RowOrder::Total => number,
            RowOrder::None => equal as u64,
        };
        Ok((
            tree.root().root,
            drawn,
            wanted.and_then(|row| tree.prove(&row, which)),
        ))
    }
}

fn corrected_since(forms: &[Corrected]) -> String {
    format!(
        "{} have been corrected since",
        Vec::from_iter(forms.iter().map(|form| form.name())).join(" and ")
    )
}

/// The rows of one answer that another has less often.
fn missing(of: &Counted, other: &Counted, is_added: bool) -> Vec<Difference> {
    let mut missing = Vec::new();
    for (bytes, (count, row)) in of {
        let there = other.get(bytes).map_or(0, |(count, _)| *count);
        let difference = || Difference {
            is_added,
            row: row.clone(),
        };
        missing.extend((there..*count).map(|_| difference()));
    }
    missing
}
