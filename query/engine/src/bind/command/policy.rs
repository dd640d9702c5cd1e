//! The arguments with which statements about policies and privileges call their procedures.

use std::sync::Arc;

use retrograph_cypher::ast::{
    AdministrationCommand, ElementAction, ElementPrivilege, Identifier, PolicyChange,
    PolicyCommand, PrivilegeVerb, Segment,
};

use super::administration::{existing, flag, text};
use crate::base::administration::REVOKE_PRIVILEGE;
use crate::bind::{Binder, Bound, Steps};
use crate::plan::Expression;

impl Binder<'_> {
    pub(super) fn policy_arguments(&mut self, command: &PolicyCommand) -> Bound<Vec<Expression>> {
        let graph = command
            .graph
            .as_ref()
            .map_or(text("*"), |graph| self.given_name(graph));
        let mut arguments = vec![self.given_name(&command.name), graph];
        match &command.change {
            PolicyChange::Create(on_existing, cedar) => {
                arguments.extend([
                    self.expression(cedar)?.expression,
                    text(existing(*on_existing)),
                ]);
            }
            PolicyChange::Alter(cedar) => arguments.push(self.expression(cedar)?.expression),
            PolicyChange::Drop { if_exists } => arguments.push(flag(Some(*if_exists))),
        }
        Ok(arguments)
    }

    pub(super) fn privilege_arguments(
        &mut self,
        privilege: &ElementPrivilege,
    ) -> Bound<Vec<Expression>> {
        let list = |words: &[&str]| Expression::List(words.iter().copied().map(text).collect());
        let names =
            |names: &[Identifier]| list(&Vec::from_iter(names.iter().map(Identifier::as_str)));
        let actions = match privilege.action {
            ElementAction::All => vec![ElementAction::Match.words(), ElementAction::Write.words()],
            action => vec![action.words()],
        };
        let segment = &privilege.segment;
        let mut described = vec![
            ("actions", list(&actions)),
            ("properties", names(&privilege.keys)),
            ("elements", text(segment.kinds.word())),
            ("labels", names(&segment.names)),
        ];
        if let Some(condition) = &segment.condition {
            let (operator, operand) = condition.test.parts();
            described.extend([
                ("where", text(condition.key.as_str())),
                ("operator", text(operator)),
            ]);
            if let Some(operand) = operand {
                described.push(("value", self.expression(operand)?.expression));
            }
        }
        let described = described
            .into_iter()
            .map(|(key, value)| (Arc::from(key), value));
        let mut arguments = vec![
            self.given_names(&privilege.roles),
            self.given_graphs(&privilege.graphs),
            Expression::Map(described.collect()),
        ];
        match privilege.verb {
            PrivilegeVerb::RevokeGrant => arguments.push(text("GRANT")),
            PrivilegeVerb::RevokeDeny => arguments.push(text("DENY")),
            PrivilegeVerb::Grant | PrivilegeVerb::Deny | PrivilegeVerb::Revoke => {}
        }
        Ok(arguments)
    }

    /// Has the revocation of a grant on whole graphs remove the same privilege on all their elements, as in Neo4j.
    pub(super) fn revoke_on_elements(
        &mut self,
        command: &AdministrationCommand,
        steps: &mut Steps,
    ) -> Bound<()> {
        let (verb, grant) = match command {
            AdministrationCommand::Revoke(grant) => (PrivilegeVerb::Revoke, grant),
            AdministrationCommand::RevokeGrant(grant) => (PrivilegeVerb::RevokeGrant, grant),
            _ => return Ok(()),
        };
        let Some((procedure, action)) = self
            .procedures
            .get(REVOKE_PRIVILEGE)
            .cloned()
            .zip(grant.privilege.on_elements())
        else {
            return Ok(());
        };
        let arguments = self.privilege_arguments(&ElementPrivilege {
            verb,
            action,
            keys: Vec::new(),
            graphs: grant.graphs.clone(),
            segment: Segment::default(),
            roles: grant.roles.clone(),
        })?;
        self.run_procedure(&procedure, arguments, None, false, steps)
            .map(drop)
    }
}
