//! `PRIVATE …` before a query.

use super::{Parser, Result, parse};
use crate::ast::{PrivateClause, Protection};

const PRIVATE: &str = "PRIVATE";

/// Whether a text is a private query. A text without the word is not parsed.
#[must_use]
pub fn is_private(text: &str) -> bool {
    let mut windows = text.as_bytes().windows(PRIVATE.len());
    windows.any(|window| window.eq_ignore_ascii_case(PRIVATE.as_bytes()))
        && parse(text).is_ok_and(|statement| statement.private.is_some())
}

impl Parser<'_> {
    /// The `PRIVATE` clause that starts here, if one does.
    pub(super) fn private_clause(&mut self) -> Result<Option<Box<PrivateClause>>> {
        let start = self.span();
        if !self.eat_word(PRIVATE) {
            return Ok(None);
        }
        let protection = if self.eat_word("K") {
            Protection::Threshold(self.expression()?)
        } else if self.eat_word("EPSILON") {
            Protection::Noise {
                epsilon: self.expression()?,
                delta: self
                    .eat_word("DELTA")
                    .then(|| self.expression())
                    .transpose()?,
            }
        } else {
            return Err(self.unexpected_word("`EPSILON` or `K`", &["EPSILON"]));
        };
        let release = self
            .eat_word("RELEASE")
            .then(|| self.given_name("the name of a release"));
        Ok(Some(Box::new(PrivateClause {
            protection,
            release: release.transpose()?,
            span: self.span_from(start),
        })))
    }
}
