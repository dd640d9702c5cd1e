//! How the rows of a view follow the graph, and when a view is set aside.

use retrograph_engine::{Collected, Parameters, RunOptions};
use retrograph_graph::Isolation;

use crate::support::{ALIKE, Site};

const WEIGHTS: &str = "MATCH (m:Movie)-[r:HAS_TAG]->() RETURN m.year, sum(r.weight)";

fn state(site: &Site) -> String {
    site.owner("SHOW VIEWS YIELD state, reason")
}

#[test]
fn small_changes_are_applied_and_large_ones_build_the_view_again() {
    let site = Site::with(&[ALIKE]);
    for _ in 0..3 {
        site.owner("MATCH (t:Tag {name: 't1'}) CREATE (:Movie)-[:HAS_TAG]->(t)");
        assert!(site.is_served(ALIKE));
    }
    assert_eq!(
        site.owner("SHOW VIEWS YIELD builds, updates, hits, version"),
        format!("1,3,3,{}", site.graph().latest().0)
    );
    site.owner("UNWIND range(1, 3000) AS i CREATE (:Movie)");
    assert!(site.is_served(ALIKE));
    assert_eq!(site.owner("SHOW VIEWS YIELD builds, updates"), "2,3");
}

#[test]
fn rows_are_removed_from_many_chunks_while_a_reader_keeps_its_own() {
    let site = Site::new();
    site.owner("CREATE (t:Tag) WITH t UNWIND range(0, 59) AS m CREATE (:Movie {name: 'm' + m, n: m})-[:HAS_TAG]->(t)");
    site.owner(&format!("CREATE MATERIALIZED VIEW v0 AS {ALIKE}"));
    let before = site.statistics("v0").bytes;
    let reader = site
        .database
        .engine()
        .begin(
            &site.graph(),
            RunOptions {
                is_read_only: true,
                ..site.options(None)
            },
        )
        .unwrap();
    for step in 0..6 {
        site.owner(&format!(
            "MATCH (m:Movie) WHERE m.n % 7 = {step} AND m.n <> 1 DETACH DELETE m"
        ));
        assert!(
            site.is_served(
                "MATCH (a:Movie {name: $name})-[:HAS_TAG]->()<-[:HAS_TAG]-(b) RETURN b.n"
            )
        );
        assert!(site.is_served("MATCH (a:Movie)-[:HAS_TAG]->()<-[:HAS_TAG]-(b) RETURN a.n, b.n"));
    }
    assert_eq!(site.statistics("v0").rows, 9 * 8);
    let mut found = Collected::default();
    site.database
        .engine()
        .run_in(
            &reader,
            ALIKE,
            &Parameters::new(),
            &RunOptions::default(),
            &mut found,
        )
        .unwrap();
    let after = site.statistics("v0");
    assert_eq!(
        (found.rows.len(), after.bytes, after.builds),
        (60 * 59, before, 1)
    );
}

#[test]
fn a_selective_query_does_not_wait_for_a_build() {
    let site = Site::with(&[ALIKE]).reopened();
    let text = "MATCH (a:Movie {name: $name})-[:HAS_TAG]->()<-[:HAS_TAG]-(b) RETURN b, count(*)";
    assert!(!site.is_served(text));
    while state(&site) != "ready,null" {}
    assert!(site.is_served(text));
}

#[test]
fn a_view_past_its_cap_is_set_aside_until_there_is_room() {
    let site = Site::with(&[ALIKE]);
    let cap = |bytes: usize| {
        site.owner(&format!(
            "CALL tenant.setLimits('main', {{viewBytes: {bytes}}})"
        ))
    };
    cap(site.statistics("v0").bytes + 100);
    assert!(
        site.refusal(&format!("CREATE MATERIALIZED VIEW second AS {WEIGHTS}"))
            .contains("more than the 100 bytes that are left")
    );
    site.owner("MATCH (t:Tag {name: 't1'}) CREATE (:Movie)-[:HAS_TAG]->(t)");
    assert!(!site.is_served(ALIKE));
    assert!(state(&site).starts_with("set aside,it takes more than"));
    assert_eq!(
        (site.explained(None, ALIKE), site.statistics("v0").bytes),
        (None, 0)
    );
    cap(1 << 20);
    assert_eq!(state(&site), "ready,null");
    assert!(site.is_served(ALIKE));
    cap(0);
    assert!(!site.is_served(ALIKE));
    assert!(
        site.refusal("CALL user.setLimits('ana', {viewBytes: 1})")
            .contains("only a tenant")
    );
}

#[test]
fn values_that_a_view_cannot_keep_set_it_aside_while_they_are_there() {
    for (change, reason) in [
        ("SET m.year = 2001.0", "such as 1 and 1.0"),
        ("SET r.weight = 'heavy'", "neither a number nor a duration"),
        (
            "SET r.weight = duration('P1D')",
            "both numbers and durations",
        ),
        (
            "SET m.year = 1, r.weight = 9223372036854775807",
            "overflows",
        ),
    ] {
        let site = Site::with(&[WEIGHTS]);
        site.owner(&format!("MATCH (m:Movie {{name: 'm1'}})-[r]->() {change}"));
        assert!(!site.compare(&site.options(None), WEIGHTS));
        assert!(state(&site).contains(reason), "{}", state(&site));
        site.owner("MATCH (m:Movie {name: 'm1'}) DETACH DELETE m");
        assert_eq!(state(&site), "ready,null");
        assert!(site.is_served(WEIGHTS));
    }
}

#[test]
fn a_view_serves_a_caller_whose_policy_does_not_touch_it() {
    let site = Site::with(&[ALIKE, WEIGHTS]);
    let served = || {
        [ALIKE, WEIGHTS].map(|text| {
            (
                site.compare(&site.options(Some("ana")), text),
                site.explained(Some("ana"), text).is_some(),
            )
        })
    };
    site.owner("DENY READ {name} ON GRAPH films TO fan");
    assert_eq!(served(), [(true, true); 2]);
    assert!(site.compare(
        &site.options(Some("ana")),
        "MATCH (a:Movie {name: $name})-[:HAS_TAG]->()<-[:HAS_TAG]-(b) RETURN b"
    ));
    site.owner("DENY READ {weight} ON GRAPH films TO fan");
    assert_eq!(served(), [(true, true), (false, false)]);
    assert_eq!(
        site.text(Some("ana"), "SHOW VIEWS YIELD name").unwrap(),
        "v0"
    );
    site.owner("DENY TRAVERSE ON GRAPH films FOR (t:Tag) WHERE t.name = 't1' TO fan");
    assert_eq!(served(), [(false, false); 2]);
    assert_eq!(site.text(Some("ana"), "SHOW VIEWS").unwrap(), "");
}

#[test]
fn a_transaction_that_writes_after_reading_a_view_is_still_certified() {
    let site = Site::with(&[ALIKE]);
    let engine = site.database.engine();
    for (meanwhile, commits) in [
        ("CREATE (:Other)", true),
        (
            "MATCH (t:Tag {name: 't1'}) CREATE (:Movie)-[:HAS_TAG]->(t)",
            false,
        ),
    ] {
        site.owner("CREATE (:Other), (:Total)");
        let open = engine
            .begin(
                &site.graph(),
                RunOptions {
                    isolation: Isolation::Serializable,
                    ..site.options(None)
                },
            )
            .unwrap();
        let hits_of = |text| {
            let before = site.statistics("v0").hits;
            engine
                .run_in(
                    &open,
                    text,
                    &Parameters::new(),
                    &RunOptions::default(),
                    &mut Collected::default(),
                )
                .unwrap();
            site.statistics("v0").hits - before
        };
        assert_eq!([ALIKE, "CREATE (:Total)", ALIKE].map(hits_of), [1, 0, 0]);
        site.owner(meanwhile);
        assert_eq!(open.commit().is_ok(), commits, "{meanwhile}");
    }
}

#[test]
fn a_summary_does_not_depend_on_the_view_and_a_stated_order_uses_none() {
    let site = Site::with(&[ALIKE]);
    let stated = RunOptions {
        is_stated: true,
        ..site.options(None)
    };
    let on = |rest| format!("MATCH (a:Movie)-[:HAS_TAG]->()<-[:HAS_TAG]-(b) RETURN {rest}");
    for (rest, is_served) in [
        ("a, count(*)", true),
        ("a.name, count(*) ORDER BY a.name LIMIT 2", false),
        ("a.name, size(collect(b))", false),
    ] {
        assert_eq!(site.compare(&stated, &on(rest)), is_served, "{rest}");
        let told = |is_anew| {
            site.run(
                &RunOptions {
                    is_anew,
                    ..site.options(None)
                },
                &on(rest),
            )
            .map(|(_, it)| (it.repeats, it.answers, it.columns, it.version))
        };
        assert_eq!(told(false), told(true));
    }
}
