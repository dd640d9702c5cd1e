//! The quota holds exactly the elements that were evaluated, however a run ends.

use futures_util::future::join_all;

use super::*;

#[tokio::test]
async fn racing_runs_never_get_more_than_the_quota() {
    let responder = Responder::new(100).await;
    let results = join_all((0..12).map(|_| responder.look_up(0..30))).await;
    let (answered, refused): (Vec<_>, Vec<_>) = results.into_iter().partition(Result::is_ok);
    assert_eq!(answered.len(), 3);
    for refusal in refused {
        let error = assert_refused(refusal, "has 10 of 100 left; it renews at");
        assert_eq!(error.code(), Some("PSI_QUOTA_EXCEEDED"));
    }
    responder.run(&offer("quota: 120")).await;
    assert_eq!(
        responder.remaining().await,
        30,
        "an offer that is made again keeps its account"
    );
}

#[tokio::test]
async fn a_partner_that_stops_pays_for_what_it_got_and_resumes_with_the_same_set() {
    let responder = Responder::new(1_100).await;
    let (asker, question) = committed(
        Mode::Lookup,
        &passports(0..1_100).into_iter().rev().collect::<Vec<_>>(),
    );
    let mut call = responder.open(&question).await.unwrap();
    call.chunk(&asker, 0).await.unwrap();
    drop(call);
    assert_eq!(responder.remaining().await, 1_100 - 512);

    responder
        .run("MATCH (p:Person) WHERE p.number < 50 DELETE p")
        .await;
    let (mut call, mut matches) = (responder.resume(&question, 1).await.unwrap(), 0);
    for index in 1..3 {
        let answer = call.chunk(&asker, index).await.unwrap();
        matches += asker
            .matches(index, &answer, &call.reply, &call.set)
            .unwrap()
            .len();
    }
    call.close().await.unwrap();
    assert_eq!((matches, responder.remaining().await), (100, 0));
    // An asker that lost the receipt gets it again for nothing.
    responder
        .resume(&question, 3)
        .await
        .unwrap()
        .close()
        .await
        .unwrap();
    assert_eq!(responder.remaining().await, 0);
}

#[tokio::test]
async fn a_second_call_cannot_refund_what_the_first_still_evaluates() {
    let responder = Responder::new(100).await;
    let (asker, question) = committed(Mode::Lookup, &passports(0..40));
    let mut first = responder.open(&question).await.unwrap();
    responder
        .resume(&question, 0)
        .await
        .unwrap()
        .close()
        .await
        .unwrap();
    first.chunk(&asker, 0).await.unwrap();
    assert_refused(first.close().await, "another call has resumed");
    assert_eq!(responder.remaining().await, 60);
}

#[tokio::test]
async fn a_silent_partner_is_ended_and_an_unfinished_count_is_free() {
    let responder = Responder::with(1_000, |options| {
        options.grpc.as_mut().unwrap().stall = Duration::from_secs(2)
    })
    .await;
    let (asker, question) = committed(Mode::Count, &passports(0..600));
    let mut call = responder.open(&question).await.unwrap();
    // On a busy machine, the call may be ended before this answer.
    let ended = match call.chunk(&asker, 0).await {
        Ok(_) => call.responses.next().await.map(drop),
        Err(error) => Err(error),
    };
    assert_refused(ended, "has sent nothing");
    assert_eq!(responder.remaining().await, 1_000);
}
