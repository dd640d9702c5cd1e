//! A database with a few films, questions about them, and the user `ana`.

use std::sync::Arc;

use retrograph_copilot::Copilot;
use retrograph_engine::{Collected, Origin, Output, Parameters, RunOptions};
use retrograph_errors::chain;
use retrograph_extension::{Environment, Registry};
use retrograph_graph::CommitInfo;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::{Authenticator, Credentials, Directory, UserAuthorizer};
use retrograph_server::{Database, OpenOptions};
use tempfile::TempDir;

const SETUP: [&str; 4] = [
    "CREATE (dick:Person {name: 'Dick Powell', born: 1904}), (john:Person {name: 'John Woo'}), (wendell:Person {name: 'Wendell Mayes'}), \
     (dick)<-[:DIRECTED_BY]-(below:Movie {name: 'The Enemy Below'})-[:WRITTEN_BY]->(wendell), \
     (dick)<-[:DIRECTED_BY]-(:Movie {name: 'The Hunters'})-[:WRITTEN_BY]->(wendell), \
     (john)<-[:DIRECTED_BY]-(:Movie {name: 'Face/Off'}), (:Movie {name: 'Below'})",
    "CALL copilot.define('director', ['who directed {Movie}', 'who made the film {Movie}'], \
     'MATCH (m:Movie)-[:DIRECTED_BY]->(p) WHERE m = $Movie RETURN p.name')",
    "CALL copilot.define('writer', ['who wrote {Movie}', 'who is the writer of the film {Movie}'], \
     'MATCH (m:Movie)-[:WRITTEN_BY]->(p) WHERE $Movie = m RETURN p.name')",
    "CALL copilot.define('films', ['which films did {Person} direct'], \
     'MATCH (m:Movie)-[:DIRECTED_BY]->(p) WHERE p = $Person RETURN m.name AS film ORDER BY film')",
];

pub struct Site {
    pub copilot: Arc<Copilot>,
    authenticator: Arc<Authenticator>,
    pub database: Arc<Database>,
    folder: TempDir,
}

/// A value as a query would write it, but for the quotes of strings.
fn shown(output: &Output) -> String {
    match output {
        Output::Value(Value::String(text)) => text.to_string(),
        Output::Value(value) => value.to_string(),
        Output::List(items) => format!("[{}]", Vec::from_iter(items.iter().map(shown)).join(", ")),
        other => format!("{other:?}"),
    }
}

impl Site {
    pub fn new() -> Self {
        let site = Self::open(TempDir::new().unwrap());
        site.database.create_graph("films").unwrap();
        SETUP.iter().for_each(|text| drop(site.owner(text)));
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

    fn open(folder: TempDir) -> Self {
        let database =
            Database::open(&folder.path().join("data"), OpenOptions::creating()).unwrap();
        let directory = Arc::new(Directory::open(Arc::clone(&database)).unwrap());
        let authenticator = Arc::new(Authenticator::new(directory));
        for procedure in retrograph_identity::procedures(&authenticator) {
            database.engine().register_procedure(procedure);
        }
        let copilot = Copilot::attach(&mut Registry::new(&database, Environment::default()));
        Self {
            copilot,
            authenticator,
            database,
            folder,
        }
    }

    pub fn reopened(self) -> Self {
        let Self {
            copilot,
            authenticator,
            database,
            folder,
        } = self;
        drop((copilot, authenticator, database));
        Self::open(folder)
    }

    /// The rows of a statement that has the parameter `$it`, with commas between columns and semicolons between rows.
    pub fn run(
        &self,
        user: Option<&str>,
        graph: &str,
        text: &str,
        it: &str,
    ) -> Result<String, String> {
        let mut options = RunOptions {
            origin: Origin {
                database: Some(graph.into()),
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
                graph.into(),
            )));
        }
        let (parameters, mut found) = (
            Parameters::from([("it".to_owned(), it.into())]),
            Collected::default(),
        );
        let graph = self.database.graph(graph).unwrap();
        self.database
            .engine()
            .run(&graph, text, &parameters, &options, &mut found)
            .map_err(|error| chain(&error))?;
        Ok(Vec::from_iter(
            found
                .rows
                .iter()
                .map(|row| Vec::from_iter(row.iter().map(shown)).join(",")),
        )
        .join(";"))
    }

    pub fn owner(&self, text: &str) -> String {
        self.run(None, "films", text, "").unwrap()
    }

    pub fn define(&self, wording: &str, query: &str) -> Result<String, String> {
        self.run(
            None,
            "films",
            &format!("CALL copilot.define('other', ['{wording}'], $it)"),
            query,
        )
    }

    /// Some expressions over the columns of the reply to a question.
    pub fn reply(&self, user: Option<&str>, question: &str, columns: &str) -> String {
        let text = format!(
            "CALL copilot.ask($it) YIELD cause, reason, query, rows, citations, receipt, known RETURN {columns}"
        );
        self.run(user, "films", &text, question).unwrap()
    }

    /// The rows of the answer, or why there is none.
    pub fn ask(&self, question: &str) -> String {
        self.reply(None, question, "coalesce(cause, rows)")
    }

    pub fn cite(&self, question: &str) -> String {
        self.reply(None, question, "citations[0].id")
    }

    pub fn check(&self, user: Option<&str>, citation: &str) -> String {
        self.run(
            user,
            "films",
            "CALL copilot.check($it) YIELD status, held, holds",
            citation,
        )
        .unwrap()
    }
}
