//! What the engine does in place of going through everything gives the same answers, for less work.
//!
//! Each test asks a question twice: as people write it, and in words that leave no shortcut.

mod aggregate;
mod expand;
mod expressions;
mod foreach;
mod late_projection;
mod limit;
mod long;
mod path;
mod reports;
mod scan;
mod shapes;
mod subquery;
mod valid_time;

use std::sync::Arc;

use retrograph_engine::{
    Answers, Collected, Edition, Engine, EngineSettings, Output, Parameters, QueryError, Rule,
    RuleSet, RunOptions, Summary,
};
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::{Graph, GraphOptions, PageCacheOptions};

type Rows = Vec<Vec<Output>>;

struct Runner {
    engine: Engine,
    graph: Arc<Graph>,
}

impl Runner {
    fn new(statements: &[&str]) -> Self {
        let runner = Self {
            engine: Engine::new(EngineSettings::default()),
            graph: Graph::in_memory().unwrap(),
        };
        for statement in statements {
            runner.rows(statement);
        }
        runner.graph.warm().unwrap();
        runner
    }

    fn with_page_cache(page_cache: PageCacheOptions) -> Self {
        let options = GraphOptions {
            page_cache,
            ..GraphOptions::default()
        };
        Self {
            engine: Engine::new(EngineSettings::default()),
            graph: Graph::loopback(Arc::new(MemoryStore::new()), options).unwrap(),
        }
    }

    fn run(&self, text: &str, options: &RunOptions) -> Result<(Rows, Summary), QueryError> {
        let mut found = Collected::default();
        let summary =
            self.engine
                .run(&self.graph, text, &Parameters::new(), options, &mut found)?;
        Ok((found.rows, summary))
    }

    fn rows(&self, text: &str) -> Rows {
        self.run(text, &RunOptions::default()).expect(text).0
    }

    /// The rows of a query, or the text of its error.
    fn outcome(&self, text: &str) -> Result<Rows, String> {
        let answer = self.run(text, &RunOptions::default());
        answer
            .map(|(rows, _)| rows)
            .map_err(|error| error.to_string())
    }

    /// Whether a transaction of one statement commits, behind another that has run meanwhile.
    fn commits_behind(&self, text: &str, other: &str) -> bool {
        let (engine, options) = (&self.engine, RunOptions::default());
        let transaction = engine.begin(&self.graph, options.clone()).unwrap();
        let (parameters, mut found) = (Parameters::new(), Collected::default());
        engine
            .run_in(&transaction, text, &parameters, &options, &mut found)
            .expect(text);
        self.rows(other);
        transaction.commit().is_ok()
    }

    /// Has pairs of reads give the same rows in their order behind each change: within its transaction, behind its commit, before it, and
    /// at a later valid time.
    fn agrees_behind(&self, changes: &[&str], pairs: &[[String; 2]]) {
        let (engine, options) = (&self.engine, RunOptions::default());
        for change in changes {
            let transaction = engine.begin(&self.graph, options.clone()).unwrap();
            let own = |text: &str| {
                let (parameters, mut found) = (Parameters::new(), Collected::default());
                engine
                    .run_in(&transaction, text, &parameters, &options, &mut found)
                    .expect(text);
                found.rows
            };
            own(change);
            for [usual, plain] in pairs {
                assert_eq!(own(usual), own(plain), "{change} {usual}");
            }
            transaction.commit().unwrap();
            self.graph.warm().unwrap();
            let before = format!("AS OF VERSION {}", self.graph.latest().0 - 1);
            for view in ["", &before, "FOR VALID_TIME AS OF datetime('2201-01-01')"] {
                for pair in pairs {
                    let [usual, plain] = pair
                        .each_ref()
                        .map(|text| self.rows(&format!("{view} {text}")));
                    assert_eq!(usual, plain, "{change} {view} {}", pair[0]);
                }
            }
        }
    }

    fn plan(&self, text: &str) -> String {
        let explained = self.run(&format!("EXPLAIN {text}"), &RunOptions::default());
        explained.expect(text).1.plan.unwrap()
    }

    /// The rows of some reads behind a write in one transaction, which is then committed.
    fn rows_behind<const N: usize>(&self, write: &str, reads: [&str; N]) -> [Rows; N] {
        let (engine, options) = (&self.engine, RunOptions::default());
        let transaction = engine.begin(&self.graph, options.clone()).unwrap();
        let run = |text| {
            let mut found = Collected::default();
            engine
                .run_in(&transaction, text, &Parameters::new(), &options, &mut found)
                .expect(text);
            found.rows
        };
        run(write);
        let rows = reads.map(run);
        transaction.commit().unwrap();
        rows
    }

    /// The rows of a query, and the most that left one of its steps.
    fn profile(&self, text: &str) -> (Rows, u64) {
        let (rows, summary) = self
            .run(&format!("PROFILE {text}"), &RunOptions::default())
            .expect(text);
        (rows, most_rows(&summary))
    }

    /// The rows of a query without some rules, and the most that left one of its steps.
    fn profile_without(&self, rules: &[Rule], text: &str) -> (Rows, u64) {
        self.engine.disable_rules(rules.iter().copied().collect());
        let profiled = self.profile(text);
        self.engine.disable_rules(RuleSet::default());
        profiled
    }

    /// The most rows that leave a step of a query, as an edition of the planner has it.
    fn most_rows_by(&self, edition: Edition, text: &str) -> u64 {
        most_rows(&self.profile_by(edition, text))
    }

    fn profile_by(&self, edition: Edition, text: &str) -> Summary {
        let text = &format!("PROFILE {text}");
        let (_, now) = self.run(text, &RunOptions::default()).expect(text);
        let mut bytes = now.answers.as_ref().unwrap().encode();
        *bytes.last_mut().unwrap() = edition as u8;
        let options = RunOptions {
            answers: Some(Arc::new(Answers::decode(&bytes).unwrap())),
            ..RunOptions::default()
        };
        self.run(text, &options).unwrap().1
    }

    /// The rows of a query, and how many relationships its searches passed.
    fn search(&self, text: &str) -> (Rows, u64) {
        let (rows, summary) = self
            .run(&format!("PROFILE {text}"), &RunOptions::default())
            .expect(text);
        (rows, passed(&summary))
    }
}

fn passed(summary: &Summary) -> u64 {
    summary
        .profile
        .iter()
        .flatten()
        .map(|step| step.passed)
        .sum()
}

fn most_rows(summary: &Summary) -> u64 {
    summary
        .profile
        .iter()
        .flatten()
        .map(|step| step.rows)
        .max()
        .unwrap()
}

/// The rows that left the first step of a name.
fn rows_of(name: &str, summary: &Summary) -> u64 {
    let plan = summary.plan.as_ref().unwrap();
    let mut steps = plan.lines().skip(1).zip(summary.profile.iter().flatten());
    let found = steps.find(|(line, _)| line.trim_start().starts_with(name));
    found.expect(plan).1.rows
}

fn most_reads(summary: &Summary) -> u64 {
    let steps = summary.profile.iter().flatten();
    steps.map(|step| step.store_reads).max().unwrap()
}
