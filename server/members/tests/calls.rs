//! What members ask each other arrives as it was asked, and so do the answers.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use retrograph_members::{
    AskError, Authority, CredentialError, Credentials, MemberStream, Receive, ask_once,
};
use retrograph_raft::{
    Append, Appended, Candidacy, GroupId, ImageChunk, ImageFile, ImageManifest, LogEntry, LogIndex,
    LogPosition, MemberId, Members, Payload, Request, Response, Term, Transfer, Transferred,
    TransportError, Vote,
};
use tokio::sync::Notify;
use tokio::time::timeout;

use crate::fixture::{anywhere, echo, expired, listen, member, peer};

/// Gives the answer it was told to, and keeps what it was asked.
#[derive(Default)]
struct Scripted {
    asked: Mutex<Option<(MemberId, GroupId, Request)>>,
    answer: Mutex<Option<Response>>,
}

impl Receive for Scripted {
    fn answer(
        &self,
        from: MemberId,
        group: GroupId,
        request: Request,
    ) -> Pin<Box<dyn Future<Output = Response> + Send>> {
        *self.asked.lock() = Some((from, group, request));
        let answer = self.answer.lock().take().expect("one was given");
        Box::pin(async { answer })
    }

    fn ask(
        &self,
        _: MemberId,
        _: &str,
        _: Bytes,
    ) -> Pin<Box<dyn Future<Output = Result<Bytes, String>> + Send>> {
        Box::pin(async { Err("only groups are asked about".to_owned()) })
    }

    fn stream(&self, _: MemberId, _: Bytes, _: MemberStream) {}
}

fn at(index: u64, term: u64) -> LogPosition {
    LogPosition {
        index: LogIndex(index),
        term: Term(term),
    }
}

fn requests() -> Vec<Request> {
    let vote = Vote {
        term: Term(7),
        voted_for: Some(MemberId(u64::MAX)),
        is_committed: true,
    };
    let nobody = Vote::default();
    let address = |member: u64| (MemberId(member), format!("m{member}:7690"));
    let mut members = Members::voting([1, 2, 3].map(address));
    members.voters.push([MemberId(2)].into());
    members.voters.push([].into());
    let payloads = [
        Payload::Blank,
        Payload::Data(Bytes::new()),
        Payload::Data(Bytes::from_static(b"\0\xff")),
        Payload::Members(members.clone()),
        Payload::Members(Members::default()),
        Payload::Data(vec![7; 9 << 20].into()),
    ];
    let entries = payloads.into_iter().enumerate();
    let entries = entries.map(|(at, payload)| LogEntry {
        index: LogIndex(at as u64 + 1),
        term: Term(at as u64 / 2),
        payload,
    });
    let file = ImageFile {
        name: "000012.sst".to_owned(),
        bytes: u64::MAX,
        checksum: u32::MAX,
    };
    let image = ImageManifest {
        position: at(9, 3),
        state: LogIndex(8),
        members,
        members_since: at(2, 1),
        files: vec![file.clone(), file.clone()],
    };
    let candidacy = Candidacy {
        vote,
        last: at(5, 4),
        is_transfer: true,
    };
    let unsure = Candidacy {
        vote: nobody,
        last: at(0, 0),
        is_transfer: false,
    };
    vec![
        Request::Append(Append {
            vote,
            previous: at(0, 0),
            entries: entries.collect(),
            committed: at(3, 2),
        }),
        Request::Append(Append {
            vote: nobody,
            previous: at(u64::MAX, u64::MAX),
            entries: Vec::new(),
            committed: at(0, 0),
        }),
        Request::Vote(candidacy),
        Request::Vote(unsure),
        Request::PreVote(candidacy),
        Request::Transfer(Transfer {
            vote,
            to: MemberId(3),
            last: at(5, 4),
        }),
        Request::ReadIndex,
        Request::Offer(image.clone()),
        Request::Chunk(ImageChunk {
            file,
            offset: 1 << 40,
            data: vec![1; 1 << 20].into(),
            checksum: 5,
        }),
        Request::Install { vote, image },
    ]
}

fn responses() -> Vec<Response> {
    let vote = Vote {
        term: Term(7),
        voted_for: Some(MemberId(0)),
        is_committed: false,
    };
    let voted = |is_granted| Response::Voted {
        vote,
        is_granted,
        last: at(1, 1),
    };
    vec![
        Response::Appended(Appended::All),
        Response::Appended(Appended::UpTo(at(4, 2))),
        Response::Appended(Appended::Conflict),
        Response::Appended(Appended::HigherVote(vote)),
        voted(true),
        voted(false),
        Response::Transferred(Transferred::Taken),
        Response::Transferred(Transferred::VoteChanged(vote)),
        Response::Transferred(Transferred::Behind(at(0, 0))),
        Response::ReadIndex(at(3, 3)),
        Response::Held(vec![0, 5, u64::MAX]),
        Response::Held(Vec::new()),
        Response::Installed { vote },
        Response::Refused {
            reason: "it is full".to_owned(),
        },
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn every_request_and_answer_arrives_as_it_is() {
    let authority = Authority::create().expect("an authority");
    let (first, second) = (member(&authority, 1), member(&authority, 2));
    let scripted = Arc::new(Scripted::default());
    let receiver: Arc<dyn Receive> = Arc::<Scripted>::clone(&scripted);
    second.serve(Arc::downgrade(&receiver));
    let (requests, responses) = (requests(), responses());
    let count = requests.len().max(responses.len());
    let pairs = requests.iter().cycle().zip(responses.iter().cycle());
    for (request, response) in pairs.take(count) {
        *scripted.answer.lock() = Some(response.clone());
        let to = peer(&second, 2);
        let answer = first
            .transport()
            .call(to, GroupId(u64::MAX), request.clone());
        assert_eq!(answer.await.as_ref(), Ok(response));
        let asked = scripted.asked.lock().take();
        let (from, group, asked) = asked.expect("it was asked");
        assert_eq!((from, group), (MemberId(1), GroupId(u64::MAX)));
        // Not with `assert_eq`, which would print megabytes.
        assert!(asked == *request, "changed on its way");
    }
}

/// Answers about its second group at once, and about others when it is told to.
#[derive(Clone, Default)]
struct Slow {
    go: Arc<Notify>,
    finished: Arc<Notify>,
}

impl Receive for Slow {
    fn answer(
        &self,
        _: MemberId,
        group: GroupId,
        _: Request,
    ) -> Pin<Box<dyn Future<Output = Response> + Send>> {
        let slow = self.clone();
        Box::pin(async move {
            if group != GroupId(2) {
                slow.go.notified().await;
                slow.finished.notify_one();
            }
            Response::Appended(Appended::All)
        })
    }

    fn ask(
        &self,
        _: MemberId,
        _: &str,
        _: Bytes,
    ) -> Pin<Box<dyn Future<Output = Result<Bytes, String>> + Send>> {
        let slow = self.clone();
        Box::pin(async move {
            slow.go.notified().await;
            slow.finished.notify_one();
            Ok(Bytes::new())
        })
    }

    fn stream(&self, _: MemberId, _: Bytes, _: MemberStream) {}
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_that_takes_long_holds_up_no_other_and_is_finished() {
    let authority = Authority::create().expect("an authority");
    let (first, second) = (member(&authority, 1), member(&authority, 2));
    let slow = Slow::default();
    let receiver: Arc<dyn Receive> = Arc::new(slow.clone());
    second.serve(Arc::downgrade(&receiver));
    let to = peer(&second, 2);
    let call = |group| {
        let transport = first.transport();
        transport.call(to.clone(), GroupId(group), Request::ReadIndex)
    };
    let patience = Duration::from_millis(50);
    let answered = Ok(Response::Appended(Appended::All));
    assert_eq!(call(2).await, answered);
    // Nobody waits for these any more, and yet they are done.
    let slow_call = timeout(patience, call(1)).await;
    slow_call.expect_err("it has not been told to answer");
    assert_eq!(call(2).await, answered);
    slow.go.notify_one();
    slow.finished.notified().await;
    let question = timeout(patience, first.ask(&to, "places", Bytes::new())).await;
    question.expect_err("it has not been told to answer");
    assert_eq!(call(2).await, answered);
    slow.go.notify_one();
    slow.finished.notified().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn questions_are_answered_or_refused() {
    let authority = Authority::create().expect("an authority");
    let (first, second) = (member(&authority, 1), member(&authority, 2));
    let to = peer(&second, 2);
    let answer = first.ask(&to, "places", Bytes::from_static(b"all")).await;
    assert_eq!(answer, Ok(Bytes::from_static(b"1 places 3")));
    let large = vec![0; 15 << 20];
    let answer = first.ask(&to, "places", large.into()).await;
    assert_eq!(answer, Ok(Bytes::from_static(b"1 places 15728640")));
    let refused = first.ask(&to, "secret", Bytes::new()).await;
    let reason = "nobody is told".to_owned();
    assert_eq!(refused, Err(AskError::Refused(reason)));

    // A process that is to become a member, with credentials as it was given them.
    let given = authority.issue().expect("credentials").to_pem();
    let joining = Credentials::read(&given).expect("they are whole");
    let answer = ask_once(&joining, &to.address, "join", Bytes::new()).await;
    assert_eq!(answer, Ok(Bytes::from_static(b"0 join 0")));

    // What is for one member is not answered by another.
    let error = first.ask(&peer(&second, 3), "places", Bytes::new()).await;
    let error = error.expect_err("it is another member").to_string();
    assert!(
        error.contains("means member 3, and this is member 2"),
        "{error}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_is_found_again_after_a_restart() {
    let authority = Authority::create().expect("an authority");
    let (first, second) = (member(&authority, 1), member(&authority, 2));
    let to = peer(&second, 2);
    let address = second.address();
    let ask = || first.ask(&to, "places", Bytes::new());
    let call = || {
        first
            .transport()
            .call(to.clone(), GroupId(1), Request::ReadIndex)
    };
    ask().await.expect("it answers");

    second.close();
    let gone = ask().await.expect_err("it is closed");
    assert!(matches!(gone, AskError::Unreachable(_)), "{gone:?}");
    // A request that meets the end of the connection is lost; those after it find none.
    let gone = loop {
        match call().await.expect_err("it is closed") {
            TransportError::Lost { .. } => tokio::task::yield_now().await,
            gone => break gone,
        }
    };
    assert!(
        matches!(gone, TransportError::Unreachable { .. }),
        "{gone:?}"
    );
    let silent = second.ask(&peer(&first, 1), "places", Bytes::new()).await;
    assert!(
        matches!(silent, Err(AskError::Unreachable(_))),
        "{silent:?}"
    );

    // The address is free at once. Until the database is there, requests are refused.
    let credentials = authority.issue().expect("credentials");
    let again = listen(credentials, 2, address).expect("the address is free");
    let starting = "member 2 is starting".to_owned();
    assert_eq!(ask().await, Err(AskError::Refused(starting.clone())));
    assert_eq!(call().await, Ok(Response::Refused { reason: starting }));
    again.serve(echo());
    ask().await.expect("it answers again");

    // It takes its place in the network with it when it goes.
    drop(again);
    let credentials = authority.issue().expect("credentials");
    listen(credentials, 2, address).expect("the address is free");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_whose_certificate_has_expired_is_not_asked() {
    let authority = Authority::create().expect("an authority");
    let first = member(&authority, 1);
    let second = listen(expired(&authority), 2, anywhere()).expect("a port");
    second.serve(echo());
    let error = first.ask(&peer(&second, 2), "places", Bytes::new()).await;
    let error = error.expect_err("it has expired").to_string();
    assert!(error.contains("its certificate has expired"), "{error}");
}

#[tokio::test]
async fn an_address_in_use_is_named() {
    let authority = Authority::create().expect("an authority");
    let first = member(&authority, 1);
    let credentials = authority.issue().expect("credentials");
    let error = listen(credentials, 2, first.address())
        .err()
        .expect("it is taken");
    assert!(error.to_string().contains(&first.address().to_string()));
    assert_ne!(first.address(), anywhere());
}

#[test]
fn an_authority_is_kept_as_text() {
    let authority = Authority::create().expect("an authority");
    let text = authority.to_pem();
    let again = Authority::read(&text).expect("it is whole");
    assert_eq!(again.cluster(), authority.cluster());
    assert_eq!(again.to_pem(), text);
    assert_eq!(authority.cluster().len(), 32);
    let credentials = again.issue().expect("credentials");
    assert_eq!(credentials.cluster(), authority.cluster());
    let other = Authority::create().expect("an authority");
    assert_ne!(other.cluster(), authority.cluster());
    // Keys are not shown by accident.
    for shown in [format!("{authority:?}"), format!("{credentials:?}")] {
        assert!(
            shown.contains(authority.cluster()) && !shown.contains("KEY"),
            "{shown}"
        );
    }
}

fn certificate_and_key(text: &str) -> (&str, &str) {
    text.split_at(text.find("-----BEGIN PRIVATE").expect("a key"))
}

#[test]
fn what_is_no_authority_or_no_member_is_told_apart() {
    let authority = Authority::create().expect("an authority");
    let other = Authority::create().expect("an authority").to_pem();
    let text = authority.to_pem();
    let (certificate, key) = certificate_and_key(&text);
    let (other_certificate, other_key) = certificate_and_key(&other);
    let member = authority.issue().expect("credentials").to_pem();
    let read = |text: &str| Authority::read(text).expect_err("it is none");
    assert!(matches!(read(""), CredentialError::NoCertificate));
    assert!(matches!(read(key), CredentialError::NoCertificate));
    assert!(matches!(read(certificate), CredentialError::NoKey));
    assert!(matches!(read(&member), CredentialError::NotAnAuthority));
    let mixed = format!("{certificate}{other_key}");
    assert!(matches!(read(&mixed), CredentialError::OtherKey));
    let cut = &certificate[..certificate.len() / 2];
    assert!(
        matches!(read(cut), CredentialError::Malformed(_)),
        "{:?}",
        read(cut)
    );

    let read = |text: &str| Credentials::read(text).expect_err("they are none");
    assert!(matches!(read(&text), CredentialError::NotAMember));
    let own = &member[..member.rfind("-----BEGIN").expect("three parts")];
    assert!(matches!(read(own), CredentialError::NotAMember));
    let foreign = format!("{own}{other_certificate}");
    assert!(matches!(read(&foreign), CredentialError::OtherAuthority(_)));
    let own = &own[..own.find("-----BEGIN PRIVATE").expect("a key")];
    let mixed = format!("{own}{other_key}{certificate}");
    assert!(matches!(read(&mixed), CredentialError::OtherKey));
}
