//! An expand reads no ids of relationships where it cannot come to one that its row has used, and a degree takes these off.

use retrograph_engine::RunOptions;

use crate::shortcuts::Runner;

#[test]
fn a_pattern_uses_no_relationship_twice() {
    let runner = Runner::new(&[
        "CREATE INDEX FOR (n:N) ON (n.i)",
        "UNWIND range(0, 29) AS i CREATE (:N {i: i})",
        // With loops, short cycles and parallel relationships, and nodes that have none of these.
        "MATCH (a:N) UNWIND [1, 2, 5] AS k MATCH (b:N {i: (a.i * a.i * k + a.i + k - 1) % 30}) CREATE (a)-[:R]->(b)",
    ]);
    let arrows = [("-", "->"), ("<-", "-"), ("-", "-")];
    for mut number in 0..arrows.len().pow(3) {
        let steps = [("a", "r", "b"), ("b", "s", "c"), ("c", "t", "d")].map(|(from, name, to)| {
            let (left, right) = arrows[number % arrows.len()];
            number /= arrows.len();
            format!("({from}){left}[{name}:R]{right}({to})")
        });
        for start in [
            "UNWIND range(0, 29) AS i CALL (i) { MATCH (a:N {i: i}) RETURN a LIMIT 1 } MATCH (a)",
            "MATCH (a:N {i: 0})",
            "MATCH (a:N {i: 7})",
            "MATCH (c:N {i: 1})",
        ] {
            for (length, differ) in [(2, "r <> s"), (3, "r <> s AND r <> t AND s <> t")] {
                for answer in ["count(*)", "count(DISTINCT c), sum(c.i), count(s)"] {
                    let (one, apart) =
                        (steps[..length].join(", "), steps[..length].join(" MATCH "));
                    assert_eq!(
                        runner.rows(&format!("{start} MATCH {one} RETURN {answer}")),
                        runner.rows(&format!(
                            "{start} MATCH {apart} WHERE {differ} RETURN {answer}"
                        )),
                        "{start} {one} {answer}"
                    );
                }
            }
        }
    }
}

#[test]
fn a_degree_counts_no_relationship_that_its_row_has_used() {
    let runner = Runner::new(&[
        "UNWIND range(0, 19) AS i CREATE (n:N {i: i}) WITH n WHERE i % 3 > 0 SET n:L",
        "MATCH (a:N), (b:N) UNWIND [1, 2, 5] AS k WITH * WHERE b.i = (a.i * a.i * k + a.i + k - 1) % 20
         CREATE (a)-[:$(['R', 'S', 'T', 'R'][(a.i + k) % 4])]->(b)",
    ]);
    let arrows = ["-[#]->", "<-[#]-", "-[#]-"];
    let ways = |types: &[&str]| {
        let each = types
            .iter()
            .flat_map(|types| arrows.map(|arrow| arrow.replace('#', &format!("#{types}"))));
        Vec::from_iter(each)
    };
    let (all, mut degrees) = (ways(&["", ":R", ":R|S"]), 0);
    for (first, last) in all
        .iter()
        .flat_map(|first| all.iter().map(move |last| (first, last)))
    {
        let (first, last) = (first.replace('#', "r"), last.replace('#', "t"));
        for (before, steps, differ) in [
            ("", format!("(a){first}(b); (b){last}(c)"), "r <> t"),
            ("", format!("(a:N){first}(b); (a){last}(c:L)"), "r <> t"),
            (
                "",
                format!("(a:N){first}(x); (x)-[s]->(b); (b){last}(c:L)"),
                "r <> s AND r <> t AND s <> t",
            ),
            (
                "UNWIND [3, -1, 4] AS i OPTIONAL MATCH (b:N {i: i}) CALL () { MATCH (a:N) RETURN a LIMIT 6 }",
                format!("(a){first}(x:L {{i: 4}}); (b){last}(c)"),
                "r <> t",
            ),
            (
                "MATCH ()-[r]->() WITH DISTINCT r",
                format!("(a){first}(b); (b){last}(c)"),
                "r <> t",
            ),
        ] {
            let answer = "RETURN a.i, b.i, count(*) ORDER BY a.i, b.i";
            let one = format!("{before} MATCH {} {answer}", steps.replace(';', ","));
            let apart = format!(
                "{before} MATCH {} WHERE {differ} {answer}",
                steps.replace(';', " MATCH")
            );
            let (rows, summary) = runner
                .run(&format!("PROFILE {one}"), &RunOptions::default())
                .unwrap();
            assert_eq!(rows, runner.rows(&apart), "{one}");
            degrees += usize::from(summary.plan.unwrap().contains("Degree"));
        }
    }
    assert!(degrees > 80, "{degrees}");
}

#[test]
fn rows_that_are_only_counted_go_on_in_parts() {
    let runner = Runner::new(&[
        "CREATE (hub:Hub) WITH hub UNWIND range(1, 500) AS i CREATE (:Spoke)-[:R]->(hub)-[:R]->()",
    ]);
    let chain = "MATCH (:Spoke)-[:R]->(hub) WITH hub ORDER BY id(hub) MATCH (hub)-[:R]->()";
    let all = runner.rows(&format!("{chain} RETURN count(*), sum(2)"));
    assert_eq!(all, runner.rows("RETURN 250000, 500000"));
    let (_, most) = runner.profile(&format!("{chain} WITH 1 AS one LIMIT 5 RETURN count(*)"));
    assert!(most < 100_000, "{most}");
}
