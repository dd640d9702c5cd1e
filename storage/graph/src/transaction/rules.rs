//! Rules within a transaction: checked for each element written, created and dropped.
//!
//! A rule is checked at the end of each statement against the view and the own writes, which gives an exact
//! error; and what was looked at is certified against what others commit meanwhile. A new rule has looked at
//! every element it is about.

use std::ops::ControlFlow;
use std::sync::Arc;

use super::existing::GoOn;
use super::footprint::fact;
use super::holders::Holders;
use super::{Changed, Result, SchemaChange, Transaction, TransactionState};
use crate::error::GraphError;
use crate::ids::{ElementId, IndexId, KeyId, Version};
use crate::log::replica::Replica;
use crate::redaction::marker::is_marker;
use crate::schema::catalog::ReadCatalog;
use crate::schema::index::{FULLTEXT_KEYS_MAX, RuleDefinition, RuleKind, Target};
use crate::schema::index_build::Build;
use crate::store::encoding::record::ElementState;
use crate::store::rows::meta::Statistic;
use crate::store::rows::{Key, VALUE_KEY_BYTES_MAX, prefix_end};
use crate::value::Value;
use crate::value::text::to_text;

/// An element in words.
pub(crate) fn named(element: ElementId) -> Box<str> {
    match element {
        ElementId::Node(id) => format!("node {id}"),
        ElementId::Relationship(id) => format!("relationship {id}"),
    }
    .into()
}

/// The names of the schema, read when an error needs them.
pub(crate) type Names<'a> = &'a dyn Fn() -> ReadCatalog;

/// What a rule demands of an element by itself.
pub(crate) fn check_alone(
    rule: &RuleDefinition,
    element: ElementId,
    names: Names<'_>,
    property: impl Fn(KeyId) -> Option<Value>,
) -> Result<()> {
    if !rule.kind.is_constraint() {
        return Ok(());
    }
    for key in &rule.keys {
        let value =
            property(*key).filter(|value| !matches!(value, Value::Sealed(it) if it.is_tombstone()));
        match (&value, rule.kind) {
            (None, kind) if kind.is_required() => {
                return Err(GraphError::PropertyMissing {
                    element: named(element),
                    property: property_name(rule, &names(), *key),
                    constraint: Arc::clone(&rule.name),
                });
            }
            (Some(value), RuleKind::Typed(types))
                if !(types.contain(value) || is_marker(value)) =>
            {
                return Err(GraphError::PropertyOfWrongType {
                    element: named(element),
                    property: property_name(rule, &names(), *key),
                    value: format!("{}, of type {}", to_text(value), value.type_name()).into(),
                    wanted: types.to_string().into(),
                    constraint: Arc::clone(&rule.name),
                });
            }
            _ => {}
        }
    }
    Ok(())
}

fn target_name(rule: &RuleDefinition, names: &ReadCatalog) -> Arc<str> {
    let name = |target: &Target| {
        match *target {
            Target::Label(label) => names.label_name(label),
            Target::Type(type_id) => names.type_name(type_id),
        }
        .unwrap_or_default()
    };
    match rule.targets.as_slice() {
        [one] => name(one),
        several => {
            let several: Vec<Arc<str>> = several.iter().map(name).collect();
            several.join("|").into()
        }
    }
}

pub(super) fn property_name(rule: &RuleDefinition, names: &ReadCatalog, key: KeyId) -> Box<str> {
    let key = names.key_name(key).unwrap_or_default();
    format!("{}.{key}", target_name(rule, names)).into()
}

/// The error that says which element has the values of another.
pub(crate) fn not_unique(
    rule: &RuleDefinition,
    element: ElementId,
    existing: ElementId,
    names: Names<'_>,
    property: impl Fn(KeyId) -> Option<Value>,
) -> GraphError {
    let names = names();
    let values = rule.keys.iter().map(|key| {
        let name = names.key_name(*key).unwrap_or_default();
        let value = property(*key).unwrap_or_default();
        format!("{name} = {value}")
    });
    let values: Vec<String> = values.collect();
    let word = match values.len() {
        1 => "property",
        _ => "properties",
    };
    let target = match rule.is_about_relationships() {
        true => "type",
        false => "label",
    };
    GraphError::NotUnique {
        element: named(element),
        target: format!("{target} {}", target_name(rule, &names)).into(),
        values: format!("{word} {}", values.join(", ")).into(),
        existing: named(existing),
        constraint: Arc::clone(&rule.name),
    }
}

/// Whether a row fits the store.
pub(crate) fn check_length(
    rule: &RuleDefinition,
    element: ElementId,
    names: Names<'_>,
    row: &[u8],
) -> Result<()> {
    let bytes = row.len() - rule.prefix().len() - 8;
    if bytes <= VALUE_KEY_BYTES_MAX {
        return Ok(());
    }
    let names = names();
    let properties = rule
        .keys
        .iter()
        .map(|key| property_name(rule, &names, *key));
    let properties: Vec<Box<str>> = properties.collect();
    Err(GraphError::IndexedValueTooLong {
        element: named(element),
        properties: properties.join(", ").into(),
        index: Arc::clone(&rule.name),
        bytes,
        limit: VALUE_KEY_BYTES_MAX,
    })
}

impl Replica {
    /// An element that counts and has a row of a rule with this start at a version: all of the row but its element.
    pub(crate) fn having(
        &self,
        rule: &RuleDefinition,
        start: &[u8],
        version: Version,
        mut counts: impl FnMut(ElementId) -> bool,
    ) -> Result<Option<ElementId>> {
        let set = rule.set();
        let values = &start[set.prefix.len()..];
        let mut having = None;
        let mut look = |element| {
            having = Some(element).filter(|element| counts(*element));
            having.is_none()
        };
        // A miss would have all pages built for one who only writes.
        match self.page_cache.built_index(rule, version) {
            Some(found) => found.page.find(values, version.0, |node| look(node.into())),
            None => {
                let end = prefix_end(start);
                let end = &end[set.prefix.len()..];
                let visit = |row: &[u8]| {
                    Ok(match look(rule.element_of(row)?) {
                        true => ControlFlow::Continue(None),
                        false => ControlFlow::Break(()),
                    })
                };
                match self.page_cache.built_sorted(rule, version) {
                    Some(found) => found.page.scan((values, end), version.0, visit)?,
                    None => self
                        .stored(version)
                        .skip_scan_set(&set, values, Some(end), visit)?,
                }
            }
        }
        Ok(having)
    }
}

impl Transaction {
    /// Checks the rules about an element as the transaction leaves it, if their properties were written. If it was written once, only
    /// those whose values it changes: else it may have got back a unique value that another one has taken meanwhile.
    pub(super) fn check_rules(
        &self,
        element: ElementId,
        before: Option<&ElementState>,
        state: &ElementState,
        (is_written_once, changed): (bool, Changed),
        holders: &mut Holders,
    ) -> Result<()> {
        let catalog = self.state.replica.catalog.load();
        if catalog.has_no_rule() {
            return Ok(());
        }
        if self.state.has_personal {
            self.check_sealed(&catalog, element, state)?;
        }
        let names = || self.raw_read().catalog();
        let shows_changes = is_written_once && !before.is_some_and(ElementState::has_timeline);
        for rule in catalog.rules_of(state) {
            let is_written = changed.meets(Changed::keys(rule.keys.iter().copied()));
            let is_same =
                || !is_written || (shows_changes && !rule.values_differ(before, Some(state)));
            // A timeline may have taken up states from before the rule.
            if !state.has_timeline() && is_same() {
                continue;
            }
            match state.has_timeline() {
                false => check_alone(rule, element, &names, |key| state.property(key).cloned())?,
                true => {
                    for state in state.at_any_time() {
                        check_alone(rule, element, &names, |key| state.property(key).cloned())?;
                    }
                }
            }
            if rule.kind.is_fulltext() {
                // Terms are never too long.
                continue;
            }
            for row in rule.rows_of_state(element, state) {
                if let Err(error) = check_length(rule, element, &names, &row) {
                    // It was there before the index, whose build will find it and fail.
                    let was_there = before.is_some_and(|before| {
                        rule.is_about(before) && rule.rows_of_state(element, before).contains(&row)
                    });
                    match was_there && !rule.kind.is_constraint() {
                        true => continue,
                        false => return Err(error),
                    }
                }
                if rule.kind.is_unique() && is_written {
                    self.check_row(rule, element, &row, state, holders)?;
                }
            }
        }
        Ok(())
    }

    /// Checks that nothing else has the row's values.
    fn check_row(
        &self,
        rule: &RuleDefinition,
        element: ElementId,
        row: &Key,
        state: &ElementState,
        holders: &mut Holders,
    ) -> Result<()> {
        let start = &row[..row.len() - 8];
        let end = prefix_end(start);
        self.require((fact::index(start), fact::index(&end)));
        let TransactionState { replica, view, .. } = &*self.state;
        let rows = || replica.count_now(Statistic::Index(rule.id));
        replica.page_cache.note_check(rule, start, rows);
        if self.has_stated_times() {
            let other = self.holder_beside(rule, start, element, holders)?;
            return other.map_or(Ok(()), |other| Err(self.taken(rule, element, other, state)));
        }
        let overlay = self.state.overlay.read();
        // An element of the view that the transaction has written is judged by what it is now.
        let is_other = |other| other != element && !overlay.has_state(other);
        let mut existing = replica.having(rule, start, *view, is_other)?;
        let candidates =
            (overlay.has_several()).then(|| overlay.values.range(Key::from(start)..end));
        for candidate in candidates.into_iter().flatten() {
            let other = rule.element_of(&candidate)?;
            let has_row = |state: Arc<ElementState>| {
                let rows = rule.rows_of_state(other, &state);
                rows.iter().any(|row| row[..] == *candidate)
            };
            if other != element && overlay.latest(other).is_some_and(has_row) {
                existing = existing.or(Some(other));
            }
        }
        drop(overlay);
        match existing {
            None => Ok(()),
            Some(existing) => Err(self.taken(rule, element, existing, state)),
        }
    }

    fn taken(
        &self,
        rule: &RuleDefinition,
        element: ElementId,
        existing: ElementId,
        state: &ElementState,
    ) -> GraphError {
        if !self.read().shows(existing, &rule.keys).unwrap_or(false) {
            return GraphError::HiddenConflict;
        }
        not_unique(
            rule,
            element,
            existing,
            &|| self.raw_read().catalog(),
            |key| state.property(key).cloned(),
        )
    }

    /// Creates a rule; its number and versions are given to it.
    ///
    /// # Errors
    /// There is such a rule or one of that name, or elements break it.
    pub fn create_rule(
        &self,
        name: &str,
        targets: Vec<Target>,
        keys: Vec<KeyId>,
        kind: RuleKind,
    ) -> Result<IndexId> {
        self.create_rule_while(name, targets, keys, kind, &mut |_| true)
    }

    /// The same, as long as `go_on` says so: it is asked for each element once that a constraint looks
    /// at, with the bytes that the check takes from now on.
    ///
    /// # Errors
    /// Also [`GraphError::Interrupted`].
    pub fn create_rule_while(
        &self,
        name: &str,
        targets: Vec<Target>,
        keys: Vec<KeyId>,
        kind: RuleKind,
        go_on: GoOn<'_>,
    ) -> Result<IndexId> {
        self.refuse_if_restricted("a change of indexes or constraints")?;
        if self.state.has_writes() {
            return Err(GraphError::SchemaAndData);
        }
        if !kind.is_constraint() && keys.len() > FULLTEXT_KEYS_MAX {
            return Err(GraphError::TooManyProperties {
                index: name.into(),
                count: keys.len(),
                limit: FULLTEXT_KEYS_MAX,
            });
        }
        let rule = RuleDefinition {
            id: self.leader()?.index_id(),
            name: name.into(),
            targets,
            keys,
            kind,
            created: Version::MAX,
            covers_from: Version::MAX,
            // What must hold is checked by the commit; an index alone comes about behind it.
            build: (!kind.is_constraint()).then_some(Build::START),
            dropped: None,
            is_by_property: false,
        };
        let mut schema = self.state.schema.lock();
        let catalog = self.state.replica.catalog.load_full();
        let is_dropped = |id: IndexId| {
            let mut changes = schema.iter();
            changes.any(|change| matches!(change, SchemaChange::Drop(rule) if rule.id == id))
        };
        let existing = catalog
            .all_rules()
            .filter(|other| other.dropped.is_none() && !is_dropped(other.id))
            .map(|other| &**other)
            .chain(schema.iter().filter_map(SchemaChange::created))
            .find(|other| other.clashes_with(&rule));
        if let Some(existing) = existing {
            let name = Arc::clone(&existing.name);
            return Err(
                match kind.is_constraint() && !existing.kind.is_constraint() {
                    true => GraphError::IndexInTheWay { index: name },
                    false => GraphError::SchemaExists { existing: name },
                },
            );
        }
        drop(catalog);
        self.check_personal_rule(&rule, &schema, go_on)?;
        if kind.is_constraint() && kind != RuleKind::Personal {
            self.check_existing_elements(&rule, go_on)?;
        }
        let id = rule.id;
        schema.push(SchemaChange::Create(rule));
        Ok(id)
    }

    /// Drops an index that belongs to no constraint.
    ///
    /// # Errors
    /// There is none of that name, or the transaction has changed data.
    pub fn drop_index(&self, name: &str) -> Result<()> {
        self.refuse_if_restricted("a change of indexes or constraints")?;
        self.drop_rule(name, false)
    }

    /// Drops a constraint and its index.
    ///
    /// # Errors
    /// There is none of that name, or the transaction has changed data.
    pub fn drop_constraint(&self, name: &str) -> Result<()> {
        self.refuse_if_restricted("a change of indexes or constraints")?;
        self.drop_rule(name, true)
    }

    fn drop_rule(&self, name: &str, is_constraint: bool) -> Result<()> {
        if self.state.has_writes() {
            return Err(GraphError::SchemaAndData);
        }
        let mut schema = self.state.schema.lock();
        let is_it = |rule: &RuleDefinition| {
            *rule.name == *name && rule.kind.is_constraint() == is_constraint
        };
        let created = schema
            .iter()
            .position(|change| matches!(change, SchemaChange::Create(rule) if is_it(rule)));
        if let Some(at) = created {
            schema.remove(at);
            return Ok(());
        }
        let catalog = self.state.replica.catalog.load();
        let rule = catalog.all_rules().find(|rule| {
            let mut changes = schema.iter();
            rule.dropped.is_none()
                && is_it(rule)
                && !changes
                    .any(|change| matches!(change, SchemaChange::Drop(gone) if gone.id == rule.id))
        });
        let Some(rule) = rule else {
            return Err(GraphError::NoSuchSchema {
                what: if is_constraint { "constraint" } else { "index" },
                name: name.into(),
            });
        };
        schema.push(SchemaChange::Drop(Arc::clone(rule)));
        Ok(())
    }
}
