//! Any tree the parser could make prints to a text that parses to it.

use crate::generate::Generator;
use retrograph_cypher::{Detail, parse};

pub fn check(choices: &[u8]) {
    let tree = Generator::new(choices).statement();
    let text = tree.to_string();
    match parse(&text) {
        Ok(again) => assert_eq!(again, tree, "{text}"),
        Err(error) => {
            assert_eq!(
                error.detail,
                Detail::NestingTooDeep,
                "{}",
                error.render(&text)
            );
        }
    }
}
