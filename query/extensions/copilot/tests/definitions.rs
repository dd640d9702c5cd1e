//! What can be declared, and by whom.

use crate::support::Site;

#[test]
fn a_wrong_declaration_is_refused_with_its_cause_and_leaves_nothing() {
    let site = Site::new();
    let find = "MATCH (m) WHERE m = $Song";
    for (wording, query, cause) in [
        (
            "about {Song",
            format!("{find} RETURN 1"),
            "needs placeholders",
        ),
        (
            "about {So`ng}",
            format!("{find} RETURN 1"),
            "needs placeholders",
        ),
        ("{Song}", format!("{find} RETURN 1"), "has no words"),
        ("{Song} and {Song}", format!("{find} RETURN 1"), "twice"),
        (
            "about {Song}",
            "MATCH (m) RETURN m".to_owned(),
            "does not use $Song",
        ),
        (
            "about {Song}",
            format!("{find} RETURN $other"),
            "no such placeholder",
        ),
        ("about {Song}", format!("{find} RETURN"), "cannot be read"),
        (
            "about {Song}",
            format!("{find} RETURN x"),
            "cannot be compiled",
        ),
        (
            "about {Song}",
            format!("{find} RETURN *"),
            "name the columns",
        ),
        (
            "about {Song}",
            format!("{find} SET m.x = 1 RETURN 1"),
            "cannot have SET",
        ),
        (
            "about {Song}",
            format!("{find} CALL (m) {{ DELETE m }} RETURN 1"),
            "cannot be replayed",
        ),
        (
            "about {Song}",
            format!("{find} RETURN rand()"),
            "cannot be replayed",
        ),
        (
            "about {Song}",
            format!("AS OF VERSION 1 {find} RETURN 1"),
            "a plain query",
        ),
        (
            "about {Song}",
            "RETURN $Song.name".to_owned(),
            "needs a MATCH",
        ),
    ] {
        let refusal = site.define(wording, &query).unwrap_err();
        assert!(refusal.contains(cause), "{wording}, {query}: {refusal}");
    }
    assert_eq!(
        site.owner("CALL copilot.list() YIELD name"),
        "director;films;writer"
    );
    assert_eq!(
        site.owner("SHOW FULLTEXT INDEXES YIELD name"),
        "copilot.Movie.name;copilot.Person.name"
    );
}

#[test]
fn declaring_needs_the_right_to_change_the_schema() {
    let site = Site::new();
    for text in [
        "CALL copilot.drop('writer')",
        "CALL copilot.define('writer', ['all'], 'MATCH (n) RETURN n')",
    ] {
        assert!(
            site.run(Some("ana"), "films", text, "")
                .unwrap_err()
                .contains("schema"),
            "{text}"
        );
    }
    site.owner("GRANT SCHEMA ON GRAPH films TO fan");
    site.run(Some("ana"), "films", "CALL copilot.drop('writer')", "")
        .unwrap();
    assert_eq!(site.ask("who wrote the hunters"), "kind");
}

#[test]
fn a_fork_checks_inherited_citations_but_has_its_own_questions() {
    let site = Site::new();
    let citation = site.cite("who directed the hunters");
    site.owner("CALL graph.fork('films', 'copy')");
    let in_fork = |text| site.run(None, "copy", text, &citation).unwrap();
    assert_eq!(in_fork("CALL copilot.check($it) YIELD status"), "holds");
    assert!(
        in_fork("CALL copilot.ask('who directed the hunters') YIELD reason")
            .starts_with("no question is defined")
    );
}

#[test]
fn a_dropped_index_is_named_and_made_again() {
    let site = Site::new();
    site.owner("DROP INDEX `copilot.Person.name`");
    let refusal = site
        .run(
            None,
            "films",
            "CALL copilot.ask('who wrote the hunters')",
            "",
        )
        .unwrap_err();
    assert!(
        refusal.contains("`copilot.Person.name` was dropped"),
        "{refusal}"
    );
    site.define(
        "when was {Person} born",
        "MATCH (p) WHERE p = $Person RETURN p.born",
    )
    .unwrap();
    assert_eq!(
        [
            site.ask("when was dick powell born"),
            site.ask("when was john woo born")
        ],
        ["[[1904]]", "fact"]
    );
}
