//! `CREATE | ALTER | DROP POLICY`, and `UNDER POLICY` before a query.

use super::{Parser, Result};
use crate::ast::{
    AdministrationCommand, Expression, ExpressionKind, Literal, NameOrParameter, OnExisting,
    PolicyChange, PolicyClause, PolicyCommand,
};
use crate::keyword::Keyword;
use crate::lexer::TokenKind;

impl Parser<'_> {
    /// The `UNDER POLICY` that starts here, if one does.
    pub(super) fn policy_clause(&mut self) -> Result<Option<Box<PolicyClause>>> {
        let start = self.span();
        if !self.eat_word("UNDER") {
            return Ok(None);
        }
        self.expect_word("POLICY")?;
        self.expect_keyword(Keyword::As)?;
        self.expect_keyword(Keyword::Of)?;
        let is_version = self.eat_keyword(Keyword::Version);
        let moment = self.expression()?;
        let mut user = None;
        if self.is_keyword(Keyword::For) && self.is_word_at(1, "USER") {
            self.advance();
            self.advance();
            user = Some(self.given_name("the name of a user")?);
        }
        let span = self.span_from(start);
        Ok(Some(Box::new(PolicyClause {
            moment,
            is_version,
            user,
            span,
        })))
    }

    /// The command on a policy that starts here, if one does.
    pub(super) fn policy_command(&mut self) -> Result<Option<AdministrationCommand>> {
        let (creates, drops) = (
            self.is_keyword(Keyword::Create),
            self.is_keyword(Keyword::Drop),
        );
        let replaces =
            creates && self.keyword_at(1) == Some(Keyword::Or) && self.is_word_at(2, "REPLACE");
        let at = if replaces { 3 } else { 1 };
        // `CREATE policy = (a)-->(b)` creates a path.
        let is_policy = self.is_word_at(at, "POLICY") && self.peek(at + 1) != TokenKind::Equal;
        if !(is_policy && (creates || drops || self.is_word_at(0, "ALTER"))) {
            return Ok(None);
        }
        for _ in 0..=at {
            self.advance();
        }
        let name = self.given_name("the name of a policy")?;
        let if_exists = drops && self.if_exists()?;
        let mut existing = if replaces {
            OnExisting::Replace
        } else {
            OnExisting::Fail
        };
        if creates && !replaces && self.eat_keyword(Keyword::If) {
            self.expect_keyword(Keyword::Not)?;
            self.expect_keyword(Keyword::Exists)?;
            existing = OnExisting::Keep;
        }
        let graph = self.policy_graph()?;
        let change = match (creates, drops) {
            (true, _) => PolicyChange::Create(existing, self.policy_text()?),
            (_, true) => PolicyChange::Drop { if_exists },
            _ => PolicyChange::Alter(self.policy_text()?),
        };
        Ok(Some(AdministrationCommand::Policy(PolicyCommand {
            name,
            graph,
            change,
        })))
    }

    /// `ON GRAPH * | name`.
    fn policy_graph(&mut self) -> Result<Option<NameOrParameter>> {
        self.expect_keyword(Keyword::On)?;
        self.expect_word("GRAPH")?;
        match self.eat(TokenKind::Star) {
            true => Ok(None),
            false => self.given_name("`*` or the name of a graph").map(Some),
        }
    }

    /// `AS 'text' | $parameter`.
    fn policy_text(&mut self) -> Result<Expression> {
        self.expect_keyword(Keyword::As)?;
        let span = self.span();
        match self.kind() {
            TokenKind::Dollar => self.parameter(),
            TokenKind::String => Ok(Expression::new(
                ExpressionKind::Literal(Literal::String(self.string()?)),
                span,
            )),
            _ => Err(self.unexpected("the Cedar text in single quotes, or a parameter")),
        }
    }
}
