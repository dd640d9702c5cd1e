//! The statements of the leak test that the query generator does not make: procedures, searches, and reads by id.

use crate::generate::Generator;

/// The indexes that these statements search.
pub(super) const INDEXES: [&str; 2] = [
    "CREATE FULLTEXT INDEX texts FOR (n:A|B) ON EACH [n.b, n.c]",
    "CREATE VECTOR INDEX vectors FOR (n:A) ON n.l OPTIONS {indexConfig: {`vector.dimensions`: 2, `vector.similarity_function`: 'euclidean'}}",
];

/// `$ID` stands for the id of an element that may be hidden, and `$OLD` and `$NEW` for two versions in their order.
pub(super) const QUESTIONS: [&str; 41] = [
    "MATCH (n) RETURN count(*)",
    "MATCH (n:A) RETURN count(n), sum(n.i), max(n.b)",
    "MATCH ()-[r]->() RETURN type(r), count(*)",
    "MATCH ()-[r:R]->() RETURN count(r)",
    "MATCH (n) UNWIND labels(n) AS label RETURN label, count(*)",
    "MATCH (n) RETURN n, keys(n), COUNT { (n)--() }, COUNT { (n)-[:R]->() }",
    "MATCH (n) WHERE elementId(n) = $ID RETURN n",
    "MATCH ()-[r]->() WHERE elementId(r) = $ID RETURN r, startNode(r), endNode(r)",
    "MATCH (n) RETURN n, system_from(n), system_to(n), valid_from(n), valid_to(n)",
    "AS OF VERSION $OLD MATCH (n)-[r]->() RETURN r, system_from(n), system_to(n), system_from(r), system_to(r)",
    "MATCH (n) CALL (n) { AS OF VERSION $OLD MATCH (m) WHERE m = n RETURN m } RETURN n, m",
    "AS OF VERSION $OLD MATCH (n) CALL (n) { AS OF VERSION $NEW MATCH (m)-[r]-(o) WHERE m = n RETURN r, o } RETURN n, r, o",
    "FOR SYSTEM_TIME ALL MATCH (n) RETURN n, system_from(n), system_to(n)",
    "FOR SYSTEM_TIME ALL MATCH (n)-[r]->(m) RETURN n, r, m, system_from(r), system_to(r)",
    "FOR VALID_TIME ALL MATCH (n)-[r]->(m) RETURN n, r, m, valid_from(r), valid_to(r)",
    "CALL graph.history($ID)",
    "MATCH (n) CALL graph.history(n) YIELD version, before, after RETURN n, version, before, after",
    "MATCH ()-[r]->() CALL graph.history(r) YIELD version, before, after RETURN r, version, before, after",
    "CALL graph.diff($OLD, $NEW)",
    "CALL graph.changes($NEW)",
    "CALL graph.changes(1)",
    "CALL graph.changes(1) YIELD version, change, id, before, after WHERE id IS NOT NULL RETURN *",
    "CALL graph.commits()",
    "CALL graph.explainChange($ID)",
    "CALL db.index.fulltext.queryNodes('texts', 'a OR ab OR b*')",
    "CALL db.index.vector.queryNodes('vectors', 1, [1.0, 2.0])",
    "CALL db.labels()",
    "CALL db.relationshipTypes()",
    "CALL db.propertyKeys()",
    "CALL db.schema.nodeTypeProperties()",
    "CALL db.schema.relTypeProperties()",
    "CALL db.stats.retrieve('GRAPH COUNTS') YIELD data RETURN data",
    "CALL apoc.meta.stats()",
    "CALL apoc.meta.data()",
    "CALL apoc.nodes.get([$ID])",
    "CALL apoc.cypher.run('MATCH (n:C) RETURN n', {})",
    "MATCH (n) CALL apoc.path.subgraphAll(n, {}) YIELD nodes, relationships RETURN n, size(nodes), size(relationships)",
    "CALL algo.pageRank()",
    "CALL algo.wcc()",
    "CALL algo.triangles()",
    "SHOW INDEXES YIELD name, state, populationPercent, labelsOrTypes, properties",
];

/// The owner is told more even of the twin: commits without changes, the sizes of commits, names that no element has,
/// and all indexes. In a range of system time, the owner gets no `system_from()` for an element whose valid time has ended.
pub(super) fn differs_for_the_owner(text: &str, is_timed: bool) -> bool {
    let names = [
        "db.labels",
        "db.relationshipTypes",
        "db.propertyKeys",
        "db.stats",
        "apoc.meta",
        "SHOW INDEXES",
    ];
    let tells_of_commits =
        text.starts_with("CALL graph.") && !text.contains("YIELD") && !text.contains("graph.diff");
    (is_timed && text.starts_with("FOR SYSTEM_TIME ALL"))
        || tells_of_commits
        || names.iter().any(|name| text.contains(name))
}

/// Fills in one of the statements, for a graph with some element ids and versions.
pub(super) fn filled(
    question: &str,
    generator: &mut Generator,
    ids: &[String],
    latest: usize,
) -> String {
    let id = ids
        .get(generator.below(ids.len() + 1))
        .map_or("n:77", String::as_str);
    let [one, other] = [(); 2].map(|()| 1 + generator.below(latest));
    let text = question.replace("$ID", &format!("'{id}'"));
    text.replace("$OLD", &one.min(other).to_string())
        .replace("$NEW", &one.max(other).to_string())
}
