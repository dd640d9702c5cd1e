//! Full-text searches that pass over terms and texts.

use retrograph_graph::Reads;

use crate::shortcuts::Runner;

#[test]
fn fuzzy_words_and_phrases_read_what_may_match() {
    let runner = Runner::new(&[
        "CREATE FULLTEXT INDEX texts FOR (n:N) ON EACH [n.text]",
        "UNWIND range(10000, 29999) AS i CREATE (:N {i: i, text: toString(i) + CASE WHEN i < 11000 THEN ' of the' ELSE '' END})",
        "MATCH (n:N) WHERE n.i % 3 = 0 DELETE n",
    ]);
    let near = "apoc.text.hammingDistance(toString(node.i), '22222') <= 1";
    for moment in ["", "AS OF VERSION 2"] {
        for (query, condition, most) in [
            ("22222~1", near, 3_000),
            (r#""of the" AND 10001"#, "node.i = 10001", 2_100),
        ] {
            let before = Reads::of_thread();
            let found = runner.rows(&format!("{moment} CALL db.index.fulltext.queryNodes('texts', '{query}') YIELD node RETURN id(node) AS id ORDER BY id"));
            let after = Reads::of_thread();
            assert!(
                !found.is_empty() && after.rows + after.pages - before.rows - before.pages < most,
                "{query}: {before:?}, {after:?}"
            );
            assert_eq!(
                found,
                runner.rows(&format!(
                    "{moment} MATCH (node:N) WHERE {condition} RETURN id(node) AS id ORDER BY id"
                ))
            );
        }
    }
}
