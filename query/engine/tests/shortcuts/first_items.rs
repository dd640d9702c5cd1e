//! `collect` keeps only the items that are read.

use retrograph_engine::RunOptions;

use crate::Runner;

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
        "UNWIND [{i: 1}, 5] AS p RETURN head(collect([p.i]))",
    ] {
        assert!(nodes().run(text, &RunOptions::default()).is_err(), "{text}");
    }
}
