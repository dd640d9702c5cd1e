//! The policies of one graph, and what they leave to one caller.

use std::collections::BTreeSet;

use cedar_policy::pst::{Clause, ResourceConstraint};
use cedar_policy::{
    Effect, PartialEntities, PartialEntityUid, PartialRequest, PolicyId, PolicySet, Schema,
    ValidationMode, Validator,
};
use retrograph_graph::visibility::{ByKey, Predicate, Visibility};

use crate::error::PolicyError;
use crate::request::{Request, uid};
use crate::residual::{Outcome, Translator};
use crate::schema::{Action, Declarations};
use crate::validation::{check_condition, check_depth, check_names, collect_keys};

/// The longest text of one policy.
pub const TEXT_BYTES_MAX: usize = 16 << 10;

/// The stack on which a text is parsed, because Cedar recurses as deeply as the text is nested. Only the part that is used
/// takes memory.
const PARSER_STACK_BYTES: usize = 512 << 20;

/// The stack on which policies are evaluated, whose depth is limited.
const STACK_BYTES: usize = 32 << 20;

/// Validated policies.
#[derive(Debug)]
pub struct Policies {
    declarations: Declarations,
    schema: Schema,
    set: PolicySet,
    /// The property keys that the policies name.
    keys: BTreeSet<String>,
}

impl Policies {
    /// Validates policies, each given by its name and its text. A text may have several `permit` and `forbid` statements.
    ///
    /// # Errors
    /// A text cannot be parsed, fails strict validation, or has a condition that the store cannot evaluate.
    pub fn new<'t>(
        declarations: Declarations,
        texts: impl IntoIterator<Item = (&'t str, &'t str)>,
    ) -> Result<Self, PolicyError> {
        let schema = declarations.schema()?;
        let validator = Validator::new(schema.clone());
        let mut policies = Self {
            declarations,
            schema,
            set: PolicySet::new(),
            keys: BTreeSet::new(),
        };
        for (name, text) in texts {
            stacker::grow(PARSER_STACK_BYTES, || policies.add(&validator, name, text))?;
        }
        Ok(policies)
    }

    fn add(&mut self, validator: &Validator, name: &str, text: &str) -> Result<(), PolicyError> {
        let invalid = |message: String| PolicyError::invalid(name, message);
        if text.len() > TEXT_BYTES_MAX {
            return Err(invalid(format!(
                "the text is longer than {TEXT_BYTES_MAX} bytes; split it into several policies"
            )));
        }
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let parsed: PolicySet = text
            .parse()
            .map_err(|error| PolicyError::diagnosed(name, text, &error))?;
        if parsed.num_of_templates() > 0 || parsed.num_of_policies() == 0 {
            return Err(invalid(
                "expected a `permit` or `forbid` statement without `?principal` and `?resource`"
                    .to_owned(),
            ));
        }
        let validated = validator.validate(&parsed, ValidationMode::Strict);
        if let Some(error) = validated.validation_errors().next() {
            return Err(PolicyError::diagnosed(name, text, error));
        }
        for policy in parsed.policies() {
            let tree = policy
                .to_pst()
                .map_err(|error| invalid(error.to_string()))?;
            if !matches!(
                tree.body().resource,
                ResourceConstraint::Any | ResourceConstraint::Is(_)
            ) {
                return Err(invalid(
                    "elements have no ids in policies; choose them by labels and properties"
                        .to_owned(),
                ));
            }
            check_depth(tree.body().clauses()).map_err(invalid)?;
            for Clause::When(condition) | Clause::Unless(condition) in tree.body().clauses() {
                check_names(condition, &self.declarations).map_err(invalid)?;
                check_condition(condition, &self.declarations).map_err(invalid)?;
                collect_keys(condition, &mut self.keys).map_err(invalid)?;
            }
            let id = PolicyId::new(format!("{name}/{}", policy.id()));
            self.set
                .add(policy.new_id(id))
                .map_err(|_| invalid("there is another policy of this name".to_owned()))?;
        }
        Ok(())
    }

    /// What the policies leave to a caller; `None` if they forbid nothing and the caller may read and write all elements.
    ///
    /// # Errors
    /// The policies cannot be evaluated for this caller, who must then be refused.
    pub fn visibility(&self, request: &Request) -> Result<Option<Visibility>, PolicyError> {
        let entities = request.entities(&self.declarations, &self.schema)?;
        let allowed = |action, key: Option<&str>| {
            let [nodes, relationships] = [true, false]
                .map(|is_node| self.allowed(request, &entities, (action, key), is_node));
            let (nodes, relationships) = (nodes?, relationships?);
            Ok::<_, PolicyError>(match nodes == relationships {
                true => nodes,
                false => Predicate::any([
                    Predicate::all([Predicate::IsNode, nodes]),
                    Predicate::all([!Predicate::IsNode, relationships]),
                ]),
            })
        };
        // It is longer than each key that a policy names, and so stands for all other keys.
        let unnamed = "_".repeat(self.keys.iter().map(String::len).max().unwrap_or(0) + 1);
        let by_key = |action| {
            let mut by_key = ByKey::all(allowed(action, Some(&unnamed))?);
            for key in &self.keys {
                let predicate = allowed(action, Some(key))?;
                if predicate != by_key.others {
                    by_key.named.insert(key.as_str().into(), predicate);
                }
            }
            Ok::<_, PolicyError>(by_key)
        };
        stacker::grow(STACK_BYTES, || {
            let mut visibility = Visibility {
                traverse: allowed(Action::Traverse, None)?,
                read: by_key(Action::Read)?,
                create: allowed(Action::Create, None)?,
                delete: allowed(Action::Delete, None)?,
                set_property: by_key(Action::SetProperty)?,
                set_labels: allowed(Action::SetLabels, None)?,
                reclassify: Predicate::TRUE,
            };
            if visibility == Visibility::unrestricted() {
                return Ok(None);
            }
            visibility.reclassify = allowed(Action::Reclassify, None)?;
            Ok(Some(visibility))
        })
    }

    /// The nodes, or the relationships, on which an action is permitted and not forbidden.
    fn allowed(
        &self,
        request: &Request,
        entities: &PartialEntities,
        (action, key): (Action, Option<&str>),
        is_node: bool,
    ) -> Result<Predicate, PolicyError> {
        let kind = uid(if is_node { "Node" } else { "Relationship" }, "")?;
        let partial = PartialRequest::new(
            PartialEntityUid::from_concrete(uid("User", &request.name)?),
            uid("Action", action.name())?,
            PartialEntityUid::new(kind.type_name().clone(), None),
            Some(request.context(key)?),
            &self.schema,
        );
        let partial = partial.map_err(PolicyError::evaluation)?;
        let response = self
            .set
            .tpe(&partial, entities, &self.schema)
            .map_err(PolicyError::evaluation)?;
        let is_granted = match action {
            Action::Traverse | Action::Read => request.may_read,
            Action::Reclassify => false,
            _ => request.may_write,
        };
        let (mut permits, mut forbids) = (vec![Predicate::Constant(is_granted)], Vec::new());
        let translator = Translator {
            declarations: &self.declarations,
            is_node,
        };
        // Equal policies have to give equal predicates, by which plans are cached.
        let mut residuals = Vec::from_iter(response.policies());
        residuals.sort_by_cached_key(|residual| residual.id().to_string());
        for residual in residuals {
            let tree = residual.to_pst().map_err(PolicyError::evaluation)?;
            let Outcome { holds, fails } = match &tree.body().clauses()[..] {
                [Clause::When(condition)] => translator.condition(condition),
                _ => Outcome::FAILURE,
            };
            match residual.effect() {
                Effect::Permit => permits.push(Predicate::all([holds, !fails])),
                Effect::Forbid => forbids.push(Predicate::any([holds, fails])),
            }
        }
        Ok(Predicate::all([
            Predicate::any(permits),
            !Predicate::any(forbids),
        ]))
    }
}
