//! What the policies of a graph leave to one caller, and why.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_graph::value::Value;
use retrograph_graph::visibility::{ByKey, Predicate, Visibility};

use crate::error::PolicyError;
use crate::policy::{Policy, Residual};
use crate::request::{Request, Standing};
use crate::schema::Action;

/// Policies that were evaluated for one caller.
#[derive(Debug)]
pub struct Decision {
    reading: Standing,
    writing: Standing,
    /// The policies that concern the caller, by name.
    residuals: Vec<(Arc<str>, Residual)>,
}

/// One state of a node or a relationship.
#[derive(Clone, Debug, Default)]
pub struct Element {
    /// Whether it is a node.
    pub is_node: bool,
    /// The labels of a node, or the type of a relationship.
    pub labels: Vec<Arc<str>>,
    /// Its properties.
    pub properties: BTreeMap<Arc<str>, Value>,
}

/// Why an action on an element is allowed or not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reason {
    /// A grant on the whole graph allows it, and no policy forbids it.
    Granted,
    /// These policies permit it, and none forbids it.
    Permitted(Vec<Arc<str>>),
    /// These policies forbid it.
    Forbidden(Vec<Arc<str>>),
    /// No grant and no policy allows it.
    NotPermitted,
}

impl Decision {
    /// Evaluates policies with everything known but the element.
    ///
    /// # Errors
    /// The policies cannot be evaluated for this caller, who must then be refused.
    pub fn new<'p>(
        request: &Request,
        policies: impl IntoIterator<Item = &'p Policy>,
    ) -> Result<Self, PolicyError> {
        let mut residuals = Vec::new();
        for policy in policies {
            let residual = policy.residual(request)?;
            if !residual.is_empty() {
                residuals.push((Arc::clone(policy.name()), residual));
            }
        }
        Ok(Self {
            reading: request.reading,
            writing: request.writing,
            residuals,
        })
    }

    /// Whether a policy concerns the caller, whatever elements there are.
    #[must_use]
    pub fn is_concerned_by(&self, name: &str) -> bool {
        self.residuals.iter().any(|(own, _)| **own == *name)
    }

    /// What the caller may see and change.
    #[must_use]
    pub fn visibility(&self) -> Visibility {
        let mut visibility = Visibility {
            traverse: self.allowed(Action::Traverse, None),
            read: self.allowed_by_key(Action::Read),
            create: self.allowed(Action::Create, None),
            delete: self.allowed(Action::Delete, None),
            set_property: self.allowed_by_key(Action::SetProperty),
            set_labels: self.allowed(Action::SetLabels, None),
            reclassify: Predicate::TRUE,
        };
        // Without a restriction no attribute is protected.
        if visibility != Visibility::unrestricted() {
            visibility.reclassify = self.allowed(Action::Reclassify, None);
        }
        visibility
    }

    /// Why an action on an element is allowed or not. The key is that of an action on one property.
    #[must_use]
    pub fn explain(&self, action: Action, key: Option<&Arc<str>>, element: &Element) -> Reason {
        let (mut permitting, mut forbidding) = (Vec::new(), Vec::new());
        for (name, residual) in &self.residuals {
            let effects = residual.effects(action, key);
            permitting.extend(element.meets(&effects.permits).then(|| Arc::clone(name)));
            forbidding.extend(element.meets(&effects.forbids).then(|| Arc::clone(name)));
        }
        match self.standing(action) {
            _ if !forbidding.is_empty() => Reason::Forbidden(forbidding),
            Standing::Granted => Reason::Granted,
            Standing::ByPermit if !permitting.is_empty() => Reason::Permitted(permitting),
            Standing::ByPermit | Standing::Barred => Reason::NotPermitted,
        }
    }

    const fn standing(&self, action: Action) -> Standing {
        match (action, self.writing) {
            (Action::Traverse | Action::Read, _) => self.reading,
            (Action::Reclassify, Standing::Granted) => Standing::ByPermit,
            (_, writing) => writing,
        }
    }

    /// The elements on which an action is permitted and not forbidden.
    fn allowed(&self, action: Action, key: Option<&Arc<str>>) -> Predicate {
        let effects = || {
            self.residuals
                .iter()
                .map(|(_, residual)| residual.effects(action, key))
        };
        let permitted = match self.standing(action) {
            Standing::Granted => Predicate::TRUE,
            Standing::ByPermit => Predicate::any(effects().map(|effects| effects.permits.clone())),
            Standing::Barred => Predicate::FALSE,
        };
        let forbidden = Predicate::any(effects().map(|effects| effects.forbids.clone()));
        Predicate::all([permitted, !forbidden])
    }

    fn allowed_by_key(&self, action: Action) -> ByKey {
        let mut by_key = ByKey::all(self.allowed(action, None));
        let keys = self
            .residuals
            .iter()
            .flat_map(|(_, residual)| residual.keys(action));
        for key in BTreeSet::from_iter(keys) {
            let predicate = self.allowed(action, Some(key));
            if predicate != by_key.others {
                by_key.named.insert(Arc::clone(key), predicate);
            }
        }
        by_key
    }
}

impl Element {
    pub(crate) fn meets(&self, predicate: &Predicate) -> bool {
        match predicate {
            Predicate::Constant(value) => *value,
            Predicate::IsNode => self.is_node,
            Predicate::Label(name) => self.is_node && self.labels.contains(name),
            Predicate::Type(name) => !self.is_node && self.labels.contains(name),
            Predicate::Property(key, test) => self
                .properties
                .get(key)
                .is_some_and(|value| test.passes(value)),
            Predicate::Not(inner) => !self.meets(inner),
            Predicate::Earlier(inner) => self.meets(inner),
            Predicate::All(parts) => parts.iter().all(|part| self.meets(part)),
            Predicate::Any(parts) => parts.iter().any(|part| self.meets(part)),
        }
    }
}
