//! What a legal hold overrides, and who can release it.

use std::thread;
use std::time::Duration;

use retrograph_errors::chain;
use retrograph_graph::Hold;
use retrograph_graph::ids::Version;

use crate::support::Site;

#[test]
fn each_refusal_names_the_hold() {
    let site = Site::with_people();
    site.back_up();
    let hold = site.hold(
        "g",
        "{query: 'MATCH (p:Person {id: $id}) RETURN p', parameters: {id: 2}, from: 2}",
    );
    site.owner("g", "MATCH (p:Person) SET p.seen = true");
    site.owner("system", "CALL graph.fork('g', 'fork')");
    site.back_up();
    let graph = site.database.graph("g").unwrap();

    assert!(chain(&graph.retain_from(graph.latest()).unwrap_err()).contains(&hold));
    assert!(
        site.owner(
            "system",
            "CALL graph.retentionCuts('g', duration('PT1M')) YIELD warning"
        )
        .contains(&hold)
    );
    site.refuses(Some("root"), "system", "DROP DATABASE g", &hold);
    assert_eq!(
        site.erase("fork", 2),
        format!("deferred,[legal hold {hold} (case 12)]")
    );
    let pruned = site
        .repository()
        .prune(Duration::ZERO, Duration::ZERO, false)
        .unwrap();
    assert_eq!(
        (pruned.backups.len(), pruned.held),
        (0, vec![format!("{hold} (case 12)")])
    );
    assert_eq!(
        site.user(
            "root",
            "SHOW HOLDS YIELD graph, `case`, authority, state, elements, placedBy"
        ),
        "g,12,Court order 88,active,1,root"
    );

    // What the hold does not cover goes on.
    graph.retain_from(Version(2)).unwrap();
    assert_eq!(site.erase("g", 3), "final,[]");
    assert_eq!(site.emails("fork"), "p1@example.org;p2@example.org;null");
    site.user("root", "DROP DATABASE fork");

    drop(graph);
    let site = site.reopened();
    site.database.graph("g").unwrap().verify().unwrap();
    site.release(&hold);
    assert_eq!(
        site.user("root", "CALL erasure.list() YIELD state"),
        "final;final"
    );
    assert_eq!(site.emails("g"), "p1@example.org;null;null");
    site.back_up();
    assert_eq!(
        site.repository()
            .prune(Duration::ZERO, Duration::ZERO, false)
            .unwrap()
            .backups
            .len(),
        2
    );
    let graph = site.database.graph("g").unwrap();
    graph.retain_from(graph.latest()).unwrap();
    graph.verify().unwrap();
    site.user("root", "DROP DATABASE g");
}

#[test]
fn a_release_takes_a_second_person_and_a_valid_approval() {
    let site = Site::bare();
    let [hold, other] = [(); 2].map(|()| site.hold("g", "{}"));
    let release = |hold: &str, reason: &str| {
        format!("CALL hold.release('{hold}', {reason}) YIELD state, approval")
    };
    let ask = |hold| {
        site.user("root", &release(hold, "'closed'"))
            .strip_prefix("pending,")
            .unwrap()
            .to_owned()
    };
    site.refuses(
        Some("root"),
        "system",
        &release(&hold, "null"),
        "give a reason",
    );
    site.refuses(
        Some("olga"),
        "system",
        &release(&hold, "'closed'"),
        "action `hold`",
    );
    let approval = ask(&hold);
    assert_eq!(ask(&hold), approval);

    // Not even with the role can the requester decide.
    site.owner("system", "GRANT ROLE ombudsperson TO root");
    site.refuses(
        Some("root"),
        "system",
        &format!("CALL approval.approve('{approval}')"),
        "second person",
    );
    site.owner("system", "REVOKE ROLE ombudsperson FROM root");
    site.user("olga", &format!("CALL approval.approve('{approval}')"));
    site.refuses(
        Some("root"),
        "system",
        &release(&other, "null"),
        "give a reason",
    );
    site.owner("system", "MATCH (a:Approval) SET a.expires = 0");
    site.refuses(
        Some("root"),
        "system",
        &release(&hold, "null"),
        "is expired",
    );
    site.user("olga", &format!("CALL approval.refuse('{}')", ask(&hold)));
    site.refuses(
        Some("root"),
        "system",
        &release(&hold, "null"),
        "is refused",
    );

    site.release(&hold);
    site.refuses(Some("root"), "system", &release(&hold, "null"), "no hold");
    site.refuses(Some("root"), "system", "DROP DATABASE g", &other);
    site.refuses(Some("olga"), "system", "SHOW HOLDS", "`audit`");
    site.add_user("aud", &["auditor"]);
    assert_eq!(
        site.user("aud", "CALL hold.list() YIELD state"),
        "active;released"
    );
    assert_eq!(
        site.ask(Some("aud"), "g", "SHOW HOLDS YIELD state")
            .unwrap(),
        "active;released"
    );
}

#[test]
fn a_hold_that_races_with_retention_or_erasure_either_keeps_everything_or_says_that_it_came_late() {
    let site = Site::with_people();
    let graph = site.database.graph("g").unwrap();
    for id in 10..30 {
        site.owner(
            "g",
            &format!("CREATE (:Person {{id: {id}, email: 'raced'}})"),
        );
        let from = graph.latest();
        site.owner("g", "CREATE ()");
        let place = format!("CALL hold.place('g', '12', 'Court', {{from: {from}}}) YIELD id");
        let (placed, retained, erased) = thread::scope(|scope| {
            let placed = scope.spawn(|| site.ask(Some("root"), "system", &place));
            let retained = scope.spawn(|| graph.retain_from(graph.latest()));
            let erased = scope.spawn(|| site.erase("g", id));
            (
                placed.join().unwrap(),
                retained.join().unwrap(),
                erased.join().unwrap(),
            )
        });
        let email = site.owner(
            "g",
            &format!("MATCH (p:Person {{id: {id}}}) RETURN p.email"),
        );
        assert_eq!(email == "raced", erased.starts_with("deferred"), "{erased}");
        assert_ne!(placed.is_ok(), retained.is_ok(), "{placed:?} {retained:?}");
        match placed {
            Ok(hold) => {
                assert!(graph.horizon() <= from);
                site.release(&hold);
            }
            Err(reason) => assert!(
                reason.contains("oldest") || reason.contains("kept"),
                "{reason}"
            ),
        }
    }
    assert!(graph.holds().is_empty());
    graph.verify().unwrap();
}

#[test]
fn a_hold_that_only_one_of_the_two_logs_has_is_completed() {
    let site = Site::with_people();
    let graph = site.database.graph("g").unwrap();
    let listed = site.hold("g", "{}");
    let entry = graph.holds().remove(0);
    graph.release_hold(&listed).unwrap();
    graph
        .place_hold(Hold {
            id: "unlisted".into(),
            ..entry
        })
        .unwrap();
    assert!(site.erase("g", 1).contains("unlisted"));
    assert_eq!(graph.holds().len(), 2);
}

#[test]
fn a_restored_graph_keeps_its_holds_and_a_restored_database_waits_for_a_confirmation() {
    let site = Site::with_people();
    site.owner("system", "CALL graph.retain('g', duration('P1D'))");
    let early = site.hold("g", "{query: 'MATCH (p:Person {id: 1}) RETURN p'}");
    site.back_up();
    site.owner(
        "system",
        &format!(
            "CALL backup.restore('{}', 'g', 'beside')",
            site.url("repository")
        ),
    );
    site.refuses(Some("root"), "system", "DROP DATABASE beside", &early);
    site.release(&early);
    site.user("root", "DROP DATABASE beside");

    let restored = site.restored();
    restored.restore_keyring();
    assert!(
        restored
            .erase("g", 2)
            .contains("retrograph restore confirm")
    );
    restored.owner("system", "CREATE DATABASE unheld");
    assert!(
        restored
            .owner(
                "system",
                "CALL graph.retentionCuts('unheld', duration('P1D')) YIELD warning"
            )
            .contains("restore confirm")
    );
    assert_eq!(site.saved_keyring("keys").epoch(), 1);
    let confirm =
        "CALL restore.confirm() YIELD what, count WHERE what = 'legal holds' RETURN count";
    assert_eq!(restored.user("root", confirm), "1");
    assert_eq!(restored.emails("g"), "p1@example.org;null;p3@example.org");
    assert_eq!(site.saved_keyring("keys").epoch(), 2);
}

#[test]
fn a_restore_forgets_neither_a_later_deferred_erasure_nor_its_hold_nor_a_cancellation() {
    let site = Site::with_people();
    let person = |id| format!("{{query: 'MATCH (p:Person) WHERE p.id IN {id} RETURN p'}}");
    let early = site.hold("g", &person("[1, 3]"));
    site.erase("g", 3);
    let cancelled = site.user("root", "CALL erasure.list() YIELD id");
    site.back_up();
    let late = site.hold("g", &person("[2]"));
    for id in [1, 2] {
        assert!(site.erase("g", id).contains("deferred"));
    }
    let job = site.user(
        "root",
        &format!("CALL job.list() YIELD id WHERE id CONTAINS '{cancelled}' RETURN id"),
    );
    site.user("root", &format!("CALL job.cancel('{job}')"));

    let restored = site.restored();
    restored.restore_keyring();
    restored.user("root", "CALL restore.confirm()");
    restored.release(&early);
    assert_eq!(restored.emails("g"), "null;p2@example.org;p3@example.org");
    assert_eq!(
        restored.user("root", "CALL erasure.list() YIELD state"),
        "deferred;final;cancelled"
    );
    assert!(
        restored
            .user("root", "CALL erasure.list() YIELD waitsFor")
            .contains(&late)
    );
}
