//! What a plan says about rows, compared with what `apply` does.

use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::{apply, planned, server};
use crate::fixture::user::User;

const DATA: &str = "UNWIND range(1, 12) AS id CREATE (:Person {id: id, level: id % 3, passport: 'p' + id})-[:OWNS {share: id % 2}]->(:Account {id: id, level: id % 4})";

const QUERIES: [&str; 5] = [
    "MATCH (p:Person) RETURN p.id, p.passport",
    "MATCH (p:Person)-[r:OWNS]->(a:Account) RETURN p.level, r.share, a.level",
    "MATCH (n) RETURN count(*)",
    "MATCH (a:Account) WHERE a.level > 1 RETURN a.id",
    "AS OF VERSION 1 MATCH (p:Person) RETURN p.level",
];

const USERS: [&str; 2] = ["ana", "ben"];

fn random_file(random: &mut StdRng) -> String {
    let mut file = "[users.root]\nroles = ['admin']\n".to_owned();
    for role in ["a", "b"] {
        let level = random.random_range(0..3);
        let denials = [
            "READ {passport} ON GRAPH g NODES Person".to_owned(),
            "READ {level} ON GRAPH g NODES Account".to_owned(),
            "TRAVERSE ON GRAPH g RELATIONSHIPS OWNS".to_owned(),
            format!("TRAVERSE ON GRAPH g FOR (n:Person) WHERE n.level = {level}"),
            format!("TRAVERSE ON GRAPH g FOR (n:Account) WHERE n.level > {level}"),
        ];
        let chosen = Vec::from_iter(
            denials
                .iter()
                .filter(|_| random.random_bool(0.3))
                .map(|it| format!("DENY {it} TO {role}")),
        );
        let actions = ["'read', 'read-past'", "'read', 'read-past'", "'read'", ""]
            .choose(random)
            .unwrap();
        file +=
            &format!("[roles.{role}]\ngrants = {{ g = [{actions}] }}\nprivileges = {chosen:?}\n");
    }
    for user in USERS {
        file += &format!(
            "[users.{user}]\nroles = [{}]\n",
            ["'a'", "'b'", "'a', 'b'"].choose(random).unwrap()
        );
    }
    file
}

/// How often each query of a user gives each row. A query that is refused gives none.
fn rows(user: &mut User) -> BTreeMap<(usize, String), i64> {
    let mut rows = BTreeMap::new();
    for (number, query) in QUERIES.iter().enumerate() {
        for row in user
            .tries(query)
            .unwrap_or_default()
            .split("; ")
            .filter(|row| !row.is_empty())
        {
            *rows.entry((number, row.to_owned())).or_default() += 1;
        }
    }
    rows
}

#[test]
fn the_rows_that_a_plan_says_are_gained_and_lost_are_those_after_apply() {
    let (fixture, mut root) = server();
    root.does(&[DATA, "GRANT ROLE reader TO ana, ben"]);
    for user in USERS {
        User::of(&fixture, user)
            .with("receipt", true)
            .does(&QUERIES);
    }
    let (mut users, mut changed) = (USERS.map(|user| User::of(&fixture, user)), 0);
    for seed in 0..30 {
        let file = random_file(&mut StdRng::seed_from_u64(seed));
        let said = planned(
            &mut root,
            &file,
            "[it IN impact WHERE it.by = 'user' AND it.gained + it.lost > 0 | [it.name, it.gained, it.lost]], obstacle",
        );
        let before = users.each_mut().map(rows);
        root.does(&[&apply(&file)]);
        let after = users.each_mut().map(rows);
        let beyond = |one: &BTreeMap<_, i64>, other: &BTreeMap<_, i64>| {
            one.iter()
                .map(|(row, count)| (count - other.get(row).unwrap_or(&0)).max(0))
                .sum::<i64>()
        };
        let found = Vec::from_iter((0..2).filter(|at| before[*at] != after[*at]).map(|at| {
            format!(
                "[{}, {}, {}]",
                USERS[at],
                beyond(&after[at], &before[at]),
                beyond(&before[at], &after[at])
            )
        }));
        assert_eq!(
            said,
            format!("[{}], null", found.join(", ")),
            "seed {seed}:\n{file}"
        );
        changed += found.len();
    }
    assert!(changed > 40, "{changed}");
}

#[test]
fn a_plan_names_labels_queries_and_refused_writes_and_says_what_it_has_seen() {
    let (fixture, mut root) = server();
    root.does(&[DATA, "GRANT ROLE editor TO ana"]);
    User::of(&fixture, "ana").with("receipt", true).does(&[
        "MATCH (a:Account) WHERE a.id > 10 RETURN a.id",
        "CREATE (:Note)",
        "RETURN 1",
    ]);
    let file = "[users.root]\nroles = ['admin']\n[users.ana]\nroles = ['reader', 'a']\n[users.new]\nroles = ['a']\n[roles.a]\nprivileges = ['DENY TRAVERSE ON GRAPH g NODES Account TO a']";
    let impact = planned(
        &mut root,
        file,
        "[it IN impact WHERE it.by IN ['graph', 'label'] | [it.name, it.lost, it.refused]]",
    );
    assert_eq!(impact, "[[g, 2, 1], [Account, 2, 0], [Note, 0, 1]]");
    assert_eq!(
        planned(
            &mut root,
            file,
            "coverage.receipts, coverage.replayed, coverage.authorised, newUsers"
        ),
        "3, 2, 1, [new]"
    );
    assert!(!planned(&mut root, file, "[it IN impact | it.name]").contains("10"));
}

#[test]
fn a_plan_does_not_count_rows_for_a_caller_who_is_under_a_policy() {
    let (fixture, mut root) = server();
    root.does(&[DATA, "GRANT ROLE reader TO ana"]);
    User::of(&fixture, "ana")
        .with("receipt", true)
        .does(&[QUERIES[0]]);
    let file = "[users.root]\nroles = ['admin']\n[users.ana]\nroles = []";
    assert_eq!(planned(&mut root, file, "impact[0].lost"), "12");
    root.does(&[
        "CREATE ROLE blind",
        "DENY TRAVERSE ON GRAPH g NODES Person TO blind",
        "GRANT ROLE blind TO root",
    ]);
    assert_eq!(
        planned(&mut root, file, "size(impact), coverage.replayed"),
        "0, 0"
    );
}
