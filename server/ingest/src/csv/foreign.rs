//! Formats that are text, and would be read as a table of nonsense if they were not refused by name.

/// How much of a file is looked at.
const HEAD_BYTES: usize = 512;

/// Says what a file is that begins with `head` and is no table. A file without a header may begin with any
/// text, so only markup is refused there, such as an error page among downloaded parts.
pub(super) fn format_of(head: &[u8], has_header: bool) -> Option<&'static str> {
    let head = String::from_utf8_lossy(&head[..head.len().min(HEAD_BYTES)]).to_ascii_lowercase();
    let tight: String = head.split_ascii_whitespace().collect();
    let begins = |marks: &[&str]| marks.iter().any(|mark| tight.starts_with(mark));
    if !has_header && !begins(&["<?xml", "<!", "<html"]) {
        return None;
    }
    let opens_block = head.lines().next()?.trim_end().ends_with('{');
    Some(if begins(&["<"]) && tight.contains("<graphml") {
        "it is GraphML; use `import graphml`"
    } else if begins(&["<"]) && tight.contains("<gexf") {
        "it is GEXF, which is not read; save nodes and relationships as CSV"
    } else if begins(&["<!doctypehtml", "<html", "<head>"]) {
        "it is an HTML page; did a download fail?"
    } else if begins(&["<?xml", "<!doctype", "<!--"]) {
        "it is XML, which is not read; convert it to CSV"
    } else if begins(&["{\"", "[{"]) {
        "it is JSON or JSON Lines; use `import jsonl`"
    } else if begins(&["graph[", "creator\""]) && tight.contains("graph[") {
        "it is GML, which is not read; save nodes and relationships as CSV"
    } else if begins(&["digraph", "strictdigraph", "strictgraph", "graph"]) && opens_block {
        "it is Graphviz DOT, which is not read; save nodes and relationships as CSV"
    } else if begins(&["*vertices", "*network"]) {
        "it is a Pajek file, which is not read; save nodes and relationships as CSV"
    } else if begins(&["@prefix", "@base"]) {
        "it is RDF Turtle, which is not read; save nodes and relationships as CSV"
    } else if begins(&[":begin", "create(", "createconstraint", "merge("])
        && head.contains(['(', ';'])
    {
        "it is Cypher; run it with `retrograph shell GRAPH < FILE`"
    } else if begins(&["%pdf-"]) {
        "it is a PDF document"
    } else if begins(&["sqliteformat3"]) {
        "it is an SQLite database; export its tables as CSV"
    } else {
        return None;
    })
}

/// Says whose table has these columns, if they mean something else there than here.
pub(super) fn dialect_of(columns: &[&str]) -> Option<&'static str> {
    let has = |name: &str| columns.iter().any(|column| column.trim() == name);
    if ["_id", "_labels", "_start", "_end", "_type"]
        .into_iter()
        .all(has)
    {
        return Some(
            "this is what apoc.export.csv writes, with nodes and relationships in one table; name it \
             alone, as in `import csv FILE`, with its columns in APOC's order",
        );
    }
    (has("~id") && (has("~label") || has("~from"))).then_some(
        "this is a file for Amazon Neptune; say what its columns hold: --column '~id:ID' --column \
         '~label:LABEL', and for relationships '~id:IGNORE', '~from:START_ID', '~to:END_ID' and \
         '~label:TYPE'",
    )
}
