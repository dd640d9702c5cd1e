//! Projections in time, under policy and under memory limits. `tests/gds` compares the algorithms with NetworkX.
#![allow(clippy::unwrap_used, clippy::panic)]

use std::sync::Arc;

use retrograph_engine::{Collected, Origin, Output, Parameters, RunOptions};
use retrograph_extension::{Environment, Host};
use retrograph_graph::CommitInfo;
use retrograph_graph::ids::SystemTime;
use retrograph_identity::{Authenticator, Credentials, Directory, UserAuthorizer};
use retrograph_server::{Database, OpenOptions};
use tempfile::TempDir;

const PROJECT: &str = "CALL gds.graph.project('p', '*', '*') YIELD nodeCount, relationshipCount RETURN nodeCount, relationshipCount";

/// The graph `g` with a chain of four nodes, the last of them secret, and the user `ana`, who may read.
struct Site {
    authenticator: Arc<Authenticator>,
    database: Arc<Database>,
    _folder: TempDir,
}

impl Site {
    fn new() -> Self {
        let folder = TempDir::new().unwrap();
        let database =
            Database::open(&folder.path().join("data"), OpenOptions::creating()).unwrap();
        let authenticator = Arc::new(Authenticator::new(Arc::new(
            Directory::open(Arc::clone(&database)).unwrap(),
        )));
        for procedure in retrograph_identity::procedures(&authenticator) {
            database.engine().register_procedure(procedure);
        }
        Host::load(
            &database,
            Environment::default(),
            &[Arc::new(retrograph_gds::Feature)],
        )
        .unwrap();
        database.create_graph("g").unwrap();
        authenticator
            .directory()
            .create_user("test", "ana", None, false)
            .unwrap();
        let site = Self {
            authenticator,
            database,
            _folder: folder,
        };
        for text in [
            "CREATE (:N {id: 1})-[:R {w: 2}]->(:N {id: 2})-[:R {w: 3}]->(:N {id: 3})-[:R {w: 4}]->(:N:Secret {id: 4})",
            "CREATE ROLE analyst",
            "GRANT MATCH {*} ON GRAPH g TO analyst",
            "GRANT ROLE analyst TO ana",
        ] {
            site.owner(text);
        }
        site
    }

    fn run(&self, user: Option<&str>, text: &str) -> Result<String, String> {
        let mut options = RunOptions {
            origin: Origin {
                database: Some("g".into()),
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
                "g".into(),
            )));
        }
        let (graph, mut found) = (self.database.graph("g").unwrap(), Collected::default());
        self.database
            .engine()
            .run(&graph, text, &Parameters::new(), &options, &mut found)
            .map_err(|error| format!("{error} {error:?}"))?;
        let shown = |output: &Output| {
            if let Output::Value(value) = output {
                value.to_string()
            } else {
                format!("{output:?}")
            }
        };
        Ok(Vec::from_iter(
            found
                .rows
                .iter()
                .map(|row| Vec::from_iter(row.iter().map(shown)).join(",")),
        )
        .join(";"))
    }

    #[track_caller]
    fn owner(&self, text: &str) -> String {
        self.run(None, text).unwrap()
    }

    #[track_caller]
    fn refuses(&self, user: Option<&str>, text: &str, words: &str) {
        let ran = self.run(user, text);
        assert!(
            ran.as_ref().is_err_and(|error| error.contains(words)),
            "{text}: {ran:?}"
        );
    }
}

#[test]
fn the_three_kinds_of_projection_give_the_same_graph() {
    let site = Site::new();
    site.owner("CALL gds.graph.project('a', 'N', {R: {properties: 'w'}})");
    site.owner("CALL gds.graph.project.cypher('b', 'MATCH (n) RETURN id(n) AS id', 'MATCH (a)-[r]->(b) RETURN id(a) AS source, id(b) AS target, r.w AS w')");
    site.owner(
        "MATCH (a)-[r]->(b) RETURN gds.graph.project('c', a, b, {relationshipProperties: r {.w}})",
    );
    for name in ["a", "b", "c"] {
        let degrees = format!(
            "CALL gds.degree.stream('{name}', {{relationshipWeightProperty: 'w'}}) YIELD nodeId, score RETURN gds.util.asNode(nodeId).id AS id, score ORDER BY id"
        );
        assert_eq!(site.owner(&degrees), "1,2.0;2,3.0;3,4.0;4,0.0", "{name}");
    }
}

#[test]
fn a_projection_of_the_past_stays_as_it_was_and_writes_to_the_nodes_that_are_left() {
    let site = Site::new();
    let version = site.database.graph("g").unwrap().latest().0;
    site.owner("MATCH (n {id: 2}) DETACH DELETE n");
    assert_eq!(
        site.owner(&format!("AS OF VERSION {version} {PROJECT}")),
        "4,3"
    );
    assert_eq!(site.owner("CALL gds.wcc.write('p', {writeProperty: 'part'}) YIELD componentCount, nodePropertiesWritten RETURN componentCount, nodePropertiesWritten"), "1,3");
    assert_eq!(
        site.owner("MATCH (n) RETURN count(n.part), count(DISTINCT n.part)"),
        "3,1"
    );
}

#[test]
fn a_projection_is_its_users_own_and_ends_with_their_policy() {
    let (site, ana) = (Site::new(), Some("ana"));
    site.owner(PROJECT);
    site.refuses(ana, "CALL gds.degree.stream('p')", "does not exist");
    assert_eq!(site.run(ana, PROJECT).unwrap(), "4,3");
    site.owner("DENY TRAVERSE ON GRAPH g NODES Secret TO analyst");
    site.refuses(ana, "CALL gds.degree.stream('p')", "does not exist");
    assert_eq!(site.run(ana, PROJECT).unwrap(), "3,2");
    site.refuses(
        ana,
        "CALL gds.degree.write('p', {writeProperty: 'degree'})",
        "Forbidden",
    );
    assert_eq!(site.owner("MATCH (n) RETURN count(n.degree)"), "0");
}

#[test]
fn a_projection_ends_when_a_commit_hides_something_from_its_user() {
    let (site, ana) = (Site::new(), Some("ana"));
    site.owner("DENY TRAVERSE ON GRAPH g NODES Secret TO analyst");
    site.run(ana, PROJECT).unwrap();
    let degrees = "CALL gds.degree.stream('p') YIELD score RETURN count(*)";
    site.owner("MATCH (n {id: 1}) SET n.seen = true CREATE (:N:Secret)");
    assert_eq!(site.run(ana, degrees).unwrap(), "3");
    site.owner("MATCH (n {id: 2}) SET n:Secret");
    site.refuses(ana, degrees, "does not exist");
}

#[test]
fn projections_count_against_the_memory_until_they_are_dropped() {
    let site = Site::new();
    site.owner("UNWIND range(1, 5000) AS id CREATE (:M)-[:R]->(:M)");
    site.database.engine().limit_memory(4 << 20);
    let project = |number| {
        site.run(
            None,
            &format!("CALL gds.graph.project('p{number}', '*', '*')"),
        )
    };
    let refused = (0..500).find(|number| project(*number).is_err()).unwrap();
    assert!(refused > 0 && project(refused).unwrap_err().contains("OutOfMemory"));
    site.owner("CALL gds.graph.drop('p0')");
    project(refused).unwrap();
}

#[test]
fn mutated_relationships_are_written_and_dropped() {
    let site = Site::new();
    site.owner("MATCH (n {id: 2}) CREATE (:N {id: 5})-[:R]->(n)");
    site.owner(PROJECT);
    site.owner("CALL gds.nodeSimilarity.mutate('p', {mutateRelationshipType: 'LIKE', mutateProperty: 'score'})");
    site.owner("CALL gds.graph.relationship.write('p', 'LIKE', 'score')");
    assert_eq!(
        site.owner("MATCH (a)-[r:LIKE]->(b) RETURN a.id, b.id, r.score ORDER BY a.id"),
        "1,5,1.0;5,1,1.0"
    );
    assert_eq!(site.owner("CALL gds.graph.relationships.drop('p', 'LIKE') YIELD deletedRelationships RETURN deletedRelationships"), "2");
    site.refuses(
        None,
        "CALL gds.graph.relationships.drop('p', 'LIKE')",
        "LIKE",
    );
}

#[test]
fn what_is_missing_or_misspelt_is_named() {
    let site = Site::new();
    site.owner(PROJECT);
    site.refuses(None, "CALL gds.leiden.stream('p')", "gds.louvain");
    site.refuses(
        None,
        "CALL gds.pageRank.stream('p', {dampingFaktor: 0.5})",
        "dampingFaktor",
    );
    site.refuses(None, "CALL gds.graph.project('q', 'Nobody', '*')", "Nobody");
}
