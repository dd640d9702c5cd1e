//! The statements with which the console fills its pages. None of them returns a property of an element.

/// Whether a statement is one of those in `probes.txt`, or counts the elements of some labels and types.
#[must_use]
pub fn is_probe(text: &str) -> bool {
    let is_it = |probe: &str| probe.split(' ').eq(text.split_ascii_whitespace());
    include_str!("../probes.txt").lines().any(is_it)
        || text.split("\nUNION ALL ").enumerate().all(is_count)
}

/// Whether a part of a union counts all elements, or those of one label or type.
fn is_count((at, part): (usize, &str)) -> bool {
    let end = format!(" WITH count(x) AS n RETURN {at} AS at, n");
    let Some(pattern) = part
        .strip_prefix("MATCH ")
        .and_then(|it| it.strip_suffix(&end))
    else {
        return false;
    };
    let within = |open: &str, close: &str| pattern.strip_prefix(open)?.strip_suffix(close);
    let is_name = |name: &str| match name.strip_prefix('`').and_then(|it| it.strip_suffix('`')) {
        Some(quoted) => !quoted.contains(['`', '\\']),
        None => name.chars().all(|c| c.is_alphanumeric() || c == '_'),
    };
    within("(x", ")")
        .or_else(|| within("()-[x", "]->()"))
        .is_some_and(|filter| filter.is_empty() || filter.strip_prefix(':').is_some_and(is_name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_that_only_resembles_a_probe_is_none() {
        let count =
            |pattern: &str, at| format!("MATCH {pattern} WITH count(x) AS n RETURN {at} AS at, n");
        assert!(is_probe("CALL  user.current()"));
        assert!(is_probe(&format!(
            "{}\nUNION ALL {}",
            count("(x:`A b`)", 0),
            count("()-[x:T]->()", 1)
        )));
        assert!(!is_probe("CALL user.current() MATCH (n) RETURN n"));
        assert!(!is_probe(&count("(x:Person {name: 'Ana'})", 0)));
        assert!(!is_probe(&count("(x:`A`) WHERE x.p = 1 MATCH (y:`B`)", 0)));
    }
}
