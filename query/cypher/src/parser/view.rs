//! `CREATE | DROP MATERIALIZED VIEW`.

use super::{Parser, Result};
use crate::ast::{AdministrationCommand, OnExisting};
use crate::keyword::Keyword;
use crate::lexer::TokenKind;

impl Parser<'_> {
    /// The command on a materialised view that starts here, if one does.
    pub(super) fn view_command(&mut self) -> Result<Option<AdministrationCommand>> {
        let (creates, drops) = (
            self.is_keyword(Keyword::Create),
            self.is_keyword(Keyword::Drop),
        );
        let replaces =
            creates && self.keyword_at(1) == Some(Keyword::Or) && self.is_word_at(2, "REPLACE");
        let at = if replaces { 3 } else { 1 };
        let is_view = ["MATERIALIZED", "VIEW"]
            .iter()
            .any(|word| self.is_word_at(at, word));
        // `CREATE view = (a)-->(b)` creates a path.
        if !(creates || drops) || !is_view || self.peek(at + 1) == TokenKind::Equal {
            return Ok(None);
        }
        for _ in 0..at {
            self.advance();
        }
        self.expect_word("MATERIALIZED")?;
        self.expect_word("VIEW")?;
        let name = self.given_name("the name of a view")?;
        if drops {
            let if_exists = self.if_exists()?;
            return Ok(Some(AdministrationCommand::DropView { name, if_exists }));
        }
        let mut existing = if replaces {
            OnExisting::Replace
        } else {
            OnExisting::Fail
        };
        if !replaces && self.eat_keyword(Keyword::If) {
            self.expect_keyword(Keyword::Not)?;
            self.expect_keyword(Keyword::Exists)?;
            existing = OnExisting::Keep;
        }
        self.expect_keyword(Keyword::As)?;
        let query = Box::new(self.query(true)?);
        Ok(Some(AdministrationCommand::CreateView {
            name,
            existing,
            query,
        }))
    }
}
