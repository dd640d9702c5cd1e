//! What is cited, and what a check says.

use crate::support::Site;

#[test]
fn rows_are_supported_by_the_fewest_paths() {
    let site = Site::new();
    let pattern = "MATCH (p)<-[:DIRECTED_BY]-(m)-[:WRITTEN_BY]->(w) WHERE p = $Person";
    for (query, rows, cited) in [
        (format!("{pattern} RETURN w.name"), "[[Wendell Mayes], [Wendell Mayes]]", "[[5, [0, 1]]]"),
        (format!("{pattern} RETURN DISTINCT w.name"), "[[Wendell Mayes]]", "[[5, [0]]]"),
        (format!("{pattern} RETURN w.name, count(*)"), "[[Wendell Mayes, 2]]", "[[5, [0]], [5, [0]]]"),
        (format!("{pattern} WITH DISTINCT w OPTIONAL MATCH (w)-[:KNOWS]->(k) RETURN w.name, k"), "[[Wendell Mayes, null]]", "[[5, [0]]]"),
        ("MATCH (p) WHERE p = $Person WITH p AS evidence MATCH path = (evidence)<--(m) RETURN m.name AS film ORDER BY film LIMIT 1".to_owned(), "[[The Enemy Below]]", "[[1, [0]], [3, [0]]]"),
    ] {
        site.define("partners of {Person}", &query).unwrap();
        let reply = |columns| site.reply(None, "partners of dick powell", columns);
        assert_eq!((&*reply("rows"), &*reply("[it IN citations | [size(it.elements), it.rows]]")), (rows, cited), "{query}");
        let all = "CALL copilot.ask('partners of dick powell') YIELD citations, receipt CALL graph.replay(receipt) YIELD verdict \
                   UNWIND citations AS citation CALL copilot.check(citation) YIELD status RETURN DISTINCT verdict, status";
        assert_eq!(site.owner(all), "identical,holds", "{query}");
    }
}

#[test]
fn a_citation_holds_until_its_row_or_its_path_changes() {
    let site = Site::new();
    let citation = site.cite("who directed the hunters");
    for (change, status) in [
        (
            "MATCH (p:Person {name: 'Dick Powell'}) SET p.born = 1905",
            "holds,true,true",
        ),
        ("CALL copilot.drop('director')", "holds,true,true"),
        (
            "MATCH (p:Person {name: 'Dick Powell'}) SET p.name = 'Richard'",
            "changed,true,false",
        ),
        (
            "MATCH (p:Person {name: 'Richard'}) SET p.name = 'Dick Powell'",
            "holds,true,true",
        ),
        (
            "MATCH (m {name: 'The Hunters'})-[r:DIRECTED_BY]->(p) DELETE r CREATE (m)-[:DIRECTED_BY]->(p)",
            "changed,true,false",
        ),
    ] {
        site.owner(change);
        assert_eq!(site.check(None, &citation), status, "{change}");
    }
    assert_eq!(site.reopened().check(None, &citation), "changed,true,false");
}

#[test]
fn every_damage_breaks_a_citation() {
    let site = Site::new();
    let (citation, other) = (
        site.cite("who directed the hunters"),
        site.cite("who directed face/off"),
    );
    let path = |citation: &str| citation.split_once('/').unwrap().1.to_owned();
    let mut damaged = vec![citation.replace(&path(&citation), &path(&other))];
    for place in 0..citation.len() {
        damaged.push(citation[..place].to_owned());
        let letter = if &citation[place..=place] == "1" {
            "2"
        } else {
            "1"
        };
        damaged.push([&citation[..place], letter, &citation[place + 1..]].concat());
    }
    for citation in &damaged {
        assert_eq!(
            site.check(None, citation),
            "broken,false,false",
            "{citation}"
        );
    }
    assert_eq!(
        site.copilot.statistics().checks["broken"],
        damaged.len() as u64
    );
    for given in ["null", "7", "{}", "first {.*, version: 1}"] {
        let text = format!(
            "CALL copilot.ask('who wrote the hunters') YIELD citations WITH citations[0] AS first CALL copilot.check({given}) YIELD status RETURN status"
        );
        assert_eq!(site.owner(&text), "broken", "{given}");
    }
}

#[test]
fn a_citation_of_a_version_that_retention_has_removed_is_unverified() {
    let site = Site::new();
    let citation = site.cite("who directed the hunters");
    site.owner("CREATE (:X)");
    let graph = site.database.graph("films").unwrap();
    graph.retain_from(graph.latest()).unwrap();
    assert!(site.check(None, &citation).starts_with("unverified"));
}
