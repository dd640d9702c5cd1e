//! What is answered, and why the rest is not.

use crate::support::Site;

#[test]
fn a_question_is_understood_in_other_words_and_with_any_punctuation() {
    let site = Site::new();
    for (question, rows) in [
        ("who directed the enemy below", "[[Dick Powell]]"),
        ("Who made \"The Enemy Below\"?", "[[Dick Powell]]"),
        ("who directed the film face/off?", "[[John Woo]]"),
        ("The Hunters was written by who", "[[Wendell Mayes]]"),
        (
            "what film was directed by dick powell",
            "[[The Enemy Below], [The Hunters]]",
        ),
    ] {
        assert_eq!(site.ask(question), rows, "{question}");
    }
    assert_eq!(
        site.reopened().ask("who wrote the hunters"),
        "[[Wendell Mayes]]"
    );
}

#[test]
fn each_early_exit_has_its_cause_and_is_counted() {
    let site = Site::new();
    site.owner("CREATE (:Movie {name: 'Twin'}), (:Movie {name: 'Twin'})");
    let huge = "who ".repeat(1_000_000);
    for (question, cause) in [
        ("", "question"),
        ("?!", "question"),
        (&huge, "question"),
        ("who directed the enemy above", "name"),
        ("who directed twin", "ambiguous"),
        ("who produced the hunters", "kind"),
        ("who has not directed the hunters", "kind"),
        ("when was the hunters directed", "kind"),
        ("who is the hunters", "kind"),
        ("who wrote face/off", "fact"),
    ] {
        assert_eq!(site.ask(question), cause, "{question:.50}");
    }
    let counted = site.copilot.statistics().questions;
    assert_eq!(
        (counted["question"], counted["kind"], counted["answered"]),
        (3, 4, 0)
    );
}

#[test]
fn a_refusal_tells_what_is_known_of_the_things_named() {
    let site = Site::new();
    let known = "[node IN known | [node.name] + [it IN node.relationships | [it.type, it.direction, it.count, it.names]]]";
    assert_eq!(
        site.reply(None, "who produced the enemy below", known),
        "[[The Enemy Below, [DIRECTED_BY, out, 1, [Dick Powell]], [WRITTEN_BY, out, 1, [Wendell Mayes]]]]"
    );
    assert_eq!(
        site.reply(
            None,
            "who wrote face/off",
            "query CONTAINS 'WRITTEN_BY', known[0].name"
        ),
        "true,Face/Off"
    );
}

#[test]
fn a_question_never_becomes_query_text() {
    let site = Site::new();
    let (before, query) = (
        site.database.graph("films").unwrap().latest(),
        site.reply(None, "who directed the hunters", "query"),
    );
    for hostile in [
        "x'}) DETACH DELETE m //",
        "name:* AND \"\\ ~^ [a TO",
        "$Movie {} \0 \u{202e}",
        &"a b c d e f g h ".repeat(60),
    ] {
        assert_eq!(
            site.reply(
                None,
                &format!("who directed {hostile}"),
                "cause IS NULL, rows"
            ),
            "false,[]",
            "{hostile}"
        );
    }
    assert_eq!(site.database.graph("films").unwrap().latest(), before);
    let name = "x'}) DETACH DELETE m //";
    site.run(
        None,
        "films",
        "CREATE (:Movie {name: $it})-[:DIRECTED_BY]->(:Person {name: 'Eve'})",
        name,
    )
    .unwrap();
    assert_eq!(
        site.reply(None, &format!("who directed {name}"), "rows, query"),
        format!("[[Eve]],{query}")
    );
}

#[test]
fn placeholders_may_be_several_or_none() {
    let site = Site::new();
    let both = "MATCH (a)<-[:DIRECTED_BY]-(m)-[:WRITTEN_BY]->(b) WHERE a = $a AND b = $b RETURN count(m), $b.name";
    site.define("how many films did {a:Person} shoot for {b:Person}", both)
        .unwrap();
    assert_eq!(
        site.ask("how many films did dick powell shoot for wendell mayes"),
        "[[2, Wendell Mayes]]"
    );
    assert_eq!(
        site.ask("how many films did wendell mayes shoot for dick powell"),
        "fact"
    );
    site.define(
        "how many people are there",
        "MATCH (p:Person) RETURN count(p), '$not a parameter'",
    )
    .unwrap();
    assert_eq!(
        site.ask("How many people are there?"),
        "[[3, $not a parameter]]"
    );
    site.define(
        "count far",
        "MATCH (p:Person) UNWIND range(1, 4000) AS i RETURN i",
    )
    .unwrap();
    assert_eq!(site.ask("count far"), "size");
}

#[test]
fn the_past_and_valid_time_are_answered_as_they_were() {
    let site = Site::new();
    site.owner("CREATE (:Movie {name: 'Draft'})-[:DIRECTED_BY]->(:Person {name: 'Ida'}) VALID FROM date('2001-01-01') TO date('2002-01-01')");
    site.owner("MATCH (m:Movie {name: 'The Hunters'}) DETACH DELETE m");
    assert_eq!(
        [
            site.ask("who directed the hunters"),
            site.ask("who directed draft")
        ],
        ["name", "name"]
    );
    for (moment, film, rows) in [
        ("AS OF VERSION 1", "the hunters", "[[Dick Powell]]"),
        (
            "FOR VALID_TIME AS OF date('2001-06-01')",
            "draft",
            "[[Ida]]",
        ),
    ] {
        let ask = |columns| {
            site.owner(&format!("{moment} CALL copilot.ask('who directed {film}') YIELD rows, citations RETURN {columns}"))
        };
        assert_eq!(ask("rows"), rows);
        assert_eq!(
            site.check(None, &ask("citations[0].id")),
            "changed,true,false",
            "{moment}"
        );
    }
}

#[test]
fn a_policy_hides_names_facts_and_citations() {
    let site = Site::new();
    let (hidden, shown) = (
        site.cite("who directed face/off"),
        site.cite("who directed the hunters"),
    );
    site.owner("DENY TRAVERSE ON GRAPH films FOR (p:Person) WHERE p.name = 'John Woo' TO fan");
    site.owner("DENY READ {born} ON GRAPH films NODES Person TO fan");
    let ana = Some("ana");
    assert_eq!(
        site.reply(ana, "which films did john woo direct", "cause, known"),
        "name,[]"
    );
    assert_eq!(
        site.reply(
            ana,
            "who directed face/off",
            "cause, known[0].relationships"
        ),
        "fact,[]"
    );
    assert_eq!(
        site.reply(
            ana,
            "where was dick powell born",
            "keys(known[0].properties)"
        ),
        "[name]"
    );
    assert_eq!(
        [site.check(ana, &hidden), site.check(ana, &shown)],
        ["broken,false,false", "unverified,null,null"]
    );
    let own = site.reply(ana, "who directed the hunters", "citations[0].id");
    assert_eq!(
        [site.check(ana, &own), site.check(None, &own)],
        ["holds,true,true"; 2]
    );
}

#[test]
fn a_hidden_label_leaves_the_other_questions_alone() {
    let site = Site::new();
    site.define(
        "whose is {Account.id}",
        "MATCH (a)--(p) WHERE a = $Account RETURN p.name",
    )
    .unwrap();
    site.owner("DENY TRAVERSE ON GRAPH films NODES Account TO fan");
    assert_eq!(
        site.reply(Some("ana"), "who directed the hunters", "rows"),
        "[[Dick Powell]]"
    );
}

#[test]
fn the_longest_name_is_meant() {
    let site = Site::new();
    site.owner("CREATE (:Movie {name: 'Hunters'})");
    site.define(
        "who shot the {Movie}",
        "MATCH (m)-[:DIRECTED_BY]->(p) WHERE m = $Movie RETURN p.name",
    )
    .unwrap();
    assert_eq!(site.ask("who shot the hunters"), "[[Dick Powell]]");
}

#[test]
fn a_question_in_the_other_direction_is_not_answered() {
    let site = Site::new();
    site.owner("MATCH (a {name: 'John Woo'}), (b {name: 'Dick Powell'}) CREATE (a)-[:PAID]->(b)");
    site.define(
        "who paid {Person}",
        "MATCH (a)-[:PAID]->(b) WHERE b = $Person RETURN a.name",
    )
    .unwrap();
    assert_eq!(site.ask("dick powell was paid by who"), "[[John Woo]]");
    for question in ["who has dick powell paid", "who was paid by dick powell"] {
        assert_eq!(site.ask(question), "kind", "{question}");
    }
}

#[test]
fn a_question_that_only_resembles_a_declared_one_is_refused() {
    let site = Site::new();
    site.owner("MATCH (a {name: 'Dick Powell'}), (b {name: 'John Woo'}) CREATE (a)-[:PAID {sum: 5}]->(b), (a)-[:OWNS]->(b)");
    for (name, wording, query) in [
        (
            "payers",
            "who paid {Person}",
            "MATCH (a)-[:PAID]->(b) WHERE b = $Person RETURN a.name",
        ),
        (
            "largest",
            "what is the largest payment to {Person}",
            "MATCH ()-[p:PAID]->(b) WHERE b = $Person RETURN p.sum ORDER BY p.sum DESC LIMIT 1",
        ),
        (
            "owners",
            "who owns {Person}",
            "MATCH (a)-[:OWNS]->(b) WHERE b = $Person RETURN a.name",
        ),
    ] {
        site.owner(&format!(
            "CALL copilot.define('{name}', ['{wording}'], '{query}')"
        ));
    }
    assert_eq!(site.ask("who paid john woo"), "[[Dick Powell]]");
    for question in [
        "who has john woo paid",
        "which payments to john woo",
        "who owns the owner of john woo",
        "who owns who owns john woo",
        "who owned john woo",
    ] {
        assert_eq!(site.ask(question), "kind", "{question}");
    }
}

#[test]
fn a_name_is_found_in_the_order_of_lists_and_its_absence_is_no_answer() {
    let site = Site::new();
    site.owner("MATCH (m {name: 'The Hunters'}) CREATE (m)-[:DIRECTED_BY]->(:Person {name: 'DOE, Jane'}), (:Movie {name: 'Lost Reel'})");
    site.owner("MATCH (m {name: 'Lost Reel'}) DELETE m");
    assert_eq!(
        site.ask("what film was directed by jane doe"),
        "[[The Hunters]]"
    );
    for (question, hint) in [
        ("who directed enemy", "did you mean \"The Enemy Below\""),
        ("who directed lost reel", "existed earlier"),
        ("who directed zzz", "another spelling"),
    ] {
        let reason = site.reply(None, question, "reason");
        assert!(reason.contains(hint), "{question}: {reason}");
    }
}

#[test]
fn a_user_is_not_listed_the_questions_about_what_a_policy_hides() {
    let site = Site::new();
    let listed = || {
        site.run(
            Some("ana"),
            "films",
            "CALL copilot.list() YIELD name RETURN count(*) > 0",
            "",
        )
        .unwrap()
    };
    assert_eq!(listed(), "true");
    site.owner("DENY TRAVERSE ON GRAPH films NODES Person, Movie TO fan");
    assert_eq!(listed(), "false");
}
