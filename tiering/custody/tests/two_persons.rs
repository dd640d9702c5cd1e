//! Changes of ombudspersons and custodians, which take a second person or a week.

use retrograph_escrow::PrivateKey;
use retrograph_graph::value::Value;

use crate::support::Site;

const TWO_PERSONS: &str = "it takes two persons";

/// The id of the latest request that a user sees.
fn latest(site: &Site, user: &str) -> String {
    let all = site.user(user, "CALL approval.list() YIELD id");
    all.split(';').next().unwrap().to_owned()
}

/// Has a user try a guarded change, and returns the id of the request.
fn request(site: &Site, user: &str, text: &str) -> String {
    site.refuses(Some(user), "system", text, TWO_PERSONS);
    latest(site, user)
}

fn decide(site: &Site, user: &str, verb: &str, request: &str) {
    site.user(user, &format!("CALL approval.{verb}('{request}')"));
}

fn let_a_week_pass(site: &Site) {
    site.owner("system", "MATCH (a:Approval) SET a.waitsUntil = 0");
}

fn pem(key: &PrivateKey) -> String {
    format!("'{}'", key.public().to_pem().replace('\n', "\\n"))
}

fn enrolment(key: &PrivateKey) -> String {
    format!("CALL escrow.enrol({})", pem(key))
}

fn resealing(site: &Site) -> String {
    let [one, other] = [(); 2].map(|()| pem(&PrivateKey::generate()));
    format!(
        "CALL keyring.configure('{}', {{one: {one}, other: {other}}})",
        site.url("own")
    )
}

#[test]
fn every_change_of_an_ombudsperson_needs_an_approval_that_works_once() {
    let site = Site::new();
    site.add_user("pia", &[]);
    site.user("root", "CALL tenant.create('acme')");
    let reseal = resealing(&site);
    for text in [
        "GRANT ROLE ombudsperson TO pia",
        "CALL apiKey.create('pia', 'tool')",
        "ALTER USER pia SET PASSWORD 'known to the administrator'",
        "ALTER USER pia SET STATUS SUSPENDED",
        "ALTER USER pia SET STATUS ACTIVE",
        "CALL tenant.assignUser('acme', 'pia')",
        "RENAME USER pia TO paula",
        "DROP USER paula",
        &reseal,
        "GRANT ROLE admin TO olga",
        "RENAME ROLE ombudsperson TO former",
    ] {
        let id = request(&site, "root", text);
        assert_eq!(request(&site, "root", text), id, "{text}");
        site.refuses(
            Some("root"),
            "system",
            &format!("CALL approval.approve('{id}')"),
            "second person",
        );
        decide(&site, "olga", "approve", &id);
        site.user("root", text);
        assert_eq!(
            site.user(
                "root",
                "CALL approval.list() YIELD state RETURN state LIMIT 1"
            ),
            "used",
            "{text}"
        );
    }
}

#[test]
fn a_change_is_made_after_a_week_unless_somebody_has_vetoed_it() {
    let site = Site::bare();
    site.add_user("aud", &["auditor"]);
    let text = "DROP USER olga";
    let vetoed = request(&site, "root", text);
    for told in ["olga", "aud"] {
        assert_eq!(latest(&site, told), vetoed);
    }
    let_a_week_pass(&site);
    decide(&site, "olga", "refuse", &vetoed);
    assert_ne!(request(&site, "root", text), vetoed);
    let_a_week_pass(&site);
    site.user("root", text);
}

#[test]
fn an_approval_can_be_vetoed_and_does_not_cover_later_credentials() {
    let site = Site::bare();
    site.add_user("pia", &[]);
    let text = "GRANT ROLE ombudsperson TO pia";
    let first = request(&site, "root", text);
    decide(&site, "olga", "approve", &first);
    site.user(
        "root",
        "ALTER USER pia SET PASSWORD 'known to the administrator'",
    );
    let second = request(&site, "root", text);
    assert_ne!(second, first);
    decide(&site, "olga", "approve", &second);
    decide(&site, "olga", "refuse", &second);
    request(&site, "root", text);
}

#[test]
fn a_custodian_can_veto_a_change_of_their_credentials_but_not_approve_it() {
    let site = Site::bare();
    site.add_user("ana", &[]);
    site.user("ana", &enrolment(&site.outside.custodians[0]));
    let id = request(&site, "root", "CALL apiKey.create('ana', 'tool')");
    site.refuses(
        Some("ana"),
        "system",
        &format!("CALL approval.approve('{id}')"),
        "only the role",
    );
    decide(&site, "ana", "refuse", &id);
    request(&site, "ana", &enrolment(&PrivateKey::generate()));
    // Enrolling must not protect a user from being locked out.
    site.user("root", "ALTER USER ana SET STATUS SUSPENDED");
    site.user("root", "DROP USER ana");
    site.add_user("ana", &[]);
    request(&site, "ana", &enrolment(&PrivateKey::generate()));
}

#[test]
fn a_first_ombudsperson_does_not_decide_about_earlier_custodians_for_a_week() {
    let site = Site::new();
    site.owner("system", "DROP USER olga");
    site.add_user("puppet", &[]);
    let text = resealing(&site);
    let id = request(&site, "root", &text);
    site.user("root", "GRANT ROLE ombudsperson TO puppet");
    decide(&site, "puppet", "approve", &id);
    site.refuses(Some("root"), "system", &text, "too new");
    let_a_week_pass(&site);
    site.user("root", &text);
}

#[test]
fn the_backup_of_the_keyring_is_moved_by_one_person() {
    let site = Site::new();
    let [ana, ben] = site
        .outside
        .custodians
        .each_ref()
        .map(|key| Value::string(key.public().to_pem()));
    let parameters = [
        ("url", Value::string(site.url("moved"))),
        ("custodians", Value::map([("ana", ana), ("ben", ben)])),
    ];
    site.run(
        Some("root"),
        "system",
        "CALL keyring.configure($url, $custodians)",
        &parameters,
    )
    .unwrap();
    assert_eq!(site.user("root", "CALL approval.list()"), "");
}

#[test]
fn a_keyring_is_created_by_two_persons_once_there_is_an_ombudsperson() {
    let site = Site::bare();
    let text = resealing(&site).replace("configure", "create");
    let id = request(&site, "root", &text);
    assert!(!site.path("own").exists());
    decide(&site, "olga", "approve", &id);
    site.user("root", &text);
}
