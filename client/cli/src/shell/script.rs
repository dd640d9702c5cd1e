//! Where statements end.

use retrograph_cypher::split_statements;

/// Whether a text ends with a complete statement, or holds none at all: nothing is missing that
/// another line could bring.
pub fn is_complete(text: &str) -> bool {
    // A word on a line of its own is a statement of its own exactly if the text before it is
    // complete: it falls into an open string or comment, and continues an open statement.
    let continued = format!("{text}\nx");
    split_statements(&continued).len() > split_statements(text).len()
}

/// Whether a text that begins with a command is all of it. `:auto` ends like a statement, and a map of parameters with its brace.
pub fn is_whole_command(text: &str) -> bool {
    let (name, rest) = text
        .trim_start()
        .split_once(char::is_whitespace)
        .unwrap_or((text, ""));
    match name.trim().to_ascii_lowercase().as_str() {
        ":auto" => is_complete(rest),
        ":param" | ":params" => {
            let bare = retrograph_cypher::redact(rest);
            bare.matches('{').count() <= bare.matches('}').count()
        }
        _ => true,
    }
}

/// Whether a script has a command among its statements.
pub fn has_commands(script: &str) -> bool {
    split_statements(script)
        .iter()
        .any(|statement| retrograph_cypher::redact(statement).starts_with(':'))
}

#[cfg(test)]
mod tests {
    use super::is_complete;

    #[test]
    fn a_statement_ends_with_its_semicolon() {
        for complete in [
            "",
            "  \n",
            "RETURN 1;",
            "RETURN 1; // done",
            "RETURN ';' ;\n",
            "// x",
            "a; b;",
        ] {
            assert!(is_complete(complete), "{complete:?}");
        }
        for open in [
            "RETURN 1",
            "RETURN ';",
            "RETURN `a;",
            "RETURN 1 // ;",
            "RETURN 1 /* ;",
            "a; b",
            "/* nothing yet",
        ] {
            assert!(!is_complete(open), "{open:?}");
        }
    }
}
