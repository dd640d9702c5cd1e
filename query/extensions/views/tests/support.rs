//! A database with the graph `films` and the user `ana`.

use std::sync::Arc;

use retrograph_engine::{Collected, Origin, Parameters, Rule, RunOptions, Summary};
use retrograph_extension::{Environment, Registry};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::{CommitInfo, Graph};
use retrograph_identity::{Authenticator, Credentials, Directory, UserAuthorizer};
use retrograph_server::{Database, OpenOptions};
use retrograph_views::{Statistics, Views};
use tempfile::TempDir;

pub const ALIKE: &str =
    "MATCH (a:Movie)-[:HAS_TAG]->()<-[:HAS_TAG]-(b) RETURN a, b, count(*) AS tags";

pub const FILMS: &str = "UNWIND range(0, 3) AS t CREATE (tag:Tag {name: 't' + t}) WITH collect(tag) AS tags \
    UNWIND range(0, 7) AS m CREATE (movie:Movie {name: 'm' + m, year: 2000 + m % 3}) WITH m, movie, tags \
    UNWIND [t IN range(0, 3) WHERE (m + t) % 3 > 0] AS t WITH m, t, movie, tags[t] AS tag CREATE (movie)-[:HAS_TAG {weight: 0.1 * m + t}]->(tag)";

/// The texts that `view.suggest` takes for slow, with their milliseconds.
pub type Slow = Arc<std::sync::Mutex<Vec<(&'static str, u64)>>>;

pub struct Site {
    pub views: Views,
    pub slow: Slow,
    authenticator: Arc<Authenticator>,
    pub database: Arc<Database>,
    folder: TempDir,
}

/// Rows in a form that tells 1 from 1.0. They are sorted unless the query sorts them.
pub fn rows_of(found: &Collected, text: &str) -> Vec<String> {
    let mut rows = Vec::from_iter(found.rows.iter().map(|row| format!("{row:?}")));
    if !text.contains("ORDER BY") {
        rows.sort();
    }
    rows
}

impl Site {
    pub fn new() -> Self {
        let site = Self::open(TempDir::new().unwrap());
        site.database.create_graph("films").unwrap();
        site.authenticator
            .directory()
            .create_user("test", "ana", None, false)
            .unwrap();
        for text in [
            "CREATE ROLE fan",
            "GRANT MATCH {*} ON GRAPH films TO fan",
            "GRANT READ PAST ON GRAPH films TO fan",
            "GRANT ROLE fan TO ana",
        ] {
            site.owner(text);
        }
        site
    }

    /// With [`FILMS`] and some views, which are called `v0`, `v1` and so on.
    pub fn with(views: &[&str]) -> Self {
        let site = Self::new();
        site.owner(FILMS);
        for (number, query) in views.iter().enumerate() {
            site.owner(&format!("CREATE MATERIALIZED VIEW v{number} AS {query}"));
        }
        site
    }

    fn open(folder: TempDir) -> Self {
        let database =
            Database::open(&folder.path().join("data"), OpenOptions::creating()).unwrap();
        let directory = Arc::new(Directory::open(Arc::clone(&database)).unwrap());
        let authenticator = Arc::new(Authenticator::new(directory));
        for procedure in retrograph_identity::procedures(&authenticator) {
            database.engine().register_procedure(procedure);
        }
        let slow = Slow::default();
        let log = Arc::clone(&slow);
        let texts = move |_: &_| {
            log.lock()
                .unwrap()
                .iter()
                .map(|(text, ms)| {
                    (
                        retrograph_cypher::redact(text).into(),
                        std::time::Duration::from_millis(*ms),
                    )
                })
                .collect()
        };
        let views = Views::attach(
            &Registry::new(&database, Environment::default()),
            Some(Arc::new(texts)),
        );
        Self {
            views,
            slow,
            authenticator,
            database,
            folder,
        }
    }

    pub fn reopened(self) -> Self {
        let Self {
            views,
            authenticator,
            database,
            folder,
            ..
        } = self;
        drop((views, authenticator, database));
        Self::open(folder)
    }

    pub fn graph(&self) -> Arc<Graph> {
        self.database.graph("films").unwrap()
    }

    pub fn options(&self, user: Option<&str>) -> RunOptions {
        let mut options = RunOptions {
            origin: Origin {
                database: Some("films".into()),
                ..Origin::default()
            },
            ..RunOptions::default()
        };
        if let Some(user) = user {
            let credentials = Credentials::Certificate {
                user: user.into(),
                expires: SystemTime(i64::MAX),
            };
            let principal = self
                .authenticator
                .authenticate(&credentials, None, self.database.system_graph().now())
                .unwrap();
            options.commit = CommitInfo {
                actor: Arc::clone(&principal.id),
                ..CommitInfo::default()
            };
            options.authorizer = Some(Arc::new(UserAuthorizer::new(
                &principal,
                self.authenticator.directory(),
                "films".into(),
            )));
        }
        options
    }

    pub fn run(&self, options: &RunOptions, text: &str) -> Result<(Collected, Summary), String> {
        let (parameters, mut found) = (
            Parameters::from([("name".to_owned(), "m1".into())]),
            Collected::default(),
        );
        let graph = self.database.graph(options.origin.database()).unwrap();
        let summary = self
            .database
            .engine()
            .run(&graph, text, &parameters, options, &mut found)
            .map_err(|error| error.to_string())?;
        Ok((found, summary))
    }

    /// The rows of the owner's statement, with commas between columns and semicolons between rows.
    pub fn owner(&self, text: &str) -> String {
        self.text(None, text)
            .unwrap_or_else(|error| panic!("{text}: {error}"))
    }

    pub fn text(&self, user: Option<&str>, text: &str) -> Result<String, String> {
        let shown = |output: &retrograph_engine::Output| match output {
            retrograph_engine::Output::Value(retrograph_graph::value::Value::String(text)) => {
                text.to_string()
            }
            retrograph_engine::Output::Value(value) => value.to_string(),
            other => format!("{other:?}"),
        };
        let (found, _) = self.run(&self.options(user), text)?;
        Ok(Vec::from_iter(
            found
                .rows
                .iter()
                .map(|row| Vec::from_iter(row.iter().map(shown)).join(",")),
        )
        .join(";"))
    }

    pub fn refusal(&self, text: &str) -> String {
        self.text(None, text).expect_err(text)
    }

    fn hits(&self) -> u64 {
        self.views
            .statistics()
            .iter()
            .map(|(_, _, it)| it.hits)
            .sum()
    }

    pub fn statistics(&self, view: &str) -> Statistics {
        self.views
            .statistics()
            .into_iter()
            .find(|(_, name, _)| **name == *view)
            .unwrap()
            .2
    }

    /// Asserts that a query has the answer of its own plan, and says whether a view gave it.
    pub fn compare(&self, options: &RunOptions, text: &str) -> bool {
        let before = self.hits();
        let answer = self.run(options, text);
        let is_served = self.hits() > before;
        // The instant of valid time goes on between the two runs.
        let valid_at = answer
            .as_ref()
            .ok()
            .and_then(|(_, summary)| summary.valid_at);
        let plain = self.run(
            &RunOptions {
                is_anew: true,
                valid_at,
                ..options.clone()
            },
            text,
        );
        assert_eq!(self.hits(), before + u64::from(is_served));
        let shown = |ran: Result<(Collected, Summary), String>| {
            ran.map(|(found, _)| (rows_of(&found, text), found.columns))
        };
        assert_eq!(
            shown(answer),
            shown(plain),
            "{text}, as of {:?}, valid at {valid_at:?}",
            options.as_of
        );
        is_served
    }

    /// The same for the owner's query, which must not fail.
    pub fn is_served(&self, text: &str) -> bool {
        let options = RunOptions {
            is_anew: true,
            ..self.options(None)
        };
        self.run(&options, text)
            .unwrap_or_else(|error| panic!("{text}: {error}"));
        self.compare(&self.options(None), text)
    }

    /// The plan of a query, if it reads a view.
    pub fn explained(&self, user: Option<&str>, text: &str) -> Option<String> {
        let (_, summary) = self
            .run(&self.options(user), &format!("EXPLAIN {text}"))
            .unwrap();
        summary
            .plan
            .filter(|_| summary.rules.contains(Rule::MaterializedView))
    }
}
