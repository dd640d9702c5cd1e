//! Names and schema: labels, types, property keys, indexes and constraints, each with the versions
//! in which it exists.
//!
//! All of it is held in memory as one immutable [`Catalog`], replaced as a whole when a commit
//! changes it, so a view pays one atomic load. Numbers are never reused, which makes plans and
//! records independent of time; a name counts in a view if it was there at the view's version.
//!
//! Indexes and constraints share one shape, a [rule](super::index). The *logical* schema of a view is that
//! of its version; which index can be *used* is decided by today's rows: one that still exists and covers
//! the version.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use foldhash::fast::RandomState;
use smallvec::SmallVec;

use super::index::{RuleDefinition, RuleKind, Target};
use crate::error::GraphError;
use crate::ids::{IndexId, KeyId, LabelId, TypeId, Version};
use crate::read::Among;
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::ElementState;
use crate::store::kv::{Family, OrderedStore};
use crate::store::rows::meta::{
    TokenKind, read_index_key, read_token, read_token_key, rule_row_prefix, token_prefix,
};
use crate::store::rows::prefix_end;
use crate::transaction::OwnWrites;
use crate::transaction::footprint::fact;
use crate::visibility::resolved::ReadRights;

/// The names of one kind.
#[derive(Clone, Default)]
struct Tokens {
    by_name: HashMap<Arc<str>, u32, RandomState>,
    by_id: BTreeMap<u32, (Arc<str>, Version)>,
}

/// All names and all schema there ever were.
#[derive(Clone, Default)]
pub(crate) struct Catalog {
    tokens: [Tokens; 3],
    rules: BTreeMap<IndexId, Arc<RuleDefinition>>,
    /// Those that commits check and whose rows they keep now, by target.
    rules_by_target: HashMap<Target, Vec<Arc<RuleDefinition>>, RandomState>,
    /// The constraints that declare or once declared a property personal.
    personal: BTreeMap<IndexId, Arc<RuleDefinition>>,
    /// Counts changes.
    pub epoch: u64,
}

impl Catalog {
    /// Reads the catalog from its rows.
    pub fn load(store: &dyn OrderedStore) -> Result<Self, GraphError> {
        let mut catalog = Self::default();
        let prefix = token_prefix();
        let mut cursor = store.scan(Family::Meta, &prefix, &prefix_end(&prefix), false)?;
        while cursor.valid() {
            let (kind, id) = read_token_key(cursor.key())?;
            let (created, name) = read_token(cursor.value())?;
            catalog.add_token(kind, id, name, created)?;
            cursor.next();
        }
        cursor.status()?;
        let prefix = rule_row_prefix();
        let mut cursor = store.scan(Family::Meta, &prefix, &prefix_end(&prefix), false)?;
        while cursor.valid() {
            let id = read_index_key(cursor.key())?;
            catalog.put_rule(RuleDefinition::decode_row(id, cursor.value())?);
            cursor.next();
        }
        cursor.status()?;
        Ok(catalog)
    }

    /// Adds a token. Returns whether it was new; one that contradicts an older one is an error.
    pub fn add_token(
        &mut self,
        kind: TokenKind,
        id: u32,
        name: &str,
        created: Version,
    ) -> Result<bool, DecodeError> {
        let tokens = &mut self.tokens[kind as usize];
        match (tokens.by_name.get(name), tokens.by_id.get(&id)) {
            (None, None) => {
                let name: Arc<str> = name.into();
                tokens.by_name.insert(Arc::clone(&name), id);
                tokens.by_id.insert(id, (name, created));
                self.epoch += 1;
                Ok(true)
            }
            (Some(&known), Some(_)) if known == id => Ok(false),
            _ => Err(DecodeError::Invalid {
                what: "token",
                offset: 0,
            }),
        }
    }

    /// Adds or replaces a rule.
    pub fn put_rule(&mut self, definition: RuleDefinition) {
        self.put_rule_progress(definition);
        self.epoch += 1;
    }

    /// Replaces a rule of which nothing has changed that plans could depend on.
    pub fn put_rule_progress(&mut self, definition: RuleDefinition) {
        let definition = Arc::new(definition);
        for target in &definition.targets {
            let of_target = self.rules_by_target.entry(*target).or_default();
            of_target.retain(|rule| rule.id != definition.id);
            if definition.is_kept() {
                of_target.push(Arc::clone(&definition));
            }
        }
        if definition.kind == RuleKind::Personal {
            self.personal.insert(definition.id, Arc::clone(&definition));
        }
        self.rules.insert(definition.id, definition);
    }

    /// Whether any property was ever declared personal, so that values may be sealed.
    pub fn has_personal(&self) -> bool {
        !self.personal.is_empty()
    }

    /// The constraints that declare properties personal, also those that were dropped.
    pub fn personal_rules(&self) -> impl Iterator<Item = &Arc<RuleDefinition>> {
        self.personal.values()
    }

    /// A rule, also one that was dropped.
    pub fn rule(&self, id: IndexId) -> Option<&Arc<RuleDefinition>> {
        self.rules.get(&id)
    }

    /// All rules there ever were.
    pub fn all_rules(&self) -> impl Iterator<Item = &Arc<RuleDefinition>> {
        self.rules.values()
    }

    /// Whether there is no rule now.
    pub fn has_no_rule(&self) -> bool {
        self.rules_by_target.values().all(Vec::is_empty)
    }

    /// The rules that exist now about a label or a type.
    pub fn rules_about(&self, target: Target) -> &[Arc<RuleDefinition>] {
        self.rules_by_target.get(&target).map_or(&[], Vec::as_slice)
    }

    /// The rules that exist now about any of some labels or types, each once.
    pub fn rules_about_any(
        &self,
        targets: impl Iterator<Item = Target>,
    ) -> SmallVec<&Arc<RuleDefinition>, 4> {
        let mut rules = SmallVec::<&Arc<RuleDefinition>, 4>::new();
        for rule in targets.flat_map(|target| self.rules_about(target)) {
            // One about several labels comes by each of them.
            if rule.targets.len() == 1 || rules.iter().all(|known| known.id != rule.id) {
                rules.push(rule);
            }
        }
        rules
    }

    /// The rules that exist now about an element in a state.
    pub fn rules_of(&self, state: &ElementState) -> SmallVec<&Arc<RuleDefinition>, 4> {
        let of_type = match state {
            ElementState::Node { .. } => None,
            ElementState::Relationship { type_id, .. } => Some(Target::Type(*type_id)),
        };
        let labels = state.labels().iter().copied().map(Target::Label);
        self.rules_about_any(labels.chain(of_type))
    }

    /// Whether there are [any](Self::rules_of).
    #[inline]
    pub fn has_rules_of(&self, state: &ElementState) -> bool {
        let has_rules = |target| !self.rules_about(target).is_empty();
        match state {
            ElementState::Node { labels, .. } => {
                labels.iter().any(|id| has_rules(Target::Label(*id)))
            }
            ElementState::Relationship { type_id, .. } => has_rules(Target::Type(*type_id)),
        }
    }

    /// Whether something that has rows exists now under a name.
    pub fn has_index_named(&self, name: &str) -> bool {
        let mut rules = self.rules.values();
        rules.any(|rule| rule.dropped.is_none() && rule.kind.has_rows() && *rule.name == *name)
    }

    /// The id and the first version of a name.
    pub fn token(&self, kind: TokenKind, name: &str) -> Option<(u32, Version)> {
        let tokens = &self.tokens[kind as usize];
        let id = *tokens.by_name.get(name)?;
        Some((id, tokens.by_id.get(&id)?.1))
    }

    /// The name of an id and its first version.
    pub fn token_name(&self, kind: TokenKind, id: u32) -> Option<(&Arc<str>, Version)> {
        self.tokens[kind as usize]
            .by_id
            .get(&id)
            .map(|(name, created)| (name, *created))
    }

    /// The ids of a kind, ascending.
    pub fn tokens_of(&self, kind: TokenKind) -> impl Iterator<Item = u32> {
        self.tokens[kind as usize].by_id.keys().copied()
    }

    /// One more than the greatest id of a kind.
    pub fn next_token(&self, kind: TokenKind) -> u32 {
        self.tokens[kind as usize]
            .by_id
            .last_key_value()
            .map_or(0, |(id, _)| id + 1)
    }

    /// One more than the greatest id of a rule.
    pub fn next_index(&self) -> u32 {
        self.rules.last_key_value().map_or(0, |(id, _)| id.0 + 1)
    }

    fn tokens_at(
        &self,
        kind: TokenKind,
        version: Version,
    ) -> impl Iterator<Item = (u32, Arc<str>)> {
        self.tokens[kind as usize]
            .by_id
            .iter()
            .filter(move |(_, (_, created))| *created <= version)
            .map(|(id, (name, _))| (*id, Arc::clone(name)))
    }
}

/// The names and the schema as seen by one view.
#[derive(Clone)]
pub struct ReadCatalog {
    pub(crate) catalog: Arc<Catalog>,
    pub(crate) version: Version,
    /// The version whose rows the view reads, which indexes have to reach back to.
    pub(crate) rows: Version,
    pub(crate) own: Option<OwnWrites>,
    /// What a restricted caller may see, by space.
    pub(crate) rights: Option<Arc<[ReadRights; 2]>>,
}

impl ReadCatalog {
    fn id(&self, kind: TokenKind, name: &str) -> Option<u32> {
        match self.catalog.token(kind, name) {
            Some((id, created)) if created <= self.version => return Some(id),
            _ => {}
        }
        self.own.as_ref().and_then(|own| own.token(kind, name))
    }

    fn name(&self, kind: TokenKind, id: u32) -> Option<Arc<str>> {
        match self.catalog.token_name(kind, id) {
            Some((name, created)) if created <= self.version => return Some(Arc::clone(name)),
            _ => {}
        }
        self.own.as_ref().and_then(|own| own.token_name(kind, id))
    }

    fn all(&self, kind: TokenKind) -> Vec<(u32, Arc<str>)> {
        let mut all: Vec<_> = self.catalog.tokens_at(kind, self.version).collect();
        if let Some(own) = &self.own {
            let (lower, upper) = fact::starting_with(fact::token(kind, ""));
            own.note(|footprint| footprint.range(&lower, &upper));
            all.extend(own.tokens(kind));
            all.sort_unstable_by_key(|(id, _)| *id);
            all.dedup_by_key(|(id, _)| *id);
        }
        all
    }

    /// The label of this name, if there is one in the view.
    #[must_use]
    pub fn label(&self, name: &str) -> Option<LabelId> {
        self.id(TokenKind::Label, name).map(LabelId)
    }

    /// The relationship type of this name, if there is one in the view.
    #[must_use]
    pub fn relationship_type(&self, name: &str) -> Option<TypeId> {
        self.id(TokenKind::Type, name).map(TypeId)
    }

    /// The property key of this name, if there is one in the view.
    #[must_use]
    pub fn key(&self, name: &str) -> Option<KeyId> {
        self.id(TokenKind::Key, name).map(KeyId)
    }

    /// The name of a label.
    #[must_use]
    pub fn label_name(&self, id: LabelId) -> Option<Arc<str>> {
        self.name(TokenKind::Label, id.0)
    }

    /// The name of a relationship type.
    #[must_use]
    pub fn type_name(&self, id: TypeId) -> Option<Arc<str>> {
        self.name(TokenKind::Type, id.0)
    }

    /// The name of a property key.
    #[must_use]
    pub fn key_name(&self, id: KeyId) -> Option<Arc<str>> {
        self.name(TokenKind::Key, id.0)
    }

    /// All labels of the view, by id.
    #[must_use]
    pub(crate) fn labels(&self) -> Vec<(LabelId, Arc<str>)> {
        let all = self.all(TokenKind::Label);
        all.into_iter()
            .map(|(id, name)| (LabelId(id), name))
            .collect()
    }

    /// All relationship types of the view, by id.
    #[must_use]
    pub(crate) fn relationship_types(&self) -> Vec<(TypeId, Arc<str>)> {
        let all = self.all(TokenKind::Type);
        all.into_iter()
            .map(|(id, name)| (TypeId(id), name))
            .collect()
    }

    /// All property keys of the view, by id.
    #[must_use]
    pub(crate) fn keys(&self) -> Vec<(KeyId, Arc<str>)> {
        let all = self.all(TokenKind::Key);
        all.into_iter()
            .map(|(id, name)| (KeyId(id), name))
            .collect()
    }

    /// For each label or type of an index or constraint and each of its properties, whether that is hidden altogether.
    fn hidden_parts(&self, rule: &RuleDefinition) -> impl Iterator<Item = bool> {
        rule.targets.iter().map(Among::of).flat_map(move |among| {
            let rights = self
                .rights
                .as_ref()
                .map(|rights| &rights[among.space() as usize]);
            let is_hidden =
                move |key: &KeyId| rights.is_some_and(|it| it.hides_all(among, Some(*key)));
            rule.keys.iter().map(is_hidden)
        })
    }

    /// Whether an index or constraint is listed and used for plans, which shows all the names in it.
    fn shows(&self, rule: &RuleDefinition) -> bool {
        self.rights.is_none() || !self.hidden_parts(rule).any(|is_hidden| is_hidden)
    }

    /// Whether an index may have anything that the caller sees.
    pub(crate) fn shows_part_of(&self, rule: &RuleDefinition) -> bool {
        !self.hidden_parts(rule).all(|is_hidden| is_hidden)
    }

    pub(crate) fn shows_rule(&self, id: IndexId) -> bool {
        self.catalog.rule(id).is_some_and(|rule| self.shows(rule))
    }

    /// A constraint or an index of any version, also one that has been dropped.
    #[must_use]
    pub fn rule(&self, id: IndexId) -> Option<Arc<RuleDefinition>> {
        self.catalog
            .rule(id)
            .filter(|rule| self.shows(rule))
            .cloned()
    }

    /// The constraints and indexes of the logical schema at the view's version.
    #[must_use]
    pub fn rules(&self) -> Vec<Arc<RuleDefinition>> {
        self.catalog
            .all_rules()
            .filter(|rule| rule.exists_at(self.version) && self.shows(rule))
            .cloned()
            .collect()
    }

    /// The rules about a label or type whose rows can be *used* at the view's version, and those that declare a property
    /// personal, which can be searched by equality at any version.
    #[must_use]
    pub fn usable_rules(&self, target: Target) -> Vec<Arc<RuleDefinition>> {
        self.catalog
            .rules_about(target)
            .iter()
            .filter(|rule| {
                let has_rows = rule.kind.has_rows() && rule.covers_from <= self.rows;
                (has_rows || rule.kind == RuleKind::Personal) && self.shows(rule)
            })
            .cloned()
            .collect()
    }

    /// The index on one property of the nodes of a label that can be *used* at the view's version, if any:
    /// rather one that makes values unique.
    #[must_use]
    pub fn index_on(&self, label: LabelId, key: KeyId) -> Option<Arc<RuleDefinition>> {
        let rules = self.catalog.rules_about(Target::Label(label)).iter();
        rules
            .filter(|rule| rule.one_property() == Some((label, key)))
            .filter(|rule| rule.covers_from <= self.rows && self.shows(rule))
            .max_by_key(|rule| rule.kind.is_unique())
            .cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::index::{IndexSort, RuleKind};
    use crate::schema::index_build::Build;

    #[test]
    fn a_token_keeps_its_number() {
        let mut catalog = Catalog::default();
        assert!(
            catalog
                .add_token(TokenKind::Label, 3, "A", Version(2))
                .unwrap()
        );
        assert!(
            !catalog
                .add_token(TokenKind::Label, 3, "A", Version(5))
                .unwrap()
        );
        assert!(
            catalog
                .add_token(TokenKind::Label, 4, "A", Version(5))
                .is_err()
        );
        assert!(
            catalog
                .add_token(TokenKind::Label, 3, "B", Version(5))
                .is_err()
        );
        assert!(
            catalog
                .add_token(TokenKind::Type, 3, "B", Version(5))
                .unwrap()
        );
        assert_eq!(catalog.token(TokenKind::Label, "A"), Some((3, Version(2))));
        assert_eq!(catalog.next_token(TokenKind::Label), 4);
        assert_eq!(catalog.next_token(TokenKind::Key), 0);
    }

    #[test]
    fn names_and_schema_belong_to_versions() {
        let mut catalog = Catalog::default();
        catalog
            .add_token(TokenKind::Label, 1, "A", Version(2))
            .unwrap();
        let mut index = RuleDefinition {
            id: IndexId(0),
            name: "i".into(),
            targets: vec![Target::Label(LabelId(1))],
            keys: vec![KeyId(1)],
            kind: RuleKind::Index(IndexSort::Range),
            created: Version(3),
            covers_from: Version(3),
            build: None,
            dropped: None,
            is_by_property: false,
        };
        catalog.put_rule(index.clone());
        let at = |catalog: &Catalog, version| ReadCatalog {
            rows: Version(version),
            catalog: Arc::new(catalog.clone()),
            version: Version(version),
            own: None,
            rights: None,
        };
        assert_eq!(at(&catalog, 1).label("A"), None);
        assert_eq!(at(&catalog, 2).label("A"), Some(LabelId(1)));
        assert!(at(&catalog, 2).index_on(LabelId(1), KeyId(1)).is_none());
        assert!(at(&catalog, 3).index_on(LabelId(1), KeyId(1)).is_some());
        let populating = RuleDefinition {
            covers_from: Version::MAX,
            build: Some(Build::START),
            ..index.clone()
        };
        catalog.put_rule(populating);
        assert_eq!(at(&catalog, 3).rules().len(), 1);
        assert!(at(&catalog, 9).index_on(LabelId(1), KeyId(1)).is_none());
        assert_eq!(catalog.rules_about(Target::Label(LabelId(1))).len(), 1);
        let failed = RuleDefinition {
            covers_from: Version::MAX,
            build: Some(Build::Failed {
                element: 1,
                bytes: 9,
            }),
            ..index.clone()
        };
        catalog.put_rule(failed);
        assert!(catalog.rules_about(Target::Label(LabelId(1))).is_empty());
        assert_eq!(at(&catalog, 3).rules().len(), 1);
        index.build = Some(Build::Complete);
        index.covers_from = Version(5);
        catalog.put_rule(index.clone());
        assert!(at(&catalog, 4).index_on(LabelId(1), KeyId(1)).is_none());
        assert!(at(&catalog, 5).index_on(LabelId(1), KeyId(1)).is_some());
        index.dropped = Some(Version(7));
        catalog.put_rule(index);
        // The schema of version 5 had the index, but its rows are gone.
        assert_eq!(at(&catalog, 5).rules().len(), 1);
        assert!(at(&catalog, 5).index_on(LabelId(1), KeyId(1)).is_none());
        assert!(at(&catalog, 7).rules().is_empty());
    }
}
