//! Each bad message is refused with a reason, and only what was answered before it is charged.

use retrograph_ledger::leaf_hash;

use super::*;

#[tokio::test]
async fn bad_requests_end_the_run_and_are_not_charged() {
    let responder = Responder::new(100_000).await;
    let good = Blinded::new(&passports(0..2)).unwrap().points().to_vec();
    let request = |sequence, points: &[u8]| {
        Request::Points(PsiPoints {
            sequence,
            points: points.to_vec(),
            path: Vec::new(),
        })
    };
    let cases = [
        (
            request(1, &[&good[..], &[0; 32]].concat()),
            "is the identity",
        ),
        (request(1, &[0xff; 32]), "not the canonical encoding"),
        (request(1, &good[..40]), "from 1 to 512 points"),
        (request(1, &[]), "from 1 to 512 points"),
        (request(1, &good.repeat(257)), "from 1 to 512 points"),
        (request(1, &good.repeat(2_000)), "too large"),
        (request(1, &good.repeat(5)), "exceeds them"),
        (request(0, &good), "request 0 is replayed or out of order"),
        (request(2, &good), "request 2 is replayed or out of order"),
        (
            Request::Open(responder.opening(&stream(1))),
            "`open` is repeated",
        ),
    ];
    for (runs, (bad, reason)) in (1..).zip(cases) {
        let mut call = responder.open(&stream(10)).await.unwrap();
        call.evaluate(&good, Vec::new()).await.unwrap();
        call.requests.send(bad);
        assert_refused(call.responses.next().await, reason);
        assert_eq!(responder.remaining().await, 100_000 - 2 * runs, "{reason}");
    }
}

#[tokio::test]
async fn only_the_committed_chunks_are_evaluated_and_in_their_order() {
    let responder = Responder::new(10_000).await;
    for mode in [Mode::Lookup, Mode::Count] {
        let ((asker, question), (other, _)) = (
            committed(mode, &passports(0..1_024)),
            committed(mode, &passports(0..1_024)),
        );
        assert_refused(
            responder
                .open(&question)
                .await
                .unwrap()
                .chunk(&asker, 1)
                .await,
            "not chunk 0",
        );
        assert_refused(
            responder
                .resume(&question, 0)
                .await
                .unwrap()
                .chunk(&other, 0)
                .await,
            "not chunk 0",
        );
        assert_refused(
            responder.resume(&question, 1).await,
            "cannot continue after chunk 0",
        );
        assert_eq!(responder.remaining().await, 10_000);
    }
}

#[tokio::test]
async fn a_count_with_a_repeated_point_gets_no_answer() {
    let responder = Responder::new(10).await;
    let points = Blinded::new(&passports(0..1)).unwrap().points().repeat(2);
    let question = Question {
        mode: Mode::Count,
        root: Some(leaf_hash(&points).to_string()),
        ..stream(2)
    };
    assert_refused(
        responder
            .open(&question)
            .await
            .unwrap()
            .evaluate(&points, Vec::new())
            .await,
        "a point occurs twice",
    );
    assert_eq!(responder.remaining().await, 10);
}

#[tokio::test]
async fn a_replayed_forged_or_unfitting_opening_is_refused() {
    let responder = Responder::new(100).await;
    let ((asker, lookup), streamed) = (committed(Mode::Lookup, &passports(0..3)), stream(3));
    let mut call = responder.open(&lookup).await.unwrap();
    call.chunk(&asker, 0).await.unwrap();
    call.close().await.unwrap();
    responder
        .open(&streamed)
        .await
        .unwrap()
        .close()
        .await
        .unwrap();

    assert_refused(responder.open(&lookup).await, "as a replay");
    assert_refused(responder.resume(&streamed, 0).await, "as a replay");
    let changed = Question {
        run: lookup.run.clone(),
        ..committed(Mode::Lookup, &passports(3..6)).1
    };
    assert_refused(responder.resume(&changed, 0).await, "another commitment");
    let stolen = PsiOpen {
        resume: true,
        ..responder.opening(&lookup)
    };
    assert_refused(
        Call::open(&log_in(&responder.fixture, "pia"), stolen).await,
        "another user",
    );
    assert_refused(
        responder
            .open(&Question {
                normalize: Rule::Exact,
                ..stream(1)
            })
            .await,
        "by the rule `text`",
    );
    let forged = responder
        .opening(&stream(7))
        .commitment
        .replace("\"elements\":7", "\"elements\":8");
    for (commitment, reason) in [
        (forged, "has not signed it"),
        (String::new(), "not a signed note"),
    ] {
        assert_refused(
            Call::open(
                &responder.pat,
                PsiOpen {
                    commitment,
                    ..PsiOpen::default()
                },
            )
            .await,
            reason,
        );
    }
    assert_eq!(responder.remaining().await, 97);
}

#[tokio::test]
async fn a_wrong_offer_is_refused_when_it_is_made() {
    let responder = Responder::new(100).await;
    let made = |graph: &str, query: &str, options: &str| {
        format!("CALL psi.offer('other', '{graph}', '{query}', {{partner: 'acme', {options}}})")
    };
    for (text, reason) in [
        (
            made("g", QUERY, "quota: 0"),
            "`quota` must be an integer from 1",
        ),
        (made("g", QUERY, "period: 'day'"), "`quota` must be"),
        (made("g", QUERY, "quota: 1, qouta: 2"), "no option `qouta`"),
        (
            made("g", QUERY, "quota: 1, normalize: 'soundex'"),
            "`normalize` must be",
        ),
        (
            made("g", QUERY, "quota: 1, metadata: ['town']"),
            "no column `town`",
        ),
        (
            made("g", QUERY, "quota: 1, partnerKeys: ['key']"),
            "`partnerKeys` must be",
        ),
        (made("g", QUERY, "quota: 1, user: 'pat'"), "read"),
        (made("system", "RETURN 1", "quota: 1"), "cannot be offered"),
        (
            made("g", "MATCH (p) RETURN q", "quota: 1"),
            "query of the offer is wrong",
        ),
        (
            made("g", "MATCH (p) RETURN p", "quota: 1"),
            "a string or an integer",
        ),
        (
            made(
                "g",
                "MATCH (p) RETURN p.passport, p",
                "quota: 1, metadata: ['p']",
            ),
            "metadata cannot be a node",
        ),
        (
            made("g", "MATCH (p) DELETE p RETURN 1", "quota: 1"),
            "must not change anything",
        ),
        (made("g", QUERY, "quota: 1, modes: []"), "not empty"),
    ] {
        assert_refused(responder.rows::<(i64,)>("root", &text).await, reason);
    }
    assert_eq!(
        responder
            .rows::<(String,)>("root", "CALL psi.offers() YIELD name")
            .await
            .unwrap()
            .len(),
        1
    );
    assert_eq!(responder.look_up(0..100).await.unwrap().len(), 100);
}
