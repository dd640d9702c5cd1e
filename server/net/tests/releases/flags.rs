//! Flags by OpenFeature's Remote Evaluation Protocol.

use retrograph_testing::http::{Request, Response};
use serde_json::{Value, json};

use super::server;
use crate::fixture::Fixture;
use crate::fixture::user::PASSWORD;

fn request(flag: &str, context: &Value) -> Request {
    Request::post(
        &format!("/ofrep/v1/evaluate/flags{flag}"),
        &json!({"context": context}),
    )
}

fn evaluate(fixture: &Fixture, request: Request) -> Response {
    request
        .basic("ana", PASSWORD)
        .send(fixture.http[0])
        .unwrap()
}

#[test]
fn a_key_stays_on_while_the_percentage_rises() {
    let (fixture, mut root, _) = server();
    let [few, many] = [20, 70].map(|percent| {
        root.does(&[&format!(
            "CALL flag.set('main', 'prices', {percent}, 'trial')"
        )]);
        let is_on = |key: &u32| {
            evaluate(
                &fixture,
                request("/prices", &json!({"targetingKey": key.to_string()})),
            )
            .json()["value"]
                == true
        };
        Vec::from_iter((0..60).filter(is_on))
    });
    assert!(
        (4..22).contains(&few.len()) && (32..52).contains(&many.len()),
        "{few:?} {many:?}"
    );
    assert!(few.iter().all(|key| many.contains(key)));
}

#[test]
fn wrong_requests_get_the_codes_of_the_protocol() {
    let (fixture, mut root, _) = server();
    root.does(&[
        "CALL flag.set('main', 'prices', 50, 'trial')",
        "CALL tenant.create('other')",
        "CALL flag.set('other', 'theirs', true, 'trial')",
    ]);
    for (flag, context, status, code) in [
        ("/prices", json!({}), 400, "TARGETING_KEY_MISSING"),
        (
            "/prices",
            json!({"targetingKey": 1}),
            400,
            "INVALID_CONTEXT",
        ),
        ("/theirs", json!({}), 404, "FLAG_NOT_FOUND"),
    ] {
        let response = evaluate(&fixture, request(flag, &context));
        assert_eq!(
            (response.status, &response.json()["errorCode"]),
            (status, &json!(code))
        );
    }
    assert_eq!(
        request("", &json!({}))
            .send(fixture.http[0])
            .unwrap()
            .status,
        401
    );
}

#[test]
fn all_flags_are_sent_again_only_after_a_change() {
    let (fixture, mut root, _) = server();
    root.does(&["CALL flag.set('main', 'prices', true, 'trial')"]);
    let first = evaluate(&fixture, request("", &json!({})));
    let again = || {
        evaluate(
            &fixture,
            request("", &json!({})).header("If-None-Match", first.header("etag").unwrap()),
        )
    };
    assert_eq!(again().status, 304);
    root.does(&["CALL flag.set('main', 'prices', false, 'ended')"]);
    assert_eq!(again().json()["flags"][0]["value"], false);
}
