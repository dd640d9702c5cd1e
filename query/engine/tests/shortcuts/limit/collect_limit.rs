//! `collect` keeps only the items that are read.

use retrograph_engine::{Repeats, RunOptions};

use crate::shortcuts::Runner;

/// A third of the nodes lack `v`, and so do all of the first batch of a scan.
fn nodes() -> Runner {
    Runner::new(&[
        "UNWIND range(0, 8999) AS i CREATE (:P {i: i, v: CASE WHEN i % 3 > 0 AND i > 4500 THEN i END})",
    ])
}

#[test]
fn the_first_items_are_those_of_the_whole_list() {
    let runner = nodes();
    for item in [
        "p.v",
        "{v: p.v, p: p}",
        "[p.v]",
        "p.v + 1",
        "DISTINCT p.i / 9",
    ] {
        for key in ["", "p.i % 6 AS k,", "p.i / 2 AS k,"] {
            for rest in [
                "RETURN head(l)",
                "RETURN l[2], l[0], l[..0]",
                "RETURN l[1..3]",
                "RETURN l[-2..3]",
                "RETURN l[..-1][-1], l[0]",
                "RETURN l[-1]",
                "RETURN l[1400]",
                "RETURN l[0], l",
                "RETURN l[0], COUNT { UNWIND l AS x RETURN x }",
                "WITH DISTINCT l RETURN l[..0]",
                "CALL (l) { RETURN l[1] AS x UNION ALL RETURN size(l) AS x } RETURN x",
            ] {
                let text =
                    |more| format!("MATCH (p:P) WITH {key} collect({item}){more} AS l {rest}");
                assert!(
                    runner.rows(&text("")) == runner.rows(&text(" + []")),
                    "{}",
                    text("")
                );
            }
        }
    }
}

#[test]
fn entries_of_the_first_map_are_those_that_it_has_in_the_whole_list() {
    let runner = nodes();
    for rows in [
        "",
        "WHERE p.i < 0",
        "WITH p ORDER BY p.v DESC, p.i % 7, p.i",
    ] {
        for key in ["", "p.i % 6 AS k,", "p.i / 2 AS k, p.i % 5 > 2 AS j,"] {
            for rest in [
                "RETURN head(l).v, l[0].p, l[0].none, l[0].twice",
                "WITH l[0] AS m RETURN m.p.i, m.v ORDER BY m.v, m.p.i LIMIT 9",
                "WITH head(l) AS m WHERE m.v > 0 RETURN m.v % 4, collect(m.p.i)[0]",
                "WITH l[0] AS m WITH head(collect({v: m.v, i: m.p.i})) AS m RETURN m.v, m.i",
                "WITH l[0] AS m CALL (m) { RETURN m.v AS x UNION RETURN m.sum AS x } RETURN x",
                "WITH l[0] AS m RETURN COUNT { UNWIND [m.v, 1] AS x WITH x WHERE x > 0 }",
                "WITH l[0] AS m OPTIONAL MATCH (q:P {i: -1}) RETURN m.v, q",
                "WITH l[0] AS m WITH m, count(*) AS rows RETURN m.v, rows",
                "WITH l[0] AS m WITH DISTINCT m RETURN m.v",
                "WITH l[0] AS m RETURN m.v, m IS NULL",
                "WITH l[0] AS m RETURN m.v, m",
                "WITH l[0] AS m RETURN m {.v}",
                "RETURN l[0].v, l[1].v",
                "RETURN l[0].v, size(l)",
            ] {
                let map = "{v: p.v, p: p, sum: p.v + 1, twice: 1, twice: [p.i]}";
                let text = |more| {
                    format!("MATCH (p:P) {rows} WITH {key} collect({map}){more} AS l {rest}")
                };
                let (found, expected) = (runner.rows(&text("")), runner.rows(&text(" + []")));
                assert!(found == expected, "{}", text(""));
            }
        }
    }
}

#[test]
fn no_map_is_made_for_its_entries() {
    let text = "EXPLAIN MATCH (p:P) WITH p.i % 3 AS k, head(collect({p: p})) AS m RETURN m.p.v";
    let (_, summary) = nodes().run(text, &RunOptions::default()).unwrap();
    let plan = summary.plan.unwrap();
    assert!(
        plan.contains("first(p)") && !plan.contains("{p: p}"),
        "{plan}"
    );
    assert_eq!(summary.repeats, Repeats::WithSamePlan);
}

#[test]
fn the_others_take_no_memory() {
    let runner = nodes();
    let bytes = |rest: &str| {
        let text = format!("PROFILE MATCH (p:P) {rest}");
        let (_, summary) = runner.run(&text, &RunOptions::default()).unwrap();
        let steps = summary.profile.iter().flatten();
        steps.map(|step| step.memory_bytes).max().unwrap()
    };
    let all = bytes("RETURN last(collect({i: p.i}))");
    for rest in [
        "RETURN head(collect({i: p.i}))",
        "WITH collect({i: p.i}) AS l RETURN l[..3]",
    ] {
        assert!(bytes(rest) * 100 < all, "{rest}");
    }
}

#[test]
fn an_item_that_is_not_read_still_fails() {
    for text in [
        "MATCH (p:P) RETURN head(collect({q: 1 / (p.i - 8000)}))",
        "MATCH (p:P) RETURN head(collect({i: p.i, q: 1 / (p.i - 8000)})).i",
        "UNWIND [{i: 1}, 5] AS p RETURN head(collect([p.i]))",
        "UNWIND [{i: 1}, 5] AS p RETURN head(collect({i: p.i})).i",
    ] {
        assert!(nodes().run(text, &RunOptions::default()).is_err(), "{text}");
    }
}
