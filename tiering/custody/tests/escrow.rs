//! Who can open a deposit, and when.

use retrograph_engine::Output;
use retrograph_escrow::{Custodian, Envelope, PrivateKey};
use retrograph_graph::value::Value;

use crate::support::{Site, shown};

const CONTENT: &[u8] = b"the minutes of the board";
const ID: &str = "00112233445566778899aabbccddeeff";

struct Escrow {
    site: Site,
    envelope: Envelope,
    /// The key of the requester `ida`.
    recipient: PrivateKey,
}

fn bytes(output: &Output) -> Vec<u8> {
    match output {
        Output::Value(Value::Bytes(bytes)) => bytes.to_vec(),
        other => panic!("{other:?}"),
    }
}

impl Escrow {
    fn new() -> Self {
        let site = Site::bare();
        ["ana", "ben", "ida"]
            .iter()
            .for_each(|user| site.add_user(user, &[]));
        for (user, key) in ["ana", "ben"].into_iter().zip(&site.outside.custodians) {
            site.run(
                Some(user),
                "system",
                "CALL escrow.enrol($key)",
                &[("key", Value::string(key.public().to_pem()))],
            )
            .unwrap();
        }
        let escrow = Self {
            envelope: Self::seal(&site, ID, CONTENT),
            site,
            recipient: PrivateKey::generate(),
        };
        escrow.deposit(&escrow.envelope).unwrap();
        escrow
    }

    fn seal(site: &Site, id: &str, content: &[u8]) -> Envelope {
        let custodians = [0, 1].map(|at| Custodian {
            name: ["ana", "ben"][at].to_owned(),
            key: site.outside.custodians[at].public(),
        });
        Envelope::seal(id, &custodians, content).unwrap().0
    }

    fn deposit(&self, envelope: &Envelope) -> Result<Vec<Vec<Output>>, String> {
        self.site.run(
            Some("ida"),
            "system",
            "CALL escrow.deposit($envelope, 'Minutes')",
            &[("envelope", Value::Bytes(envelope.encode().into()))],
        )
    }

    fn key(&self) -> Value {
        Value::string(self.recipient.public().to_pem())
    }

    fn request(&self) -> String {
        let text = format!("CALL escrow.request('{ID}', $key, 'hearing') YIELD request");
        shown(
            &self
                .site
                .run(Some("ida"), "system", &text, &[("key", self.key())])
                .unwrap()[0][0],
        )
    }

    fn approved(&self) -> String {
        let request = self.request();
        self.site
            .user("olga", &format!("CALL approval.approve('{request}')"));
        request
    }

    fn unlock(&self, user: &str, at: usize, request: &str) -> Result<Vec<Vec<Output>>, String> {
        let share = self.envelope.custodians[at]
            .pass_on(
                ID,
                &self.site.outside.custodians[at],
                &self.recipient.public(),
            )
            .unwrap();
        self.site.run(
            Some(user),
            "system",
            &format!("CALL escrow.unlock('{request}', $share)"),
            &[("share", Value::Bytes(share.into()))],
        )
    }

    fn release(&self, user: &str, request: &str, key: Value) -> Result<Vec<u8>, String> {
        let text =
            format!("CALL escrow.release('{request}', $key) YIELD envelope, shares, receipt");
        let row = self
            .site
            .run(Some(user), "system", &text, &[("key", key)])?
            .remove(0);
        let Output::List(shares) = &row[1] else {
            panic!("{row:?}");
        };
        let [first, second] = [0, 1].map(|at| bytes(&shares[at]));
        let [envelope, _receipt] = [0, 2].map(|at| bytes(&row[at]));
        Ok(Envelope::decode(&envelope)
            .unwrap()
            .open_released([&first, &second], &self.recipient)
            .unwrap()
            .to_vec())
    }
}

#[track_caller]
fn fails<T: std::fmt::Debug>(result: Result<T, String>, words: &str) {
    assert!(
        result.as_ref().is_err_and(|error| error.contains(words)),
        "{result:?} lacks {words:?}"
    );
}

#[test]
fn a_release_needs_the_approval_and_both_custodians_and_works_once() {
    let escrow = Escrow::new();
    let (site, request) = (&escrow.site, escrow.request());
    let share = format!("CALL escrow.share('{request}')");
    site.refuses(Some("ana"), "system", &share, "is pending");
    fails(escrow.unlock("ana", 0, &request), "is pending");
    site.refuses(
        Some("ida"),
        "system",
        &format!("CALL approval.approve('{request}')"),
        "second person",
    );
    site.user("olga", &format!("CALL approval.approve('{request}')"));

    for other in ["ida", "olga", "root"] {
        site.refuses(
            Some(other),
            "system",
            &share,
            "of which you are a custodian",
        );
        fails(
            escrow.unlock(other, 1, &request),
            "of which you are a custodian",
        );
    }
    fails(escrow.release("ida", &request, escrow.key()), "ana and ben");
    [0, 1]
        .into_iter()
        .for_each(|at| drop(escrow.unlock("ana", at, &request).unwrap()));
    fails(
        escrow.release("ida", &request, escrow.key()),
        "still waits for ben",
    );
    escrow.unlock("ana", 0, &request).unwrap();
    escrow.unlock("ben", 1, &request).unwrap();
    assert_eq!(
        site.user(
            "ben",
            "CALL escrow.requests() YIELD state, requester, approver, waitsFor"
        ),
        "approved,ida,olga,[]"
    );
    fails(
        escrow.release("root", &request, escrow.key()),
        "of which you are the requester",
    );
    fails(
        escrow.release(
            "ida",
            &request,
            Value::string(PrivateKey::generate().public().to_pem()),
        ),
        "not to this one",
    );

    assert_eq!(
        escrow.release("ida", &request, escrow.key()).unwrap(),
        CONTENT
    );
    fails(escrow.release("ida", &request, escrow.key()), "is used");
    site.refuses(Some("ana"), "system", &share, "is used");
    // The shares of one request do not count for the next.
    fails(
        escrow.release("ida", &escrow.approved(), escrow.key()),
        "ana and ben",
    );
    assert!(!site.stores("system", "minutes of the board"));
}

#[test]
fn a_release_expires() {
    let escrow = Escrow::new();
    let request = escrow.approved();
    escrow.unlock("ana", 0, &request).unwrap();
    escrow.unlock("ben", 1, &request).unwrap();
    escrow
        .site
        .owner("system", "MATCH (a:Approval) SET a.expires = 0");
    fails(escrow.unlock("ben", 1, &request), "is expired");
    fails(escrow.release("ida", &request, escrow.key()), "is expired");
}

#[test]
fn a_deposit_is_sealed_to_two_enrolled_keys_under_an_id_of_its_own() {
    let escrow = Escrow::new();
    let (site, other) = (&escrow.site, ID.replace('0', "9"));
    fails(escrow.deposit(&escrow.envelope), "already");
    fails(
        escrow.deposit(&Escrow::seal(site, "keyring-1", b"")),
        "32 random hexadecimal digits",
    );
    fails(
        escrow.deposit(&Escrow::seal(site, &other, &vec![0; (8 << 20) + 1])),
        "at most 8 MiB",
    );
    let mut foreign = Escrow::seal(site, &other, b"");
    foreign.custodians[1].key = escrow.recipient.public().0;
    fails(
        escrow.deposit(&foreign),
        "`ben` is no custodian with this key",
    );
    let taken = [(
        "key",
        Value::string(site.outside.custodians[0].public().to_pem()),
    )];
    fails(
        site.run(Some("ida"), "system", "CALL escrow.enrol($key)", &taken),
        "another custodian has this key",
    );

    site.user("root", "CALL tenant.create('acme')");
    site.add_user("eve", &[]);
    site.user("root", "CALL tenant.assignUser('acme', 'eve')");
    assert_eq!(
        site.user("eve", "CALL escrow.custodians()") + &site.user("eve", "CALL escrow.list()"),
        ""
    );
    fails(
        site.run(
            Some("eve"),
            "system",
            &format!("CALL escrow.request('{ID}', $key, 'why not')"),
            &[("key", escrow.key())],
        ),
        "no deposit",
    );
    assert_eq!(
        site.user(
            "olga",
            "CALL escrow.list() YIELD depositor, custodians, bytes"
        ),
        "ida,[ana, ben],24"
    );
}

#[test]
fn the_holder_of_the_key_takes_over_from_a_dropped_custodian() {
    let escrow = Escrow::new();
    let site = &escrow.site;
    site.user("root", "DROP USER ana");
    site.add_user("ana", &[]);
    let key = [(
        "key",
        Value::string(site.outside.custodians[0].public().to_pem()),
    )];
    let enrol = || site.run(Some("ana"), "system", "CALL escrow.enrol($key)", &key);
    fails(enrol(), "it takes two persons");
    let id = site.user("olga", "CALL approval.list() YIELD id");
    site.user("olga", &format!("CALL approval.approve('{id}')"));
    enrol().unwrap();
    let request = escrow.approved();
    escrow.unlock("ana", 0, &request).unwrap();
    escrow.unlock("ben", 1, &request).unwrap();
    assert_eq!(
        escrow.release("ida", &request, escrow.key()).unwrap(),
        CONTENT
    );
}

#[test]
fn a_depositor_sees_the_requests_of_others() {
    let escrow = Escrow::new();
    let site = &escrow.site;
    let text = format!("CALL escrow.request('{ID}', $key, 'hearing')");
    site.run(Some("root"), "system", &text, &[("key", escrow.key())])
        .unwrap();
    assert_eq!(
        site.user("ida", "CALL escrow.requests() YIELD requester, state"),
        "root,pending"
    );
}
