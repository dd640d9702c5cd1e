//! A [`Visibility`] with ids in place of names, apart for nodes and for relationships.

use std::collections::{BTreeMap, BTreeSet};

use super::{ByKey, Predicate, Test, Visibility};
use crate::error::GraphError;
use crate::ids::{KeyId, LabelId, TypeId};
use crate::read::Among;
use crate::schema::catalog::ReadCatalog;
use crate::store::blocks::Space;
use crate::store::encoding::record::ElementState;
use crate::value::Value;

/// What a predicate reads of one state of an element.
pub(crate) trait Attributes {
    fn has_label(&self, label: LabelId) -> bool;
    fn type_id(&self) -> Option<TypeId>;
    fn value(&self, key: KeyId) -> Result<Value, GraphError>;

    /// Whether a predicate [of the past](Predicate::Earlier) holds.
    fn meets_earlier(&self, predicate: &Resolved, unknown: bool) -> Result<bool, GraphError>
    where
        Self: Sized,
    {
        predicate.holds_if(self, unknown)
    }
}

impl Attributes for ElementState {
    fn has_label(&self, label: LabelId) -> bool {
        self.labels().contains(&label)
    }

    fn type_id(&self) -> Option<TypeId> {
        crate::read::ends_of(self).map(|(type_id, ..)| type_id)
    }

    fn value(&self, key: KeyId) -> Result<Value, GraphError> {
        Ok(self.property(key).cloned().unwrap_or_default())
    }
}

/// Applies a test, which gives `unknown` for a redacted value. It refuses a sealed value, whose erasure would change who sees
/// the element.
pub(crate) fn passes(test: &Test, value: &Value, unknown: bool) -> Result<bool, GraphError> {
    match value {
        Value::Sealed(sealed) if sealed.is_marker() => Ok(unknown),
        Value::Sealed(sealed) if sealed.is_tombstone() => Ok(test.passes(&Value::Null)),
        Value::Sealed(_) => Err(GraphError::Personal(
            "a policy that applies to you has a condition on a personal property; its author has to use another property".to_owned(),
        )),
        value => Ok(test.passes(value)),
    }
}

/// A [`Predicate`] about the elements of one space.
#[derive(Debug)]
pub(crate) enum Resolved {
    Constant(bool),
    /// A test of a name that no element has. It is false, but is not folded as a constant: which indexes are listed and
    /// which shortcuts are taken must not depend on whether a hidden element has a name.
    UnknownName,
    /// The same for a relationship type.
    UnknownType,
    Label(LabelId),
    Type(TypeId),
    Property(KeyId, Test),
    Not(Box<Self>),
    Earlier(Box<Self>),
    /// A disjunction if `is_any`, else a conjunction.
    Joined {
        is_any: bool,
        parts: Vec<Self>,
    },
}

impl Resolved {
    fn new(predicate: &Predicate, space: Space, names: &ReadCatalog) -> Self {
        let is_node = space == Space::Nodes;
        let joined = |is_any: bool, parts: &[Predicate]| {
            let mut parts = Vec::from_iter(parts.iter().map(|part| Self::new(part, space, names)));
            parts.retain(|part| part.constant() != Some(!is_any));
            match parts.iter().any(|part| part.constant() == Some(is_any)) {
                true => Self::Constant(is_any),
                false if parts.len() <= 1 => parts.pop().unwrap_or(Self::Constant(!is_any)),
                false => Self::Joined { is_any, parts },
            }
        };
        let atom = match predicate {
            Predicate::Constant(value) => return Self::Constant(*value),
            Predicate::IsNode => return Self::Constant(is_node),
            Predicate::All(parts) => return joined(false, parts),
            Predicate::Any(parts) => return joined(true, parts),
            Predicate::Not(inner) => {
                return match Self::new(inner, space, names) {
                    Self::Constant(value) => Self::Constant(!value),
                    inner => Self::Not(Box::new(inner)),
                };
            }
            Predicate::Earlier(inner) => {
                return match Self::new(inner, space, names) {
                    Self::Constant(value) => Self::Constant(value),
                    inner => Self::Earlier(Box::new(inner)),
                };
            }
            Predicate::Label(name) if is_node => names.label(name).map(Self::Label),
            Predicate::Type(name) if !is_node => Some(
                names
                    .relationship_type(name)
                    .map_or(Self::UnknownType, Self::Type),
            ),
            Predicate::Label(_) | Predicate::Type(_) => return Self::Constant(false),
            Predicate::Property(name, test) => {
                names.key(name).map(|key| Self::Property(key, test.clone()))
            }
        };
        atom.unwrap_or(Self::UnknownName)
    }

    /// Its value, if that is the same for all elements.
    pub(crate) const fn constant(&self) -> Option<bool> {
        match self {
            Self::Constant(value) => Some(*value),
            _ => None,
        }
    }

    /// Its value for all of some elements, if their label or their types decide it.
    pub(crate) fn decided(&self, among: Among<'_>) -> Option<bool> {
        match (self, among) {
            (Self::Constant(value), _) => Some(*value),
            // The types that are asked for exist, so an unknown one is not among them.
            (Self::UnknownType, Among::Relationships([_, ..])) => Some(false),
            (Self::Label(label), Among::Nodes(known)) => (known == Some(*label)).then_some(true),
            (Self::Type(type_id), Among::Relationships(types @ [_, ..])) => {
                let is_among = types.contains(type_id);
                (!is_among || types.len() == 1).then_some(is_among)
            }
            (Self::Earlier(inner), _) => inner.decided(among),
            (Self::Not(inner), _) => inner.decided(among).map(|value| !value),
            (Self::Joined { is_any, parts }, _) => {
                let mut result = Some(!is_any);
                for part in parts {
                    match part.decided(among) {
                        Some(value) if value == *is_any => return Some(value),
                        Some(_) => {}
                        None => result = None,
                    }
                }
                result
            }
            _ => None,
        }
    }

    /// Whether it holds for a state, whatever values the state's redacted properties had. An erasure thus grants nobody anything.
    pub(crate) fn holds(&self, state: &impl Attributes) -> Result<bool, GraphError> {
        self.holds_if(state, false)
    }

    /// Whether it holds if the tests of redacted values give `unknown`, and the opposite under a negation.
    pub(crate) fn holds_if(
        &self,
        state: &impl Attributes,
        unknown: bool,
    ) -> Result<bool, GraphError> {
        Ok(match self {
            Self::Constant(value) => *value,
            Self::UnknownName | Self::UnknownType => false,
            Self::Label(label) => state.has_label(*label),
            Self::Type(type_id) => state.type_id() == Some(*type_id),
            Self::Property(key, test) => passes(test, &state.value(*key)?, unknown)?,
            Self::Not(inner) => !inner.holds_if(state, !unknown)?,
            Self::Earlier(inner) => state.meets_earlier(inner, unknown)?,
            Self::Joined { is_any, parts } => {
                for part in parts {
                    if part.holds_if(state, unknown)? == *is_any {
                        return Ok(*is_any);
                    }
                }
                !is_any
            }
        })
    }
}

/// A [`ByKey`] about the elements of one space.
#[derive(Debug)]
pub(crate) struct ResolvedByKey {
    named: BTreeMap<KeyId, Resolved>,
    /// The predicates of keys that no element has. They count in [`Self::hold_for`] like those of other keys.
    of_unknown_keys: Vec<Resolved>,
    others: Resolved,
}

impl ResolvedByKey {
    fn new(by_key: &ByKey, space: Space, names: &ReadCatalog) -> Self {
        let (mut named, mut of_unknown_keys) = (BTreeMap::new(), Vec::new());
        for (name, predicate) in &by_key.named {
            let resolved = Resolved::new(predicate, space, names);
            match names.key(name) {
                Some(key) => drop(named.insert(key, resolved)),
                None => of_unknown_keys.push(resolved),
            }
        }
        Self {
            named,
            of_unknown_keys,
            others: Resolved::new(&by_key.others, space, names),
        }
    }

    pub(crate) fn of(&self, key: KeyId) -> &Resolved {
        self.named.get(&key).unwrap_or(&self.others)
    }

    /// The predicates of all keys.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Resolved> {
        self.named
            .values()
            .chain(&self.of_unknown_keys)
            .chain([&self.others])
    }

    /// Whether the predicates of all keys are known to hold for some elements.
    pub(crate) fn hold_for(&self, among: Among<'_>) -> bool {
        let mut all = self
            .named
            .values()
            .chain(&self.of_unknown_keys)
            .chain([&self.others]);
        all.all(|predicate| predicate.decided(among) == Some(true))
    }
}

/// What may be seen of the elements of one space.
#[derive(Debug)]
pub(crate) struct ReadRights {
    pub traverse: Resolved,
    pub read: ResolvedByKey,
}

impl ReadRights {
    pub(crate) fn new(visibility: &Visibility, space: Space, names: &ReadCatalog) -> Self {
        Self {
            traverse: Resolved::new(&visibility.traverse, space, names),
            read: ResolvedByKey::new(&visibility.read, space, names),
        }
    }

    /// Whether all of some elements are known to be hidden, or a property on all of them.
    pub(crate) fn hides_all(&self, among: Among<'_>, key: Option<KeyId>) -> bool {
        let mut predicates = [&self.traverse]
            .into_iter()
            .chain(key.map(|key| self.read.of(key)));
        predicates.any(|predicate| predicate.decided(among) == Some(false))
    }
}

/// What may be written of the elements of one space.
pub(crate) struct WriteRights {
    pub seen: ReadRights,
    pub create: Resolved,
    pub delete: Resolved,
    pub set_property: ResolvedByKey,
    pub set_labels: Resolved,
    pub reclassify: Resolved,
    /// The labels that any predicate reads.
    pub labels_read: BTreeSet<LabelId>,
    /// The properties that any predicate reads.
    pub keys_read: BTreeSet<KeyId>,
}

impl WriteRights {
    pub(crate) fn new(visibility: &Visibility, space: Space, names: &ReadCatalog) -> Self {
        let (mut labels_read, mut keys_read) = (BTreeSet::new(), BTreeSet::new());
        for predicate in visibility.predicates() {
            predicate.visit_atoms(&mut |atom| match atom {
                Predicate::Label(name) => labels_read.extend(names.label(name)),
                Predicate::Property(name, _) => keys_read.extend(names.key(name)),
                _ => {}
            });
        }
        let resolve = |predicate| Resolved::new(predicate, space, names);
        Self {
            seen: ReadRights::new(visibility, space, names),
            create: resolve(&visibility.create),
            delete: resolve(&visibility.delete),
            set_property: ResolvedByKey::new(&visibility.set_property, space, names),
            set_labels: resolve(&visibility.set_labels),
            reclassify: resolve(&visibility.reclassify),
            labels_read,
            keys_read,
        }
    }
}
