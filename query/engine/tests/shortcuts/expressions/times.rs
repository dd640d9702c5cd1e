//! Dates and datetimes that lie in arrays of numbers, and CASE over whole batches.

use retrograph_engine::RunOptions;

use crate::shortcuts::Runner;

/// The text of the rows of a query, which tells types and zones apart; or of its error.
fn outcome(runner: &Runner, text: &str) -> Result<String, String> {
    let ran = runner.run(text, &RunOptions::default());
    ran.map(|(rows, _)| format!("{rows:?}"))
        .map_err(|error| error.to_string())
}

#[test]
fn times_in_arrays_answer_as_single_values_do() {
    let kinds = [
        "date(@)",
        "localdatetime(@)",
        "@",
        "datetime({datetime: @, timezone: '-09:30'})",
        "datetime({datetime: @, timezone: 'America/New_York'})",
    ];
    // Around 1970, and through both changes of the clocks.
    let time = |i: &str| format!("datetime.fromEpoch(({i} - 150) * 90001, {i} * 3000001)");
    let mut questions = Vec::from_iter(
        [
            "RETURN @, date(@)",
            "RETURN min(@), max(@), count(DISTINCT @)",
            "RETURN date(@), count(*)",
            "RETURN n.i ORDER BY @ DESC, n.i LIMIT 40",
            "WHERE n.i % 9 > 0 RETURN n.i ORDER BY @, n.i LIMIT 3",
        ]
        .map(str::to_owned),
    );
    for part in "year quarter month week weekYear day ordinalDay dayOfWeek hour minute second millisecond nanosecond epochSeconds epochMillis offset none".split(' ') {
        questions.push(format!("RETURN @.{part}"));
    }
    for length in [
        "P3D",
        "PT36H0.5S",
        "P1DT-25H",
        "PT-0.5S",
        "P1M",
        "P200000D",
        "P999999999999D",
    ] {
        questions.push(format!("RETURN @ + duration('{length}'), @ - duration('{length}'), @ < @ + duration('{length}')"));
    }
    for other in kinds
        .map(|kind| kind.replace('@', &time("200")))
        .into_iter()
        .chain(["datetime('9999-12-31')".to_owned()])
    {
        for (from, to) in [
            ("@", other.as_str()),
            (&other, "@"),
            ("@ + duration('PT47H0.5S')", "@"),
        ] {
            questions.push(format!("RETURN duration.inDays({from}, {to}).days, duration.inSeconds({from}, {to}).seconds"));
        }
        for operator in ["<", "<=", "=", "<>", ">=", ">"] {
            questions.extend([
                format!("WHERE @ {operator} {other} RETURN count(*)"),
                format!("RETURN {other} {operator} @"),
            ]);
        }
    }
    for kind in kinds {
        let value = kind.replace('@', &time("i"));
        let runner = Runner::new(&[&format!(
            "UNWIND range(0, 299) AS i CREATE (:N {{i: i, t: CASE WHEN i % 9 > 0 THEN {value} END}})"
        )]);
        let mut failures = 0;
        for question in &questions {
            let [flat, single] = ["n.t", "properties(n).t"].map(|t| {
                outcome(
                    &runner,
                    &format!("MATCH (n:N) {}", question.replace('@', t)),
                )
            });
            assert_eq!(flat, single, "{kind}: {question}");
            failures += usize::from(flat.is_err());
        }
        assert!((2..=10).contains(&failures), "{kind}: {failures}");
    }
}

#[test]
fn case_and_coalesce_give_each_row_the_value_of_its_arm() {
    let runner = Runner::new(&[
        "UNWIND range(0, 99) AS i CREATE (:N {k: [0, 1, 2, null][i % 4], int: [i, null, 7][i % 3], float: [i / 2.0, null][i % 5 / 4], text: ['a', null][i % 7 / 5]})",
    ]);
    let arms = [
        "1", "0.5", "'x'", "'y'", "null", "n.int", "n.float", "n.text", "n",
    ];
    for (one, other) in arms.iter().flat_map(|one| arms.map(|other| (one, other))) {
        for both in [
            [
                format!("CASE n.k WHEN 0 THEN {one} WHEN 1.0 THEN {other} END"),
                format!("[{one}, {other}][n.k]"),
            ],
            [
                format!("CASE WHEN n.k < 1 THEN {one} ELSE {other} END"),
                format!("[{other}, {one}][size([k IN [n.k] WHERE k < 1])]"),
            ],
            [
                format!("coalesce({one}, {other})"),
                format!("[x IN [{one}, {other}] WHERE x IS NOT NULL][0]"),
            ],
        ] {
            let [found, expected] = both
                .each_ref()
                .map(|value| outcome(&runner, &format!("MATCH (n:N) RETURN {value}")).unwrap());
            assert_eq!(found, expected, "{both:?}");
        }
    }
}

#[test]
fn times_are_made_of_columns_of_numbers_as_of_single_ones() {
    let runner = Runner::new(&[]);
    let mut failures = 0;
    for number in [
        "(i - 150) * 90001",
        "(i - 150) * 90001001",
        "i * 40000000000",
        "i * 30000000000000000",
        "CASE WHEN i <> 7 THEN i END",
        "i / 2.0",
        "5",
    ] {
        for time in [
            "datetime({epochMillis: n})",
            "datetime({epochSeconds: n})",
            "datetime({timezone: 'America/New_York', epochMillis: n})",
            "datetime({epochSeconds: n, timezone: '-09:30'})",
            "datetime({epochSeconds: n, timezone: ['Z', '+01:00'][i % 2]})",
            "datetime({epochSeconds: n, timezone: 'Nowhere'})",
            "datetime({epochSeconds: n, nanosecond: 5})",
            "datetime.fromEpochMillis(n)",
        ] {
            let [flat, single] = ["", "WITH * SKIP 0"].map(|apart| {
                let text = format!(
                    "UNWIND range(0, 299) AS i WITH i, {number} AS n
                     CALL (i, n) {{ {apart} RETURN {time} AS t }} RETURN t, t.hour, date(t)"
                );
                outcome(&runner, &text)
            });
            assert_eq!(flat, single, "{time} of {number}");
            failures += usize::from(flat.is_err());
        }
    }
    assert!((7..35).contains(&failures), "{failures}");
}

/// Some rows find a few nodes, and some thousands: a batch is of one of them or of several.
#[test]
fn each_found_node_is_compared_with_the_time_of_its_own_row() {
    let runner = Runner::new(&[
        "CREATE INDEX FOR (t:Ticket) ON (t.opened)",
        "CALL db.awaitIndexes()",
        "UNWIND range(1, 6000) AS i WITH i, datetime({epochSeconds: i}) AS at
         CREATE (:Ticket {opened: at, closed: at + duration({seconds: 300})})",
    ]);
    let seconds = [3, 5000, 255, 256, 6000, 1, 2048, 4097];
    let rows = runner.rows(&format!(
        "UNWIND {seconds:?} AS second WITH second, datetime({{epochSeconds: 0}}) + duration({{seconds: second}}) AS at
         MATCH (t:Ticket) WHERE t.opened <= at AND t.closed > at RETURN second, count(t)"
    ));
    let open = seconds.map(|second| [second, second.min(300)]);
    assert_eq!(
        rows,
        runner.rows(&format!("UNWIND {open:?} AS row RETURN row[0], row[1]"))
    );
}
