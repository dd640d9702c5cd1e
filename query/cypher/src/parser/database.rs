//! `CREATE DATABASE`, `DROP DATABASE`, `FORK GRAPH` and aliases: what Neo4j calls a database is a graph here.

use super::{Parser, Result};
use crate::ast::{
    AdministrationCommand, AliasChange, AliasCommand, CreateDatabase, DropDatabase, ExpressionKind,
    ForkGraph, Identifier, NameOrParameter, OnExisting, ShowSubject,
};
use crate::diagnostic::Diagnostic;
use crate::keyword::Keyword;
use crate::lexer::TokenKind;

impl Parser<'_> {
    /// The command on a database that starts here, if one does.
    pub(super) fn database_command(&mut self) -> Result<Option<AdministrationCommand>> {
        let is_create = self.is_keyword(Keyword::Create);
        if is_create && self.peek(2) == TokenKind::Equal {
            return Ok(None);
        }
        if (is_create || self.is_keyword(Keyword::Drop))
            && self.is_word_at(1, "COMPOSITE")
            && self.is_word_at(2, "DATABASE")
        {
            return Err(self
                .refused("no graph is made of others")
                .help("`CREATE DATABASE name` makes a graph"));
        }
        if let Some(command) = self.alias_command()? {
            return Ok(Some(AdministrationCommand::Alias(command)));
        }
        if self.is_keyword(Keyword::Drop) && self.is_word_at(1, "DATABASE") {
            self.advance();
            self.advance();
            return self.drop_database().map(Some);
        }
        if self.is_word_at(0, "FORK") && self.is_word_at(1, "GRAPH") {
            self.advance();
            self.advance();
            return self.fork_graph().map(Some);
        }
        let replaces = is_create
            && self.keyword_at(1) == Some(Keyword::Or)
            && self.is_word_at(2, "REPLACE")
            && self.is_word_at(3, "DATABASE");
        if !(replaces || is_create && self.is_word_at(1, "DATABASE")) {
            return Ok(None);
        }
        for _ in 0..if replaces { 4 } else { 2 } {
            self.advance();
        }
        let name = self.database_name()?;
        let existing = self.on_existing_database(replaces)?;
        self.database_options()?;
        let waits = self.waits()?;
        Ok(Some(AdministrationCommand::CreateDatabase(
            CreateDatabase {
                name,
                existing,
                waits,
            },
        )))
    }

    fn on_existing_database(&mut self, replaces: bool) -> Result<OnExisting> {
        if replaces {
            return Ok(OnExisting::Replace);
        }
        if !self.eat_keyword(Keyword::If) {
            return Ok(OnExisting::Fail);
        }
        self.expect_keyword(Keyword::Not)?;
        self.expect_keyword(Keyword::Exists)?;
        Ok(OnExisting::Keep)
    }

    /// The command on an alias that starts here, if one does.
    fn alias_command(&mut self) -> Result<Option<AliasCommand>> {
        let (is_create, is_drop) = (
            self.is_keyword(Keyword::Create),
            self.is_keyword(Keyword::Drop),
        );
        let replaces =
            is_create && self.keyword_at(1) == Some(Keyword::Or) && self.is_word_at(2, "REPLACE");
        let words = if replaces { 4 } else { 2 };
        if !((is_create || is_drop || self.is_word_at(0, "ALTER"))
            && self.is_word_at(words - 1, "ALIAS"))
        {
            return Ok(None);
        }
        for _ in 0..words {
            self.advance();
        }
        let name = self.database_name()?;
        let change = if is_create {
            let existing = self.on_existing_database(replaces)?;
            self.expect_word("FOR")?;
            self.expect_word("DATABASE")?;
            let target = self.database_name()?;
            AliasChange::Create { target, existing }
        } else if is_drop {
            let if_exists = self.if_exists()?;
            self.expect_word("FOR")?;
            self.expect_word("DATABASE")?;
            AliasChange::Drop { if_exists }
        } else {
            let if_exists = self.if_exists()?;
            for word in ["SET", "DATABASE", "TARGET"] {
                self.expect_word(word)?;
            }
            let target = self.database_name()?;
            AliasChange::Alter { target, if_exists }
        };
        if self.is_word_at(0, "AT") || self.is_word_at(0, "PROPERTIES") {
            return Err(
                self.refused("an alias names a graph of this database, and has no properties")
            );
        }
        Ok(Some(AliasCommand { name, change }))
    }

    /// What follows `SHOW ALIASES` or `SHOW ALIAS`.
    pub(super) fn shown_aliases(&mut self) -> Result<ShowSubject> {
        let mut name = None;
        if !self.is_word_at(0, "FOR") || self.is_word_at(1, "FOR") {
            name = Some(self.identifier("`FOR DATABASES`, or the name of an alias")?);
        }
        self.expect_word("FOR")?;
        if !self.eat_word("DATABASES") {
            self.expect_word("DATABASE")?;
        }
        Ok(ShowSubject::Aliases(name))
    }

    fn drop_database(&mut self) -> Result<AdministrationCommand> {
        let name = self.database_name()?;
        let if_exists = self.if_exists()?;
        let drops_aliases = !self.eat_word("RESTRICT") && self.eat_word("CASCADE");
        if drops_aliases && !self.eat_word("ALIASES") {
            self.expect_word("ALIAS")?;
        }
        if self.is_word_at(0, "DUMP") {
            return Err(self
                .refused("a graph that is dropped is not dumped")
                .help("`retrograph export` writes it to a file before"));
        }
        if self.eat_word("DESTROY") {
            self.expect_word("DATA")?;
        }
        let waits = self.waits()?;
        Ok(AdministrationCommand::DropDatabase(DropDatabase {
            name,
            if_exists,
            drops_aliases,
            waits,
        }))
    }

    fn fork_graph(&mut self) -> Result<AdministrationCommand> {
        let name = self.database_name()?;
        self.expect_keyword(Keyword::As)?;
        let mut moment = None;
        if self.eat_keyword(Keyword::Of) {
            // The number of a version is a moment as well.
            self.eat_keyword(Keyword::Version);
            moment = Some(self.expression()?);
            self.expect_keyword(Keyword::As)?;
        }
        let to = self.database_name()?;
        Ok(AdministrationCommand::ForkGraph(ForkGraph {
            name,
            moment,
            to,
        }))
    }

    /// A name, which may have dots in it, or a parameter.
    fn database_name(&mut self) -> Result<NameOrParameter> {
        let start = self.span();
        let first = match self.given_name("the name of a database")? {
            NameOrParameter::Name(first) => first,
            parameter => return Ok(parameter),
        };
        let mut name = first.name.to_string();
        while self.eat(TokenKind::Dot) {
            name.push('.');
            name.push_str(self.identifier("the name of a database")?.as_str());
        }
        Ok(NameOrParameter::Name(Identifier::new(
            name,
            self.span_from(start),
        )))
    }

    /// `OPTIONS {…}`: of the options that Neo4j has, those that say how it stores say nothing here.
    fn database_options(&mut self) -> Result<()> {
        if !self.eat_word("OPTIONS") {
            return Ok(());
        }
        let options = self.expression()?;
        let refused = |span, message: String| {
            let error = Diagnostic::error(crate::Detail::UnexpectedSyntax, span, message);
            Err(error.help("leave `OPTIONS` out"))
        };
        match &options.kind {
            ExpressionKind::Parameter(_) => Ok(()),
            ExpressionKind::Map(entries) => {
                let ignored = ["storeFormat", "txLogEnrichment"];
                match entries
                    .iter()
                    .find(|entry| !ignored.contains(&entry.key.as_str()))
                {
                    None => Ok(()),
                    Some(entry) => refused(
                        entry.key.span,
                        format!("graphs are not made with option `{}`", entry.key),
                    ),
                }
            }
            _ => refused(options.span, "options are given by a map".to_owned()),
        }
    }

    /// `WAIT [number [SECONDS]]`, `NOWAIT`. A graph is there, or gone, when the statement ends.
    fn waits(&mut self) -> Result<bool> {
        if self.eat_word("NOWAIT") || !self.eat_word("WAIT") {
            return Ok(false);
        }
        if self.eat(TokenKind::Integer) {
            let units = ["SECONDS", "SECOND", "SEC"];
            let _ = units.iter().any(|unit| self.eat_word(unit));
        }
        Ok(true)
    }
}
