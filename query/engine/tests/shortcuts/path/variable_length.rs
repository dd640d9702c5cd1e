//! Trails between two bound nodes.

use rand::prelude::*;
use retrograph_engine::{Edition, Rule};
use retrograph_graph::Reads;

use crate::shortcuts::Runner;

fn graph() -> Runner {
    Runner::new(&[
        "UNWIND range(0, 199) AS i CREATE (:N {i: i})",
        // With loops and parallel relationships; nothing leads to the last nodes.
        "MATCH (a:N) UNWIND [1, 2, 5, 7] AS k MATCH (b:N {i: (a.i * a.i * k + a.i * 3 + k - 1) % 197})
         CREATE (a)-[:R {k: k}]->(b), (b)-[:S {k: k}]->(a)",
    ])
}

#[test]
fn trails_to_a_bound_node_are_those_of_all_that_end_there() {
    let runner = graph();
    let mut looks = [0, 0];
    for walk in [
        "-[r:R*1..6]->",
        "<-[r:R*0..5]-",
        "-[r:R*2..4]-",
        "-[r*3]-",
        "((x)-[r:R]->(y) WHERE x.i <> y.i){1,6}",
        "(()-[r:R]->()<-[:S]-()){1,2}",
        "-[r*..9 {k: 2}]->",
        "-[:R]->()-[r:R*..4]->",
    ] {
        let found = [(0, "(b)"), (1, "(c) WHERE c.i + 0 = b.i")].map(|(way, end)| {
            let before = Reads::of_thread().pages;
            let (rows, _) = runner.profile(&format!(
                "UNWIND [[0, 0], [3, 50], [8, 50], [50, 3], [4, 199], [199, 4]] AS pair
                 MATCH (a:N {{i: pair[0]}}), (b:N {{i: pair[1]}})
                 MATCH (a){walk}{end} RETURN pair, [step IN r | id(step)]"
            ));
            looks[way] += Reads::of_thread().pages - before;
            rows
        });
        assert!(!found[0].is_empty(), "{walk}");
        assert_eq!(found[0], found[1], "{walk}");
    }
    assert!(looks[0] * 2 < looks[1], "{looks:?}");
}

#[test]
fn a_bound_node_is_reached_if_it_is_among_all_that_are() {
    let runner = graph();
    for walk in [
        "-[:R*1..3]->",
        "<-[:R*0..2]-",
        "-[:R*..2]-",
        "-[:R*]->",
        "-[:None*0..]->",
    ] {
        for pairs in [
            "(a:N WHERE a.i % 99 = 0) MATCH (b:N)",
            "(b:N WHERE b.i % 99 = 0) MATCH (a:N)",
        ] {
            let rows = runner.rows(&format!(
                "MATCH {pairs} RETURN DISTINCT EXISTS {{ (a){walk}(b) }}, b IN COLLECT {{ MATCH (a){walk}(c) RETURN DISTINCT c }}"
            ));
            assert!(
                rows.len() == 2 && rows.iter().all(|row| row[0] == row[1]),
                "{pairs} {walk}"
            );
        }
    }
}

#[test]
fn distances_are_not_kept_beyond_a_write() {
    let rows = graph().rows(
        "MATCH (b:N {i: 199}) MATCH (a:N WHERE a.i < 20) CALL (a, b) {
           FOREACH (once IN CASE a.i WHEN 19 THEN [1] ELSE [] END | CREATE (a)-[:R]->()-[:R]->(b))
           RETURN EXISTS { (a)-[:R*]->(b) } AS is
         } WITH a WHERE is RETURN a",
    );
    assert_eq!(rows.len(), 1);
}

#[test]
fn distinct_ends_are_found_without_all_trails() {
    let runner = graph();
    for found in [
        "MATCH p = (a)-[:R*..7]->(b)",
        "OPTIONAL MATCH (a)-[:R*..7]->(b)",
        "CALL (a) { MATCH (a)-[:R*..7]->(b) RETURN b }",
    ] {
        let [ends, all] = ["DISTINCT b", "b, count(*) AS trails"].map(|kept| {
            runner.profile(&format!(
                "MATCH (a:N {{i: 3}}) {found} WITH {kept} RETURN b.i ORDER BY b.i"
            ))
        });
        assert_eq!(ends.0, all.0, "{found}");
        assert!(ends.1 <= 200 && all.1 > 2_000, "{found}");
    }
}

#[test]
fn many_starts_reach_together_what_each_does_and_in_that_order() {
    let (mut random, mut work) = (StdRng::seed_from_u64(16), [0, 0]);
    for links in 10..70 {
        // From a forest, where no start is its own end, to a graph with many cycles.
        let pairs =
            Vec::from_iter((0..links).map(|_| [(); 2].map(|()| random.random_range(0..30))));
        let runner = Runner::new(&[
            "UNWIND range(0, 29) AS i CREATE (:N {i: i})",
            &format!(
                "UNWIND {pairs:?} AS pair MATCH (a {{i: pair[0]}}), (b {{i: pair[1]}}) CREATE (a)-[:R]->(b)"
            ),
        ]);
        for walk in [
            "-[*]->",
            "-[*]-",
            "<-[*..3]-",
            "-[*..2]-",
            "-[*..3]-",
            "-[*..5]-",
            "-[*0..2]-",
        ] {
            let found = [(0, "b.i"), (1, "b.i + 0 * a.i")].map(|(way, end)| {
                let (rows, most) = runner.profile(&format!(
                    "MATCH (a:N WHERE a.i < 12) MATCH (a){walk}(b) RETURN DISTINCT {end}"
                ));
                work[way] += most;
                rows
            });
            assert_eq!(found[0], found[1], "{walk} {pairs:?}");
        }
    }
    assert!(work[0] * 3 < work[1] * 2, "{work:?}");
}

#[test]
fn a_profile_tells_what_a_search_passed() {
    let runner = Runner::new(&["CREATE (:A)-[:R]->()-[:R]->()-[:R]->(:B)"]);
    for path in [
        "shortestPath((a)-[*]->(b))",
        "ANY SHORTEST (a)-->+(b)",
        "(a)-[*]->()",
    ] {
        assert_eq!(
            runner
                .search(&format!("MATCH (a:A), (b:B) MATCH p = {path} RETURN p"))
                .1,
            3,
            "{path}"
        );
    }
}

#[test]
fn trails_to_filtered_ends_are_those_of_all_that_pass() {
    let runner = graph();
    for walk in [
        "-[r:R*0..7]->",
        "<-[r:S*2..6]-",
        "((x)-[r:R]->(y) WHERE x.i <> y.i){1,7}",
    ] {
        // A few ends, none, most nodes; and a filter that fails for a node to which no trail leads.
        for (filter, saves) in [
            ("b.i IN [3, 50]", true),
            ("b.i < 0", true),
            ("b.i > 30", false),
            ("9 / (b.i - 199) = -3", false),
        ] {
            let [guided, all] = ["", "OR a IS NULL"].map(|hidden| {
                runner.search(&format!("MATCH (a:N WHERE a.i < 6) WITH a SKIP 0 MATCH (a){walk}(b) WHERE {filter} {hidden} RETURN b.i, id(r[0]), size(r)"))
            });
            assert_eq!(guided.0, all.0, "{walk} {filter}");
            assert_eq!(
                guided.1 * 2 < all.1,
                saves,
                "{walk} {filter}: {} and {}",
                guided.1,
                all.1
            );
        }
    }
}

/// 0 → … → 100, with two ways from 50 to 51, and from 100 back to 60 and to 0.
fn long_way() -> Runner {
    Runner::new(&[
        "UNWIND range(0, 100) AS id CREATE (:P {id: id})",
        "UNWIND [i IN range(0, 99) | [i, i + 1]] + [[50, 51], [100, 60], [100, 0]] AS ids MATCH (a {id: ids[0]}), (b {id: ids[1]}) CREATE (a)-[:R]->(b)",
    ])
}

#[test]
fn long_paths_repeat_what_their_mode_allows() {
    let runner = long_way();
    for (pattern, returning) in [
        ("({id: 0})-[*]->()", 4),
        ("({id: 0})(()-->(:P))+()", 4),
        ("SIMPLE ({id: 0})-->+()", 2),
        ("ACYCLIC ({id: 0})-->+()", 0),
    ] {
        let count = runner.rows(&format!("MATCH {pattern} RETURN count(*)"));
        assert_eq!(
            count,
            runner.rows(&format!("RETURN 50 + 2 * 50 + {returning}")),
            "{pattern}"
        );
    }
}

#[test]
fn a_path_has_its_length_without_being_built() {
    let runner = long_way();
    for pattern in [
        "({id: 48})-[*0..5]-(b)",
        "(b)(()-->()-->()){0,3}({id: 61})",
        "shortestPath(({id: 3})-[*]->(b {id: 9}))",
    ] {
        for (matching, rest) in [
            ("MATCH", "RETURN length(p) AS n, count(*) ORDER BY n"),
            (
                "MATCH",
                "WHERE length(p) > 2 RETURN b.id ORDER BY length(p), b.id",
            ),
            ("MATCH", "WITH p, count(*) AS n RETURN sum(length(p) * n)"),
            ("MATCH", "WITH DISTINCT p RETURN sum(length(p))"),
            (
                "MATCH",
                "CALL (p) { RETURN length(p) AS n } RETURN sum(n + length(p))",
            ),
            (
                "OPTIONAL MATCH",
                "WHERE length(p) > 5 RETURN count(length(p))",
            ),
        ] {
            let text = format!("{matching} p = {pattern} {rest}");
            assert_eq!(
                runner.rows(&text),
                runner.rows(&text.replace("length(p)", "(size(nodes(p)) - 1)")),
                "{text}"
            );
        }
    }
}

#[test]
fn trails_end_at_the_first_step_that_is_out_of_order() {
    let runner = graph();
    runner.rows(
        "MATCH (a)-[r]->() SET r.t = CASE WHEN a.i % 17 > 0 THEN (a.i * 7 + r.k * 3) % 10 END",
    );
    let forward = "MATCH (a:N WHERE a.i < 4) WITH a SKIP 0 MATCH p = (a)-[r:R*0..5]->(b)";
    for (test, prunes) in [
        (
            "all(i IN range(0, size(r) - 2) WHERE r[i].t < r[i + 1].t)",
            true,
        ),
        (
            "all(i IN range(1, length(p) - 1) WHERE relationships(p)[i].t > relationships(p)[i - 1].t + a.i % 2)",
            true,
        ),
        (
            "none(i IN range(2, size(r)) WHERE r[i - 2].t >= r[i - 1].t)",
            true,
        ),
        (
            "allReduce(sum = a.i, x IN relationships(p) | sum * 2 + x.t, sum < 20)",
            true,
        ),
        (
            "allReduce(sum = 0, x IN r | sum + x.t, sum < 4 * size(r))",
            false,
        ),
        (
            "all(i IN range(0, size(r) - 3) WHERE r[i].t < r[i + 1].t)",
            false,
        ),
        (
            "all(i IN range(1, size(r) - 2) WHERE r[i].t < r[i + 1].t)",
            false,
        ),
        (
            "all(i IN range(0, size(r) - 2) WHERE r[i].t <= r[i - 1].t)",
            false,
        ),
        (
            "all(i IN range(0, size(r) - 2, 2) WHERE r[i].t < r[i + 1].t)",
            false,
        ),
        (
            "all(i IN range(0, size(r) - 2) WHERE r[i].t < r[i + 1].t + i)",
            false,
        ),
        (
            "all(i IN range(0, size(r) - 2) WHERE r[i].t < r[i + 1].t + length(p))",
            false,
        ),
        (
            "all(i IN range(0, size(r) - 2) WHERE r[i].t < r[i + 1].t + b.i % 3)",
            false,
        ),
        (
            "any(i IN range(0, size(r) - 2) WHERE r[i].t < r[i + 1].t)",
            false,
        ),
    ] {
        let renamed = "MATCH (a:N WHERE a.i < 4) WITH a SKIP 0 MATCH p = (a)-[:R]->{1,5}(b) WITH a, b, p, relationships(p) AS r";
        for pattern in [
            forward,
            renamed,
            "MATCH p = (b)-[r:R*2..4]->(a:N {i: 3})",
            "MATCH (a:N {i: 3}) OPTIONAL MATCH p = (a)-[r*..4]-(b:N {i: 9})",
            "MATCH p = (a:N {i: 3})-->()-[r:R*..3]->(b)",
        ] {
            let [found, all] = [test, &format!("[{test}][0]")].map(|test| {
                runner.search(&format!("{pattern} WHERE {test} RETURN [x IN r | id(x)]"))
            });
            assert_eq!(found.0, all.0, "{pattern}: {test}");
            if [forward, renamed].contains(&pattern) {
                assert!(
                    found.0.len() > 4 && (found.1 * 3 < all.1) == prunes,
                    "{pattern}: {test}: {} of {}",
                    found.1,
                    all.1
                );
            }
        }
    }
}

#[test]
fn trails_are_reduced_side_by_side_as_each_by_itself() {
    let runner = graph();
    for (initial, body) in [
        ("0", "2 * s + x.k"),
        ("b.i", "s / 2.0 + x.k + a.i"),
        ("0", "s + x.none"),
        ("1", "[s, x.k]"),
        ("1", "s / (x.k - 5)"),
    ] {
        let [found, expected] = ["r", "r[0..]"].map(|list| {
            let text = format!("MATCH (a:N WHERE a.i < 3)-[r:R*0..3]->(b) RETURN reduce(s = {initial}, x IN {list} | {body})");
            runner.run(&text, &Default::default()).map(|(rows, _)| rows).map_err(|error| error.to_string())
        });
        assert_eq!(found, expected, "{body}");
        assert_eq!(found.is_err(), body.contains("- 5"));
    }
}

#[test]
fn parts_of_a_path_are_read_without_building_it() {
    let runner = long_way();
    for pattern in [
        "({id: 48})-[*0..5]-(b)",
        "(b)-[*]->({id: 70})",
        "({id: 0})-[*]->(b)",
        "(b {id: 0})-[*]->({id: 60})",
    ] {
        for (rest, is_built) in [
            (
                "RETURN length($p), relationships($p), last(nodes($p))",
                false,
            ),
            (
                "WHERE length($p) % 3 = 0 RETURN nodes($p)[-1].id, relationships($p)[1]",
                false,
            ),
            (
                "WITH relationships($p) AS rs RETURN head(rs), last(rs), rs[2], rs[-2], rs[-4].none, rs[900], rs[-900]",
                false,
            ),
            (
                "RETURN sum(reduce(n = 0, r IN relationships($p) | 2 * n % 97 + id(r)))",
                false,
            ),
            (
                "WITH p, b WHERE b.id % 2 = 0 RETURN length($p) AS n, collect(relationships($p))",
                false,
            ),
            (
                "RETURN p ORDER BY length($p) DESC, last(nodes($p)).id SKIP 1 LIMIT 3",
                true,
            ),
            (
                "WHERE length($p) > 1 MATCH (b)--(c) RETURN c, p, relationships($p)",
                true,
            ),
            (
                "WITH p, count(*) AS n RETURN length($p), last(nodes($p))",
                true,
            ),
            (
                "RETURN COUNT { UNWIND relationships($p) AS r RETURN r }, length($p)",
                true,
            ),
        ] {
            let [written, plain] =
                ["p", "[p][0]"].map(|p| format!("MATCH p = {pattern} {}", rest.replace("$p", p)));
            assert!(runner.rows(&written) == runner.rows(&plain), "{written}");
            let plan = runner.plan(&written);
            assert_eq!(plan.contains(" AS p"), is_built, "{plan}");
        }
    }
}

#[test]
fn trails_that_share_their_beginning_each_have_all_of_it() {
    // A chain with a leaf at each third node. Its trails fill many batches.
    let runner = Runner::new(&[
        "UNWIND range(0, 899) AS id CREATE (:P {id: id})",
        "MATCH (a:P), (b:P {id: a.id + 1}) CREATE (a)-[:R {at: a.id}]->(b)",
        "MATCH (a:P) WHERE a.id % 3 = 0 CREATE (a)-[:R {at: a.id}]->({id: a.id + 1})",
    ]);
    for (pattern, first, end) in [
        ("(a:P {id: 0})-[rs*]->(b)", "0", "b.id"),
        ("(a:P)-[rs*]->(b:P {id: 899})", "a.id", "899"),
    ] {
        for kept in ["true", "size(rs) % 2 = 0"] {
            let text = format!(
                "MATCH {pattern} WHERE {kept} RETURN [r IN rs | r.at] = range({first}, {end} - 1) AS is, count(*) > 400"
            );
            assert_eq!(
                runner.rows(&text),
                runner.rows("RETURN true, 1 = 1"),
                "{text}"
            );
        }
    }
}

#[test]
fn any_consumer_that_ignores_duplicates_needs_each_end_once() {
    let (runner, walk) = (graph(), "MATCH (a:N {i: 3})-[:R*1..5]-(b)");
    for text in [
        format!("{walk} RETURN b.i AS i UNION RETURN -1 AS i"),
        format!("CALL () {{ {walk} RETURN b.i AS i UNION RETURN -1 AS i }} RETURN count(i)"),
        format!(
            "CALL () {{ {walk} RETURN b.i AS i UNION ALL RETURN -1 AS i }} RETURN count(DISTINCT i)"
        ),
        format!(
            "{walk} MATCH (b)-[:S]->(t) CALL (t) {{ RETURN t.i % 7 AS k }} RETURN count(DISTINCT k)"
        ),
        format!(
            "RETURN EXISTS {{ CALL () {{ {walk} RETURN b }} WITH b WHERE b.i + 0 < 0 RETURN b }}"
        ),
        format!("RETURN -1 IN COLLECT {{ {walk} RETURN b.i }}"),
    ] {
        let ((mut rows, most), (mut plain, trails)) = (
            runner.profile(&text),
            runner.profile_without(&[Rule::Reachability], &text),
        );
        for rows in [&mut rows, &mut plain] {
            rows.sort_by_key(|row| format!("{row:?}"));
        }
        assert_eq!(rows, plain, "{text}");
        assert!(most * 5 < trails, "{text}: {most} of {trails}");
    }
    let union =
        format!("CALL () {{ {walk} RETURN b.i AS i UNION RETURN -1 AS i }} RETURN i LIMIT 1000");
    assert!(runner.most_rows_by(Edition::Pushdown, &union) > 5 * runner.profile(&union).1);
}
