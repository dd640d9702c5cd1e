//! The leak test: a restricted caller must not be able to tell a graph from a twin that lacks the hidden data.
//!
//! For a random graph with a history and a random policy, the test builds the twin with equal ids, versions and times. It
//! runs each statement on both as the same restricted caller, and compares rows, errors, warnings and plans. Writes are
//! compared in a transaction that is rolled back. The only accepted difference is the generic conflict with hidden data.

mod plant;
mod policy;
mod questions;
mod twin;

pub use plant::Plant;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use retrograph_engine::QueryError;
use retrograph_engine::output::element_id;
use retrograph_engine::{
    Authorizer, Collected, Counters, EngineSettings, Refusal, RequiredPrivileges, Rights, RuleSet,
    RuleSettings, RunOptions,
};
use retrograph_engine::{Restriction, ViewRequest};
use retrograph_graph::GraphError;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::visibility::Visibility;

use self::twin::{Copy, History};
use crate::answer::Lists;
use crate::generate::{Generator, parameters};
use crate::run::{QUERIES_PER_WORLD, Settings, past, range_query, some_rules};
use crate::world::spilling_engine;
use crate::world::{World, engine_row};

/// Some generated patterns have more paths than can be listed. They are given up after this time.
const TIME_MAX: Duration = Duration::from_secs(2);

/// A statement whose outcome depends on hidden data.
#[derive(Clone, Debug)]
pub struct Leak {
    /// The number of the statement in its seed.
    pub number: u64,
    /// The transactions that made the graph.
    pub commits: Vec<Vec<String>>,
    /// The policy.
    pub policy: Arc<Visibility>,
    /// The statements, which are one transaction if there are several.
    pub statements: Vec<String>,
    /// The outcome on the whole graph, and on the twin.
    pub outcomes: [Vec<String>; 2],
}

impl fmt::Display for Leak {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "query {}: {}", self.number, self.statements.join(";\n"))?;
        writeln!(
            f,
            "-- visible: {:?}\n-- readable: {:?}",
            self.policy.traverse, self.policy.read.named
        )?;
        for commit in &self.commits {
            writeln!(f, "-- commit: {}", commit.join("; "))?;
        }
        let [whole, twin] = &self.outcomes;
        for (name, own, other) in [("whole graph", whole, twin), ("twin", twin, whole)] {
            writeln!(f, "-- of {} lines, only on the {name}:", own.len())?;
            for line in own.iter().filter(|line| !other.contains(line)) {
                writeln!(f, "{line}")?;
            }
        }
        Ok(())
    }
}

/// What a run found.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// How many statements were compared.
    pub queries: u64,
    /// How many of them give the owner of the graph another outcome, so that the policy mattered.
    pub restricted: u64,
    /// How many writes met the generic conflict.
    pub conflicts: u64,
    /// The statements that took too long to be compared.
    pub given_up: Vec<String>,
    /// The leaks.
    pub leaks: Vec<Leak>,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            queries,
            restricted,
            conflicts,
            given_up,
            leaks,
        } = self;
        given_up
            .iter()
            .try_for_each(|text| writeln!(f, "too slow to compare: {text}"))?;
        leaks.iter().try_for_each(|leak| writeln!(f, "{leak}"))?;
        write!(
            f,
            "{queries} queries, {} leaks; the policy changed {restricted} answers, and {conflicts} writes met hidden data",
            leaks.len()
        )
    }
}

/// A caller who may run anything, under a policy.
#[derive(Debug)]
struct Restricted {
    policy: Arc<Visibility>,
    plant: Option<Plant>,
    /// Whether the next view is the one that a statement is planned on.
    is_planning: AtomicBool,
}

impl Authorizer for Restricted {
    fn authorize_text(&self, _: &str) -> Result<(), Refusal> {
        self.is_planning.store(true, Ordering::Relaxed);
        Ok(())
    }

    fn authorize(&self, _: &RequiredPrivileges<'_>) -> Result<(), Refusal> {
        Ok(())
    }

    fn view(&self, request: &ViewRequest) -> Result<Restriction, Refusal> {
        let mut restriction = Restriction {
            visibility: Some(Arc::clone(&self.policy)),
            ..Restriction::default()
        };
        let is_planning = self.is_planning.swap(false, Ordering::Relaxed);
        if let Some(plant) = self.plant {
            plant.weaken(&mut restriction, request, is_planning);
        }
        Ok(restriction)
    }

    fn may_see(&self, _: &str) -> bool {
        true
    }

    fn rights(&self) -> Rights {
        Rights::default()
    }
}

/// A policy, and the leak that is planted in how it is applied.
type Applied<'p> = (&'p Arc<Visibility>, Option<Plant>);

/// Everything that a caller is told about some statements, as lines.
#[derive(Default, PartialEq)]
struct Outcome {
    /// The rows and the counts of changes.
    rows: Vec<String>,
    errors: Vec<String>,
    /// The warnings and the plans.
    remarks: Vec<String>,
    is_given_up: bool,
}

impl Outcome {
    fn lines(self) -> Vec<String> {
        [self.rows, self.errors, self.remarks].concat()
    }
}

/// Runs some statements as a restricted caller, or as the owner. Several statements are a transaction that is rolled back.
fn outcome(
    copy: &Copy,
    rules: RuleSettings,
    policy: Option<Applied<'_>>,
    statements: &[String],
) -> anyhow::Result<Outcome> {
    let clock = Arc::clone(&copy.clock) as _;
    let engine = spilling_engine(EngineSettings {
        rules,
        clock,
        ..EngineSettings::default()
    });
    let authorizer = policy.map(|(policy, plant)| {
        Arc::new(Restricted {
            policy: Arc::clone(policy),
            plant,
            is_planning: AtomicBool::new(false),
        }) as _
    });
    let (options, given) = (
        RunOptions {
            authorizer,
            timeout: Some(TIME_MAX),
            ..RunOptions::default()
        },
        parameters(),
    );
    let transaction = (statements.len() > 1)
        .then(|| engine.begin(&copy.graph, options.clone()))
        .transpose()?;
    let mut outcome = Outcome::default();
    let explained = statements
        .iter()
        .filter(|_| policy.is_some())
        .map(|text| format!("EXPLAIN {text}"));
    for text in explained.chain(statements.iter().cloned()) {
        let mut found = Collected::default();
        let result = match &transaction {
            Some(transaction) => engine.run_in(transaction, &text, &given, &options, &mut found),
            None => engine.run(&copy.graph, &text, &given, &options, &mut found),
        };
        let summary = match result {
            Ok(summary) => summary,
            Err(error) => {
                outcome.is_given_up |= matches!(error, QueryError::TimedOut { .. });
                outcome.errors.push(format!("error: {error}"));
                continue;
            }
        };
        // The ids of new elements depend on how far earlier statements got.
        let mut rows = Vec::from_iter(found.rows.iter().map(|row| match transaction {
            Some(_) => engine_row(row, Lists::InOrder),
            None => format!("{row:?}"),
        }));
        if !text.contains("ORDER BY") {
            rows.sort();
        }
        rows.extend(
            (summary.counters != Counters::default()).then(|| format!("{:?}", summary.counters)),
        );
        outcome.rows.append(&mut rows);
        outcome
            .remarks
            .extend(summary.notifications.iter().map(|note| note.shown.clone()));
        outcome.remarks.extend(
            summary
                .plan
                .iter()
                .flat_map(|plan| plan.lines().map(str::to_owned)),
        );
    }
    Ok(outcome)
}

/// Compares the caller's rows on the whole graph with the owner's rows on the twin. This finds what is wrong on both graphs
/// alike, such as a visible element that is left out. All rules are off, so that both callers get the same order of rows.
fn compare_with_owner(
    [whole, twin]: [&Copy; 2],
    policy: Applied<'_>,
    statements: &[String],
) -> anyhow::Result<Option<[Outcome; 2]>> {
    let rules = RuleSettings {
        disabled: RuleSet::all(),
        ..RuleSettings::default()
    };
    let mut outcomes = [
        outcome(whole, rules, Some(policy), statements)?,
        outcome(twin, rules, None, statements)?,
    ];
    for outcome in &mut outcomes {
        outcome.rows.sort();
        outcome.remarks.clear();
    }
    let differ =
        outcomes.iter().all(|outcome| outcome.errors.is_empty()) && outcomes[0] != outcomes[1];
    Ok(differ.then_some(outcomes))
}

/// A random graph with a history in which elements are changed, so that some become hidden and others visible.
fn some_world(generator: &mut Generator) -> anyhow::Result<World> {
    let mut world = World::new(parameters(), false)?;
    let is_timed = generator.chance(1, 4);
    let commits = if is_timed {
        generator.timed_graph()
    } else {
        generator.graph()
    };
    for commit in questions::INDEXES
        .map(|text| vec![text.to_owned()])
        .into_iter()
        .chain(commits)
    {
        world.commit(&commit)?;
    }
    for _ in (0..generator.below(8)).filter(|_| !is_timed) {
        let (node, value) = (generator.below(7), generator.below(3));
        let label = generator.pick(&["A", "B", "C"]);
        let change = match generator.below(6) {
            0 => format!("SET n:{label}"),
            1 => format!("REMOVE n:{label}"),
            2 => format!("SET n.b = 'ab', n.c = {value}"),
            3 => format!("MATCH (n)-[r]->() SET r.a = {value}"),
            _ => format!("SET n.a = {value}"),
        };
        world.commit(&[format!("MATCH (n {{i: {node}}}) {change}")])?;
    }
    Ok(world)
}

fn some_statements(world: &World, generator: &mut Generator, ids: &[String]) -> Vec<String> {
    generator.look_at(world.latest());
    vec![match generator.below(12) {
        0 => range_query(world, generator),
        1 | 2 => format!("{} {}", past(world, generator), generator.query()),
        3..=5 => questions::filled(
            generator.pick(&questions::QUESTIONS),
            generator,
            ids,
            world.versions().len() - 1,
        ),
        6 | 7 => {
            let all = "MATCH (n) OPTIONAL MATCH (n)-[r]->() RETURN n, r".to_owned();
            return vec![generator.update(), generator.query(), all];
        }
        _ => generator.query(),
    }]
}

/// Runs the leak test.
///
/// The test of the tester plants a leak, which the run has to find.
///
/// # Errors
/// A graph could not be built.
pub fn run(settings: Settings, plant: Option<Plant>) -> anyhow::Result<Report> {
    let mut report = Report::default();
    let start = settings.first / QUERIES_PER_WORLD * QUERIES_PER_WORLD;
    let conflict = format!("{}", GraphError::HiddenConflict);
    for first in (start..start + settings.count).step_by(QUERIES_PER_WORLD as usize) {
        let mut generator = Generator::new(settings.seed, first);
        let world = some_world(&mut generator)?;
        let (policy, has_page_cache) =
            (policy::some_policy(&mut generator), generator.chance(1, 2));
        let history = History::of(&world)?;
        let whole = Copy::of(&history, &history, has_page_cache)?;
        let twin = Copy::of(
            &history.without_hidden(&policy, &whole)?,
            &history,
            has_page_cache,
        )?;
        let ids = Vec::from_iter(whole.ids.values().copied().map(element_id));
        let policy = (&Arc::new(policy), plant);
        for copy in [&whole, &twin] {
            copy.clock.set(SystemTime(world.now()));
        }
        for number in first..(first + QUERIES_PER_WORLD).min(start + settings.count) {
            let mut generator = Generator::new(settings.seed, number + 1);
            let (rules, statements) = (
                some_rules(&mut generator),
                some_statements(&world, &mut generator, &ids),
            );
            let ask = |copy, policy| outcome(copy, rules, policy, &statements);
            let outcomes = [ask(&whole, Some(policy))?, ask(&twin, Some(policy))?];
            if outcomes.iter().any(|outcome| outcome.is_given_up) {
                report.given_up.push(statements.join("; "));
                continue;
            }
            report.queries += 1;
            if statements.len() == 1 {
                report.restricted += u64::from(ask(&whole, None)?.rows != ask(&twin, None)?.rows);
            }
            if outcomes[0]
                .errors
                .iter()
                .any(|line| line.contains(&conflict))
            {
                report.conflicts += 1;
                continue;
            }
            let different = match outcomes[0] == outcomes[1] {
                true if questions::differs_for_the_owner(&statements[0], world.is_timed()) => None,
                true => compare_with_owner([&whole, &twin], policy, &statements)?,
                false => Some(outcomes),
            };
            if let Some(outcomes) = different.map(|both| both.map(Outcome::lines)) {
                let (commits, policy) = (world.commits().to_vec(), Arc::clone(policy.0));
                report.leaks.push(Leak {
                    number,
                    commits,
                    policy,
                    statements,
                    outcomes,
                });
                if report.leaks.len() >= settings.differences_max {
                    return Ok(report);
                }
            }
        }
    }
    Ok(report)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A statement that always fails would compare equal on both graphs, and test nothing.
    #[test]
    fn each_fixed_question_has_rows_for_a_restricted_caller() -> anyhow::Result<()> {
        let mut unanswered = Vec::from(questions::QUESTIONS);
        let policy = Arc::new(Visibility::unrestricted());
        for seed in 0..60 {
            let mut generator = Generator::new(seed, 0);
            let world = some_world(&mut generator)?;
            let history = History::of(&world)?;
            let copy = Copy::of(&history, &history, false)?;
            let ids = Vec::from_iter(copy.ids.values().copied().map(element_id));
            unanswered.retain(|question| {
                let text =
                    questions::filled(question, &mut generator, &ids, world.versions().len() - 1);
                let lines = outcome(
                    &copy,
                    RuleSettings::default(),
                    Some((&policy, None)),
                    &[text],
                );
                !lines.is_ok_and(|outcome| !outcome.rows.is_empty())
            });
        }
        assert_eq!(unanswered, [""; 0]);
        Ok(())
    }
}
