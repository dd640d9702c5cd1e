//! What an erasure reaches, when it is final, and what its record says.

use std::fs;

use retrograph_graph::value::Value;
use retrograph_keys::SignedNote;
use retrograph_server::{Receipt, check_openings};

use crate::support::{Site, files, shown};

fn verdict(site: &Site, receipt: &Receipt, with_opening: bool) -> String {
    let opening = if with_opening {
        Value::Bytes(receipt.opening.clone().into())
    } else {
        Value::Null
    };
    let parameters = [("id", receipt.id.as_str().into()), ("opening", opening)];
    shown(
        &site
            .run(
                None,
                "g",
                "CALL graph.replay($id, {opening: $opening}) YIELD verdict",
                &parameters,
            )
            .unwrap()[0][0],
    )
}

fn kept_text(site: &Site, receipt: &Receipt) -> String {
    site.owner("g", &format!("CALL graph.receipts() YIELD id, user, query WHERE id = '{}' RETURN user, query IS NOT NULL", receipt.id))
}

#[test]
fn an_erasure_reaches_the_past_cold_files_forks_and_older_backups() {
    let site = Site::with_people();
    site.owner("g", "MATCH (p:Person) SET p.email = 'new' + p.id");
    site.move_to_cold("g", site.database.graph("g").unwrap().latest());
    site.owner("system", "CALL graph.fork('g', 'fork')");
    site.back_up();
    let past =
        "FOR SYSTEM_TIME ALL MATCH (p:Person {id: 2}) RETURN p.email, keys(p) ORDER BY p.email";
    assert_eq!(
        site.owner("g", past),
        "new2,[email, id];p2@example.org,[email, id]"
    );
    assert_eq!(site.erase("g", 2), "final,[]");

    site.owner(
        "system",
        &format!(
            "CALL backup.restore('{}', 'g', 'beside')",
            site.url("repository")
        ),
    );
    let restored = site.restored();
    restored.refuses(None, "g", past, "retrograph keyring restore");
    restored.restore_keyring();
    let site = site.reopened();
    for (site, graph) in [
        (&site, "g"),
        (&site, "fork"),
        (&site, "beside"),
        (&restored, "g"),
        (&restored, "fork"),
    ] {
        assert_eq!(site.owner(graph, past), "null,[id];null,[id]");
        assert_eq!(site.emails(graph), "new1;null;new3");
        assert_eq!(
            site.owner(graph, "MATCH (p:Person {email: 'new2'}) RETURN count(p)"),
            "0"
        );
        site.database.graph(graph).unwrap().verify().unwrap();
    }
    site.owner("g", "MATCH (p:Person {id: 2}) SET p.email = 'again'");
    assert_eq!(site.emails("g"), "new1;again;new3");
}

#[test]
fn the_openings_that_concern_a_subject_go_with_it_and_the_others_stay() {
    let site = Site::with_people();
    site.owner(
        "g",
        "UNWIND range(10, 40) AS id CREATE (:Person {id: id, email: 'q' + id})",
    );
    let gone = [
        "MATCH (p:Person {email: 'p2@example.org'}) RETURN p.id",
        "MATCH (p:Person {id: 2}) RETURN p",
        "MATCH (p:Person) RETURN p.email",
    ]
    .map(|text| site.receipt("g", text));
    let unrepeated = [
        "MATCH (p:Person {email: 'later'}) RETURN p",
        "MATCH (p:Person {id: 2}) SET p.email = 'later'",
    ]
    .map(|text| site.receipt("g", text));
    let kept = [
        "MATCH (p:Person {id: 1}) RETURN p",
        "MATCH (p:Person) RETURN p.id",
    ]
    .map(|text| site.receipt("g", text));
    assert!(
        gone.iter()
            .all(|receipt| verdict(&site, receipt, false) == "identical"
                && kept_text(&site, receipt) == "root,true")
    );
    assert!(!site.stores("g", "MATCH (p:Person"));

    site.erase("g", 2);
    for receipt in gone.iter().chain(&unrepeated) {
        assert_eq!(
            (
                &*verdict(&site, receipt, false),
                &*kept_text(&site, receipt)
            ),
            ("erased", "root,false")
        );
        assert_eq!(
            site.ask(
                Some("root"),
                "g",
                &format!("CALL graph.receipt('{}') YIELD opening", receipt.id)
            )
            .unwrap(),
            "null"
        );
    }
    gone.iter()
        .for_each(|receipt| assert_eq!(verdict(&site, receipt, true), "erased"));
    kept.iter()
        .for_each(|receipt| assert_eq!(verdict(&site, receipt, false), "identical"));
    assert_eq!(
        check_openings::<retrograph_graph::GraphError>(&site.database.graph("g").unwrap(), &|| Ok(
            ()
        ))
        .unwrap(),
        5
    );

    site.user(
        "root",
        "CALL erasure.request('g', 'MATCH (p:Person {id: 3}) RETURN p', {texts: true})",
    );
    for receipt in &kept {
        assert_eq!(
            (&*kept_text(&site, receipt), &*verdict(&site, receipt, true)),
            ("root,false", "identical")
        );
    }
}

#[test]
fn a_value_does_not_survive_in_a_parameter_that_a_query_only_carries() {
    let site = Site::with_people();
    site.owner("system", "CALL graph.issueReceipts('g', 1.0)");
    let receipt = site.receipt("g", "MATCH (p:Person {email: 'p2@example.org'}) RETURN p");
    site.run(
        None,
        "g",
        "RETURN $e1",
        &[("e1", Value::Null), ("e", "p2@example.org".into())],
    )
    .unwrap();
    assert_eq!(verdict(&site, &receipt, true), "identical");
    site.database.flush().unwrap();
    site.erase("g", 2);
    assert_eq!(verdict(&site, &receipt, true), "erased");
    site.database.flush().unwrap();
    let kept = site.run(None, "g", "CALL graph.receipts() YIELD query, parameters WHERE query IS NOT NULL RETURN query, parameters", &[]).unwrap();
    let kept = format!("{kept:?}");
    assert!(
        kept.contains("graph.replay") && !kept.contains("p2@") && !kept.contains("Bytes"),
        "{kept}"
    );
}

#[test]
fn the_query_of_an_erasure_is_not_kept() {
    let site = Site::with_people();
    site.receipt(
        "system",
        "CALL erasure.request('g', 'MATCH (p:Person {email: \"p2@example.org\"}) RETURN p')",
    );
    assert_eq!(site.emails("g"), "p1@example.org;null;p3@example.org");
    assert!(site.stores("system", "erasure.request") && !site.stores("system", "p2@"));
}

#[test]
fn an_erasure_is_final_only_once_no_backup_of_the_keyring_has_its_key() {
    let site = Site::with_people();
    let record = || {
        let id = site.user("root", "CALL erasure.list() YIELD id");
        let note = SignedNote::parse(
            site.user("root", &format!("CALL erasure.record('{id}')"))
                .as_bytes(),
        )
        .unwrap();
        note.verify(&[site.database.signing_key().unwrap().key])
            .unwrap();
        serde_json::from_str::<serde_json::Value>(note.text().split_once('\n').unwrap().1).unwrap()
    };
    // The store is down: a file stands where its folder was.
    fs::rename(site.path("keys"), site.path("away")).unwrap();
    fs::write(site.path("keys"), "").unwrap();
    assert!(
        site.erase("g", 2)
            .starts_with("erased,[an erasure is not final because of member 1")
    );
    assert_eq!(site.emails("g"), "p1@example.org;null;p3@example.org");
    assert_eq!(record()["final"], false);

    // Moving the backup does not help while the old place may have a copy.
    site.configure("configure", "moved").unwrap();
    assert!(site.custody.maintain().is_err());
    assert_eq!(record()["final"], false);
    fs::remove_file(site.path("keys")).unwrap();
    fs::rename(site.path("away"), site.path("keys")).unwrap();
    site.custody.maintain().unwrap();
    let record = record();
    assert_eq!(
        (
            &record["final"],
            &record["erases"]["properties"],
            &record["stays"]["plainProperties"]
        ),
        (&true.into(), &["email"].into(), &["id"].into())
    );
    assert!(files(&site.path("keys")).is_empty());
    assert_eq!(
        site.saved_keyring("moved").encode(),
        fs::read(site.path("data/keyring")).unwrap().into()
    );
    assert_eq!(site.saved_keyring("moved").epoch(), 2);
}

#[test]
fn an_older_file_of_the_keyring_does_not_bring_a_value_back() {
    let site = Site::with_people();
    let (path, older) = (
        site.path("data/keyring"),
        fs::read(site.path("data/keyring")).unwrap(),
    );
    site.erase("g", 2);
    fs::write(&path, &older).unwrap();
    let site = site.reopened();
    assert_eq!(site.emails("g"), "p1@example.org;null;p3@example.org");
    site.custody.maintain().unwrap();
    assert_ne!(fs::read(&path).unwrap(), older);
}

#[test]
fn mistakes_are_refused_and_erase_nothing() {
    let site = Site::with_people();
    site.add_user("ana", &[]);
    let all = "CALL erasure.request('g', 'MATCH (p) RETURN p'";
    for (text, words) in [
        (format!("{all}, {{atMost: 2}})"), "more than 2 elements"),
        (format!("{all}, {{dryrun: true}})"), "`dryrun` is no option"),
        (format!("{all}, {{dryRun: 'yes'}})"), "true or false"),
        (
            "CALL erasure.request('g', 'MATCH (p) RETURN p.id')".to_owned(),
            "returns no node",
        ),
        (
            "CALL erasure.request('g', 'MATCH (p) DELETE p RETURN p')".to_owned(),
            "read",
        ),
        (
            "CALL erasure.request('h', 'MATCH (p) RETURN p')".to_owned(),
            "`h`",
        ),
        (
            "CALL keyring.writeOff('1')".to_owned(),
            "only a former member",
        ),
    ] {
        site.refuses(Some("root"), "system", &text, words);
    }
    site.refuses(Some("ana"), "system", &format!("{all})"), "action `erase`");
    assert_eq!(
        site.user(
            "root",
            &format!("{all}, {{dryRun: true}}) YIELD state, elements")
        ),
        "dry run,3"
    );
    assert_eq!(site.user("root", "CALL erasure.list()"), "");
    assert_eq!(
        site.emails("g"),
        "p1@example.org;p2@example.org;p3@example.org"
    );
}

#[test]
fn query_texts_expire_unless_their_graph_is_held() {
    let site = Site::new();
    site.refuses(
        Some("root"),
        "system",
        "CALL graph.retainTexts('g', duration('PT1S'))",
        "a minute or more",
    );
    site.user("root", "CALL graph.retainTexts('g', duration('P30D'))");
    assert_eq!(
        site.user("root", "CALL graph.textRetention() YIELD graph, period"),
        "g,P30D"
    );
    let receipt = site.receipt("g", "RETURN 'a name in a text' AS name");
    assert!(!site.stores("g", "a name in a text"));
    let hold = site.hold("g", "{}");
    // Thirty days pass: the period is counted back from now, so a negative one reaches the present.
    site.owner("system", "MATCH (t:TextRetention) SET t.period = -1000000");
    site.custody.maintain().unwrap();
    assert_eq!(kept_text(&site, &receipt), "root,true");
    site.release(&hold);
    assert_eq!(kept_text(&site, &receipt), "root,false");
    assert_eq!(
        (
            &*verdict(&site, &receipt, false),
            &*verdict(&site, &receipt, true)
        ),
        ("no opening", "identical")
    );
}

#[test]
fn a_restored_graph_erases_and_expires_the_texts_that_it_has_inherited() {
    let erase = "CALL erasure.request('g', 'MATCH (p:Person {id: 2}) RETURN p', {texts: true})";
    for statement in [erase, "CALL graph.retainTexts('g', duration('P30D'))"] {
        let site = Site::with_people();
        let receipt = site.receipt("g", "RETURN 'a name in a text' AS name");
        site.back_up();
        site.owner("system", "CALL graph.drop('g')");
        site.owner(
            "system",
            &format!(
                "CALL backup.restore('{}', 'g', 'g')",
                site.url("repository")
            ),
        );
        assert_eq!(kept_text(&site, &receipt), "root,true");
        site.owner("system", statement);
        site.owner("system", "MATCH (t:TextRetention) SET t.period = -1000000");
        site.custody.maintain().unwrap();
        assert_eq!(kept_text(&site, &receipt), "root,false", "{statement}");
    }
}

#[test]
fn a_record_names_the_properties_of_forks_earlier_backups_and_readable_times() {
    let site = Site::with_people();
    site.owner("g", "CREATE (:Person {id: 9})");
    site.owner("system", "CALL graph.fork('g', 'fork')");
    site.owner(
        "fork",
        "MATCH (p:Person {id: 9}) SET p.email = 'x', p.town = 'Riga'",
    );
    site.configure("configure", "elsewhere").unwrap();
    let request = "CALL erasure.request('g', 'MATCH (p:Person {id: 9}) RETURN p') YIELD id CALL erasure.record(id) YIELD record RETURN record";
    let note = site.owner("system", request);
    let json = &note[note.find('{').unwrap()..=note.rfind('}').unwrap()];
    let record: serde_json::Value = serde_json::from_str(json).unwrap();
    assert_eq!(record["erases"]["properties"], serde_json::json!(["email"]));
    assert_eq!(
        record["stays"]["plainProperties"],
        serde_json::json!(["id", "town"])
    );
    assert!(
        record["keys"]["earlierBackups"][0]
            .as_str()
            .unwrap()
            .contains(", sealed to ana (")
    );
    for key in ["requested", "erased", "finalSince", "signed"] {
        assert!(
            retrograph_graph::value::temporal::DateTime::parse(record[key].as_str().unwrap())
                .is_ok(),
            "{key}: {}",
            record[key]
        );
    }
}

#[test]
fn a_backup_of_the_keyring_that_a_copy_has_written_does_not_make_an_erasure_final() {
    for erased_in_copy in [&[1][..], &[1, 3]] {
        let site = Site::with_people();
        site.back_up();
        let copy = site.restored();
        copy.restore_keyring();
        let copy = copy.reopened();
        copy.owner("system", "CALL restore.confirm()");
        for id in erased_in_copy {
            assert_eq!(copy.erase("g", *id), "final,[]");
        }
        let state = site.erase("g", 2);
        assert!(
            state.starts_with("erased,") && state.contains("a copy of this database"),
            "{state}"
        );

        files(&site.path("keys"))
            .into_iter()
            .try_for_each(fs::remove_file)
            .unwrap();
        site.custody.maintain().unwrap();
        assert_eq!(
            site.owner("system", "CALL erasure.list() YIELD state"),
            "final"
        );
    }
}

#[test]
fn a_keyring_file_that_was_deleted_is_written_again() {
    let site = Site::with_people();
    let before = site.emails("g");
    fs::remove_file(site.database.path().join(retrograph_server::KEYRING_FILE)).unwrap();
    site.custody.maintain().unwrap();
    assert_eq!(site.reopened().emails("g"), before);
}

#[test]
fn what_a_killed_process_has_left_of_a_backup_of_the_keyring_is_deleted() {
    let site = Site::with_people();
    let leave_unfinished = || {
        let backup = &files(&site.path("keys"))[0];
        fs::copy(backup, backup.with_extension("escrow#1")).unwrap();
    };
    leave_unfinished();
    assert_eq!(site.erase("g", 2), "final,[]");
    assert_eq!(site.saved_keyring("keys").epoch(), 2);
    leave_unfinished();
    site.configure("configure", "elsewhere").unwrap();
    assert!(files(&site.path("keys")).is_empty());
}
