//! Flags, tenants, policies and keys decide who may ask about what, also while a run is open.

use super::*;

#[tokio::test]
async fn it_needs_the_flag_of_both_tenants_and_an_offer_to_the_askers() {
    let responder = Responder::new(100).await;
    for tenant in ["main", "acme"] {
        let mut call = responder.open(&stream(2)).await.unwrap();
        call.look_up(&passports(0..1)).await.unwrap();
        responder
            .run(&format!("CALL flag.set('{tenant}', 'psi', false, 'over')"))
            .await;
        let off = format!("is off for the tenant `{tenant}`");
        assert_refused(call.look_up(&passports(1..2)).await, &off);
        assert_refused(responder.look_up(0..1).await, &off);
        responder
            .run(&format!("CALL flag.set('{tenant}', 'psi', true, 'again')"))
            .await;
    }
    assert_eq!(responder.remaining().await, 98);
    assert_refused(
        Call::open(&responder.root, responder.opening(&stream(1))).await,
        "no offer `people` for you",
    );
    let listing = "CALL psi.offers() YIELD graph";
    assert_eq!(
        responder
            .rows::<(Option<String>,)>("pat", listing)
            .await
            .unwrap(),
        [(None,)]
    );
    assert_eq!(
        responder
            .rows::<(Option<String>,)>("aud", listing)
            .await
            .unwrap(),
        [(Some("g".to_owned()),)]
    );
    assert!(
        responder
            .rows::<(Option<String>,)>("clerk", listing)
            .await
            .unwrap()
            .is_empty()
    );
    assert!(
        responder
            .rows::<(String,)>("clerk", "CALL psi.runs() YIELD run")
            .await
            .unwrap()
            .is_empty()
    );
    assert_refused(
        responder
            .rows::<(String,)>("pat", "CALL psi.checklist('people') YIELD check")
            .await,
        "no offer",
    );
    assert!(
        responder
            .rows::<(i64,)>("pat", &offer("quota: 1000"))
            .await
            .is_err()
    );
}

#[tokio::test]
async fn a_new_policy_hides_elements_even_from_a_set_that_was_downloaded_before() {
    let responder = Responder::new(1_000).await;
    for (step, hidden) in [
        (
            vec![
                "CREATE ROLE limited",
                "DENY TRAVERSE ON GRAPH g FOR (p:Person) WHERE p.number < 2 TO limited",
                "GRANT ROLE limited TO clerk",
            ],
            2,
        ),
        (
            vec!["DENY TRAVERSE ON GRAPH g FOR (p:Person) WHERE p.number < 4 TO limited"],
            4,
        ),
    ] {
        let mut before = responder.open(&stream(10)).await.unwrap();
        for text in step {
            responder.run(text).await;
        }
        assert_refused(
            before.look_up(&passports(0..5)).await,
            "its policy has changed",
        );
        assert_eq!(
            responder.look_up(0..5).await.unwrap(),
            Vec::from_iter(hidden..5)
        );
        let mut after = Call {
            set: before.set,
            ..responder.open(&stream(5)).await.unwrap()
        };
        assert_eq!(
            after.look_up(&passports(0..5)).await.unwrap(),
            [const { None }; 5]
        );
    }
    // A decision that reads the time is made anew every second, which must not end runs.
    responder.run(r#"CREATE POLICY dated ON GRAPH g AS 'forbid (principal, action, resource) when { context.time < datetime("2001-01-01") };'"#).await;
    let mut call = responder.open(&stream(1)).await.unwrap();
    tokio::time::sleep(Duration::from_millis(1_100)).await;
    assert!(call.look_up(&passports(9..10)).await.unwrap()[0].is_some());
    responder
        .run("DENY READ {city} ON GRAPH g NODES Person TO limited")
        .await;
    let found = responder
        .open(&stream(1))
        .await
        .unwrap()
        .look_up(&passports(9..10))
        .await
        .unwrap();
    assert_eq!(found, [Some("[[null]]".to_owned())]);
}

#[tokio::test]
async fn an_offer_limits_modes_and_keys_and_ends_with_its_graph() {
    let responder = Responder::new(100).await;
    let server_key = responder.fixture.database.signing_key().unwrap().key;
    responder
        .run(&offer(&format!(
            "quota: 100, partnerKeys: ['{server_key}']"
        )))
        .await;
    assert_refused(responder.look_up(0..1).await, "does not list the key");
    responder
        .run(&offer(&format!(
            "quota: 100, partnerKeys: ['{}']",
            responder.key
        )))
        .await;
    assert_eq!(responder.look_up(0..1).await.unwrap(), [0]);
    responder
        .run(&offer("quota: 100").replace(", 'stream'", ""))
        .await;
    assert_refused(
        responder.look_up(0..1).await,
        "does not allow the mode `stream`",
    );

    responder.run(&offer("quota: 100")).await;
    responder.root.rename_graph("g", "old").await.unwrap();
    responder.root.create_graph("g").await.unwrap();
    let refusal = assert_refused(responder.look_up(0..1).await, "cannot be served");
    assert!(!refusal.to_string().contains("`g`"), "{refusal}");
    let set = "CALL psi.checklist() YIELD check, status, evidence WHERE check = 'set' RETURN status + ' ' + evidence";
    assert!(
        responder.rows::<(String,)>("aud", set).await.unwrap()[0]
            .0
            .contains("fail graph `g` was dropped, renamed")
    );
    responder.run("CALL psi.withdraw('people')").await;
    assert_refused(responder.look_up(0..1).await, "no offer");
}

#[tokio::test]
async fn a_refused_sign_off_stops_every_revision_until_a_later_one_is_approved() {
    let responder = Responder::new(100).await;
    let sign_off = async |verb: &str| {
        let request = "CALL psi.signOff('people', 'auditor', 'review')";
        let (id,): (String,) = responder.rows("root", request).await.unwrap().remove(0);
        let decision = format!("CALL approval.{verb}('{id}') YIELD version");
        responder.rows::<(i64,)>("aud", &decision).await.unwrap();
    };
    let is_stopped = async || {
        responder
            .look_up(0..1)
            .await
            .is_err_and(|error| format!("{error:?}").contains("cannot be served"))
    };
    sign_off("refuse").await;
    assert!(is_stopped().await);
    responder.run(&offer("quota: 101")).await;
    assert!(is_stopped().await);
    sign_off("approve").await;
    responder.look_up(0..1).await.unwrap();
}

#[tokio::test]
async fn a_sign_off_is_an_approval_of_one_revision() {
    let responder = Responder::new(100).await;
    responder.look_up(0..7).await.unwrap();
    let check = async |name: &str| {
        let text = format!(
            "CALL psi.checklist('people') YIELD check, status, evidence WHERE check = '{name}' RETURN status + ': ' + evidence"
        );
        responder
            .rows::<(String,)>("aud", &text)
            .await
            .unwrap()
            .remove(0)
            .0
    };
    for (name, start) in [
        ("transport", "fail"),
        (
            "policy",
            "review: the query runs as `clerk`, whom no policy restricts",
        ),
        ("metadata", "review: each match reveals city"),
        ("runs", "ok: runs: 1; elements charged: 7;"),
        ("sign-off", "fail: none"),
    ] {
        let found = check(name).await;
        assert!(found.starts_with(start), "{found}");
    }
    let (id,): (String,) = responder
        .rows("root", "CALL psi.signOff('people', 'auditor', 'review')")
        .await
        .unwrap()
        .remove(0);
    assert!(check("sign-off").await.contains("is not decided"));
    let details = "CALL approval.list() YIELD details RETURN details.metadata";
    assert_eq!(
        responder.rows::<(String,)>("aud", details).await.unwrap()[0].0,
        "review: each match reveals city"
    );
    responder
        .rows::<(i64,)>(
            "aud",
            &format!("CALL approval.approve('{id}') YIELD version"),
        )
        .await
        .unwrap();
    assert!(check("sign-off").await.starts_with("ok: approved by aud"));
    responder.run(&offer("quota: 101")).await;
    assert!(check("sign-off").await.starts_with("fail: none"));
}
