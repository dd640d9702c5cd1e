//! A variable may be named like a keyword.

use retrograph_cypher::parse;

const WORDS: &str = "order end ends starts call case limit skip set match desc by on contains union create delete merge optional return then";

#[test]
fn a_keyword_that_was_a_name_means_the_same_without_backticks() {
    for word in WORDS.split(' ') {
        let operands = ["RETURN # - a", "RETURN # + 1, # * 2", "RETURN #[0]"];
        let anywhere = [
            "RETURN #",
            "RETURN a, #;",
            "RETURN # {.id}",
            "WITH # WHERE # IS NOT NULL RETURN DISTINCT # ORDER BY # DESC LIMIT 1",
            "RETURN CASE WHEN #.x > 1 THEN # ELSE #.y END",
            "SET #.x = 1 DETACH DELETE #",
        ];
        // Behind CASE, a sign or a bracket begins its subject.
        for rest in operands
            .into_iter()
            .filter(|_| word != "case")
            .chain(anywhere)
        {
            let [bare, quoted] = [word, &format!("`{word}`")].map(|name| {
                let text = format!("MATCH (a)-->(#) {rest}").replace('#', name);
                parse(&text).expect(&text).to_string()
            });
            assert_eq!(bare, quoted);
        }
    }
}

#[test]
fn it_still_is_the_keyword_elsewhere() {
    let text = "match (case)-->(end) return case end.x when 1 then case else end end";
    let quoted = "MATCH (`case`)-->(`end`) RETURN CASE `end`.x WHEN 1 THEN `case` ELSE `end` END";
    let [bare, quoted] = [text, quoted].map(|text| parse(text).expect(text).to_string());
    assert_eq!(bare, quoted);
    assert!(parse("MATCH (order) RETURN ORDER").is_err());
}
