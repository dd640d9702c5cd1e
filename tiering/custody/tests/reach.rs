//! An erasure is final only if no known copy can give the value back.

use crate::support::DECLARE;
use crate::support::Site;
use retrograph_backup::Schedule;
use retrograph_backup::Service;
use std::time::Duration;

/// Person 9 has no key yet when the fork is made, and then gets another one on each side.
fn with_own_keys_in_a_fork() -> Site {
    let site = Site::with_people();
    site.owner("g", "CREATE (:Person {id: 9})");
    site.owner("system", "CALL graph.fork('g', 'fork')");
    for graph in ["g", "fork"] {
        site.owner(
            graph,
            "MATCH (p:Person {id: 9}) SET p.email = 'nine@example.org'",
        );
    }
    site
}

#[test]
fn a_fork_is_reached_after_retention_has_passed_the_version_at_which_it_was_made() {
    let site = with_own_keys_in_a_fork();
    let graph = site.database.graph("g").unwrap();
    graph.retain_from(graph.latest()).unwrap();
    assert_eq!(site.erase("g", 9), "final,[]");
    assert!(!site.emails("fork").contains("nine"));
}

#[test]
fn a_fork_of_a_dropped_fork_is_reached_and_so_are_the_backups_of_the_dropped_one() {
    let site = with_own_keys_in_a_fork();
    site.owner("system", "CALL graph.fork('fork', 'grandchild')");
    site.back_up();
    site.owner("system", "DROP DATABASE fork");
    let erased = site.erase("g", 9);
    assert!(erased.starts_with("erased,[older backups in "), "{erased}");
    assert!(!site.emails("grandchild").contains("nine"));
    let restored = site.restored();
    let sealed = "MATCH (p:Person {id: 9}) RETURN p.email";
    assert_eq!(restored.owner("fork", sealed), "null");
    // This one had its key before the fork.
    assert_eq!(site.erase("g", 1), "final,[]");
}

#[test]
fn a_deferred_erasure_reaches_the_keys_that_were_made_while_it_waited() {
    let site = Site::with_people();
    site.owner("g", "CREATE (:Person {id: 9})");
    site.owner("system", "CALL graph.fork('g', 'fork')");
    let set = "MATCH (p:Person {id: 9}) SET p.email = 'nine@example.org'";
    site.owner("g", set);
    let hold = site.hold("g", "{}");
    assert!(site.erase("g", 9).starts_with("deferred"));
    site.owner("fork", set);
    site.release(&hold);
    site.custody.maintain().unwrap();
    assert!(!site.emails("fork").contains("nine"));
}

#[test]
fn a_personal_property_that_was_never_sealed_is_redacted() {
    let site = Site::with_people();
    site.owner("g", "MATCH (p:Person {id: 1}) SET p.phone = '555'");
    site.owner(
        "g",
        "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.phone IS PERSONAL",
    );
    assert_eq!(site.erase("g", 1), "final,[]");
    let phones = "FOR SYSTEM_TIME ALL MATCH (p:Person) RETURN count(p.phone)";
    assert_eq!(site.owner("g", phones), "0");
    let record = site.owner(
        "system",
        "CALL erasure.list() YIELD id CALL erasure.record(id) YIELD record RETURN record",
    );
    for part in [r#""final": true"#, "\"redacted\": [\n      \"phone\""] {
        assert!(record.contains(part), "{record}");
    }
}

#[test]
fn another_path_to_the_same_directory_neither_deletes_the_backup_of_the_keyring_nor_hides_the_data_directory()
 {
    let site = Site::with_people();
    for (target, link) in [("keys", "link"), ("data", "inside")] {
        std::os::unix::fs::symlink(site.path(target), site.path(link)).unwrap();
    }
    site.configure("configure", "link").unwrap();
    assert_eq!(site.erase("g", 1), "final,[]");
    assert_eq!(
        site.saved_keyring("keys").epoch(),
        site.database.keyring().current().unwrap().epoch()
    );
    assert!(
        site.configure("configure", "inside/keys")
            .unwrap_err()
            .contains("outside the data directory")
    );
}

#[test]
fn the_records_of_a_dropped_graph_stay_visible_to_the_auditors_of_its_tenant() {
    let site = Site::with_people();
    for name in ["own", "other"] {
        site.add_user(name, &["auditor"]);
    }
    site.user("root", "CALL tenant.create('globex')");
    site.user("root", "CALL tenant.assignUser('globex', 'other')");
    site.erase("g", 1);
    site.release(&site.hold("g", "{}"));
    site.owner("system", "DROP DATABASE g");
    for (list, state) in [
        ("CALL hold.list() YIELD state", "released"),
        ("CALL erasure.list() YIELD state", "final"),
    ] {
        assert_eq!(
            [site.user("own", list), site.user("other", list)],
            [state, ""]
        );
    }
}

#[test]
fn the_element_that_a_refactoring_has_replaced_is_named_until_it_is_erased_too() {
    let site = Site::with_people();
    let merge = "MATCH (a:Person {id: 1}), (b:Person {id: 2}) CALL apoc.refactor.mergeNodes([a, b], {properties: 'overwrite'}) YIELD node RETURN 1";
    site.owner("g", merge);
    let request = |subject: &str, options: &str| {
        site.owner(
            "system",
            &format!("CALL erasure.request('g', '{subject}', {options}) YIELD state, waitsFor"),
        )
    };
    let tried = request("MATCH (p:Person {id: 2}) RETURN p", "{dryRun: true}");
    assert!(tried.contains("a value was moved from or to n:"), "{tried}");
    assert_eq!(
        request(
            "FOR SYSTEM_TIME ALL MATCH (p:Person {id: 2}) RETURN p",
            "{}"
        ),
        "final,[]"
    );
    assert_eq!(site.erase("g", 3), "final,[]");
}

#[test]
fn refactoring_does_not_unseal_a_personal_value() {
    let site = Site::with_people();
    site.owner(
        "g",
        "CREATE CONSTRAINT FOR ()-[o:ORDERED]-() REQUIRE o.address IS PERSONAL",
    );
    site.owner(
        "g",
        "MATCH (p:Person {id: 1}) CREATE (p)-[:ORDERED {address: 'Quay 1'}]->(:Shop)",
    );
    let rename = "CALL apoc.refactor.rename.nodeProperty('email', 'mail')";
    for text in [
        rename,
        "CALL apoc.refactor.rename.type('ORDERED', 'BOUGHT')",
        "CALL apoc.refactor.rename.label('Person', 'Customer')",
        "MATCH (p:Person) REMOVE p:Person WITH collect(p) AS all CALL apoc.refactor.rename.nodeProperty('email', 'mail', all) YIELD total RETURN 1",
        "MATCH (p:Person) REMOVE p:Person WITH p CALL apoc.refactor.cloneNodes([p]) YIELD output RETURN 1",
        "MATCH (p:Person) REMOVE p:Person CREATE (n) WITH n, p CALL apoc.refactor.mergeNodes([n, p]) YIELD node RETURN 1",
        "MATCH (a)-[o:ORDERED]->(b) CREATE (a)-[s:SAW]->(b) WITH s, o CALL apoc.refactor.mergeRelationships([s, o]) YIELD rel RETURN 1",
        "MATCH ()-[o]->() CALL apoc.refactor.setType(o, 'BOUGHT') YIELD output RETURN 1",
    ] {
        site.refuses(None, "g", text, "would be stored plain");
    }
    site.owner(
        "g",
        "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.mail IS PERSONAL",
    );
    site.owner("g", rename);
}

#[test]
fn a_backup_from_before_the_values_were_sealed_delays_an_erasure_and_is_restored_without_them() {
    let site = Site::new();
    site.owner("g", "CREATE (:Person {id: 1, email: 'old@example.org'})");
    site.back_up();
    site.owner("g", DECLARE);
    site.owner(
        "g",
        "MATCH (p:Person) SET p.email = p.email CREATE (:Person {id: 2, email: 'new@example.org'})",
    );
    let graph = site.database.graph("g").unwrap();
    graph.retain_from(graph.latest()).unwrap();
    let year = Duration::from_hours(365 * 24);
    let schedule = Schedule {
        url: site.url("repository"),
        interval: year,
        offset: Duration::ZERO,
        keep: None,
        archive_interval: None,
        log_bytes_max: 0,
    };
    let _service = Service::start(&site.backups, schedule).unwrap();
    assert!(site.erase("g", 1).starts_with("erased,[older backups in "));
    assert_eq!(site.restored().emails("g"), "null");
    assert_eq!(site.erase("g", 2), "final,[]");
}
