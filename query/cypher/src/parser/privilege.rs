//! GRANT, DENY and REVOKE.
//!
//! Roles hold a few actions on whole graphs, and privileges on elements. The words of Neo4j's documentation are read where they mean exactly
//! one of them; all others are refused with what there is instead, so that nobody grants more than they wrote.

use super::{Parser, Result};
use crate::ast::{AdministrationCommand, NameOrParameter, Privilege, PrivilegeGrant};
use crate::ast::{ElementAction, ElementPrivilege, Identifier, PrivilegeVerb, Segment};
use crate::diagnostic::{Detail, Diagnostic};
use crate::keyword::Keyword;
use crate::lexer::TokenKind;
use crate::span::Span;

/// First words of privileges that are not there, longer ones first, and what there is instead.
const REFUSED: [(&[&str], &str); 11] = [
    (&["CREATE NEW", "NAME"], "new names come with `WRITE`"),
    (
        &["SHOW INDEX", "SHOW CONSTRAINT"],
        "whoever may read a graph, by `MATCH {*}`, sees its indexes and constraints",
    ),
    (
        &[
            "CREATE INDEX",
            "DROP INDEX",
            "INDEX",
            "CREATE CONSTRAINT",
            "DROP CONSTRAINT",
            "CONSTRAINT",
        ],
        "indexes and constraints are granted together: `GRANT SCHEMA ON GRAPH … TO …`",
    ),
    (
        &["SHOW TRANSACTION", "TERMINATE", "TRANSACTION"],
        "users see and end their own transactions, those with the role `admin` all",
    ),
    (
        &["SHOW SETTING"],
        "whoever may read a graph, by `MATCH {*}`, sees the settings",
    ),
    (
        &[
            "CREATE DATABASE",
            "CREATE COMPOSITE",
            "CREATE ALIAS",
            "CREATE USER",
            "CREATE ROLE",
            "DROP",
            "ALTER",
            "SET DATABASE",
            "SET USER",
            "SET PASSWORD",
            "SHOW",
            "USER",
            "ROLE",
            "PRIVILEGE",
            "ASSIGN",
            "RENAME",
            "REMOVE ROLE",
            "REMOVE PRIVILEGE",
            "DATABASE",
            "COMPOSITE",
            "ALIAS",
            "SERVER",
            "IMPERSONATE",
        ],
        "this is for users with the role `admin`: `GRANT ROLE admin TO …`",
    ),
    (
        &["MERGE", "SET", "REMOVE"],
        "there are `CREATE`, `DELETE` and `SET PROPERTY {…}`, and `WRITE` for all changes including labels",
    ),
    (
        &["ACCESS"],
        "whoever may do something with a graph may connect to it: grant `MATCH {*}`",
    ),
    (&["START", "STOP"], "graphs are neither started nor stopped"),
    (
        &["EXECUTE"],
        "procedures and functions need what they do, and are not granted one by one",
    ),
    (&["LOAD"], "`LOAD CSV` comes with `WRITE`"),
];

/// What may be granted, for suggestions.
const PRIVILEGES: [&str; 17] = [
    "TRAVERSE",
    "CREATE",
    "DELETE",
    "SET PROPERTY",
    "RECLASSIFY",
    "MATCH",
    "READ",
    "READ PAST",
    "WRITE",
    "SCHEMA",
    "ADMIN",
    "AUDIT",
    "PRIVATE",
    "ERASE",
    "HOLD",
    "BUDGET",
    "PLAN",
];

/// A privilege as read, before it is known on what.
enum Named {
    Is(Privilege),
    /// An action on elements, with its properties.
    OnElements(ElementAction, Vec<Identifier>),
    /// `ALL PRIVILEGES` of what it is granted on.
    All,
}

impl Parser<'_> {
    /// What follows `GRANT`.
    pub(super) fn grant(&mut self) -> Result<AdministrationCommand> {
        if self.names_roles() {
            let assignment = self.role_assignment(Keyword::To)?;
            return Ok(AdministrationCommand::AssignRoles(assignment));
        }
        self.privilege_statement(PrivilegeVerb::Grant)
    }

    /// What follows `REVOKE`.
    pub(super) fn revoke(&mut self) -> Result<AdministrationCommand> {
        self.no_immutable()?;
        if self.eat_word("DENY") {
            return self.privilege_statement(PrivilegeVerb::RevokeDeny);
        }
        if self.eat_word("GRANT") {
            return self.privilege_statement(PrivilegeVerb::RevokeGrant);
        }
        if self.names_roles() {
            let assignment = self.role_assignment(Keyword::From)?;
            return Ok(AdministrationCommand::UnassignRoles(assignment));
        }
        self.privilege_statement(PrivilegeVerb::Revoke)
    }

    /// Whether `ROLES name, …` follows, rather than the privilege `ROLE MANAGEMENT ON DBMS`.
    fn names_roles(&self) -> bool {
        let is_privilege =
            self.is_word_at(1, "MANAGEMENT") && self.keyword_at(2) == Some(Keyword::On);
        (self.is_word_at(0, "ROLE") || self.is_word_at(0, "ROLES")) && !is_privilege
    }

    fn no_immutable(&self) -> Result<()> {
        match self.is_word_at(0, "IMMUTABLE") {
            true => Err(self
                .refused("grants cannot be immutable")
                .help("only those of the built-in roles cannot be changed; leave `IMMUTABLE` out")),
            false => Ok(()),
        }
    }

    /// `privilege ON GRAPHS … [segment] TO | FROM role, …`.
    pub(super) fn privilege_statement(
        &mut self,
        verb: PrivilegeVerb,
    ) -> Result<AdministrationCommand> {
        self.no_immutable()?;
        let start = self.span();
        let named = self.privilege()?;
        let said = self.span_from(start);
        let wrong = |message: &str| Diagnostic::error(Detail::UnexpectedSyntax, said, message);
        self.expect_keyword(Keyword::On)?;
        let (is_database, graphs) = self.granted_graphs()?;
        let named = match named {
            Named::Is(Privilege::ReadAndWrite) if is_database => {
                return Err(wrong("the privileges of graphs are granted on graphs")
                    .help("write `ON GRAPH`"));
            }
            Named::Is(Privilege::Audit) if !graphs.is_empty() => {
                return Err(wrong("what auditors read is about all graphs")
                    .help("write `GRANT AUDIT ON GRAPH * TO …`"));
            }
            Named::Is(Privilege::Plan) if !graphs.is_empty() => {
                return Err(wrong("an access file is about all graphs")
                    .help("write `GRANT PLAN ON GRAPH * TO …`"));
            }
            Named::All if is_database => Named::Is(Privilege::Schema),
            named => named,
        };
        let segment = self.segment()?;
        self.expect_keyword(if verb.revokes() {
            Keyword::From
        } else {
            Keyword::To
        })?;
        let roles = self.given_names("the name of a role")?;
        let (whole, on_elements) = match named {
            Named::All => (
                Some(Privilege::ReadAndWrite),
                Some((ElementAction::All, Vec::new())),
            ),
            Named::Is(privilege) => (
                Some(privilege),
                privilege.on_elements().map(|action| (action, Vec::new())),
            ),
            Named::OnElements(action, keys) => (None, Some((action, keys))),
        };
        let command: Option<fn(_) -> _> = match verb {
            PrivilegeVerb::Grant => Some(AdministrationCommand::Grant),
            PrivilegeVerb::Revoke => Some(AdministrationCommand::Revoke),
            PrivilegeVerb::RevokeGrant => Some(AdministrationCommand::RevokeGrant),
            PrivilegeVerb::Deny | PrivilegeVerb::RevokeDeny => None,
        };
        if let Some((command, privilege)) =
            command.zip(whole).filter(|_| segment == Segment::default())
        {
            return Ok(command(PrivilegeGrant {
                privilege,
                graphs,
                roles,
            }));
        }
        let (action, keys) = on_elements.ok_or_else(|| {
            wrong("this privilege is only granted, and on whole graphs")
                .help("`REVOKE` takes it away; `TRAVERSE`, `READ {…}`, `MATCH {…}` and changes can be denied or limited to some elements")
        })?;
        let privilege = ElementPrivilege {
            verb,
            action,
            keys,
            graphs,
            segment,
            roles,
        };
        Ok(AdministrationCommand::ElementPrivilege(Box::new(privilege)))
    }

    /// The words up to `ON`, or to what a privilege is narrowed down by.
    fn privilege(&mut self) -> Result<Named> {
        let start = self.span();
        let mut words: Vec<String> = Vec::new();
        while matches!(self.kind(), TokenKind::Word(_)) && !self.is_keyword(Keyword::On) {
            words.push(self.text().to_ascii_uppercase());
            self.advance();
        }
        let said = words.join(" ");
        let span = self.span_from(start);
        let privilege = match said.as_str() {
            "MATCH" => match self.privilege_keys()? {
                keys if keys.is_empty() => Privilege::Read,
                keys => return Ok(Named::OnElements(ElementAction::Match, keys)),
            },
            "READ" if !self.is(TokenKind::LeftBrace) => Privilege::Read,
            "READ" => {
                return Ok(Named::OnElements(
                    ElementAction::Read,
                    self.privilege_keys()?,
                ));
            }
            "SET PROPERTY" => {
                return Ok(Named::OnElements(
                    ElementAction::SetProperty,
                    self.privilege_keys()?,
                ));
            }
            "TRAVERSE" => return Ok(Named::OnElements(ElementAction::Traverse, Vec::new())),
            "CREATE" => return Ok(Named::OnElements(ElementAction::Create, Vec::new())),
            "DELETE" => return Ok(Named::OnElements(ElementAction::Delete, Vec::new())),
            "RECLASSIFY" => return Ok(Named::OnElements(ElementAction::Reclassify, Vec::new())),
            "READ PAST" => Privilege::ReadPast,
            "WRITE" => Privilege::Write,
            "ALL" | "ALL PRIVILEGES" => return Ok(Named::All),
            "ALL GRAPH PRIVILEGES" => Privilege::ReadAndWrite,
            "SCHEMA" | "ALL DATABASE PRIVILEGES" => Privilege::Schema,
            "ADMIN" => Privilege::Admin,
            "AUDIT" => Privilege::Audit,
            "PRIVATE" => Privilege::Private,
            "ERASE" => Privilege::Erase,
            "HOLD" => Privilege::Hold,
            "BUDGET" => Privilege::Budget,
            "PLAN" => Privilege::Plan,
            "ALL DBMS PRIVILEGES" => return Err(for_administrators(span)),
            "" => return Err(self.unexpected("a privilege such as `MATCH {*}` or `WRITE`")),
            _ => {
                let begins = |prefix: &&str| {
                    let rest = said.strip_prefix(prefix);
                    // Plurals are read as well.
                    rest.is_some_and(|rest| {
                        let rest = rest
                            .strip_prefix("ES")
                            .or(rest.strip_prefix('S'))
                            .unwrap_or(rest);
                        rest.is_empty() || rest.starts_with(' ')
                    })
                };
                let known = REFUSED
                    .iter()
                    .find(|(prefixes, _)| prefixes.iter().any(begins));
                let error = no_privilege(&said, span);
                return Err(match known {
                    Some((_, instead)) => error.help(*instead),
                    None => error
                        .help("there are `TRAVERSE`, `READ {…}`, `MATCH {…}`, `CREATE`, `DELETE`, `SET PROPERTY {…}`, `RECLASSIFY`, `WRITE`, `ALL GRAPH PRIVILEGES`, `READ PAST`, `SCHEMA`, `ADMIN`, `AUDIT`, `PRIVATE`, `ERASE`, `HOLD`, `BUDGET` and `PLAN`")
                        .suggest(&said, PRIVILEGES),
                });
            }
        };
        Ok(Named::Is(privilege))
    }

    /// `{* | key, …}`; no keys for `*`.
    fn privilege_keys(&mut self) -> Result<Vec<Identifier>> {
        self.open(TokenKind::LeftBrace, "`{*}` or properties in braces")?;
        let keys = self.names_or_all("`*` or the key of a property")?;
        self.close(TokenKind::RightBrace, "")?;
        Ok(keys)
    }

    /// `GRAPHS * | name, …`, and whether it says `DATABASES`.
    fn granted_graphs(&mut self) -> Result<(bool, Vec<NameOrParameter>)> {
        let is = |parser: &Self, ahead| {
            let graph = ["GRAPH", "GRAPHS"]
                .iter()
                .any(|word| parser.is_word_at(ahead, word));
            let database = ["DATABASE", "DATABASES"]
                .iter()
                .any(|word| parser.is_word_at(ahead, word));
            (graph || database).then_some(database)
        };
        if (self.is_word_at(0, "HOME") || self.is_word_at(0, "DEFAULT")) && is(self, 1).is_some() {
            return Err(self
                .refused("users have no home graph")
                .help("name the graph, or write `*` for all of them"));
        }
        if self.is_word_at(0, "DBMS") {
            return Err(for_administrators(self.span()));
        }
        let Some(is_database) = is(self, 0) else {
            return Err(
                self.unexpected_word("`GRAPH` or `DATABASE`", &["GRAPH", "GRAPHS", "DATABASE"])
            );
        };
        self.advance();
        if self.eat(TokenKind::Star) {
            return Ok((is_database, Vec::new()));
        }
        Ok((is_database, self.given_names("`*` or the name of a graph")?))
    }
}

fn no_privilege(said: &str, span: Span) -> Diagnostic {
    Diagnostic::error(
        Detail::UnexpectedSyntax,
        span,
        format!("there is no privilege `{said}`"),
    )
}

fn for_administrators(span: Span) -> Diagnostic {
    Diagnostic::error(
        Detail::UnexpectedSyntax,
        span,
        "what is about no single graph cannot be granted by itself",
    )
    .help("it is for users with the role `admin`: `GRANT ROLE admin TO …`")
}
