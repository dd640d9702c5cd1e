//! A graph in the engine and its twin in the reference, and the comparison of what they answer.

mod compare;
mod valid_time;

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow, bail};
use compare::{sorted, writes};
use retrograph_cypher::ast::StatementBody;
use retrograph_cypher::parse;
use retrograph_engine::rules::Stress;
use retrograph_engine::{
    Collected, Engine, EngineSettings, OpenTransaction, Parameters, QueryError, Rule, RuleSet,
    RuleSettings, RunOptions, RuntimeKind, SpillSpace,
};
use retrograph_graph::clock::{Clock, ManualClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::{Graph, GraphOptions, ImageMemory, PageCacheOptions};

use crate::answer::{Lists, of_graph, of_output};
use crate::case::Case;
use crate::reference::graph::MemoryGraph;
use crate::reference::{Eagerness, Instants, Stop, Timelines, Versions, stated_period};
use crate::verdict::{Kind, Verdict, different};

/// When graphs are made: the start of 2026, in microseconds since 1970.
const FIRST_INSTANT: i64 = 1_767_225_600_000_000;
/// The microseconds from one commit to the next.
pub const BETWEEN_COMMITS: i64 = 1_000_000;

/// The limits of the language that the generator does not keep track of: a subquery in a query over a range of time, and a
/// shortest path between two names of one variable.
const EXPECTED_REFUSALS: [&str; 2] = ["reads one state", "not back to the same"];

/// What the engine answers.
#[derive(Clone, Debug)]
pub enum Found {
    /// Rows.
    Rows(Collected),
    /// An error of a kind.
    Error(String, String),
    /// A compile-time error.
    Refused(String),
    /// Any other error.
    Internal(String),
    /// One of the [`EXPECTED_REFUSALS`].
    NotAllowed(&'static str),
    /// It ran out of time or memory.
    Limit,
    /// It panicked.
    Panic(String),
}

impl Found {
    /// The rows in their order, or what went wrong.
    fn sequence(&self) -> Vec<String> {
        match self {
            Self::Rows(rows) => {
                let rows = rows.rows.iter();
                rows.map(|row| engine_row(row, Lists::InOrder)).collect()
            }
            Self::Error(kind, _) => vec![format!("error {kind}")],
            Self::Refused(text) | Self::Internal(text) | Self::Panic(text) => vec![text.clone()],
            Self::Limit => vec!["limit".to_owned()],
            Self::NotAllowed(reason) => vec![(*reason).to_owned()],
        }
    }
}

/// An empty graph in memory, with the clock that gives its commits their times.
pub(crate) fn empty_graph(has_page_cache: bool) -> anyhow::Result<(Arc<Graph>, Arc<ManualClock>)> {
    let clock = Arc::new(ManualClock::new(SystemTime(FIRST_INSTANT)));
    // No thread builds cached pages behind our back, so that a case goes the same way every time.
    let page_cache = PageCacheOptions {
        memory: ImageMemory::new(if has_page_cache { 64 << 20 } else { 0 }),
        background: false,
        ..PageCacheOptions::default()
    };
    let options = GraphOptions {
        clock: Arc::clone(&clock) as Arc<dyn Clock>,
        page_cache,
        ..GraphOptions::default()
    };
    let graph = Graph::loopback(Arc::new(MemoryStore::new()), options)?;
    Ok((graph, clock))
}

/// A graph on both sides.
pub struct World {
    graph: Arc<Graph>,
    /// Whether reads go through cached pages.
    has_page_cache: bool,
    clock: Arc<ManualClock>,
    /// What the clock shows.
    instant: i64,
    engines: Vec<(RuleSettings, Engine)>,
    versions: Versions,
    instants: Instants,
    valid: Timelines,
    latest: Arc<MemoryGraph>,
    parameters: Parameters,
    commits: Vec<Vec<String>>,
    /// What the engine answered last: sorted rows, or the kind of error.
    answer: Vec<String>,
    /// The rows in the order in which they came.
    sequence: Vec<String>,
    /// The kind of the error that the engine gave last.
    error: Option<String>,
    /// Whether the last statement has columns.
    returns: bool,
    /// The rules that have applied since the caller last took them.
    pub applied: RuleSet,
    /// How many queries were compared with themselves as for a receipt.
    pub stated: u64,
    /// Whether queries are asked as for a receipt.
    is_stated: bool,
    /// The time that the engine took.
    pub engine_time: Duration,
    /// The time that the reference took.
    pub reference_time: Cell<Duration>,
}

impl World {
    /// An empty graph.
    ///
    /// # Errors
    /// The store failed.
    pub fn new(parameters: Parameters, has_page_cache: bool) -> anyhow::Result<Self> {
        let (graph, clock) = empty_graph(has_page_cache)?;
        let latest = Arc::new(MemoryGraph::default());
        let version = graph.read_latest().version().0;
        Ok(Self {
            graph,
            has_page_cache,
            clock,
            instant: FIRST_INSTANT,
            engines: Vec::new(),
            versions: Versions::from([(version, Arc::clone(&latest))]),
            instants: Instants::from([(FIRST_INSTANT, Arc::clone(&latest))]),
            valid: Timelines::new(),
            applied: RuleSet::default(),
            stated: 0,
            is_stated: false,
            latest,
            parameters,
            commits: Vec::new(),
            answer: Vec::new(),
            sequence: Vec::new(),
            error: None,
            returns: false,
            engine_time: Duration::ZERO,
            reference_time: Cell::default(),
        })
    }

    pub(crate) const fn graph(&self) -> &Arc<Graph> {
        &self.graph
    }

    /// What the clock shows, in microseconds since 1970.
    pub(crate) const fn now(&self) -> i64 {
        self.instant
    }

    /// The versions, oldest first.
    #[must_use]
    pub fn versions(&self) -> Vec<u64> {
        self.versions.keys().copied().collect()
    }

    /// The instants of the commits in microseconds since 1970, oldest first.
    #[must_use]
    pub fn instants(&self) -> Vec<i64> {
        self.instants.keys().copied().collect()
    }

    /// The state that a time clause of a version reads.
    #[must_use]
    pub fn state_of(&self, version: u64) -> Arc<MemoryGraph> {
        let state = self.versions.range(..=version).next_back();
        state.map_or_else(|| Arc::clone(&self.latest), |(_, state)| Arc::clone(state))
    }

    /// The state that is read at an instant.
    #[must_use]
    pub fn state_at(&self, instant: i64) -> Arc<MemoryGraph> {
        let state = self.instants.range(..=instant).next_back();
        state.map_or_else(|| Arc::clone(&self.latest), |(_, state)| Arc::clone(state))
    }

    /// The latest state.
    #[must_use]
    pub fn latest(&self) -> Arc<MemoryGraph> {
        Arc::clone(&self.latest)
    }

    /// How many nodes and relationships there are now.
    #[must_use]
    pub fn size(&self) -> usize {
        self.latest.nodes.len() + self.latest.relationships.len()
    }

    /// How many rows the engine gave last.
    #[must_use]
    pub fn rows(&self) -> usize {
        self.answer.len()
    }

    /// The kind of the error that the engine gave last.
    #[must_use]
    pub fn error(&self) -> Option<String> {
        self.error.clone()
    }

    /// Whether the last statement has columns.
    #[must_use]
    pub fn returns(&self) -> bool {
        self.returns
    }

    /// Keeps what is told of the last answer.
    fn note(&mut self, found: &Found) {
        self.sequence = found.sequence();
        self.answer = sorted(&self.sequence);
        self.error = match found {
            Found::Error(kind, _) => Some(kind.clone()),
            _ => None,
        };
        self.returns = match found {
            Found::Rows(rows) => !rows.columns.is_empty(),
            _ => true,
        };
    }

    /// The transactions that made the graph.
    #[must_use]
    pub fn commits(&self) -> &[Vec<String>] {
        &self.commits
    }

    /// The parameters.
    #[must_use]
    pub fn parameters(&self) -> &Parameters {
        &self.parameters
    }

    fn engine(&mut self, rules: RuleSettings) -> usize {
        let known = self.engines.iter().position(|(of, _)| *of == rules);
        known.unwrap_or_else(|| {
            let settings = EngineSettings {
                rules,
                timeout: Some(Duration::from_secs(2)),
                memory_bytes_max: 256 << 20,
                ..EngineSettings::default()
            };
            // Only the usual engine is kept: other settings hardly ever come again.
            self.engines
                .retain(|(of, _)| *of == RuleSettings::default());
            self.engines.push((rules, spilling_engine(settings)));
            self.engines.len() - 1
        })
    }

    /// Asks the engine alone.
    pub fn ask(
        &mut self,
        text: &str,
        rules: RuleSettings,
        transaction: Option<&OpenTransaction>,
    ) -> Found {
        let started = Instant::now();
        let found = self.ask_now(text, rules, transaction);
        self.engine_time += started.elapsed();
        found
    }

    fn ask_now(
        &mut self,
        text: &str,
        rules: RuleSettings,
        transaction: Option<&OpenTransaction>,
    ) -> Found {
        let place = self.engine(rules);
        let engine = &self.engines[place].1;
        let mut rows = Collected::default();
        let options = RunOptions {
            is_stated: self.is_stated,
            ..RunOptions::default()
        };
        let run = AssertUnwindSafe(|| match transaction {
            Some(transaction) => {
                engine.run_in(transaction, text, &self.parameters, &options, &mut rows)
            }
            None => engine.run(&self.graph, text, &self.parameters, &options, &mut rows),
        });
        match catch_unwind(run) {
            Ok(Ok(summary)) => {
                self.applied = self.applied | summary.rules;
                Found::Rows(rows)
            }
            Ok(Err(QueryError::Runtime(error))) => {
                Found::Error(format!("{:?}", error.kind), error.message)
            }
            Ok(Err(QueryError::Compile(diagnostic))) => {
                match EXPECTED_REFUSALS
                    .into_iter()
                    .find(|reason| diagnostic.message.contains(reason))
                {
                    Some(reason) => Found::NotAllowed(reason),
                    None => Found::Refused(diagnostic.render(text)),
                }
            }
            Ok(Err(QueryError::TimedOut { .. } | QueryError::OutOfMemory { .. })) => Found::Limit,
            Ok(Err(other)) => Found::Internal(other.to_string()),
            Err(panic) => {
                let text = panic.downcast_ref::<String>().cloned();
                let text = text.or_else(|| panic.downcast_ref::<&str>().map(ToString::to_string));
                Found::Panic(text.unwrap_or_default())
            }
        }
    }

    /// Commits statements on both sides and compares the states.
    ///
    /// # Errors
    /// The statements could not be run, whether the engine is to blame or not.
    pub fn commit(&mut self, statements: &[String]) -> anyhow::Result<Verdict> {
        let is_schema = |text: &String| {
            parse(text).is_ok_and(|statement| matches!(statement.body, StatementBody::Schema(_)))
        };
        self.commits.push(statements.to_vec());
        self.instant += BETWEEN_COMMITS;
        self.clock.set(SystemTime(self.instant));
        if let [statement] = statements
            && is_schema(statement)
        {
            if let Found::Error(_, text) | Found::Refused(text) | Found::Internal(text) =
                self.ask(statement, RuleSettings::default(), None)
            {
                self.commits.pop();
                bail!("{statement}: {text}");
            }
            // An index that is still being built would be used by some queries and not by others.
            if let Found::Error(_, text) | Found::Refused(text) | Found::Internal(text) =
                self.ask("CALL db.awaitIndexes()", RuleSettings::default(), None)
            {
                bail!("waiting for indexes: {text}");
            }
            self.note_version()?;
            return Ok(Verdict::Same);
        }
        let stated = match statements {
            [text] => parse(text).ok(),
            _ => None,
        };
        let read = self.graph.read_latest();
        let stated = stated
            .map(|statement| stated_period(&statement, self.surroundings(&self.latest, &read)));
        let verdict = match stated.transpose()?.flatten() {
            Some((period, plain)) => self.commit_for_period(&statements[0], period, &plain)?,
            None => self.transaction(statements, None, RuleSettings::default(), true)?,
        };
        if verdict != Verdict::Same {
            self.commits.pop();
        }
        Ok(verdict)
    }

    /// Compares a query alone.
    ///
    /// # Errors
    /// The query could not be run, whether the engine is to blame or not.
    pub fn query(&mut self, text: &str, rules: RuleSettings) -> anyhow::Result<Verdict> {
        let statement = match parse(text) {
            Ok(statement) => statement,
            Err(error) => return Ok(different(Kind::Refused, error.render(text), String::new())),
        };
        let graph = Arc::clone(&self.latest);
        // What cannot be compared is not asked: it may well be long for the engine, too.
        let answer = self.reference(&statement, &graph, 0, Eagerness::Whole);
        if let Err(Stop::TooMuch) = answer {
            return Ok(Verdict::Skipped(Stop::TooMuch.to_string()));
        }
        let found = self.ask(text, rules, None);
        self.note(&found);
        let verdict = self.compare(&statement, &found, &graph, answer, None)?.0;
        let may_show_order = verdict == Verdict::Open
            || verdict == Verdict::Same
                && ["collect", "LIMIT", "SKIP"]
                    .iter()
                    .any(|it| text.contains(it));
        Ok(may_show_order
            .then(|| self.compare_stated(text, rules))
            .flatten()
            .unwrap_or(verdict))
    }

    /// Asks a query as for a receipt: with the default rules, with others, and with neither rules nor indexes. The answers must be
    /// the same, also where the language leaves them open; gives what differs.
    fn compare_stated(&mut self, text: &str, rules: RuleSettings) -> Option<Verdict> {
        let bare = RuleSettings {
            disabled: Rule::ALL.iter().copied().collect(),
            stress: Stress {
                hides_indexes: true,
                ..Stress::default()
            },
        };
        self.is_stated = true;
        let found = [RuleSettings::default(), rules, bare].map(|rules| self.ask(text, rules, None));
        self.is_stated = false;
        // A receipt states its rows as a bag.
        let mut bags = found
            .iter()
            .filter(|found| matches!(found, Found::Rows(_)))
            .map(|found| {
                let mut rows = found.sequence();
                rows.sort_unstable();
                rows
            });
        let first = bags.next()?;
        self.stated += 1;
        let other = bags.find(|other| *other != first)?;
        Some(different(Kind::Plan, first.join("\n"), other.join("\n")))
    }

    /// Asks a query that was compared before with other rules, and compares if that gives another
    /// sequence of rows; gives what differs.
    ///
    /// # Errors
    /// The query could not be run, whether the engine is to blame or not.
    pub fn query_otherwise(
        &mut self,
        text: &str,
        rules: RuleSettings,
    ) -> anyhow::Result<Option<Verdict>> {
        let found = self.ask(text, rules, None);
        if found.sequence() == self.sequence {
            return Ok(None);
        }
        let statement = parse(text).map_err(|error| anyhow!("{}", error.render(text)))?;
        let graph = Arc::clone(&self.latest);
        let answer = self.reference(&statement, &graph, 0, Eagerness::Whole);
        let verdict = self.compare(&statement, &found, &graph, answer, None)?.0;
        let differs = matches!(verdict, Verdict::Different(_));
        Ok(differs.then_some(verdict))
    }

    /// Runs statements in one transaction, comparing each, then perhaps a query, and rolls back or
    /// commits. After the first that is not the same on both sides, its verdict ends the matter.
    ///
    /// # Errors
    /// The statements could not be run, whether the engine is to blame or not.
    pub fn transaction(
        &mut self,
        statements: &[String],
        query: Option<&str>,
        rules: RuleSettings,
        commits: bool,
    ) -> anyhow::Result<Verdict> {
        let place = self.engine(rules);
        let engine = &self.engines[place].1;
        let transaction = engine.begin(&self.graph, RunOptions::default())?;
        let mut graph = Arc::clone(&self.latest);
        let mut verdict = Verdict::Same;
        for text in statements.iter().map(String::as_str).chain(query) {
            let statement = match parse(text) {
                Ok(statement) => statement,
                Err(error) => {
                    return Ok(different(Kind::Refused, error.render(text), String::new()));
                }
            };
            let answer = self.reference(&statement, &graph, 0, Eagerness::Whole);
            if let Err(Stop::TooMuch) = answer {
                verdict = Verdict::Skipped(Stop::TooMuch.to_string());
                break;
            }
            let found = self.ask(text, rules, Some(&transaction));
            self.note(&found);
            if let (Ok(answer), Found::Rows(_)) = (&answer, &found)
                && answer.graph.has_dangling_relationship()
                && !answer.is_tainted
            {
                return Ok(refused_at_commit(transaction));
            }
            let after = matches!(found, Found::Rows(_)) && writes(&statement);
            let state = if after {
                Some(self.state_in(&transaction)?)
            } else {
                None
            };
            let next;
            (verdict, next) = self.compare(&statement, &found, &graph, answer, state)?;
            match verdict {
                Verdict::Same | Verdict::Avoided => graph = next,
                Verdict::SameError if !commits => {}
                _ => break,
            }
        }
        if !commits || !matches!(verdict, Verdict::Same | Verdict::Avoided) {
            transaction.rollback();
            return Ok(verdict);
        }
        transaction.commit()?;
        let read = self.graph.read_latest();
        let after = MemoryGraph::copy_of(&read)?;
        let (ours, theirs) = (of_graph(&after), of_graph(&graph));
        if ours != theirs {
            return Ok(different(Kind::State, ours.join("\n"), theirs.join("\n")));
        }
        self.latest = Arc::new(after);
        self.note_version()?;
        Ok(Verdict::Same)
    }

    /// Keeps the state of the version that was just committed, and builds its cached pages.
    fn note_version(&mut self) -> anyhow::Result<()> {
        self.versions
            .insert(self.graph.latest().0, Arc::clone(&self.latest));
        self.instants.insert(self.instant, Arc::clone(&self.latest));
        if self.has_page_cache {
            self.graph.warm()?;
        }
        Ok(())
    }

    /// Whether reads go through cached pages.
    #[must_use]
    pub fn has_page_cache(&self) -> bool {
        self.has_page_cache
    }

    /// The state that an open transaction sees.
    fn state_in(&mut self, transaction: &OpenTransaction) -> anyhow::Result<Vec<String>> {
        let mut lines = Vec::new();
        for text in ["MATCH (n) RETURN n", "MATCH (a)-[r]->(b) RETURN a, r, b"] {
            let Found::Rows(rows) = self.ask(text, RuleSettings::default(), Some(transaction))
            else {
                bail!("cannot read the state: {text}");
            };
            for row in rows.rows {
                let cells: Vec<String> = row
                    .iter()
                    .map(|cell| of_output(cell, Lists::InOrder))
                    .collect();
                lines.push(match &cells[..] {
                    [a, r, b] => format!("{a}-{r}->{b}"),
                    cells => cells.concat(),
                });
            }
        }
        lines.sort();
        Ok(lines)
    }
}

impl Case {
    /// Builds the graph anew and compares.
    ///
    /// # Errors
    /// A statement of the setup cannot be run.
    pub fn check(&self) -> anyhow::Result<Verdict> {
        let mut world = World::new(self.parameters.clone(), self.has_page_cache)?;
        self.check_in(&mut world)
    }

    /// Builds the graph anew and compares; gives the engine's rows as well, sorted, or the kind of its
    /// error.
    ///
    /// # Errors
    /// A statement of the setup cannot be run.
    pub fn answer(&self) -> anyhow::Result<(Verdict, Vec<String>)> {
        let mut world = World::new(self.parameters.clone(), self.has_page_cache)?;
        let verdict = self.check_in(&mut world)?;
        Ok((verdict, world.answer))
    }

    /// Compares with a reference that has one relationship too many, so that a test can see a
    /// difference found.
    ///
    /// # Errors
    /// A statement of the setup cannot be run.
    pub fn check_against_wrong_graph(&self) -> anyhow::Result<Verdict> {
        let mut world = World::new(self.parameters.clone(), self.has_page_cache)?;
        for commit in &self.commits {
            world.commit(commit)?;
        }
        let mut wrong = (*world.latest).clone();
        if let Some(relationship) = wrong.relationships.values().next().cloned() {
            wrong.create_relationship(relationship);
        }
        world.latest = Arc::new(wrong);
        world.query(&self.query, self.rules)
    }

    fn check_in(&self, world: &mut World) -> anyhow::Result<Verdict> {
        for commit in &self.commits {
            let verdict = world.commit(commit)?;
            if verdict != Verdict::Same {
                return Ok(verdict);
            }
        }
        let statement = parse(&self.query).map_err(|error| anyhow!("{error}"))?;
        if self.pending.is_empty() && !writes(&statement) {
            return world.query(&self.query, self.rules);
        }
        world
            .transaction(&self.pending, Some(&self.query), self.rules, false)
            .context("in the transaction")
    }
}

/// A transaction that deletes a node and leaves its relationships fails when it is committed, not before: a later
/// statement could delete them.
fn refused_at_commit(transaction: OpenTransaction) -> Verdict {
    match transaction.commit() {
        Err(QueryError::Runtime(error))
            if error.kind == RuntimeKind::ConstraintVerificationFailed =>
        {
            Verdict::SameError
        }
        Err(other) => different(Kind::Internal, other.to_string(), String::new()),
        Ok(_) => different(Kind::MissingFailure, String::new(), String::new()),
    }
}

pub(crate) fn engine_row(row: &[retrograph_engine::Output], lists: Lists) -> String {
    let cells: Vec<String> = row.iter().map(|cell| of_output(cell, lists)).collect();
    cells.join(" | ")
}

/// An engine that has room for temporary files.
pub(crate) fn spilling_engine(settings: EngineSettings) -> Engine {
    let engine = Engine::new(settings);
    engine.spill_to(SpillSpace::new(std::env::temp_dir(), 1 << 30));
    engine
}
