//! Who asks, and under which circumstances.

use std::collections::{BTreeMap, HashMap};

use cedar_policy::{
    Context, Entities, Entity, EntityId, EntityUid, PartialEntities, RestrictedExpression, Schema,
};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_graph::visibility::Literal;

use crate::declarations::Declarations;
use crate::error::PolicyError;
use crate::schema::{PROPERTY, quoted};

/// What the grants on a whole graph say about reading it, or about writing it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Standing {
    /// Nothing is allowed, whatever policies permit. The graph belongs to another tenant, for example.
    #[default]
    Barred,
    /// Only what a policy permits is allowed.
    ByPermit,
    /// Everything is allowed that no policy forbids.
    Granted,
}

/// Everything that policies may read, except the element.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// The user, as `principal.name` and as `User::"name"`.
    pub name: String,
    /// `principal.tenant`.
    pub tenant: String,
    /// The user's roles, as `principal.roles` and for `principal in Role::"name"`.
    pub roles: Vec<String>,
    /// The user's attributes and token claims. Those that are not declared are ignored.
    pub attributes: BTreeMap<String, Value>,
    /// What the grants on the whole graph say about reading.
    pub reading: Standing,
    /// The same for writing. A grant does not include the action `reclassify`.
    pub writing: Standing,
    /// `context.time`.
    pub time: SystemTime,
    /// `context.purpose`, as the caller claims it.
    pub purpose: Option<String>,
    /// `context.region`, the region of the member that answers.
    pub region: Option<String>,
}

pub(crate) fn uid(entity_type: &str, id: &str) -> Result<EntityUid, PolicyError> {
    let entity_type = entity_type.parse().map_err(PolicyError::evaluation)?;
    Ok(EntityUid::from_type_name_and_id(
        entity_type,
        EntityId::new(id),
    ))
}

fn string(text: &str) -> RestrictedExpression {
    RestrictedExpression::new_string(text.to_owned())
}

/// A constant as Cedar writes it.
pub(crate) fn cedar_text(literal: &Literal) -> String {
    match literal {
        Literal::Boolean(value) => value.to_string(),
        Literal::Integer(value) => value.to_string(),
        Literal::String(value) => quoted(value),
        Literal::Instant(milliseconds) => {
            format!("datetime(\"1970-01-01\").offset(duration(\"{milliseconds}ms\"))")
        }
    }
}

fn constant(literal: Literal) -> Result<RestrictedExpression, PolicyError> {
    Ok(match literal {
        Literal::Boolean(value) => RestrictedExpression::new_bool(value),
        Literal::Integer(value) => RestrictedExpression::new_long(value),
        Literal::String(value) => string(&value),
        Literal::Instant(_) => cedar_text(&literal)
            .parse()
            .map_err(PolicyError::evaluation)?,
    })
}

impl Request {
    /// The principal and its roles.
    pub(crate) fn entities(
        &self,
        declarations: &Declarations,
        schema: &Schema,
    ) -> Result<PartialEntities, PolicyError> {
        let mut attributes = HashMap::from([
            ("name".to_owned(), string(&self.name)),
            ("tenant".to_owned(), string(&self.tenant)),
            (
                "roles".to_owned(),
                RestrictedExpression::new_set(self.roles.iter().map(|role| string(role))),
            ),
        ]);
        for (name, declared) in &declarations.attributes {
            let Some(value) = self.attributes.get(name).filter(|value| !value.is_null()) else {
                continue;
            };
            // To leave the attribute out would switch off every `forbid` that tests it.
            let mistyped = || PolicyError::MistypedAttribute {
                name: name.clone(),
                expected: declared.to_string(),
            };
            let item = |value| constant(Literal::of(value).ok_or_else(mistyped)?);
            let value = match value {
                _ if !declared.test().passes(value) => return Err(mistyped()),
                Value::List(items) => RestrictedExpression::new_set(
                    items.iter().map(item).collect::<Result<Vec<_>, _>>()?,
                ),
                value => item(value)?,
            };
            attributes.insert(name.clone(), value);
        }
        let roles = self
            .roles
            .iter()
            .map(|role| uid("Role", role))
            .collect::<Result<_, _>>()?;
        let user = Entity::new(uid("User", &self.name)?, attributes, Clone::clone(&roles))
            .map_err(PolicyError::evaluation)?;
        let all = roles.into_iter().map(Entity::with_uid).chain([user]);
        let entities =
            Entities::from_entities(all, Some(schema)).map_err(PolicyError::evaluation)?;
        PartialEntities::from_concrete(entities, schema).map_err(PolicyError::evaluation)
    }

    /// The context of an action, with the key if the action is about one property.
    pub(crate) fn context(&self, key: Option<&str>) -> Result<Context, PolicyError> {
        let time = constant(Literal::Instant(self.time.0.div_euclid(1_000)))?;
        let texts = [
            ("purpose", self.purpose.as_deref()),
            ("region", self.region.as_deref()),
            (PROPERTY, key),
        ];
        let texts = texts
            .into_iter()
            .filter_map(|(name, text)| Some((name.to_owned(), string(text?))));
        Context::from_pairs(texts.chain([("time".to_owned(), time)]))
            .map_err(PolicyError::evaluation)
    }
}
