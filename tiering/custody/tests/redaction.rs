//! Plain values are erased from all versions, and the proofs stay valid.

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use retrograph_engine::{Collected, Parameters, RunOptions};
use retrograph_graph::ids::Version;
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::value::Value;
use retrograph_server::Receipt;

use crate::support::{DECLARE, Site, contains, files};

const NAME: &str = "Zqxjv Kwyrbl";

/// Person 1 has had two names. Both people live in Hamburg, and have ordered something.
fn with_plain_people() -> Site {
    let site = Site::bare();
    for text in [
        "CREATE INDEX FOR (p:Person) ON p.name",
        "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE",
        "CREATE FULLTEXT INDEX names FOR (p:Person) ON EACH [p.name]",
        "CREATE (s:Shop), (:Person {id: 1, name: 'Zqxjv Old', city: 'Hamburg'})-[:ORDERED {address: 'Quay 1'}]->(s), \
         (:Person {id: 2, name: 'Omar Veld', city: 'Hamburg'})-[:ORDERED {address: 'Quay 2'}]->(s)",
        &format!("MATCH (p:Person {{id: 1}}) SET p.name = '{NAME}'"),
        "MATCH (p:Person) SET p.seen = true",
    ] {
        site.owner("g", text);
    }
    site
}

impl Site {
    /// Erases person 1 with some options, and returns some columns.
    #[track_caller]
    fn request(&self, options: &str, columns: &str) -> String {
        let subject = "MATCH (p:Person {id: 1}) RETURN p";
        self.user(
            "root",
            &format!("CALL erasure.request('g', '{subject}', {options}) YIELD {columns}"),
        )
    }

    #[track_caller]
    fn redact(&self) -> String {
        self.request("{properties: ['name']}", "state, waitsFor")
    }

    fn resumed(&self) -> String {
        self.user("root", "CALL erasure.resume() YIELD state, waitsFor")
    }

    /// The names in all versions, which must be those at all valid times.
    #[track_caller]
    fn names(&self, graph: &str) -> String {
        let [versions, periods] = ["SYSTEM_TIME", "VALID_TIME"].map(|axis| {
            self.owner(
                graph,
                &format!(
                    "FOR {axis} ALL MATCH (p:Person) RETURN DISTINCT p.name AS name ORDER BY name"
                ),
            )
        });
        assert!(
            periods.split(';').all(|name| versions.contains(name)),
            "{periods}"
        );
        versions
    }

    fn replayed(&self, receipt: &Receipt) -> String {
        let text = format!(
            "CALL graph.replay('{}') YIELD verdict RETURN verdict",
            receipt.id
        );
        self.ask(Some("root"), "g", &text)
            .unwrap_or_else(|error| error)
    }

    fn texts(&self, graph: &str) -> String {
        self.owner(graph, "SHOW RECEIPTS YIELD query")
    }

    #[track_caller]
    fn assert_verified(&self, graph: &str) {
        let graph = self.database.graph(graph).unwrap();
        graph.verify().unwrap();
        graph.check_rows().unwrap();
    }

    fn has_in_files(&self, text: &str) -> bool {
        let mut all = files(self.database.path()).into_iter();
        all.any(|file| fs::read(file).is_ok_and(|bytes| contains(&bytes, text)))
    }
}

#[test]
fn a_value_leaves_all_versions_indexes_forks_and_files_and_the_ledger_stays() {
    let site = with_plain_people();
    site.owner("system", "CALL graph.fork('g', 'fork')");
    let graph = site.database.graph("g").unwrap();
    let (leaves, root) = graph.ledger_root();
    assert!(site.has_in_files("Zqxjv"));
    assert_eq!(site.redact(), "final,[]");
    assert_eq!(graph.ledger().root(leaves).unwrap(), root);
    drop(graph);
    assert!(!site.has_in_files("Zqxjv") && !site.has_in_files("zqxjv"));
    let site = site.reopened();
    for graph in ["g", "fork"] {
        assert_eq!(site.names(graph), "Omar Veld;null");
        for version in 4..=6 {
            let found =
                |query: &str| site.owner(graph, &format!("AS OF VERSION {version} {query}"));
            assert_eq!(
                found("MATCH (p:Person) WHERE p.name STARTS WITH 'Z' RETURN count(*)"),
                "0"
            );
            assert_eq!(
                found("MATCH (p:Person) WHERE p.name IS NOT NULL RETURN count(*)"),
                "1"
            );
            assert_eq!(
                found(
                    "CALL db.index.fulltext.queryNodes('names', 'zqxjv') YIELD node RETURN count(*)"
                ),
                "0"
            );
        }
        site.owner(graph, "MATCH (p:Person) SET p.seen = false");
        site.assert_verified(graph);
    }
}

#[test]
fn all_periods_of_valid_time_lose_the_value_and_keep_the_rest() {
    let site = with_plain_people();
    for (year, name) in [(2001, "Zqxjv Early"), (2999, "Zqxjv Late")] {
        let period = format!(
            "VALID FROM date('{year}-01-01') TO date('{}-01-01')",
            year + 1
        );
        site.owner(
            "g",
            &format!("CREATE (:Person {{id: {year}, name: '{name}'}}) {period}"),
        );
    }
    site.owner("g", "MATCH (p:Person {id: 1}) SET p.name = 'Zqxjv Next', p.city = 'Kiel' VALID FROM date('2990-01-01')");
    let subject = "FOR VALID_TIME ALL MATCH (p:Person) WHERE p.id <> 2 RETURN p";
    let erase =
        format!("CALL erasure.request('g', '{subject}', {{properties: ['name']}}) YIELD state");
    assert_eq!(site.user("root", &erase), "final");
    assert_eq!(site.names("g"), "Omar Veld;null");
    let cities =
        "FOR VALID_TIME ALL MATCH (p:Person {id: 1}) RETURN DISTINCT p.city AS city ORDER BY city";
    assert_eq!(site.owner("g", cities), "Hamburg;Kiel");
    assert!(!site.has_in_files("Zqxjv"));
    site.assert_verified("g");
}

#[test]
fn only_the_receipts_that_concern_the_value_lose_their_texts() {
    let site = with_plain_people();
    let receipts = [
        "MATCH (p:Person {id: 1}) RETURN p.name".to_owned(),
        format!(
            "RETURN '{}' AS quoted",
            NAME.to_uppercase().replace('K', "\\u004b")
        ),
        "MATCH (p:Person {id: 2}) RETURN p.name".to_owned(),
        "MATCH (p:Person {id: 2}) WHERE p.city = 'Hamburg' RETURN p.id".to_owned(),
    ]
    .map(|text| site.receipt("g", &text));
    assert_eq!(
        site.request("{properties: ['name', 'city']}", "state"),
        "final"
    );
    let verdicts = receipts.each_ref().map(|receipt| site.replayed(receipt));
    assert!(
        verdicts[..2].iter().all(|it| it.contains("erased")),
        "{verdicts:?}"
    );
    assert_eq!(verdicts[2..], ["identical"; 2]);
    assert!(!site.has_in_files("ZQXJV"));
    site.assert_verified("g");
}

#[test]
fn every_restore_applies_the_erasure_and_a_prune_makes_it_final() {
    let site = with_plain_people();
    site.receipt("g", &format!("RETURN '{NAME}'"));
    site.move_to_cold("g", Version(5));
    site.back_up();
    let erased = site.redact();
    assert!(erased.starts_with("erased,[older backups in "), "{erased}");
    site.owner(
        "system",
        &format!(
            "CALL backup.restore('{}', 'g', 'again')",
            site.url("repository")
        ),
    );
    let restored = site.restored();
    for (site, graph) in [(&site, "g"), (&site, "again"), (&restored, "g")] {
        assert_eq!(site.names(graph), "Omar Veld;null");
        assert!(!site.texts(graph).contains(NAME));
        site.assert_verified(graph);
    }
    for (site, graph) in [(&site, "again"), (&restored, "g")] {
        let graph = site.database.graph(graph).unwrap();
        let files = &graph.tiers().files;
        assert!(!files.is_empty());
        assert!(
            files
                .iter()
                .all(|file| !graph.has_removed_rows(file).unwrap())
        );
    }
    let named = restored.database.graph("g").unwrap().tiers();
    for copy in restored.database.cold_copies().unwrap() {
        assert!(
            named
                .files
                .iter()
                .any(|file| copy.ends_with(file.copy_name())),
            "{copy:?} has the erased name"
        );
    }
    site.resumed();
    site.back_up();
    site.repository()
        .prune(Duration::ZERO, Duration::ZERO, false)
        .unwrap();
    assert_eq!(site.resumed(), "final,[]");
    let graph = site.database.graph("g").unwrap();
    let files = &graph.tiers().files;
    assert!(
        files
            .iter()
            .all(|file| !graph.has_removed_rows(file).unwrap())
    );
}

#[test]
fn an_open_transaction_does_not_read_the_value_from_its_own_writes() {
    let site = with_plain_people();
    let (engine, options) = (site.database.engine(), RunOptions::default());
    let transaction = engine
        .begin(&site.database.graph("g").unwrap(), options.clone())
        .unwrap();
    let run = |text| {
        engine.run_in(
            &transaction,
            text,
            &Parameters::new(),
            &options,
            &mut Collected::default(),
        )
    };
    run("MATCH (p:Person) SET p.seen = false").unwrap();
    site.redact();
    let error = run("MATCH (p:Person) RETURN p.name").map(drop).unwrap_err();
    assert!(error.to_string().contains("erasure"), "{error}");
}

#[test]
fn a_cold_store_that_is_not_mounted_delays_finality() {
    let site = with_plain_people();
    site.move_to_cold("g", Version(5));
    let (store, volume) = (site.path("cold"), site.path("volume"));
    fs::rename(&store, &volume).unwrap();
    fs::create_dir(&store).unwrap();
    let request = "CALL erasure.request('g', 'MATCH (p:Person {id: 1}) RETURN p', {properties: ['name']}) YIELD state";
    for text in [request, "CALL erasure.resume() YIELD state"] {
        assert_ne!(site.ask(Some("root"), "g", text).as_deref(), Ok("final"));
    }
    assert_eq!(
        fs::read_dir(&store).unwrap().count(),
        0,
        "the mount point was written to"
    );
    fs::remove_dir(&store).unwrap();
    fs::rename(&volume, &store).unwrap();
    site.redact();
    assert_eq!(site.names("g"), "Omar Veld;null");
}

#[test]
fn a_backup_directory_delays_finality_until_it_is_deleted_or_written_off() {
    for is_deleted in [true, false] {
        let site = with_plain_people();
        site.database.back_up(&site.path("before")).unwrap();
        assert!(site.redact().starts_with("erased,[the backup directory "));
        if is_deleted {
            fs::remove_dir_all(site.path("before")).unwrap();
        } else {
            let id = site.user("root", "CALL erasure.list() YIELD id");
            site.user("root", &format!("CALL erasure.writeOff('{id}')"));
            assert!(
                site.user("root", &format!("CALL erasure.record('{id}')"))
                    .contains("the backup directory")
            );
        }
        assert_eq!(site.resumed(), "final,[]");
    }
}

#[test]
fn related_elements_are_reported_and_can_be_included() {
    let site = with_plain_people();
    site.owner("g", &format!("CREATE (:Person {{id: 3, name: '{NAME}', city: 'Kiel'}}), (:Invoice {{to: '{NAME}', total: 5}})"));
    site.owner("g", "MATCH (p:Person {id: 3}) DELETE p");
    site.owner("g", "MATCH (p:Person {id: 1}) SET p.display = p.name");
    let related = site.request("{properties: ['name'], dryRun: true}", "related");
    for part in [
        "relationships: 1 of the type ORDERED, with address",
        "twins: n:",
        "a value of the subject in to",
        "a value of the subject in display",
    ] {
        assert!(related.contains(part), "{related}");
    }
    let options =
        "{properties: ['name', 'address'], include: ['relationships', 'twins', 'matches']}";
    assert_eq!(
        site.request(options, "state, elements, related"),
        "final,4,[]"
    );
    assert_eq!(
        site.owner("g", "MATCH (i:Invoice) RETURN i.to, i.total"),
        "null,5"
    );
    assert!(!site.has_in_files("Zqxjv") && !site.has_in_files("Quay 1"));
}

#[test]
fn a_merged_duplicate_with_another_spelling_is_reported_and_erased_only_on_request() {
    let site = with_plain_people();
    site.owner(
        "g",
        "MATCH (s:Shop) CREATE (:Person {id: 3, name: 'Zqxjw Kwirbl'})-[:VISITED]->(s)",
    );
    let merge = "MATCH (p:Person {id: 1}), (d:Person {id: 3}) \
                 CALL apoc.refactor.mergeNodes([p, d], {properties: 'discard'}) YIELD node RETURN node.id";
    site.owner("g", merge);
    // A person whom the subject has succeeded looks the same.
    let planned = site.request(
        "{properties: ['name'], include: ['twins'], dryRun: true}",
        "elements, related",
    );
    assert!(
        planned.starts_with("1,") && planned.contains("merged: n:"),
        "{planned}"
    );
    assert_eq!(
        site.request(
            "{properties: ['name'], include: ['merged']}",
            "state, elements"
        ),
        "final,2"
    );
    assert!(!site.has_in_files("Kwirbl") && site.has_in_files("Omar Veld"));
}

#[test]
fn a_value_that_only_a_fork_has_copied_is_named_with_that_fork() {
    let site = with_plain_people();
    site.owner("g", "FORK GRAPH g AS trial");
    site.owner(
        "trial",
        "MATCH (p:Person {id: 1}) CREATE (:Letter {to: p.name})",
    );
    let related = site.request("{properties: ['name'], dryRun: true}", "related");
    assert!(
        related.contains("of graph `trial` has or had a value of the subject in to"),
        "{related}"
    );
    let outcome = site.request(
        "{properties: ['name'], include: ['matches']}",
        "state, waitsFor",
    );
    assert!(
        outcome.starts_with("partial,") && outcome.contains("erase it there"),
        "{outcome}"
    );
}

#[test]
fn an_element_that_retention_has_removed_is_erased_by_its_id() {
    let site = with_plain_people();
    site.back_up();
    let id = site.owner(
        "g",
        "MATCH (p:Person {id: 1}) WITH p, elementId(p) AS id DETACH DELETE p RETURN id",
    );
    let graph = site.database.graph("g").unwrap();
    graph.retain_from(graph.latest()).unwrap();
    let erase = |id: &str| {
        format!(
            "CALL erasure.request('g', null, {{elements: ['{id}'], properties: ['*']}}) YIELD state"
        )
    };
    site.refuses(Some("root"), "system", &erase("n:999999"), "never had");
    assert_eq!(site.user("root", &erase(&id)), "erased");
    assert_eq!(site.restored().names("g"), "Omar Veld;null");
}

#[test]
fn wrong_requests_are_refused_and_erase_nothing() {
    let site = with_plain_people();
    for (options, words) in [
        ("{}", "nothing can be erased"),
        ("{properties: ['nmae']}", "never had a property `nmae`"),
        ("{properties: 'name'}", "a list of strings"),
        ("{properties: ['address']}", "nothing can be erased"),
        (
            "{properties: ['name'], include: ['friends']}",
            "cannot be included",
        ),
        (
            "{properties: ['name'], elements: ['seven']}",
            "not the id of an element",
        ),
        (
            "{properties: ['name'], include: ['relationships'], atMost: 1}",
            "more than 1 elements",
        ),
    ] {
        let text =
            format!("CALL erasure.request('g', 'MATCH (p:Person {{id: 1}}) RETURN p', {options})");
        site.refuses(Some("root"), "system", &text, words);
    }
    assert!(site.names("g").contains(NAME));
}

#[test]
fn a_denial_that_tests_the_value_still_hides_and_constraints_accept_the_marker() {
    let site = with_plain_people();
    site.owner(
        "g",
        "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.city IS NOT NULL",
    );
    site.owner(
        "g",
        "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.city IS :: STRING",
    );
    site.owner("system", "CREATE ROLE clerk");
    site.owner("system", "GRANT MATCH {*} ON GRAPH g TO clerk");
    site.owner(
        "system",
        "DENY TRAVERSE ON GRAPH g FOR (p:Person) WHERE p.name = 'Zqxjv Kwyrbl' TO clerk",
    );
    site.add_user("cleo", &["clerk"]);
    let seen = || {
        site.ask(Some("cleo"), "g", "MATCH (p:Person) RETURN p.id")
            .unwrap()
    };
    assert_eq!(seen(), "2");
    assert_eq!(
        site.request("{properties: ['name', 'city']}", "state"),
        "final"
    );
    assert_eq!(seen(), "2");
    site.owner("g", "MATCH (p:Person) SET p.seen = false");
    site.assert_verified("g");
}

#[test]
fn the_change_feed_announces_an_erasure_and_cached_answers_are_not_given_again() {
    let site = with_plain_people();
    site.owner(
        "g",
        "UNWIND range(10, 3000) AS id CREATE (:Person {id: id})",
    );
    let past = "AS OF VERSION 7 MATCH (p:Person) RETURN max(p.name)";
    assert!((0..3).all(|_| site.owner("g", past) == NAME));
    site.redact();
    assert_eq!(site.owner("g", past), "Omar Veld");
    let feed = "CALL graph.changes(8) YIELD change, erased, complete, after RETURN change, erased, complete, after.properties.name";
    assert_eq!(site.owner("g", feed), "erased,[name],true,null");
}

#[test]
fn a_write_that_asks_for_it_is_refused_if_it_would_bring_the_subject_back() {
    let site = with_plain_people();
    site.redact();
    let guarded = |text: &str| {
        site.run(
            None,
            "g",
            text,
            &[("retrograph.refusesErased", Value::Bool(true))],
        )
    };
    let is_refused =
        |text: &str| guarded(text).is_err_and(|error| error.contains("suppression list"));
    assert!(is_refused("MERGE (p:Person {id: 1}) SET p.name = 'Again'"));
    assert!(is_refused(
        "MATCH (p:Person {id: 1}) CREATE (p)-[:ORDERED {address: 'x'}]->(:Shop)"
    ));
    guarded("MERGE (p:Person {id: 2}) SET p.name = 'Other'").unwrap();
    guarded("MATCH (p:Person {id: 1}) DETACH DELETE p").unwrap();
    assert!(is_refused("CREATE (:Person {id: '1'})"));
    guarded("CREATE (:Shop {id: 1})").unwrap();
}

#[test]
fn a_subject_that_keeps_no_identifier_is_recognised_by_an_erased_one() {
    let site = Site::bare();
    site.owner(
        "g",
        "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.email IS UNIQUE",
    );
    site.owner(
        "g",
        "CREATE (:Person {email: 'kay@example.org'}), (:Guest {name: 'Lee'})",
    );
    let erase = |label: &str| {
        let subject = format!("MATCH (p:{label}) RETURN p");
        site.user(
            "root",
            &format!("CALL erasure.request('g', '{subject}', {{properties: ['*']}}) YIELD related"),
        )
    };
    assert_eq!(erase("Person"), "[]");
    assert!(erase("Guest").contains("an import can create it again"));
    let guard = [("retrograph.refusesErased", Value::Bool(true))];
    let again = site.run(
        None,
        "g",
        "CREATE (:Person {email: 'kay@example.org'})",
        &guard,
    );
    assert!(again.unwrap_err().contains("suppression list"));
}

#[test]
fn a_hold_covers_only_the_elements_that_two_graphs_share() {
    let site = with_plain_people();
    site.owner("system", "CALL graph.fork('g', 'fork')");
    let ids = ["g", "fork"].map(|it| {
        site.owner(
            it,
            "CREATE (p:Person {id: 9, name: 'Nine'}) RETURN elementId(p)",
        )
    });
    assert_eq!(ids[0], ids[1]);
    site.hold(
        "g",
        "{query: 'MATCH (p:Person) WHERE p.id IN [1, 9] RETURN p'}",
    );
    let erase = |id| {
        format!(
            "CALL erasure.request('fork', 'MATCH (p:Person {{id: {id}}}) RETURN p', {{properties: ['name']}}) YIELD state"
        )
    };
    assert_eq!(
        [9, 1].map(|id| site.user("root", &erase(id))),
        ["final", "deferred"]
    );
    assert!(site.names("g").contains("Nine") && !site.names("fork").contains("Nine"));
}

#[test]
fn a_query_text_that_concerns_a_held_element_stays_until_the_hold_ends() {
    for is_sealed in [false, true] {
        let site = Site::new();
        if is_sealed {
            site.owner("g", DECLARE);
        }
        site.owner(
            "g",
            "UNWIND range(1, 30) AS id CREATE (:Person {id: id, email: 'p' + id + '@example.org'})",
        );
        let text = "MATCH (p:Person) WHERE p.email STARTS WITH 'p' AND p.id <= 2 RETURN p.email";
        site.receipt("g", text);
        let hold = site.hold("g", "{query: 'MATCH (p:Person {id: 2}) RETURN p'}");
        let erased = site.request("{properties: ['email']}", "state, waitsFor");
        assert!(erased.starts_with("erased,[legal hold "), "{erased}");
        assert!(site.emails("g").starts_with("null;p2@"));
        assert!(site.texts("g").contains(text));
        site.release(&hold);
        assert_eq!(site.resumed(), "final,[]");
        assert!(!site.texts("g").contains(text));
    }
}

#[test]
fn existing_values_are_sealed_in_all_periods_and_unsealing_is_explicit() {
    let site = Site::new();
    site.owner(
        "g",
        "CREATE (:Person {id: 1, email: 'now'}), (:Person {id: 2, email: 'always'})",
    );
    site.owner(
        "g",
        "MATCH (p:Person {id: 1}) SET p.email = 'later' VALID FROM date('2990-01-01')",
    );
    site.owner("g", "CREATE (:Person {id: 3, email: 'once'}) VALID FROM date('2001-01-01') TO date('2002-01-01')");
    site.owner("g", DECLARE);
    let periods =
        "FOR VALID_TIME ALL MATCH (p:Person) RETURN DISTINCT p.email AS email ORDER BY email";
    assert_eq!(
        [0, 1].map(|_| site.user("root", "CALL graph.seal('g')")),
        ["3", "0"]
    );
    assert_eq!(site.owner("g", periods), "always;later;now;once");
    site.refuses(None, "g", "DROP CONSTRAINT email", "UNSEAL");
    site.owner("g", "DROP CONSTRAINT email UNSEAL");
    site.assert_verified("g");
}

#[test]
fn the_keyring_can_be_kept_outside_the_data_directory() {
    let site = Site::with_people();
    let (data, place) = (site.database.path().to_owned(), site.path("elsewhere"));
    assert!(retrograph_server::move_keyring(&data, &place).is_err());
    let site = site.reopened_after(|| retrograph_server::move_keyring(&data, &place).unwrap());
    assert_eq!(site.erase("g", 1), "final,[]");
    assert!(site.emails("g").starts_with("null;p2@"));
    assert!(place.join("keyring").exists() && !data.join("keyring").exists());
}

/// A statement that changes one of five people. A name ends with the id of its bearer.
fn random_change(random: &mut ChaCha8Rng, latest: u64) -> String {
    let (id, word) = (random.random_range(0..5), random.random_range(0..3));
    let person = format!("MATCH (p:Person {{id: {id}}})");
    let period = match random.random_range(0..6) {
        0 => "VALID FROM date('2001-01-01') TO date('2005-01-01')",
        1 => "VALID FROM date('2990-01-01')",
        _ => "",
    };
    match random.random_range(0..9) {
        0 | 1 => {
            format!("MERGE (p:Person {{id: {id}}}) SET p.name = 'w{word} of{id}', p.age = {word}")
        }
        2 | 3 => format!("{person} SET p.name = 'w{word} of{id}' {period}"),
        4 => format!("{person} SET p.age = {word} {period}"),
        5 => format!("{person} REMOVE p.name {period}"),
        6 => format!("{person} DELETE p"),
        7 => format!(
            "CALL graph.revert({})",
            random.random_range(1..=latest).max(5)
        ),
        _ => "MATCH (p:Person) SET p.age = p.age + 1".to_owned(),
    }
}

/// All that versions show of the people, with null for the names of some.
fn history(site: &Site, last: u64, without: &str) -> Vec<String> {
    let name = format!("CASE WHEN p.id IN [{without}] THEN null ELSE p.name END");
    let queries = [
        format!(
            "FOR VALID_TIME ALL MATCH (p:Person) RETURN DISTINCT p.id AS id, {name} AS name, p.age AS age ORDER BY id, name, age"
        ),
        format!(
            "MATCH (p:Person) WHERE p.name >= 'w' AND NOT p.id IN [{without}] RETURN p.id ORDER BY p.id"
        ),
        format!(
            "MATCH (p:Person) WHERE p.name = 'w1 of1' AND p.age >= 0 AND NOT p.id IN [{without}] RETURN p.id"
        ),
        format!(
            "CALL db.index.fulltext.queryNodes('names', 'w1') YIELD node AS p WHERE NOT p.id IN [{without}] RETURN p.id ORDER BY p.id"
        ),
    ];
    let at = |version| {
        queries
            .clone()
            .map(|query| site.owner("g", &format!("AS OF VERSION {version} {query}")))
    };
    (4..=last).flat_map(at).collect()
}

#[test]
fn a_redaction_changes_nothing_else_in_any_history() {
    for seed in 0..6 {
        let (site, mut random) = (Site::bare(), ChaCha8Rng::seed_from_u64(seed));
        site.owner("g", "CREATE INDEX FOR (p:Person) ON p.name");
        site.owner("g", "CREATE INDEX FOR (p:Person) ON (p.name, p.age)");
        site.owner(
            "g",
            "CREATE FULLTEXT INDEX names FOR (p:Person) ON EACH [p.name]",
        );
        site.owner(
            "g",
            "UNWIND range(0, 4) AS id CREATE (:Person {id: id, name: 'w0 of' + id, age: 0})",
        );
        let graph = site.database.graph("g").unwrap();
        for id in [1, 3, 1] {
            for _ in 0..20 {
                // An undo may be refused.
                let _ = site.ask(None, "g", &random_change(&mut random, graph.latest().0));
            }
            site.owner(
                "g",
                &format!("MERGE (p:Person {{id: {id}}}) SET p.name = 'w9 of{id}'"),
            );
            let last = graph.latest().0;
            if seed % 2 == 1 {
                site.move_to_cold("g", Version(last - 3));
            }
            let expected = history(&site, last, &id.to_string());
            let subject = format!("FOR SYSTEM_TIME ALL MATCH (p:Person {{id: {id}}}) RETURN p");
            let erase = format!(
                "CALL erasure.request('g', '{subject}', {{properties: ['name']}}) YIELD state, waitsFor"
            );
            assert_eq!(site.user("root", &erase), "final,[]", "seed {seed}");
            assert_eq!(history(&site, last, ""), expected, "seed {seed}");
            site.assert_verified("g");
        }
        let (leaves, root) = graph.ledger_root();
        let rebuilt = graph.rebuild((leaves, &root), Arc::new(MemoryStore::default()));
        assert_eq!(rebuilt.unwrap().latest(), graph.latest());
    }
}
