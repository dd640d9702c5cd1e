//! Statements about users, roles and what roles allow: each is a call of a procedure.

use std::sync::Arc;

use retrograph_cypher::Span;
use retrograph_cypher::ast::{
    self, Administration, AdministrationCommand, AliasChange, NameOrParameter, OnExisting,
    PrivilegeGrant, RoleAssignment, UserSettings,
};
use retrograph_graph::value::Value;

use crate::base::administration::{
    actions, nobody_keeps_graphs, nobody_keeps_users, nobody_keeps_views, procedure,
};
use crate::bind::query::Statement;
use crate::bind::{Binder, Bound, Steps};
use crate::functions::Procedure;
use crate::plan::{Access, Expression, Operator};

impl Binder<'_> {
    pub(crate) fn administration(&mut self, statement: &Administration) -> Bound<Statement> {
        let command = &statement.command;
        let is_about_database = matches!(
            command,
            AdministrationCommand::CreateDatabase(_) | AdministrationCommand::DropDatabase(_)
        );
        let Some(procedure) = self.procedures.get(procedure(command)).cloned() else {
            use AdministrationCommand as Command;
            return Err(match command {
                Command::CreateDatabase(_)
                | Command::DropDatabase(_)
                | Command::ForkGraph(_)
                | Command::Alias(_) => nobody_keeps_graphs(statement.span),
                Command::CreateView { .. } | Command::DropView { .. } => {
                    nobody_keeps_views(statement.span)
                }
                _ => nobody_keeps_users(statement.span),
            });
        };
        self.next_clause();
        if is_about_database {
            return self.database_command(command, &procedure, statement.span);
        }
        let arguments = self.administration_arguments(command)?;
        let mut steps = Steps::new(Operator::Unit, 1.0);
        self.run_procedure(&procedure, arguments, None, false, &mut steps)?;
        self.revoke_on_elements(command, &mut steps)?;
        Ok((steps.finish(), Vec::new(), None, Access::Read))
    }

    /// Makes or drops a graph. Neo4j keeps the names of databases in lower case.
    fn database_command(
        &mut self,
        command: &AdministrationCommand,
        procedure: &Arc<Procedure>,
        span: Span,
    ) -> Bound<Statement> {
        let mut steps = Steps::new(Operator::Unit, 1.0);
        let mut run = |binder: &mut Self,
                       procedure: &Arc<Procedure>,
                       name: &NameOrParameter,
                       flags: &[bool]| {
            let mut arguments = vec![lower_case(binder.given_name(name))];
            arguments.extend(flags.iter().map(|is_set| flag(Some(*is_set))));
            binder.run_procedure(procedure, arguments, None, false, &mut steps)
        };
        let waits = match command {
            AdministrationCommand::CreateDatabase(create) => {
                if create.existing == OnExisting::Replace {
                    let drop = self.procedures.get("graph.drop").cloned();
                    let drop = drop.ok_or_else(|| nobody_keeps_graphs(span))?;
                    run(self, &drop, &create.name, &[true])?;
                }
                let keeps = create.existing == OnExisting::Keep;
                run(self, procedure, &create.name, &[keeps])?;
                create.waits
            }
            AdministrationCommand::DropDatabase(drop) => {
                run(
                    self,
                    procedure,
                    &drop.name,
                    &[drop.if_exists, drop.drops_aliases],
                )?;
                drop.waits
            }
            _ => false,
        };
        let mut columns = Vec::new();
        if waits {
            let row = [
                ("address", Value::Null),
                ("state", "CaughtUp".into()),
                ("message", "caught up".into()),
                ("success", Value::Bool(true)),
            ];
            let mut items = Vec::new();
            for (name, value) in row {
                let slot = self.slot(name);
                items.push((slot, Expression::Literal(value)));
                columns.push((Arc::from(name), slot));
            }
            steps.push(Operator::Project(items), self.clause);
        }
        Ok((steps.finish(), columns, None, Access::Read))
    }

    fn administration_arguments(
        &mut self,
        command: &AdministrationCommand,
    ) -> Bound<Vec<Expression>> {
        use AdministrationCommand as Command;
        Ok(match command {
            Command::CreateUser(create) => {
                let mut arguments = vec![self.given_name(&create.name)];
                arguments.extend(self.user_settings(&create.settings)?);
                arguments.push(text(existing(create.existing)));
                arguments
            }
            Command::AlterUser(alter) => {
                let mut arguments = vec![self.given_name(&alter.name)];
                arguments.extend(self.user_settings(&alter.settings)?);
                arguments.push(flag(Some(alter.if_exists)));
                arguments
            }
            Command::ChangePassword { old, new } => {
                vec![
                    self.expression(old)?.expression,
                    self.expression(new)?.expression,
                ]
            }
            Command::CreateRole(create) => {
                let copy_of = create.copy_of.as_ref();
                vec![
                    self.given_name(&create.name),
                    copy_of.map_or(Expression::Literal(Value::Null), |name| {
                        self.given_name(name)
                    }),
                    text(existing(create.existing)),
                ]
            }
            Command::Rename {
                name,
                to,
                if_exists,
                ..
            } => vec![
                self.given_name(name),
                self.given_name(to),
                flag(Some(*if_exists)),
            ],
            Command::Drop {
                name, if_exists, ..
            }
            | Command::DropView { name, if_exists } => {
                vec![self.given_name(name), flag(Some(*if_exists))]
            }
            Command::CreateView {
                name,
                existing: on_existing,
                query,
            } => {
                vec![
                    self.given_name(name),
                    text(query.span.text(self.source)),
                    text(existing(*on_existing)),
                ]
            }
            Command::CreateDatabase(_) | Command::DropDatabase(_) => Vec::new(),
            Command::Alias(alias) => {
                let (target, condition) = match &alias.change {
                    AliasChange::Create {
                        target,
                        existing: on_existing,
                    } => (Some(target), text(existing(*on_existing))),
                    AliasChange::Alter { target, if_exists } => {
                        (Some(target), flag(Some(*if_exists)))
                    }
                    AliasChange::Drop { if_exists } => (None, flag(Some(*if_exists))),
                };
                let names = [&alias.name].into_iter().chain(target);
                names
                    .map(|name| lower_case(self.given_name(name)))
                    .chain([condition])
                    .collect()
            }
            Command::ForkGraph(fork) => {
                let mut arguments = vec![
                    lower_case(self.given_name(&fork.name)),
                    lower_case(self.given_name(&fork.to)),
                ];
                if let Some(moment) = &fork.moment {
                    arguments.push(self.expression(moment)?.expression);
                }
                arguments
            }
            Command::AssignRoles(assignment) | Command::UnassignRoles(assignment) => {
                let RoleAssignment { roles, users } = assignment;
                vec![self.given_names(roles), self.given_names(users)]
            }
            Command::ElementPrivilege(privilege) => self.privilege_arguments(privilege)?,
            Command::Policy(policy) => self.policy_arguments(policy)?,
            Command::Grant(grant) | Command::Revoke(grant) | Command::RevokeGrant(grant) => {
                let PrivilegeGrant {
                    privilege,
                    graphs,
                    roles,
                } = grant;
                let actions = actions(*privilege).iter().copied().map(text);
                vec![
                    self.given_names(roles),
                    self.given_graphs(graphs),
                    Expression::List(actions.collect()),
                ]
            }
        })
    }

    /// Password, whether it is to be changed, whether the user is suspended; null for what is not said.
    fn user_settings(&mut self, settings: &UserSettings) -> Bound<[Expression; 3]> {
        let password = match &settings.password {
            Some(password) => self.expression(password)?.expression,
            None => Expression::Literal(Value::Null),
        };
        Ok([
            password,
            flag(settings.must_change),
            flag(settings.is_suspended),
        ])
    }

    pub(in crate::bind) fn given_name(&mut self, name: &NameOrParameter) -> Expression {
        match name {
            NameOrParameter::Name(name) => {
                Expression::Literal(Value::String(Arc::clone(&name.name)))
            }
            NameOrParameter::Parameter(ast::Identifier { name, .. }) => self.parameter(name),
        }
    }

    /// The graphs that are named, or `*` for none.
    pub(super) fn given_graphs(&mut self, graphs: &[NameOrParameter]) -> Expression {
        match graphs.is_empty() {
            true => text("*"),
            false => self.given_names(graphs),
        }
    }

    pub(super) fn given_names(&mut self, names: &[NameOrParameter]) -> Expression {
        Expression::List(names.iter().map(|name| self.given_name(name)).collect())
    }
}

/// A name as Neo4j keeps those of databases.
fn lower_case(name: Expression) -> Expression {
    match (name, crate::functions::scalar("toLower")) {
        (Expression::Literal(Value::String(name)), _) => {
            Expression::Literal(name.to_lowercase().into())
        }
        (name, Some(function)) => Expression::Call(function, vec![name]),
        (name, None) => name,
    }
}

pub(super) fn text(text: &str) -> Expression {
    Expression::Literal(text.into())
}

pub(super) fn flag(flag: Option<bool>) -> Expression {
    Expression::Literal(flag.map_or(Value::Null, Value::Bool))
}

pub(super) const fn existing(existing: OnExisting) -> &'static str {
    match existing {
        OnExisting::Fail => "fail",
        OnExisting::Keep => "keep",
        OnExisting::Replace => "replace",
    }
}
