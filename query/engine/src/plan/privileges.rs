//! The one place where a statement is checked against the rights of its caller and against read mode.
//!
//! It goes by what the plan does and by what the procedures in it [declare](crate::Needs), before anything runs.

use super::{Access, Expression, Operator, Plan};
use crate::base::authorizer::{Refusal, RequiredPrivileges};
use crate::base::host_info::Caller;
use crate::base::needs::{Duty, Effect, Right};
use crate::functions::Procedure;

/// Whether an expression is a constant or a parameter, or a list or a map of those.
fn is_given(expression: &Expression) -> bool {
    match expression {
        Expression::Literal(_) | Expression::Parameter(_) => true,
        Expression::List(items) => items.iter().all(is_given),
        Expression::Map(entries) => entries.iter().all(|(_, value)| is_given(value)),
        _ => false,
    }
}

impl Plan {
    /// Refuses a caller who lacks a right. `is_as_of` is true if the caller names the state to read.
    pub(crate) fn authorize(&self, caller: &Caller, is_as_of: bool) -> Result<(), Refusal> {
        if caller.is_tool {
            self.check_for_tool(caller)?;
        }
        let Some(authorizer) = &caller.authorizer else {
            return Ok(());
        };
        let needs = |right| self.calls.iter().any(|it| it.needs.right == right);
        let bare_call = self.bare_call();
        authorizer.authorize(&RequiredPrivileges {
            access: match self.access {
                Access::Read if needs(Right::Write) => Access::Write,
                access => access,
            },
            reads_past: is_as_of || self.reads_past || needs(Right::ReadPast),
            reads_files: self.reads_csv,
            only_call: self.only_call(),
            bare_right: bare_call.map(|it| it.needs.right),
        })?;
        for procedure in &self.calls {
            let missing = match procedure.needs.right {
                Right::Admin if caller.is_confined => {
                    "`admin` on every graph of every tenant, which the built-in role `admin` has"
                        .to_owned()
                }
                Right::Audit if !caller.is_auditor => "`audit` on every graph".to_owned(),
                Right::Duty(duty @ Duty::Plan) if !caller.has_duty(duty, None) => {
                    "`plan` on every graph, and a user of the tenant `main`".to_owned()
                }
                Right::Duty(duty) if !caller.has_duty(duty, None) => format!("`{}`", duty.action()),
                _ => continue,
            };
            let name = &procedure.name;
            return Err(Refusal::Forbidden(format!(
                "`{name}` needs the action {missing}"
            )));
        }
        Ok(())
    }

    /// A tool never administers or audits. Without a login, it also leaves the schema and the files of the machine alone.
    fn check_for_tool(&self, caller: &Caller) -> Result<(), Refusal> {
        let administers = |it: &&Procedure| {
            matches!(it.needs.right, Right::Admin | Right::Audit | Right::Duty(_))
                || it.needs.effect == Effect::Administration
        };
        let refused = match self.calls.iter().map(|it| &**it).find(administers) {
            Some(procedure) => format!("call `{}`", procedure.name),
            None if caller.authorizer.is_some() => return Ok(()),
            None if self.access == Access::Schema => "change the schema".to_owned(),
            None if self.reads_csv => "read files".to_owned(),
            None => return Ok(()),
        };
        Err(Refusal::Forbidden(format!("a tool may not {refused}")))
    }

    /// The most that it changes.
    pub(crate) fn effect(&self) -> Effect {
        let own = match self.access {
            Access::Read => Effect::None,
            Access::Write | Access::Schema => Effect::Data,
        };
        let effects = self.calls.iter().map(|procedure| procedure.needs.effect);
        effects.fold(own, Effect::max)
    }

    /// Whether it may change the graph `system`.
    pub(crate) fn changes_catalog(&self) -> bool {
        self.calls
            .iter()
            .any(|it| it.needs.effect == Effect::Administration && !it.needs.is_local)
    }

    /// The activity of its commit if the caller names none: the procedure with which it undoes something.
    pub(crate) fn undoing(&self) -> Option<std::sync::Arc<str>> {
        let mut names = self.calls.iter().map(|procedure| &*procedure.name);
        let name = names
            .find(|name| matches!(*name, "graph.revert" | "graph.restore" | "graph.restoreAll"))?;
        Some(format!("undo by {name}").into())
    }

    /// The procedure that it calls if it does nothing but call it and choose among its rows.
    pub(crate) fn only_call(&self) -> Option<&str> {
        let [unit, call, rest @ ..] = self.pipeline.steps.as_slice() else {
            return None;
        };
        let is_choosing = |operator: &Operator| {
            matches!(
                operator,
                Operator::Filter(_)
                    | Operator::Project(_)
                    | Operator::Sort { .. }
                    | Operator::Skip(_)
                    | Operator::Limit(_)
                    | Operator::Distinct { .. }
            )
        };
        // Expressions hold no pipelines if all steps there are stand here.
        let is_flat = usize::from(self.step_count) == self.pipeline.steps.len();
        match (&unit.operator, &call.operator) {
            (Operator::Unit, Operator::CallProcedure { procedure, .. })
                if is_flat && rest.iter().all(|step| is_choosing(&step.operator)) =>
            {
                Some(&procedure.name)
            }
            _ => None,
        }
    }

    /// The procedure that it calls if it is one call and nothing else.
    fn bare_call(&self) -> Option<&Procedure> {
        let [unit, call] = self.pipeline.steps.as_slice() else {
            return None;
        };
        match (&unit.operator, &call.operator) {
            (
                Operator::Unit,
                Operator::CallProcedure {
                    procedure,
                    arguments,
                    ..
                },
            ) if arguments.iter().all(is_given) => Some(procedure),
            _ => None,
        }
    }
}
