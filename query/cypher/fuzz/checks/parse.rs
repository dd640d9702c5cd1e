//! Any text gives a tree that prints and parses to itself, or an error that renders.

use retrograph_cypher::{Detail, parse, split_statements};

pub fn check(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else {
        return;
    };
    for statement in split_statements(text) {
        assert!(!statement.is_empty());
    }
    match parse(text) {
        Ok(tree) => {
            let printed = tree.to_string();
            match parse(&printed) {
                Ok(again) => assert_eq!(again, tree, "{printed}"),
                // The printer may add parentheses, which count as nesting.
                Err(error) => {
                    assert_eq!(
                        error.detail,
                        Detail::NestingTooDeep,
                        "{}",
                        error.render(&printed)
                    );
                }
            }
        }
        Err(error) => {
            error.render(text);
        }
    }
}
