//! Callers under a policy: their writes, and what must not carry over between callers. The leak test of
//! `retrograph-differential` covers reads.

#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use parking_lot::Mutex;
use retrograph_cypher::Diagnostic;
use retrograph_cypher::ast::Statement;
use retrograph_engine::Rewriter;
use retrograph_engine::{
    Authorizer, Collected, Engine, EngineSettings, Parameters, Refusal, RequiredPrivileges, Rights,
    RunOptions, Summary,
};
use retrograph_engine::{Restriction, ViewRequest};
use retrograph_graph::Graph;
use retrograph_graph::GraphRead;
use retrograph_graph::visibility::{ByKey, Comparison, Literal, Predicate, Test, Visibility};

const CONFLICT: &str = "conflicts with data that the policy of this graph hides";
const DENIED: &str = "does not allow you to";

/// A caller whose policy can be replaced.
#[derive(Debug)]
struct Caller(Mutex<Option<Arc<Visibility>>>);

impl Authorizer for Caller {
    fn authorize_text(&self, _: &str) -> Result<(), Refusal> {
        Ok(())
    }

    fn authorize(&self, _: &RequiredPrivileges<'_>) -> Result<(), Refusal> {
        Ok(())
    }

    fn view(&self, _: &ViewRequest) -> Result<Restriction, Refusal> {
        Ok(Restriction {
            visibility: self.0.lock().clone(),
            ..Restriction::default()
        })
    }

    fn may_see(&self, _: &str) -> bool {
        true
    }

    fn rights(&self) -> Rights {
        Rights::default()
    }
}

fn label(name: &str) -> Predicate {
    Predicate::Label(name.into())
}

/// Hides informants, accounts outside of the EU, and the passports of people.
fn analyst() -> Visibility {
    let in_eu = Predicate::Property(
        "region".into(),
        Test::Compares(Comparison::Equal, Literal::String("EU".into())),
    );
    let mut policy = Visibility::unrestricted();
    policy.traverse = !Predicate::any([
        label("Informant"),
        Predicate::all([label("Account"), !in_eu]),
    ]);
    policy
        .read
        .named
        .insert("passport".into(), !label("Person"));
    policy.reclassify = Predicate::FALSE;
    policy
}

struct Case {
    engine: Engine,
    graph: Arc<Graph>,
    caller: Arc<Caller>,
}

impl Case {
    fn new(policy: Visibility) -> Self {
        let case = Self {
            engine: Engine::new(EngineSettings::default()),
            graph: Graph::in_memory().unwrap(),
            caller: Arc::new(Caller(Mutex::new(Some(Arc::new(policy))))),
        };
        case.owner("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.name IS UNIQUE");
        case.owner(
            "CREATE (ana:Person {name: 'Ana', passport: 'P1'})<-[:WATCHES]-(:Person:Informant {name: 'Ivo'}),
                    (:Person {name: 'Bo', age: 40})-[:OWNS]->(:Account {id: 1, region: 'EU'}), (:Account {id: 2, region: 'US'})",
        );
        case
    }

    fn options(&self) -> RunOptions {
        RunOptions {
            authorizer: Some(Arc::clone(&self.caller) as _),
            ..RunOptions::default()
        }
    }

    fn run(&self, options: &RunOptions, text: &str) -> Result<(String, Summary), String> {
        let mut found = Collected::default();
        let summary = self
            .engine
            .run(&self.graph, text, &Parameters::new(), options, &mut found);
        summary
            .map(|summary| (format!("{:?}", found.rows), summary))
            .map_err(|error| error.to_string())
    }

    fn owner(&self, text: &str) -> String {
        self.run(&RunOptions::default(), text).expect(text).0
    }

    fn restricted(&self, text: &str) -> String {
        self.run(&self.options(), text).expect(text).0
    }

    /// Asserts that a statement of the restricted caller fails with a message, and commits nothing.
    fn refuses(&self, text: &str, message: &str) {
        let before = self.graph.latest();
        let error = self
            .run(&self.options(), text)
            .map(|(rows, _)| rows)
            .expect_err(text);
        assert!(error.contains(message), "{text}: {error}");
        assert_eq!(self.graph.latest(), before, "{text}");
    }

    fn assert_shows(&self, text: &str, literal: &str) {
        assert_eq!(
            self.restricted(text),
            self.owner(&format!("RETURN {literal}")),
            "{text}"
        );
    }
}

#[test]
fn writes_leave_hidden_properties_and_elements_alone() {
    let case = Case::new(analyst());
    case.assert_shows(
        "MATCH (p {name: 'Ana'}) SET p = {name: 'Ana', age: 1} RETURN properties(p)",
        "{name: 'Ana', age: 1}",
    );
    case.restricted("MATCH (n) SET n.seen = true REMOVE n.passport");
    assert_eq!(
        case.owner("MATCH (p {name: 'Ana'}) RETURN p.passport"),
        case.owner("RETURN 'P1'")
    );
    assert_eq!(
        case.owner("MATCH (n) RETURN count(n.seen), count(*)"),
        case.owner("RETURN 3, 5")
    );
}

#[test]
fn a_hidden_property_cannot_be_written_whatever_its_value_is() {
    let case = Case::new(analyst());
    for name in ["Ana", "Bo"] {
        for change in [
            "SET p.passport = 'P1'",
            "SET p.passport = 'P2'",
            "SET p += {passport: 'P1'}",
            "SET p = {passport: 'P1'}",
        ] {
            case.refuses(
                &format!("MATCH (p {{name: '{name}'}}) {change}"),
                "set the property `passport`",
            );
        }
    }
    case.refuses(
        "CREATE (:Person {name: 'Cy', passport: 'P3'})",
        "set the property `passport`",
    );
    case.restricted("CREATE (:Form {passport: 'P3'})");
}

#[test]
fn what_the_policy_reads_is_changed_only_with_a_right_of_its_own() {
    let case = Case::new(analyst());
    case.refuses(
        "MATCH (p {name: 'Ana'}) REMOVE p:Person RETURN p.passport",
        "change the label `Person`",
    );
    case.refuses("MATCH (p {name: 'Ana'}) REMOVE p:Person WITH p, p.passport AS seen SET p:Person RETURN seen", "change the label `Person`");
    case.refuses(
        "MATCH (a:Account) SET a.region = 'US'",
        "change the property `region`",
    );
    case.restricted("MATCH (a:Account) SET a.region = 'EU', a:Checked");

    let case = Case::new(Visibility {
        reclassify: Predicate::TRUE,
        ..analyst()
    });
    case.refuses(
        "MATCH (a:Account) SET a.region = 'US'",
        "could not see afterwards",
    );
    case.restricted("MATCH (p {name: 'Ana'}) REMOVE p:Person");
    case.assert_shows("MATCH (p {name: 'Ana'}) RETURN p.passport", "'P1'");
}

#[test]
fn a_new_element_is_judged_at_the_end_of_its_statement() {
    let mut policy = analyst();
    policy.create = !label("NeverUsedBefore");
    let case = Case::new(policy);
    case.assert_shows(
        "CREATE (a:Account {id: 3}) SET a.region = 'EU' RETURN a.id",
        "3",
    );
    case.assert_shows(
        "MERGE (a:Account {id: 2}) ON CREATE SET a.region = 'EU' RETURN a.region",
        "'EU'",
    );
    case.refuses("CREATE (:Account {id: 4})", "could not see afterwards");
    case.refuses("CREATE (:NeverUsedBefore)", "create this node");
}

#[test]
fn each_kind_of_write_needs_its_right() {
    let (nothing, all) = (|| Predicate::FALSE, Visibility::unrestricted);
    let cases = [
        (
            Visibility {
                create: Predicate::IsNode,
                ..all()
            },
            "MATCH (a {name: 'Ana'}) CREATE (a)-[:KNOWS]->(a)",
        ),
        (
            Visibility {
                delete: Predicate::IsNode,
                ..all()
            },
            "MATCH (a {name: 'Bo'}) DETACH DELETE a",
        ),
        (
            Visibility {
                set_labels: nothing(),
                ..all()
            },
            "MATCH (a {name: 'Bo'}) SET a:Suspect",
        ),
        (
            Visibility {
                set_property: ByKey::all(nothing()),
                ..all()
            },
            "MATCH (a {name: 'Bo'}) SET a = {}",
        ),
        (
            Visibility {
                set_property: ByKey::all(nothing()),
                ..all()
            },
            "CREATE ({fresh: 1})",
        ),
    ];
    for (policy, text) in cases {
        Case::new(policy).refuses(text, DENIED);
        Case::new(all()).restricted(text);
    }
}

#[test]
fn hidden_data_in_the_way_gives_one_generic_conflict() {
    for has_valid_times in [false, true] {
        let case = Case::new(analyst());
        if has_valid_times {
            case.owner("CREATE (:Old) VALID FROM date('2001-01-01')");
        }
        case.refuses("CREATE (:Person {name: 'Ivo'})", CONFLICT);
        case.refuses("MERGE (:Person {name: 'Ivo'})", CONFLICT);
        case.refuses("MATCH (p {name: 'Ana'}) DETACH DELETE p", CONFLICT);
        case.refuses("MATCH (p {name: 'Ana'}) DELETE p", CONFLICT);
        case.refuses("CREATE (:Person {name: 'Bo'})", "already exists");
        case.refuses("MATCH (p {name: 'Bo'}) DELETE p", "still has relationship");
        case.restricted("MATCH (p {name: 'Bo'}) DETACH DELETE p");
    }
}

#[test]
fn what_cannot_honour_a_policy_refuses_and_says_why() {
    let case = Case::new(analyst());
    case.owner("MATCH (p {name: 'Bo'}) DETACH DELETE p");
    let texts = [
        "CREATE INDEX FOR (p:Person) ON (p.age)",
        "CREATE (:Old) VALID FROM date('2001-01-01')",
        "FOR VALID_TIME FROM date('2001-01-01') MATCH (p:Person) SET p.age = 2",
        "CALL graph.revert(3)",
    ];
    for text in texts {
        case.refuses(text, "not available to callers whom a policy restricts");
    }
}

#[test]
fn batched_subqueries_are_restricted_in_each_transaction() {
    let case = Case::new(analyst());
    let text = "UNWIND [1, 2] AS i CALL (i) { MATCH (n) SET n.round = i } IN TRANSACTIONS OF 1 ROW WITH count(*) AS done MATCH (n) RETURN count(*)";
    case.assert_shows(text, "3");
    assert_eq!(
        case.owner("MATCH (n) RETURN count(n.round)"),
        case.owner("RETURN 3")
    );
}

#[test]
fn the_past_is_judged_by_the_attributes_of_then_and_by_the_latest() {
    let case = Case::new(analyst());
    case.owner("MATCH (a:Account) SET a.region = CASE a.id WHEN 1 THEN 'US' ELSE 'EU' END");
    case.assert_shows("MATCH (a:Account) RETURN collect(a.id)", "[2]");
    case.assert_shows(
        "AS OF VERSION 2 MATCH (a:Account) RETURN collect(a.id)",
        "[]",
    );
    case.owner("MATCH (a:Account) DETACH DELETE a");
    case.assert_shows(
        "FOR SYSTEM_TIME ALL MATCH (a:Account) RETURN collect(a.id)",
        "[2]",
    );
}

#[test]
fn cached_plans_and_answers_do_not_cross_between_callers() {
    let case = Case::new(analyst());
    let text = "AS OF VERSION 2 MATCH (n) WHERE NOT n:Informnt RETURN count(*)";
    for _ in 0..4 {
        let (rows, summary) = case.run(&RunOptions::default(), text).unwrap();
        assert_eq!(rows, case.owner("RETURN 5"));
        assert!(summary.notifications[0].shown.contains("Informant"));
        let (rows, summary) = case.run(&case.options(), text).unwrap();
        assert_eq!(
            (rows, summary.notifications.len()),
            (case.owner("RETURN 3"), 0)
        );
    }
}

#[test]
fn a_profile_has_rows_and_no_counters_of_the_store() {
    let case = Case::new(analyst());
    let work = |options: &RunOptions| {
        let steps = case
            .run(options, "PROFILE MATCH (n:Person) RETURN n.name")
            .unwrap()
            .1
            .profile
            .unwrap();
        (
            steps.iter().map(|step| step.rows).max(),
            steps
                .iter()
                .any(|step| step.store_reads + step.page_hits > 0),
        )
    };
    assert_eq!(
        (work(&RunOptions::default()), work(&case.options())),
        ((Some(3), true), (Some(2), false))
    );
}

#[test]
fn a_new_policy_holds_for_the_next_statement_of_an_open_transaction() {
    for is_read_only in [false, true] {
        let case = Case::new(analyst());
        let policy = case.caller.0.lock().take();
        let transaction = case
            .engine
            .begin(
                &case.graph,
                RunOptions {
                    is_read_only,
                    ..case.options()
                },
            )
            .unwrap();
        let count = || {
            let mut found = Collected::default();
            case.engine
                .run_in(
                    &transaction,
                    "MATCH (n) RETURN n",
                    &Parameters::new(),
                    &RunOptions::default(),
                    &mut found,
                )
                .unwrap();
            found.rows.len()
        };
        assert_eq!(count(), 5);
        *case.caller.0.lock() = policy;
        assert_eq!(count(), 3);
    }
}

#[test]
fn what_was_written_before_a_denial_is_not_committed_after_it() {
    let hides = Visibility {
        traverse: !label("Informant"),
        ..Visibility::unrestricted()
    };
    let denies = Visibility {
        create: Predicate::FALSE,
        ..Visibility::unrestricted()
    };
    for (policy, commits) in [(hides, true), (denies, false)] {
        let case = Case::new(analyst());
        case.caller.0.lock().take();
        let transaction = case.engine.begin(&case.graph, case.options()).unwrap();
        let run = |text| {
            case.engine
                .run_in(
                    &transaction,
                    text,
                    &Parameters::new(),
                    &RunOptions::default(),
                    &mut Collected::default(),
                )
                .unwrap()
        };
        run("CREATE (:Note)");
        *case.caller.0.lock() = Some(Arc::new(policy));
        run("MATCH (n) RETURN count(n)");
        assert_eq!(transaction.commit().is_ok(), commits);
    }
}

#[test]
fn a_transaction_conflicts_with_a_commit_that_hides_what_it_read() {
    let case = Case::new(analyst());
    let transaction = case.engine.begin(&case.graph, case.options()).unwrap();
    let text = "MATCH (a:Account) WITH count(a) AS accounts CREATE (:Note {accounts: accounts})";
    case.engine
        .run_in(
            &transaction,
            text,
            &Parameters::new(),
            &RunOptions::default(),
            &mut Collected::default(),
        )
        .unwrap();
    case.owner("MATCH (a:Account {id: 2}) SET a.region = 'EU'");
    let error = transaction.commit().unwrap_err().to_string();
    assert!(
        error.contains("something that it read or wrote changed"),
        "{error}"
    );
}

/// Replaces every statement with the one that it is given.
#[derive(Debug)]
struct Replacing(&'static str);

impl Rewriter for Replacing {
    fn rewrite(&self, statement: &mut Statement, _: &GraphRead) -> Result<(), Diagnostic> {
        *statement = retrograph_cypher::parse(self.0)?;
        Ok(())
    }
}

#[test]
fn a_rewritten_statement_is_restricted_like_any_other() {
    let (engine, graph) = (
        Engine::new(EngineSettings::default()),
        Graph::in_memory().unwrap(),
    );
    let caller = Arc::new(Caller(Mutex::new(Some(Arc::new(analyst())))));
    let run = |text: &str, authorizer: Option<Arc<dyn Authorizer>>| {
        let (options, mut found) = (
            RunOptions {
                authorizer,
                ..RunOptions::default()
            },
            Collected::default(),
        );
        engine
            .run(&graph, text, &Parameters::new(), &options, &mut found)
            .unwrap()
            .rows
    };
    run("CREATE (:Informant), (:Person), (:Person)", None);
    let text = "MATCH (n:Nothing) RETURN n AS n";
    assert_eq!(run(text, None), 0);
    engine.register_rewriter(Arc::new(Replacing("MATCH (n) RETURN n AS n")));
    assert_eq!([run(text, None), run(text, Some(caller))], [3, 2]);
}
