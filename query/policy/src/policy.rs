//! One policy: its text validated, and what remains of it for one caller.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cedar_policy::pst::{Clause, ResourceConstraint};
use cedar_policy::{
    ActionConstraint, Effect, PartialEntities, PartialEntityUid, PartialRequest, PolicySet, Schema,
    ValidationMode, Validator,
};
use retrograph_graph::visibility::Predicate;

use crate::declarations::Declarations;
use crate::error::PolicyError;
use crate::request::{Request, uid};
use crate::residual::{Outcome, Translator};
use crate::schema::{Action, schema};
use crate::validation::{check_condition, check_depth, check_names, collect_keys, reads_time};

/// The longest text of one policy.
pub const TEXT_BYTES_MAX: usize = 16 << 10;

/// A text that begins with this line counts without its `permit` statements. Receipts name such texts by their digests, so the line
/// must never change.
pub const ONLY_FORBID: &str = "@only(\"forbid\")\n";

/// The stack on which a text is parsed, because Cedar recurses as deeply as the text is nested. Only the part that is used
/// takes memory.
const PARSER_STACK_BYTES: usize = 512 << 20;

/// The stack on which policies are evaluated, whose depth is limited.
const STACK_BYTES: usize = 32 << 20;

/// A validated policy, which has one or more `permit` and `forbid` statements.
#[derive(Debug)]
pub struct Policy {
    name: Arc<str>,
    declarations: Declarations,
    schema: Schema,
    set: PolicySet,
    /// The property keys that it names.
    keys: BTreeSet<String>,
    reads_time: bool,
}

/// The elements on which a policy permits an action, and those on which it forbids it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Effects {
    pub permits: Predicate,
    pub forbids: Predicate,
}

impl Effects {
    const NONE: Self = Self {
        permits: Predicate::FALSE,
        forbids: Predicate::FALSE,
    };
}

/// What remains of a policy once the caller is known, by action and key. No key stands for all that are not listed.
#[derive(Debug, Default)]
pub(crate) struct Residual(BTreeMap<(Action, Option<Arc<str>>), Effects>);

impl Residual {
    pub(crate) fn effects(&self, action: Action, key: Option<&Arc<str>>) -> &Effects {
        let of = |key: Option<&Arc<str>>| self.0.get(&(action, key.cloned()));
        of(key).or_else(|| of(None)).unwrap_or(&Effects::NONE)
    }

    /// The keys that are decided otherwise than the rest.
    pub(crate) fn keys(&self, action: Action) -> impl Iterator<Item = &Arc<str>> {
        let of_action = self.0.keys().filter(move |(own, _)| *own == action);
        of_action.filter_map(|(_, key)| key.as_ref())
    }

    /// Whether the policy does not concern the caller.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

fn is_forbid(statement: &&cedar_policy::Policy) -> bool {
    statement.effect() == Effect::Forbid
}

impl Policy {
    /// Validates a text. The name is used in errors and explanations.
    ///
    /// # Errors
    /// The text cannot be parsed, fails strict validation, or has a condition that the store cannot evaluate.
    pub fn parse(name: &str, text: &str) -> Result<Self, PolicyError> {
        if text.strip_prefix(ONLY_FORBID).unwrap_or(text).len() > TEXT_BYTES_MAX {
            let message = format!(
                "the text is longer than {TEXT_BYTES_MAX} bytes; split it into several policies"
            );
            return Err(PolicyError::invalid(name, message));
        }
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        stacker::grow(PARSER_STACK_BYTES, || Self::validated(name, text))
    }

    fn validated(name: &str, text: &str) -> Result<Self, PolicyError> {
        let invalid = |message: String| PolicyError::invalid(name, message);
        let set: PolicySet = text
            .parse()
            .map_err(|error| PolicyError::diagnosed(name, text, &error))?;
        if set.num_of_templates() > 0 || set.num_of_policies() == 0 {
            return Err(invalid(
                "expected a `permit` or `forbid` statement without `?principal` and `?resource`"
                    .to_owned(),
            ));
        }
        let declarations = Declarations::of(&set).map_err(invalid)?;
        let (mut keys, mut is_timed) = (BTreeSet::new(), false);
        let mut trees = Vec::new();
        for statement in set.policies() {
            let tree = statement
                .to_pst()
                .map_err(|error| invalid(error.to_string()))?;
            check_depth(tree.body().clauses()).map_err(invalid)?;
            for Clause::When(condition) | Clause::Unless(condition) in tree.body().clauses() {
                check_names(condition, &declarations)
                    .map_err(|(word, message)| PolicyError::at_word(name, text, &word, message))?;
            }
            trees.push(tree);
        }
        let schema = schema(&declarations)?;
        let validated = Validator::new(schema.clone()).validate(&set, ValidationMode::Strict);
        if let Some(error) = validated.validation_errors().next() {
            return Err(PolicyError::diagnosed(name, text, error));
        }
        for tree in trees {
            if !matches!(
                tree.body().resource,
                ResourceConstraint::Any | ResourceConstraint::Is(_)
            ) {
                return Err(invalid(
                    "elements have no ids in policies; choose them by labels and properties"
                        .to_owned(),
                ));
            }
            for Clause::When(condition) | Clause::Unless(condition) in tree.body().clauses() {
                check_condition(condition, &declarations).map_err(invalid)?;
                collect_keys(condition, &mut keys).map_err(invalid)?;
                is_timed |= reads_time(condition);
            }
        }
        let set = match text.starts_with(ONLY_FORBID) {
            true => PolicySet::from_policies(set.policies().filter(is_forbid).cloned())
                .map_err(|error| invalid(error.to_string()))?,
            false => set,
        };
        Ok(Self {
            name: name.into(),
            declarations,
            schema,
            set,
            keys,
            reads_time: is_timed,
        })
    }

    /// Its name.
    #[must_use]
    pub const fn name(&self) -> &Arc<str> {
        &self.name
    }

    /// Whether it reads `context.time`, so that a decision holds for one instant only.
    #[must_use]
    pub const fn reads_time(&self) -> bool {
        self.reads_time
    }

    /// The attributes of the principal that it declares.
    pub fn attributes(&self) -> impl Iterator<Item = &str> {
        self.declarations.attributes.keys().map(String::as_str)
    }

    /// The properties of elements that it declares, which are all that it can test.
    pub fn properties(&self) -> impl Iterator<Item = &str> {
        self.declarations.properties.keys().map(String::as_str)
    }

    /// The roles that it names as `Role::"name"`.
    #[must_use]
    pub fn roles(&self) -> BTreeSet<String> {
        stacker::grow(STACK_BYTES, || {
            let all = self
                .set
                .policies()
                .flat_map(cedar_policy::Policy::entity_literals);
            let wanted = all.filter(|uid| uid.type_name().basename() == "Role");
            wanted.map(|uid| uid.id().unescaped().to_owned()).collect()
        })
    }

    /// Whether it has a `permit` statement.
    #[must_use]
    pub fn has_permit(&self) -> bool {
        !self.set.policies().all(|statement| is_forbid(&statement))
    }

    /// Whether it has a `forbid` statement.
    #[must_use]
    pub fn has_forbid(&self) -> bool {
        self.set.policies().any(|statement| is_forbid(&statement))
    }

    /// Whether a `forbid` statement names a role as a string, as in `Role::"name"`, and nothing says the same of a second role. That is
    /// said by the same statement if it names both, or by one that differs only in the name.
    #[must_use]
    pub fn forbids_only_to(&self, role: &str, other: &str) -> bool {
        let [role, other] = [role, other].map(|name| format!("\"{name}\""));
        let forbids = self.set.policies().filter(is_forbid);
        let texts: Vec<_> =
            stacker::grow(STACK_BYTES, || forbids.map(ToString::to_string).collect());
        let mut naming = texts.iter().filter(|text| text.contains(&role));
        naming.any(|text| !text.contains(&other) && !texts.contains(&text.replace(&role, &other)))
    }

    /// Whether the scope of one of its statements includes an action.
    fn concerns(&self, action: Action) -> bool {
        let is_it = |uid: &cedar_policy::EntityUid| uid.id().unescaped() == action.name();
        self.set
            .policies()
            .any(|statement| match statement.action_constraint() {
                ActionConstraint::Any => true,
                ActionConstraint::Eq(uid) => is_it(&uid),
                ActionConstraint::In(uids) => uids.iter().any(is_it),
            })
    }

    pub(crate) fn residual(&self, request: &Request) -> Result<Residual, PolicyError> {
        let entities = request.entities(&self.declarations, &self.schema)?;
        let effects = |action, key: Option<&str>| {
            let [nodes, relationships] = [true, false]
                .map(|is_node| self.effects(request, &entities, (action, key), is_node));
            let (nodes, relationships) = (nodes?, relationships?);
            Ok::<_, PolicyError>(Effects {
                permits: by_kind(nodes.permits, relationships.permits),
                forbids: by_kind(nodes.forbids, relationships.forbids),
            })
        };
        // It is longer than each key that the policy names, and so stands for all other keys.
        let unnamed = "_".repeat(self.keys.iter().map(String::len).max().unwrap_or(0) + 1);
        stacker::grow(STACK_BYTES, || {
            let mut residual = Residual::default();
            for action in Action::ALL
                .into_iter()
                .filter(|action| self.concerns(*action))
            {
                let others = effects(action, action.has_key().then_some(&unnamed))?;
                for key in self.keys.iter().filter(|_| action.has_key()) {
                    let named = effects(action, Some(key))?;
                    if named != others {
                        residual
                            .0
                            .insert((action, Some(key.as_str().into())), named);
                    }
                }
                if others != Effects::NONE {
                    residual.0.insert((action, None), others);
                }
            }
            Ok(residual)
        })
    }

    /// Its effects on an action, for nodes or for relationships.
    fn effects(
        &self,
        request: &Request,
        entities: &PartialEntities,
        (action, key): (Action, Option<&str>),
        is_node: bool,
    ) -> Result<Effects, PolicyError> {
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
        let (mut permits, mut forbids) = (Vec::new(), Vec::new());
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
        Ok(Effects {
            permits: Predicate::any(permits),
            forbids: Predicate::any(forbids),
        })
    }
}

/// One predicate for nodes and another for relationships.
fn by_kind(nodes: Predicate, relationships: Predicate) -> Predicate {
    match nodes == relationships {
        true => nodes,
        false => Predicate::any([
            Predicate::all([Predicate::IsNode, nodes]),
            Predicate::all([!Predicate::IsNode, relationships]),
        ]),
    }
}
