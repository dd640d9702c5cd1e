//! Counts and sums over a pattern take rows by its relationships, and not by its matches.

use retrograph_engine::Rule;

use crate::shortcuts::Runner;

const RULES: [Rule; 2] = [Rule::CountPushdown, Rule::EagerAggregation];

/// Four layers of 40 nodes, each with 12 relationships to the next. Some are parallel, and some nodes have none.
fn layers() -> Runner {
    let link = |from: &str, to: &str| {
        format!(
            "MATCH (a:{from}) WHERE a.id % 9 <> 0 UNWIND range(1, 12) AS k MATCH (b:{to} {{id: (a.id + k * k) % 40}}) \
             CREATE (a)-[:{from}{to} {{w: k}}]->(b)"
        )
    };
    let nodes = "UNWIND range(0, 39) AS id CREATE (:A {id: id, x: 0.1 * id}), (:B {id: id}), (:C {id: id}), \
                 (:D {id: id, x: CASE WHEN id % 5 > 0 THEN id END})";
    Runner::new(&[nodes, &link("A", "B"), &link("B", "C"), &link("C", "D")])
}

const CHAIN: &str = "MATCH (a:A)-[:AB]->(b:B)-[:BC]->(c:C)-[:CD]->(d:D)";

#[test]
fn a_chain_is_not_enumerated() {
    let runner = layers();
    for returned in [
        "count(*)",
        "a.id, count(*)",
        "d.id % 3, count(d.x)",
        "sum(a.x), avg(a.x)",
        "b.id, sum(d.x), max(d.x)",
    ] {
        let text = format!("{CHAIN} RETURN {returned}");
        let (rows, most) = runner.profile(&text);
        let (plain, all) = runner.profile_without(&RULES, &text);
        assert_eq!(rows, plain, "{text}");
        let is_at_one_end = !returned.contains("b.id");
        assert!(
            most <= all && (!is_at_one_end || 3 * most < all),
            "{text}: {most} of {all}\n{}",
            runner.plan(&text)
        );
    }
}

#[test]
fn trees_are_counted_right_after_each_change() {
    let patterns = [
        CHAIN,
        // The relationships of two branches have to differ.
        "MATCH (a:A)-[:AB]->(b:B)-[:BC]->(c:C), (b)-[:BC]->(:C)-[:CD]->(d:D)",
        "MATCH (a:A)-[:AB]->(b:B)<-[:AB]-(e:A)-[:AB]->(d:B) WHERE a <> e",
        "MATCH (a:A {id: 4})-[:AB]-(b)-[:AB|BC]-(c)-[r:AB|BC]-(d) WHERE r.w > 2",
        "MATCH (a:A)-[:AB]->(b:B) OPTIONAL MATCH (b)-[:BC]->(c:C)-[:CD]->(d:D)",
    ];
    let pairs = patterns.iter().flat_map(|pattern| {
        ["count(*) AS n", "sum(a.x) AS n", "count(d.x) AS n"].map(|value| {
            let returned = format!("RETURN a.id AS id, {value} ORDER BY id");
            [
                format!("{pattern} {returned}"),
                format!("{pattern} WITH * LIMIT 100000000 {returned}"),
            ]
        })
    });
    let changes = [
        "MATCH (b:B {id: 5}) CREATE (b)-[:BC {w: 9}]->(b), (b)-[:AB {w: 9}]->(b)",
        "MATCH (c:C) WHERE c.id % 4 = 1 DETACH DELETE c",
    ];
    layers().agrees_behind(&changes, &Vec::from_iter(pairs));
}

#[test]
fn a_sum_that_overflows_by_its_weights_fails() {
    let runner = layers();
    let failed = runner.outcome(&format!(
        "{CHAIN} RETURN sum(a.id + 4611686018427387904 / 1000)"
    ));
    assert!(
        failed
            .as_ref()
            .is_err_and(|error| error.contains("does not fit")),
        "{failed:?}"
    );
}
