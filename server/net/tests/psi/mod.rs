//! Private set intersection at a server whose users log in, message by message.

mod access;
mod bad_input;
mod canary;
mod quotas;

use std::ops::Range;
use std::time::{Duration, Instant};

use retrograph_client::psi::{
    PsiClose, PsiOpen, PsiPoints, Request, Requests, Response, Responses,
};
use retrograph_client::{Client, Error, FromRow};
use retrograph_keys::{FileKeys, KeyStore, Seal, VerifierKey};
use retrograph_net::{Options, grpc};
use retrograph_psi::lookup::{Blinded, Evaluation};
use retrograph_psi::{
    Asker, CHUNK_POINTS, EvaluatedSet, Mode, Question, Reply, Rule, Selector, Signed, Statement,
};

use crate::fixture::{Fixture, ask_users};

const PASSWORD: &str = "correct horse";

const QUERY: &str = "MATCH (p:Person) RETURN p.passport, p.city AS city, p.secret AS secret";

/// The graph `g` has the passports `P0` to `P99`, and offers them to `acme`, the tenant of `pat` and `pia`.
struct Responder {
    fixture: Fixture,
    root: Client,
    pat: Client,
    keys: FileKeys,
    key: VerifierKey,
    _folder: tempfile::TempDir,
}

impl Responder {
    async fn new(quota: u64) -> Self {
        Self::with(quota, |_| {}).await
    }

    async fn with(quota: u64, change: impl FnOnce(&mut Options)) -> Self {
        let fixture = Fixture::with_database(|database, options| {
            let users = [
                ("root", "admin"),
                ("clerk", "reader"),
                ("aud", "auditor"),
                ("pat", "reader"),
                ("pia", "reader"),
            ];
            ask_users(database, options, PASSWORD, &users);
            options.grpc = Some(grpc::Options::new("127.0.0.1:0".parse().unwrap()));
            change(options);
        });
        let folder = tempfile::tempdir().unwrap();
        let keys = FileKeys::open(
            &folder.path().join("keys"),
            Seal::MachineKey(folder.path().join("seal")),
        )
        .unwrap();
        let key = keys.create(&"partner".parse().unwrap(), 0).unwrap().key;
        let responder = Self {
            root: log_in(&fixture, "root"),
            pat: log_in(&fixture, "pat"),
            fixture,
            keys,
            key,
            _folder: folder,
        };
        for text in [
            "UNWIND range(0, 99) AS i CREATE (:Person {passport: 'P' + i, city: 'city ' + i, secret: 'secret', number: i})",
            "CALL tenant.create('acme')",
            "CALL tenant.assignUser('acme', 'pat')",
            "CALL tenant.assignUser('acme', 'pia')",
            "CALL flag.set('main', 'psi', true, 'test')",
            "CALL flag.set('acme', 'psi', true, 'test')",
            &offer(&format!("quota: {quota}")),
        ] {
            responder.run(text).await;
        }
        responder
    }

    async fn run(&self, text: &str) {
        self.root
            .graph("g")
            .query(text)
            .run()
            .await
            .unwrap_or_else(|error| panic!("{text}: {error}"));
    }

    async fn rows<T: FromRow>(&self, user: &str, text: &str) -> Result<Vec<T>, Error> {
        // The auditor may not read `system`, which a `WHERE` on that graph needs.
        let graph = if user == "aud" { "g" } else { "system" };
        log_in(&self.fixture, user)
            .graph(graph)
            .query(text)
            .fetch()
            .await
    }

    /// What is left of the quota, once no run is open.
    async fn remaining(&self) -> i64 {
        let (system, begun) = (self.root.graph("system"), Instant::now());
        let open = "CALL psi.runs() YIELD state WHERE state = 'open' RETURN count(*)";
        while system.query(open).fetch_one::<(i64,)>().await.unwrap().0 > 0 {
            assert!(
                begun.elapsed() < Duration::from_secs(120),
                "a run stays open"
            );
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        system
            .query("CALL psi.offers() YIELD remaining")
            .fetch_one::<(i64,)>()
            .await
            .unwrap()
            .0
    }

    fn opening(&self, question: &Question) -> PsiOpen {
        let mut note = question.note(&self.key).unwrap();
        note.sign(&self.keys, &self.key).unwrap();
        PsiOpen {
            commitment: note.to_string(),
            ..PsiOpen::default()
        }
    }

    async fn open(&self, question: &Question) -> Result<Call, Error> {
        Call::open(&self.pat, self.opening(question)).await
    }

    async fn resume(&self, question: &Question, first_chunk: u64) -> Result<Call, Error> {
        Call::open(
            &self.pat,
            PsiOpen {
                resume: true,
                first_chunk,
                ..self.opening(question)
            },
        )
        .await
    }

    /// The numbers of a range whose passports match.
    async fn look_up(&self, numbers: Range<u32>) -> Result<Vec<u32>, Error> {
        let mut call = self.open(&stream(numbers.len() as u64)).await?;
        let found = call.look_up(&passports(numbers.clone())).await?;
        call.close().await?;
        Ok(numbers
            .zip(found)
            .filter_map(|(number, found)| found.map(|_| number))
            .collect())
    }
}

fn offer(options: &str) -> String {
    format!(
        "CALL psi.offer('people', 'g', '{QUERY}', {{partner: 'acme', user: 'clerk', metadata: ['city'], modes: ['lookup', 'count', 'stream'], {options}}})"
    )
}

fn log_in(fixture: &Fixture, user: &str) -> Client {
    Client::builder()
        .endpoint(format!("http://{}", fixture.grpc.unwrap()))
        .user(user, PASSWORD)
        .connect_lazily()
        .unwrap()
}

fn selector(text: &str) -> Selector {
    Rule::Text.apply(text).unwrap().unwrap()
}

fn passports(numbers: Range<u32>) -> Vec<Selector> {
    numbers
        .map(|number| selector(&format!("p{number}")))
        .collect()
}

fn stream(elements: u64) -> Question {
    Question {
        run: hex::encode(rand::random::<[u8; 16]>()),
        offer: "people".to_owned(),
        mode: Mode::Stream,
        normalize: Rule::Text,
        elements,
        root: None,
    }
}

fn committed(mode: Mode, selectors: &[Selector]) -> (Asker, Question) {
    let mut asker = match mode {
        Mode::Count => Asker::for_count(rand::random()).unwrap(),
        _ => Asker::for_lookup(rand::random()),
    };
    selectors
        .chunks(CHUNK_POINTS)
        .for_each(|chunk| asker.push(chunk).unwrap());
    let root = Some(asker.root());
    (
        asker,
        Question {
            mode,
            root,
            ..stream(selectors.len() as u64)
        },
    )
}

#[track_caller]
fn assert_refused<T>(result: Result<T, Error>, reason: &str) -> Error {
    let Err(error) = result else {
        panic!("it was not refused with `{reason}`")
    };
    assert!(
        error.to_string().contains(reason),
        "expected `{reason}`: {error}"
    );
    error
}

/// An open run whose set has arrived.
struct Call {
    requests: Requests,
    responses: Responses,
    reply: Reply,
    set: EvaluatedSet,
    sequence: u64,
}

impl Call {
    async fn open(client: &Client, open: PsiOpen) -> Result<Self, Error> {
        let (requests, mut responses) = client.intersect(open).await?;
        let Response::Opened(opened) = responses.next().await? else {
            panic!("it was not opened")
        };
        let (reply, mut bytes) = (
            Signed::<Reply>::read(&opened.commitment).unwrap().statement,
            Vec::new(),
        );
        while bytes.len() < reply.set_bytes().unwrap() {
            let Response::Entries(part) = responses.next().await? else {
                panic!("the set is incomplete")
            };
            bytes.extend(part.entries);
        }
        Ok(Self {
            requests,
            responses,
            set: EvaluatedSet::received(bytes, &reply).unwrap(),
            reply,
            sequence: 0,
        })
    }

    fn send(&mut self, points: &[u8], path: Vec<Vec<u8>>) {
        self.requests.send(Request::Points(PsiPoints {
            sequence: self.sequence,
            points: points.to_vec(),
            path,
        }));
        self.sequence += 1;
    }

    async fn evaluate(&mut self, points: &[u8], path: Vec<Vec<u8>>) -> Result<Evaluation, Error> {
        self.send(points, path);
        match self.responses.next().await? {
            Response::Evaluated(answer) => Ok(Evaluation {
                points: answer.points,
                proof: answer.proof,
            }),
            other => panic!("{other:?}"),
        }
    }

    async fn chunk(&mut self, asker: &Asker, index: u64) -> Result<Evaluation, Error> {
        let chunk = asker.chunk(index).unwrap();
        self.evaluate(&chunk.points, chunk.path).await
    }

    /// The metadata of each selector that matches, as JSON.
    async fn look_up(&mut self, selectors: &[Selector]) -> Result<Vec<Option<String>>, Error> {
        let blinded = Blinded::new(selectors).unwrap();
        let answer = self.evaluate(blinded.points(), Vec::new()).await?;
        let outputs = blinded
            .finalize(&answer, &self.reply.key().unwrap())
            .unwrap();
        Ok(outputs
            .iter()
            .map(|output| {
                self.set
                    .find(output)
                    .unwrap()
                    .map(|rows| serde_json::to_string(&rows).unwrap())
            })
            .collect())
    }

    async fn close(mut self) -> Result<Vec<u8>, Error> {
        self.requests.send(Request::Close(PsiClose {}));
        match self.responses.next().await? {
            Response::Closed(closed) => Ok(closed.receipt),
            other => panic!("{other:?}"),
        }
    }
}

#[tokio::test]
async fn a_lookup_gives_the_matches_of_the_present_with_only_the_allowed_metadata() {
    let responder = Responder::new(1_000).await;
    responder.run("CREATE (:Person {passport: ' p7 ', city: date('2027-01-10')}), (:Person {city: 'none'})").await;
    let mut call = responder.open(&stream(3)).await.unwrap();
    assert_eq!(
        (call.reply.entries, &call.reply.metadata[..]),
        (100, &["city".to_owned()][..])
    );
    let found = call
        .look_up(&["P6", "P7", "P100"].map(selector))
        .await
        .unwrap();
    assert_eq!(
        found,
        [
            Some(r#"[["city 6"]]"#.to_owned()),
            Some(r#"[["2027-01-10"],["city 7"]]"#.to_owned()),
            None
        ]
    );
    call.close().await.unwrap();
    responder
        .run("MATCH (p:Person {passport: 'P98'}) SET p.passport = 'P101'")
        .await;
    assert_eq!(responder.look_up(97..103).await.unwrap(), [97, 99, 101]);
}

#[tokio::test]
async fn a_count_answers_only_at_its_end_and_has_a_key_of_its_own() {
    let responder = Responder::new(10_000).await;
    let mut hashes = Vec::new();
    for _ in 0..2 {
        let (asker, question) = committed(Mode::Count, &passports(60..660));
        let mut call = responder.open(&question).await.unwrap();
        for index in 0..2 {
            assert!(call.chunk(&asker, index).await.unwrap().points.is_empty());
        }
        let Response::Shuffled(shuffled) = call.responses.next().await.unwrap() else {
            panic!("no answer")
        };
        assert!(shuffled.points.chunks(32).is_sorted());
        assert_eq!(
            (
                asker.count(&shuffled.points, &call.set),
                call.set.entry_bytes()
            ),
            (Ok(40), 16)
        );
        hashes.push(call.set.hash());
        call.close().await.unwrap();
    }
    assert_ne!(hashes[0], hashes[1]);
}

#[tokio::test]
async fn both_sides_get_a_receipt_that_names_the_commitments() {
    let responder = Responder::new(1_000).await;
    let (asker, question) = committed(Mode::Lookup, &passports(0..5));
    let mut call = responder.open(&question).await.unwrap();
    call.chunk(&asker, 0).await.unwrap();
    let fetch = format!("CALL psi.receipt('{}') YIELD receipt", question.run);
    assert_refused(
        responder
            .rows::<(retrograph_client::Value,)>("aud", &fetch)
            .await,
        "has ended",
    );
    let reply = call.reply.json();
    let sent = call.close().await.unwrap();
    responder.run("CALL tenant.create('later')").await;
    let [(retrograph_client::Value::Bytes(fetched),)] =
        &responder.rows("aud", &fetch).await.unwrap()[..]
    else {
        panic!("no receipt")
    };
    let key = responder.fixture.database.signing_key().unwrap().key;
    let keys =
        [
            retrograph_verify::PublicKey::new(key.id().to_be_bytes(), &key.public().to_bytes())
                .unwrap(),
        ];
    let [sent, fetched] = [&sent, fetched].map(|receipt| {
        retrograph_verify::check_commit(receipt, &keys, &keys)
            .unwrap()
            .header
    });
    assert_eq!(sent, fetched);
    let digest = |json: String| hex::encode(<sha2::Sha256 as sha2::Digest>::digest(json));
    for part in [
        question.run.clone(),
        "is complete".to_owned(),
        "5 of 5 elements".to_owned(),
        digest(question.json()),
        digest(reply),
    ] {
        assert!(
            sent.activity.as_ref().unwrap().contains(&part),
            "{part}: {sent:?}"
        );
    }
    assert_refused(
        responder
            .rows::<(retrograph_client::Value,)>("pia", &fetch)
            .await,
        "has ended",
    );
}

#[tokio::test]
async fn a_burst_shares_proofs_and_its_excess_is_deferred_and_not_charged() {
    let responder = Responder::new(100_000).await;
    let blinded = Blinded::new(&passports(90..122)).unwrap();
    let mut call = responder.open(&stream(100_000)).await.unwrap();
    (0..1_000).for_each(|_| call.send(blinded.points(), Vec::new()));
    let (mut evaluated, mut deferred, mut largest) = (0, 0, 0);
    while evaluated + deferred < 1_000 {
        match call.responses.next().await.unwrap() {
            Response::Evaluated(answer) => {
                let requests = answer.sequences.len();
                if requests > largest {
                    let mut batch = Blinded::default();
                    (0..requests).for_each(|_| batch.extend(&blinded));
                    let outputs = batch
                        .finalize(
                            &Evaluation {
                                points: answer.points,
                                proof: answer.proof,
                            },
                            &call.reply.key().unwrap(),
                        )
                        .unwrap();
                    assert_eq!(
                        outputs
                            .iter()
                            .filter(|output| call.set.find(output).unwrap().is_some())
                            .count(),
                        10 * requests
                    );
                }
                (evaluated, largest) = (evaluated + requests, largest.max(requests));
            }
            Response::Deferred(told) => {
                assert!(told.retry_after_ms > 0);
                deferred += told.sequences.len();
            }
            other => panic!("{other:?}"),
        }
    }
    call.close().await.unwrap();
    assert!(
        deferred > 0 && (2..=16).contains(&largest),
        "{deferred} deferred, batches of up to {largest}"
    );
    assert_eq!(responder.remaining().await, 100_000 - 32 * evaluated as i64);
}
