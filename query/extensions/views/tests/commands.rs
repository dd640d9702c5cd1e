//! The statements and procedures of views.

use retrograph_engine::Origin;

use crate::support::{ALIKE, Site};

#[test]
fn views_are_created_replaced_and_dropped() {
    let site = Site::with(&[ALIKE]);
    let other = "MATCH (m:Movie) RETURN max(m.year)";
    let listed = || site.owner("SHOW VIEWS YIELD name, upkeep, rows, query");
    assert_eq!(listed(), format!("v0,incremental,56,{ALIKE}"));
    assert!(
        site.refusal(&format!("CREATE MATERIALIZED VIEW v0 AS {other}"))
            .contains("already")
    );
    site.owner(&format!(
        "CREATE MATERIALIZED VIEW v0 IF NOT EXISTS AS {other}"
    ));
    assert!(
        site.refusal("CREATE OR REPLACE MATERIALIZED VIEW v0 AS RETURN 1 / 0")
            .contains("zero")
    );
    assert!(site.is_served(ALIKE));
    site.owner(&format!(
        "CREATE OR REPLACE MATERIALIZED VIEW v0 AS {other}"
    ));
    assert_eq!(listed(), format!("v0,recomputed,1,{other}"));
    assert!(!site.is_served(ALIKE) && site.is_served(other));
    site.owner("DROP MATERIALIZED VIEW v0");
    assert!(listed().is_empty() && !site.is_served(other));
    assert!(
        site.refusal("DROP MATERIALIZED VIEW v0")
            .contains("there is no view `v0`")
    );
    site.owner("DROP MATERIALIZED VIEW v0 IF EXISTS");
    site.owner("CREATE view = (:Movie)-[:HAS_TAG]->(:Tag)");
}

#[test]
fn a_query_whose_rows_do_not_follow_from_the_state_is_refused() {
    let site = Site::with(&[]);
    for (query, reason) in [
        ("CREATE (n) RETURN n", "writes"),
        ("MATCH (m) FINISH", "returns nothing"),
        ("MATCH (m {name: $name}) RETURN m", "has parameters"),
        ("AS OF VERSION 1 MATCH (m) RETURN m", "time clause"),
        (
            "CALL { AS OF VERSION 1 MATCH (m) RETURN m } RETURN m",
            "time clause",
        ),
        ("FOR VALID_TIME ALL MATCH (m) RETURN m", "time clause"),
        ("MATCH (m) RETURN rand()", "random"),
        ("CALL db.labels() YIELD label RETURN label", "procedure"),
        (
            "MATCH (m:Movie) WHERE m.year < date().year RETURN m",
            "reads the clock",
        ),
        ("MATCH (m) RETURN x", "cannot be compiled"),
    ] {
        let message = site.refusal(&format!("CREATE MATERIALIZED VIEW v AS {query}"));
        assert!(message.contains(reason), "{query}: {message}");
    }
    assert!(
        site.refusal("CALL view.create('v', 'EXPLAIN RETURN 1')")
            .contains("prefix")
    );
    assert!(
        site.refusal("CALL view.create('', 'RETURN 1')")
            .contains("1 to 128 bytes")
    );
    assert!(
        site.refusal("CREATE VIEW v AS RETURN 1")
            .contains("MATERIALIZED")
    );
    assert_eq!(site.owner("SHOW VIEWS"), "");
}

#[test]
fn creating_and_dropping_need_the_right_to_the_schema_and_no_policy() {
    let site = Site::with(&[ALIKE]);
    let both = || {
        [
            "CREATE MATERIALIZED VIEW own AS RETURN 1",
            "DROP MATERIALIZED VIEW v0",
        ]
        .map(|text| site.text(Some("ana"), text))
    };
    assert!(
        both()
            .iter()
            .all(|it| it.as_ref().unwrap_err().contains("schema"))
    );
    site.owner("CALL role.allow(['fan'], ['films'], ['schema'])");
    site.owner("DENY READ {year} ON GRAPH films TO fan");
    assert!(
        both()
            .iter()
            .all(|it| it.as_ref().unwrap_err().contains("policy"))
    );
    site.owner("REVOKE DENY READ {year} ON GRAPH films FROM fan");
    assert!(both().iter().all(Result::is_ok));
}

#[test]
fn a_view_belongs_to_its_graph_under_any_name() {
    let site = Site::with(&[ALIKE]);
    site.owner("FORK GRAPH films AS copy");
    let on = |graph: &str| retrograph_engine::RunOptions {
        origin: Origin {
            database: Some(graph.into()),
            ..Origin::default()
        },
        ..site.options(None)
    };
    site.run(&on("copy"), "MATCH (m:Movie {name: 'm1'}) DETACH DELETE m")
        .unwrap();
    assert!(!site.compare(&on("copy"), ALIKE));
    site.run(
        &on("copy"),
        &format!("CREATE MATERIALIZED VIEW v0 AS {ALIKE}"),
    )
    .unwrap();
    assert!(site.compare(&on("copy"), ALIKE) && site.is_served(ALIKE));
    site.database.drop_graph("films").unwrap();
    site.database.rename_graph("copy", "renamed").unwrap();
    site.database.create_graph("films").unwrap();
    assert_eq!(site.owner("SHOW VIEWS"), "");
    assert!(site.compare(&on("renamed"), ALIKE));
}

#[test]
fn suggestions_serve_the_slow_queries_and_are_ranked_by_time() {
    let site = Site::with(&[]);
    let slow = [
        (
            "MATCH (m:Movie)-[r:HAS_TAG]->(:Tag {name: 't1'}) RETURN m.year, sum(r.weight)",
            2_000,
        ),
        (
            "MATCH (a:Movie)-[:HAS_TAG]->()<-[:HAS_TAG]-(b) WHERE a.year > 2000 RETURN b.name, count(*) AS n ORDER BY n, b.name LIMIT 3",
            1_500,
        ),
        (
            "MATCH (x:Movie)-[:HAS_TAG]->(t)<-[:HAS_TAG]-(y) RETURN y, count(t)",
            1_000,
        ),
        ("MATCH (m:Movie) RETURN m", 9_000),
        ("MATCH (a)-[*1..2]-(b) RETURN count(*)", 9_000),
    ];
    site.slow.lock().unwrap().extend(slow);
    assert_eq!(
        site.owner("CALL view.suggest() YIELD queries, timeMs"),
        "2,2500.0;1,2000.0"
    );
    for statement in site.owner("CALL view.suggest() YIELD statement").split(';') {
        site.owner(statement);
    }
    assert!(slow[..3].iter().all(|(text, _)| site.is_served(text)));
    assert_eq!(site.owner("CALL view.suggest()"), "");
}
