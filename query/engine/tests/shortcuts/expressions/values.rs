//! Expressions that are not computed row by row.

use retrograph_engine::RunOptions;

use crate::shortcuts::Runner;

#[test]
fn types_and_labels_of_a_batch_are_those_of_its_rows() {
    let runner = Runner::new(&[
        "UNWIND range(1, 50) AS i CREATE (a:A {i: i})-[:R]->(:A:B)-[:S]->(), (a)-[:S]->(a)",
    ]);
    for found in [
        "MATCH (n)-[r]-()",
        "MATCH (n:A) OPTIONAL MATCH (n)-[r:R]->()",
        "MATCH (a {i: 7}) SET a:C CREATE (a)-[:T]->(:D) WITH a MATCH (n)-[r]->()",
        "AS OF VERSION 1 MATCH (n)-[r]->()",
    ] {
        let alone = "CALL (n, r) { WITH n, r LIMIT 1 RETURN [id(n), labels(n), type(r)] AS alone }";
        let rows = runner.rows(&format!(
            "{found} WITH n, r, [id(n), labels(n), type(r)] AS together {alone} RETURN together, alone"
        ));
        assert!(
            rows.len() >= 100 && rows.iter().all(|row| row[0] == row[1]),
            "{found}"
        );
    }
}

#[test]
fn a_list_grows_in_place_as_it_would_by_copies() {
    let runner = Runner::new(&[]);
    let [in_place, copied] = ["sum", "[sum][0]"].map(|sum| {
        runner.rows(&format!(
            "UNWIND [[], [0], 0, null] AS first UNWIND [[], [1, [2, [3]], [], 'x'], [1, null, 2], [[null]], null] AS items
             RETURN reduce(sum = first, item IN items | {sum} + item), reduce(sum = [], item IN items | {sum} + size(sum))"
        ))
    });
    assert_eq!(in_place, copied);
}

#[test]
fn a_subquery_that_reads_nothing_of_its_row_runs_once_for_each_view() {
    let runner = Runner::new(&["UNWIND range(1, 100) AS i CREATE (:N {i: i})"]);
    let count = "COUNT { (m:N WHERE m.i > 0) }";
    for (text, values, runs_once) in [
        (format!("RETURN DISTINCT {count}"), 1, true),
        (
            "WHERE n.i IN COLLECT { MATCH (m:N) RETURN m.i * 2 } RETURN n".to_owned(),
            50,
            true,
        ),
        (
            "RETURN DISTINCT COLLECT { MATCH (:N) RETURN rand() }".to_owned(),
            100,
            false,
        ),
        (
            format!(
                "CALL () {{ CREATE (:N {{i: 1}}) RETURN {count} AS count }} RETURN DISTINCT count"
            ),
            100,
            false,
        ),
        (
            format!("MERGE (new:N {{i: 1000 + {count}}}) RETURN DISTINCT new"),
            200,
            false,
        ),
    ] {
        let (rows, most) = runner.profile(&format!("MATCH (n:N) {text}"));
        assert_eq!((rows.len(), most <= 100), (values, runs_once), "{text}");
    }
}

#[test]
fn a_list_that_rows_share_is_not_charged_to_each() {
    let options = RunOptions {
        memory_bytes_max: Some(8 << 20),
        ..RunOptions::default()
    };
    for step in [
        "i, list, count(*) AS count",
        "DISTINCT i, list",
        "i, list ORDER BY i",
    ] {
        let text = format!(
            "UNWIND [range(1, 2000), range(2, 2001)] AS list UNWIND list AS i WITH {step} RETURN size(list)"
        );
        assert_eq!(
            Runner::new(&[]).run(&text, &options).unwrap().0.len(),
            4_000
        );
    }
}

/// By comparing each item with each, this would take 10¹¹ steps and more.
#[test]
fn long_lists_serve_as_sets() {
    let runner = Runner::new(&[]);
    let sizes = runner.rows(
        "WITH range(1, 300000) AS one, range(200001, 600000) AS other
         RETURN [set IN [apoc.coll.intersection(one, other), apoc.coll.subtract(one, other), apoc.coll.removeAll(one, other),
           apoc.coll.disjunction(one, other), apoc.convert.toSet(one + other)] | size(set) / 100000], apoc.coll.containsAll(one, one)",
    );
    assert_eq!(sizes, runner.rows("RETURN [1, 2, 2, 5, 6], true"));
}

#[test]
fn long_lists_of_many_rows_keep_to_their_rows() {
    let rows = Runner::new(&[]).rows(
        "UNWIND range(1, 60) AS i WITH i, CASE WHEN i % 7 > 0 THEN range(1, i * 300) END AS list
         RETURN [[x IN list WHERE x = i | -x], any(x IN list WHERE x > 9000)],
           CASE WHEN i % 7 > 0 THEN [[-i], i > 30] ELSE [null, null] END",
    );
    assert!(rows.len() == 60 && rows.iter().all(|row| row[0] == row[1]));
}

#[test]
fn a_text_grows_in_place_as_by_copies() {
    let runner = Runner::new(&[]);
    for items in [
        "[]",
        "['a', 1, 2.5, 'ö']",
        "['a', null, 'b']",
        "['a', ['b'], 'c']",
        "['a', {}]",
    ] {
        for added in ["x", "x + 1 + ','", "x + size(all)"] {
            let [grown, copied] = ["all", "coalesce(all)"].map(|first| {
                let text = format!("UNWIND ['<', []] AS first RETURN reduce(all = first, x IN {items} | {first} + {added})");
                runner.run(&text, &Default::default()).ok().map(|(rows, _)| rows)
            });
            assert_eq!(grown, copied, "{items} {added}");
            assert_eq!(grown.is_none(), items.contains('{'), "{items} {added}");
        }
    }
}

#[test]
fn an_item_that_equals_a_value_is_sought_as_by_asking_each() {
    let runner = Runner::new(&[]);
    for (list, sought) in [
        ("range(1, 40)", "v"),
        ("range(1, 40) + [null, [1]]", "v"),
        ("[]", "1 / v"),
        ("null", "v"),
        ("[v, 2]", "v"),
    ] {
        let [hashed, asked] = ["x", "coalesce(x)"].map(|item| {
            runner.rows(&format!(
                "UNWIND range(0, 50) + [null, 2.0, 0.0 / 0.0, [1], [null]] AS v
                 RETURN any(x IN {list} WHERE {item} = {sought}), none(x IN {list} WHERE {sought} = {item})"
            ))
        });
        assert_eq!(hashed, asked, "{list}");
    }
}

fn towns() -> Runner {
    Runner::new(&[
        "UNWIND range(0, 4) AS id CREATE (t:Town {id: id}) WITH t UNWIND range(1, 100 + t.id) AS n CREATE (:P {n: n})-[:IN]->(t)",
    ])
}

#[test]
fn rows_with_the_same_arguments_share_a_subquery() {
    let runner = towns();
    for subquery in [
        "COUNT { (t)<-[:IN]-(q) WHERE q.n % 3 = k AND ALSO }",
        "EXISTS { (t)<-[:IN]-(q) WHERE q.n = 102 + k AND ALSO }",
        "[(t)<-[:IN]-(q) WHERE q.n > 99 AND ALSO | q.n + k]",
        "COLLECT { MATCH (q:P) WHERE toString(q.n) < name AND ALSO RETURN count(*) }",
    ] {
        let [shared, each] = ["true", "rand() < 2"].map(|also| {
            let subquery = subquery.replace("ALSO", also);
            runner.profile(&format!("MATCH (p:P)-->(t) WITH t, [0, 1, null][p.n % 3] AS k, '10' + t.id AS name RETURN {subquery} AS found"))
        });
        assert_eq!(shared.0, each.0, "{subquery}");
        assert!(
            4 * shared.1 < each.1,
            "{subquery}: {} and {}",
            shared.1,
            each.1
        );
    }
}

#[test]
fn a_shared_subquery_tells_equal_values_apart_and_sees_writes() {
    let runner = towns();
    for (text, expected) in [
        (
            "UNWIND range(1, 500) AS i WITH [1, 1.0][i % 2] AS x RETURN sum(COLLECT { RETURN x / 2 }[0])",
            "125.0",
        ),
        (
            "MATCH (t:Town {id: 0}) UNWIND range(1, 500) AS i CALL (t) { CREATE (t)-[:NEW]->(:X) RETURN COUNT { (t)-->(:X) } AS n } RETURN sum(n)",
            "250 * 501",
        ),
    ] {
        assert_eq!(
            runner.rows(text),
            runner.rows(&format!("RETURN {expected}")),
            "{text}"
        );
    }
}

#[test]
fn a_list_that_held_rows_share_is_charged_once() {
    let runner = Runner::new(&[]);
    let options = RunOptions {
        memory_bytes_max: Some(16 << 20),
        ..Default::default()
    };
    for holding in ["WITH * ORDER BY -i", "FOREACH (x IN [] | CREATE ())"] {
        let text = |list| {
            format!(
                "WITH range(1, 100000) AS all UNWIND all AS i WITH i, {list} AS list {holding} RETURN count(list[i - 1]) AS n"
            )
        };
        assert_eq!(
            runner.run(&text("all"), &options).unwrap().0,
            runner.rows("RETURN 100000")
        );
        assert!(runner.run(&text("range(i, i + 300)"), &options).is_err());
    }
}

#[test]
fn the_first_rows_of_an_order_are_those_of_all() {
    let runner = Runner::new(&[]);
    for value in [
        "i / 4.0",
        "toString(i)",
        "[i, null, 0.0 / 0, i + 0.5, 'a' + i][i % 5]",
        "[0.0 / 0, null, i * 1.0][CASE WHEN i < 2 THEN i ELSE 2 END]",
    ] {
        for direction in ["ASC", "DESC"] {
            let text = format!(
                "UNWIND range(1, 9000) AS n WITH n, n * 7919 % 4001 AS i RETURN n ORDER BY {value} {direction}"
            );
            assert_eq!(
                runner.rows(&format!("{text} LIMIT 9")),
                runner.rows(&text)[..9],
                "{text}"
            );
        }
    }
}

#[test]
fn the_keys_of_many_elements_are_those_of_each() {
    let runner = Runner::new(&[
        "UNWIND range(0, 299) AS i CREATE (:P {z: i, m: CASE i % 3 WHEN 0 THEN 1 END})-[:K {b: 1, a: CASE i % 2 WHEN 0 THEN i END}]->()",
        "MATCH (p:P {z: 250}) UNWIND range(1, 70) AS i SET p['k' + i] = i",
    ]);
    for pattern in ["(x)", "()-[x]->()", "(p) OPTIONAL MATCH (p)-->(x)"] {
        let rows = |of| runner.rows(&format!("MATCH {pattern} RETURN keys({of})"));
        assert_eq!(rows("x"), rows("properties(x)"), "{pattern}");
    }
}
