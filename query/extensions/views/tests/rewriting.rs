//! Which queries a view answers. Each is compared with its own plan.

use crate::support::{ALIKE, Site};

fn check(view: &str, served: &[&str], plain: &[&str]) {
    let site = Site::with(&[view]);
    site.owner("MATCH (m:Movie {name: 'm2'}) SET m:Classic");
    for text in [view].iter().chain(served) {
        assert!(site.is_served(text), "not served: {text}");
        assert!(
            site.explained(None, text)
                .unwrap()
                .contains("MaterializedViewScan"),
            "{text}"
        );
    }
    for text in plain {
        assert!(!site.is_served(text), "served: {text}");
        assert_eq!(site.explained(None, text), None, "{text}");
    }
}

#[test]
fn a_pattern_is_recognised_however_it_is_written() {
    check(
        ALIKE,
        &[
            "MATCH (x:Movie)-[r:HAS_TAG]->(t)<-[s:HAS_TAG]-(y) RETURN y, x, count(t)",
            "MATCH (b)-[:HAS_TAG]->()<-[:HAS_TAG]-(a:Movie) RETURN a, b, count(*)",
            "MATCH (t)<-[:HAS_TAG]-(b), (a)-[:HAS_TAG]->(t) WHERE a:Movie RETURN a, b, COUNT(*)",
            "MATCH (b:Movie)-[:HAS_TAG]->()<-[:HAS_TAG]-(a) RETURN a, b, count(*)",
        ],
        &[
            "MATCH (a)-[:HAS_TAG]->()<-[:HAS_TAG]-(b) RETURN a, b, count(*)",
            "MATCH (a:Movie)-[:HAS_TAG]-()-[:HAS_TAG]-(b) RETURN a, b, count(*)",
            "MATCH (a:Movie)-[:HAS_TAG]->()<--(b) RETURN a, b, count(*)",
            "MATCH (a:Movie)-[:HAS_TAG]->()<-[:HAS_TAG]-(a) RETURN a, count(*)",
            "MATCH (a:Movie)-[:HAS_TAG]->(t) MATCH (t)<-[:HAS_TAG]-(b) RETURN a, b, count(*)",
            "MATCH REPEATABLE ELEMENTS (a:Movie)-[:HAS_TAG]->()<-[:HAS_TAG]-(b) RETURN a, b, count(*)",
            "MATCH (a:Movie)-[:HAS_TAG*1..2]->()<-[:HAS_TAG]-(b) RETURN a, b, count(*)",
            "OPTIONAL MATCH (a:Movie)-[:HAS_TAG]->()<-[:HAS_TAG]-(b) RETURN a, b, count(*)",
        ],
    );
}

#[test]
fn further_filters_and_clauses_may_use_what_the_view_keeps() {
    let on = |rest: &str| format!("MATCH (a:Movie)-[r:HAS_TAG]->(t)<-[:HAS_TAG]-(b) {rest}");
    let served = [
        "WHERE a.name = $name RETURN b.name, count(*) AS n ORDER BY n DESC, b.name LIMIT 3",
        "WHERE a.year < b.year AND b:Classic RETURN a, b, count(*) * 2",
        "WHERE a.name = 'none' RETURN count(*)",
        "WHERE EXISTS { (a)-->({name: 't1'}) } RETURN a.year, count(DISTINCT b), max(b.name), count(*)",
        "RETURN a.name, b.name",
        "RETURN DISTINCT a.year",
        "RETURN a.name AS t, avg(b.year), count(r) ORDER BY t",
        "RETURN a {.name}, size(collect(b))",
        "WITH a, b, count(*) AS n WHERE n > 1 MATCH (b)-->(t) RETURN a.name, t.name, n",
        "WITH a, count(*) AS n ORDER BY count(*), a.name RETURN *",
    ];
    let plain = [
        "WHERE t.name = 't1' RETURN a, b, count(*)",
        "WHERE t:Tag RETURN a, b, count(*)",
        "WHERE EXISTS { (t)<--({name: 'm1'}) } RETURN a, b, count(*)",
        "RETURN a, b, sum(r.weight)",
        "RETURN a, count(DISTINCT t)",
        "RETURN *",
        "RETURN a.name ORDER BY t.name, a.name",
        "RETURN a, COUNT { (t)<--() }",
        "MATCH (t)<--(c) RETURN a, count(*)",
        "RETURN a, count(*) UNION RETURN 1 AS a, 2 AS `count(*)`",
        "RETURN a, count(*), rand() < 2",
    ];
    let (served, plain) = (served.map(on), plain.map(on));
    check(
        ALIKE,
        &served.each_ref().map(String::as_str),
        &plain.each_ref().map(String::as_str),
    );
    check(
        ALIKE,
        &["MATCH (a:Movie)-[:HAS_TAG]->()<-[:HAS_TAG]-(b) UNWIND [1, 2] AS i RETURN *"],
        &[],
    );
}

#[test]
fn a_query_has_to_ask_all_that_the_view_does() {
    check(
        "MATCH (m:Movie {year: 2001})-[r:HAS_TAG]->(t) WHERE r.weight > 1 RETURN t.name AS t, count(m.name), sum(r.weight) AS weight",
        &[
            "MATCH (x:Movie)-[h:HAS_TAG WHERE 1 < h.weight]->(y) WHERE 2001 = x.year RETURN y.name, sum(h.weight)",
            "MATCH (m:Movie {year: 2001})-[r:HAS_TAG]->(t {name: 't2'}) WHERE r.weight > 1 RETURN sum(r.weight), count(m.name)",
            "MATCH (m:Movie {year: 2001})-[r:HAS_TAG]->(t) WHERE r.weight > 1 RETURN left(t.name, 1) AS t, sum(r.weight) ORDER BY t",
        ],
        &[
            "MATCH (m:Movie)-[r:HAS_TAG]->(t) WHERE r.weight > 1 RETURN t.name, sum(r.weight)",
            "MATCH (m:Movie {year: 2001})-[r:HAS_TAG]->(t) WHERE r.weight >= 1 RETURN t.name, sum(r.weight)",
            "MATCH (m:Movie {year: 2001})-[r:HAS_TAG]->(t) WHERE r.weight > 1 OR true RETURN t.name, sum(r.weight)",
            "MATCH (m:Movie {year: 2001})-[r:HAS_TAG]->(t) WHERE r.weight > 1 RETURN t.name, sum(DISTINCT r.weight)",
            "MATCH (m:Movie {year: 2001})-[r:HAS_TAG]->(t) WHERE r.weight > 1 RETURN [t IN [{name: 1}] | t.name], count(*)",
        ],
    );
}

#[test]
fn other_aggregates_serve_the_same_groups() {
    check(
        "MATCH (m:Movie)-[r:HAS_TAG]->(t) RETURN t, avg(r.weight), max(m.year)",
        &[
            "MATCH (x:Movie)-[h:HAS_TAG]->(y) WHERE y.name > 't1' RETURN y, y.name, count(*), avg(h.weight)",
        ],
        &[
            "MATCH (m:Movie)-[r:HAS_TAG]->(t) RETURN avg(r.weight)",
            "MATCH (m:Movie)-[r:HAS_TAG]->(t) RETURN t",
        ],
    );
}

#[test]
fn any_other_view_serves_its_own_query() {
    check(
        "MATCH p = (a:Movie)-[*1..3]-(b:Movie) RETURN a.name, count(DISTINCT b) AS n ORDER BY n, a.name LIMIT 5",
        &[
            "match p=(a:Movie)-[*1..3]-(b:Movie)\nreturn a.name, COUNT(distinct b) as n ORDER BY n, a.name limit 5",
        ],
        &[
            "MATCH p = (a:Movie)-[*1..3]-(b:Movie) RETURN a.name, count(DISTINCT b) AS n ORDER BY n, a.name LIMIT 4",
        ],
    );
    check("MATCH (m:Missing) RETURN max(m.year)", &[], &[]);
    check("MATCH (m:Missing) RETURN count(*), sum(m.year)", &[], &[]);
    check(
        "MATCH (`a b`:Movie)-[`r``s`]->(match) RETURN `a b`, match, `r``s`.weight AS `view.x`",
        &[],
        &[],
    );
}

#[test]
fn a_filter_on_one_node_reads_only_its_rows() {
    let site = Site::new();
    site.owner("CREATE (t:Tag) WITH t UNWIND range(0, 59) AS m CREATE (:Movie {name: 'm' + m})-[:HAS_TAG]->(t)");
    site.owner(&format!("CREATE MATERIALIZED VIEW alike AS {ALIKE}"));
    let by_id = format!(
        "id(b) = {}",
        site.owner("MATCH (m {name: 'm5'}) RETURN id(m)")
    );
    for (filter, rows) in [
        ("a.name = $name", 59),
        ("a.name IN ['m1', 'm2', 'm1']", 118),
        (&*by_id, 59),
        ("b.name ENDS WITH '5' AND size(b.name) = 3", 295),
        ("a.name < 'm4'", 3540),
    ] {
        let text = format!(
            "MATCH (a:Movie)-[:HAS_TAG]->()<-[:HAS_TAG]-(b) WHERE {filter} RETURN a.name, b.name, count(*)"
        );
        assert!(site.is_served(&text));
        let (_, summary) = site
            .run(&site.options(None), &format!("PROFILE {text}"))
            .unwrap();
        assert!(summary.plan.unwrap().contains("MaterializedViewScan"));
        assert_eq!(
            summary.profile.unwrap().iter().map(|step| step.rows).max(),
            Some(rows),
            "{filter}"
        );
    }
}

#[test]
fn the_rule_can_be_switched_off() {
    let site = Site::with(&[ALIKE]);
    site.database
        .engine()
        .disable_rules("materialized_view".parse().unwrap());
    assert!(!site.is_served(ALIKE) && site.explained(None, ALIKE).is_none());
}
