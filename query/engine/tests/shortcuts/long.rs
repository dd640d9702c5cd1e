//! Statements as long as programs write them.

use retrograph_engine::{CancelToken, QueryError, RunOptions};

use super::Runner;

/// A text for each number below `count`, which stands in it as `#`, and the next one as `@`.
fn repeated(text: &str, between: &str, count: usize) -> String {
    let each = (0..count).map(|at| {
        text.replace('#', &at.to_string())
            .replace('@', &(at + 1).to_string())
    });
    Vec::from_iter(each).join(between)
}

fn chain() -> Runner {
    Runner::new(&[
        "CREATE CONSTRAINT FOR (a:P) REQUIRE a.id IS UNIQUE",
        "UNWIND range(0, 400) AS id CREATE (:P {id: id})",
        "MATCH (a:P), (b:P {id: a.id + 1}) CREATE (a)-[:R]->(b)",
    ])
}

fn error_of(runner: &Runner, text: &str) -> String {
    runner
        .run(text, &RunOptions::default())
        .map(drop)
        .unwrap_err()
        .to_string()
}

#[test]
fn a_script_connects_the_nodes_that_it_has_named() {
    for verb in ["CREATE", "MERGE"] {
        let nodes = repeated(&format!("{verb} (a#:M {{id: #, copy: copy}})"), " ", 301);
        let links = repeated(&format!("{verb} (a#)-[:T {{id: #}}]->(a@)"), " ", 300);
        for copies in [1, 3] {
            let runner = Runner::new(&[&format!(
                "UNWIND range(1, {copies}) AS copy {nodes} {links}"
            )]);
            assert_eq!(
                runner.rows(
                    "MATCH (a)-[t]->(b) RETURN t.id - a.id, b.id - a.id, a.copy - b.copy, count(*)"
                ),
                runner.rows(&format!("RETURN 0, 1, 0 AS same, 300 * {copies}"))
            );
        }
    }
}

#[test]
fn variables_last_through_any_clauses() {
    let runner = chain();
    let expected = runner.rows("UNWIND [0, 1] AS i RETURN range(i, i + 99)");
    for clause in [
        "MATCH (a#:P {id: i + #})",
        "OPTIONAL MATCH (a#:P {id: i + #}) OPTIONAL MATCH (a#)<--(:P {id: #})",
        "CALL (i) { RETURN {id: max(i) + #} AS a# }",
        "CALL (i) { RETURN {id: i + #} AS a# UNION RETURN {id: i + #} AS a# }",
        "WITH *, {id: i + #} AS a# ORDER BY i",
        "MERGE (a#:P {id: i + #}) FOREACH (x IN [1] | SET a#.seen = x)",
    ] {
        let (clauses, ids) = (repeated(clause, " ", 100), repeated("a#.id", ", ", 100));
        assert_eq!(
            runner.rows(&format!("UNWIND [0, 1] AS i {clauses} RETURN [{ids}]")),
            expected,
            "{clause}"
        );
    }
}

#[test]
fn a_large_pattern_begins_at_its_seeks() {
    let runner = chain();
    let hops = |count| repeated("-[:R]->()", "", count);
    for (pattern, id) in [
        (format!("(a){}-->(:P {{id: 310}})", hops(300)), 9),
        (
            format!(
                "(a:P {{id: a299.id + 1}}), {}",
                repeated("(a#:P {id: #})", ", ", 300)
            ),
            300,
        ),
        (
            format!("(a)-->(b7), {}", repeated("(b#:P {id: #})", ", ", 60)),
            6,
        ),
    ] {
        assert_eq!(
            runner.profile(&format!("MATCH {pattern} RETURN a.id")),
            (runner.rows(&format!("RETURN {id}")), 1)
        );
    }
}

#[test]
fn planning_can_be_cancelled_and_leaves_no_plan() {
    let (runner, cancel) = (chain(), CancelToken::default());
    cancel.cancel();
    let options = RunOptions {
        cancel: Some(cancel),
        ..RunOptions::default()
    };
    for clauses in [
        repeated("WITH # AS a", " ", 200),
        format!("MATCH {}", repeated("(:P {id: #})", ", ", 40)),
        format!("MATCH (:P {{id: 0}}){}", repeated("-->()", "", 200)),
    ] {
        let text = format!("{clauses} RETURN count(*)");
        assert!(matches!(
            runner.run(&text, &options),
            Err(QueryError::Cancelled)
        ));
        let (rows, summary) = runner.run(&text, &RunOptions::default()).unwrap();
        assert_eq!(
            (rows, summary.is_plan_cached),
            (runner.rows("RETURN 1"), false)
        );
    }
}

#[test]
fn only_the_variables_that_are_carried_along_take_memory() {
    let (runner, clauses) = (chain(), repeated("MATCH (a#:P {id: #})", " ", 400));
    let options = RunOptions {
        memory_bytes_max: Some(1 << 20),
        ..RunOptions::default()
    };
    assert!(
        runner
            .run(&format!("{clauses} RETURN a0"), &options)
            .is_ok()
    );
    assert!(matches!(
        runner.run(&format!("{clauses} RETURN *"), &options),
        Err(QueryError::OutOfMemory { .. })
    ));
}

#[test]
fn no_way_to_nest_a_value_goes_on_for_ever() {
    let runner = Runner::new(&[]);
    for clause in [
        "WITH [a] AS a",
        "WITH {a: a} AS a",
        "WITH collect(a) AS a",
        "WITH a {a} AS a",
        "WITH [x IN [1] | a] AS a",
        "WITH COLLECT { RETURN a } AS a",
        "WITH apoc.map.setKey({}, 'a', a) AS a",
        "CALL apoc.cypher.run('RETURN a', {a: a}) YIELD value WITH value AS a",
    ] {
        let text = |count| {
            format!(
                "WITH {{}} AS a {} RETURN a IS NULL AS none",
                repeated(clause, " ", count)
            )
        };
        assert_eq!(
            runner.rows(&text(600)),
            runner.rows("RETURN false"),
            "{clause}"
        );
        assert!(
            error_of(&runner, &text(1_100)).contains("more than 1000 deep"),
            "{clause}"
        );
    }
    let body = format!("{}a{}", "{a: ".repeat(80), "}".repeat(80));
    let text = format!("RETURN reduce(a = null, x IN range(1, 600) | {body}) IS NULL");
    assert!(error_of(&runner, &text).contains("more than 1000 deep"));
}

#[test]
fn more_than_a_plan_can_number_is_refused() {
    let runner = Runner::new(&[]);
    for (text, cause) in [
        (
            format!("RETURN [{}] AS all", repeated("$p#", ", ", 65_537)),
            "65536 parameters",
        ),
        (
            format!("CREATE (a) {}", repeated("SET a.n = #", " ", 65_534)),
            "65534 clauses",
        ),
        (
            format!("CREATE {}", repeated("()", ", ", 65_537)),
            "65535 variables",
        ),
    ] {
        assert!(error_of(&runner, &text).contains(cause), "{cause}");
    }
}

#[test]
fn the_last_warning_of_a_kind_counts_the_others() {
    let text = format!("MATCH (a) RETURN {}, a:Unknown", repeated("a.p#", ", ", 40));
    let (_, summary) = chain().run(&text, &RunOptions::default()).unwrap();
    assert_eq!(summary.notifications.len(), 33);
    assert!(
        summary.notifications[31]
            .shown
            .contains("8 more of this kind")
    );
}

#[test]
fn searches_go_as_deep_as_the_graph_and_calls_as_deep_as_the_memory() {
    let runner = Runner::new(&[
        "CREATE (s:Start) WITH s UNWIND range(1, 8000) AS i CREATE (n) WITH s, collect(n) AS all
         UNWIND range(0, 7999) AS i WITH CASE i WHEN 0 THEN s ELSE all[i - 1] END AS a, all[i] AS b CREATE (a)-[:R]->(b)",
    ]);
    for matching in [
        "FOR SYSTEM_TIME ALL MATCH (:Start)-[*8000..]->()".to_owned(),
        format!(
            "FOR SYSTEM_TIME ALL MATCH (:Start){}",
            "-->()".repeat(2_000)
        ),
        format!("MATCH (:Start)((){})+()", "-->()".repeat(8_000)),
    ] {
        assert_eq!(
            runner.rows(&format!("{matching} RETURN count(*)")),
            runner.rows("RETURN 1")
        );
    }
    let call = "CALL apoc.cypher.run(q, {q: q}) YIELD value RETURN 1";
    let options = RunOptions {
        memory_bytes_max: Some(1 << 20),
        ..RunOptions::default()
    };
    let endless = runner.run(&format!("WITH '{call}' AS q {call}"), &options);
    assert!(matches!(endless, Err(QueryError::OutOfMemory { .. })));
}

#[test]
fn functions_refuse_what_is_nested_too_deeply() {
    let runner = Runner::new(&[&format!("CREATE (:Start){}", "-[:R]->()".repeat(1_100))]);
    for text in [
        "MATCH p = (:Start)-[*1100]->() CALL apoc.convert.toTree([p]) YIELD value RETURN 1",
        "RETURN apoc.map.unflatten(apoc.map.fromValues([apoc.text.repeat('a.', 200000), 1]))",
        "RETURN 'a' =~ apoc.text.repeat('[', 200000)",
    ] {
        assert!(error_of(&runner, text).contains(" deep"), "{text}");
    }
}

#[test]
fn chains_of_operators_stay_within_bounds() {
    let runner = Runner::new(&[]);
    for (operator, value) in [
        (" XOR ", false),
        (" AND ", true),
        (" OR ", true),
        (" = ", true),
    ] {
        let text = format!(
            "WITH true AS a RETURN {} AS all",
            repeated("a", operator, 50_000)
        );
        assert_eq!(
            runner.rows(&text),
            runner.rows(&format!("RETURN {value}")),
            "{operator}"
        );
    }
    for (open, close) in [("(0 < ", " < 2)"), ("(CASE WHEN ", " THEN a END):A|B|C|D")] {
        let text = format!(
            "WITH null AS a RETURN {}a{}",
            open.repeat(25),
            close.repeat(25)
        );
        assert!(error_of(&runner, &text).contains("operands"), "{text}");
    }
}

#[test]
fn texts_that_functions_make_are_held_to_the_memory_of_the_query() {
    let runner = Runner::new(&[]);
    let options = RunOptions {
        memory_bytes_max: Some(1 << 20),
        ..RunOptions::default()
    };
    for call in [
        "text.lpad('a', 9223372036854775807)",
        "text.rpad('a', 2000000, 'é')",
        "text.join(range(1, 1000), long)",
        "text.slug(long, long)",
        "text.replace(long, ' ', long)",
        "text.replace(long, '.+', apoc.text.repeat('$0', 1000))",
        "text.format('%9000000000000d', [1])",
        "text.format(apoc.text.repeat('%1$s', 1000), [long])",
        "util.validatePredicate(true, '%2000000d', [1])",
    ] {
        let made = runner.run(
            &format!("WITH apoc.text.repeat('a ', 2000) AS long RETURN apoc.{call} IS NULL"),
            &options,
        );
        assert!(
            matches!(made, Err(QueryError::OutOfMemory { .. })),
            "{call}"
        );
    }
    for call in [
        "text.format('%.' + n + 'f', [1.5])",
        "text.format('%.' + n + 'e', [1.5])",
        "number.format(1.5, '0.' + apoc.text.repeat('0', n))",
        "date.format(1, 's', apoc.text.repeat('y', n))",
    ] {
        let text = |digits: u32| format!("WITH {digits} AS n RETURN size(apoc.{call}) >= n");
        assert_eq!(runner.rows(&text(65_534)), runner.rows("RETURN true"));
        assert!(error_of(&runner, &text(70_000)).contains("digits at most"));
    }
}

#[test]
fn the_rows_of_a_procedure_end_with_the_memory_of_its_query() {
    let options = RunOptions {
        memory_bytes_max: Some(1 << 20),
        ..RunOptions::default()
    };
    let found = Runner::new(&[]).run("CALL apoc.create.uuids(9223372036854775807)", &options);
    assert!(matches!(found, Err(QueryError::OutOfMemory { .. })));
}
