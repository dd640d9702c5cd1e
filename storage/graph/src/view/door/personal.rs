//! Opens the sealed values of [personal properties](crate::personal), after the policy has let the caller see them. The
//! markers of [redactions](crate::redaction) open to null.

use std::sync::Arc;

use super::{GraphRead, Keys};
use crate::ids::{ElementId, IndexId, KeyId, Version};
use crate::personal::{Cipher, SubjectTrace};
use crate::read::elements::Source;
use crate::read::{Holding, RowsSought, ScanCursor, place};
use crate::redaction::PastId;
use crate::schema::catalog::Catalog;
use crate::schema::index::{RuleDefinition, RuleKind, Target};
use crate::store::blocks::Space;
use crate::store::encoding::record::ElementState;
use crate::value::Value;
use crate::value::column::Column;
use crate::value::key::key_of;
use crate::view::Result;

impl GraphRead {
    /// The same view, which tells a trace whose personal values it opens. So do all views that are derived from it.
    #[must_use]
    pub fn traced(self, trace: Option<Arc<SubjectTrace>>) -> Self {
        Self { trace, ..self }
    }

    /// Notes that the statement gets personal values past this view, so that its trace cannot name their subjects.
    pub fn note_any_subject(&self) {
        self.trace.as_deref().inspect(|trace| trace.note_any());
    }

    /// Whether the graph has personal properties. An erasure may then change what a past version answers.
    #[must_use]
    pub const fn has_personal_properties(&self) -> bool {
        self.raw.has_personal
    }

    /// Whether a stored value may differ from the one that is read.
    pub(in crate::view) fn has_concealed(&self) -> bool {
        self.raw.has_concealed()
    }

    /// What a cache of answers needs in its key beside the version; `None` before the graph's first entry.
    #[must_use]
    pub fn past_id(&self) -> Option<PastId> {
        self.identity().map(|identity| PastId {
            incarnation: (identity.graph, identity.incarnation),
            redacted_at: self.raw.redacted_at,
        })
    }

    /// The elements that the view's commit has erased, ascending, each with the properties that the caller could see.
    pub fn erased_by_commit(&self) -> Result<Vec<(ElementId, Vec<KeyId>)>> {
        let Some(redaction) = self.raw.redactions().at(self.version()) else {
            return Ok(Vec::new());
        };
        let mut erased = Vec::new();
        for (element, keys) in redaction.erased() {
            // What is hidden because its condition was erased is not announced.
            let mut shown = Vec::new();
            for key in keys {
                shown.extend(self.shows_ever(element, *key)?.then_some(*key));
            }
            if !(self.is_restricted() && shown.is_empty()) {
                erased.push((element, shown));
            }
        }
        Ok(erased)
    }

    /// Whether the policy lets the caller see a property of an element, which may have been deleted.
    fn shows_ever(&self, element: ElementId, key: KeyId) -> Result<bool> {
        let Some(mask) = &self.mask else {
            return Ok(true);
        };
        let read = mask.rights(place(element).0).read.of(key);
        Ok(
            self.shows_since(element, Version(0))?
                && mask.states(&self.raw, element)?.meet(read)?,
        )
    }

    /// Whether some elements may have sealed values or markers for some properties.
    #[inline]
    pub(super) fn may_be_sealed(&self, space: Space, keys: Keys<'_>) -> bool {
        let is_read = |key: &KeyId| match keys {
            Keys::These(keys) => keys.contains(key),
            Keys::All => true,
        };
        let is_declared = |catalog: &Catalog| {
            let mut rules = catalog.personal_rules();
            rules.any(|rule| rule.space() == space && is_read(&rule.keys[0]))
        };
        (self.raw.has_personal && self.raw.with_catalog(is_declared))
            || self.raw.redactions().marks(space, is_read)
    }

    fn cipher(&self) -> Cipher<'_> {
        Cipher {
            graph: self.raw.graph(),
            trace: self.trace.as_deref(),
        }
    }

    #[inline]
    pub(super) fn open(&self, key: KeyId, value: Value) -> Result<Value> {
        match value {
            Value::Sealed(_) => self.cipher().open(key, value),
            value => Ok(value),
        }
    }

    pub(in crate::view) fn open_state(&self, state: &mut ElementState) -> Result<()> {
        match self.has_concealed() {
            true => self.cipher().open_all(state.properties_mut()),
            false => Ok(()),
        }
    }

    #[inline]
    pub(super) fn open_source(&self, source: &mut Source) -> Result<()> {
        if !self.has_concealed() {
            return Ok(());
        }
        let mut properties = source.properties()?;
        if properties
            .iter()
            .any(|(_, value)| matches!(value, Value::Sealed(_)))
        {
            self.cipher().open_all(&mut properties)?;
            *source = Source::Own(Arc::new(source.state()?.with(properties)));
        }
        Ok(())
    }

    #[inline]
    pub(super) fn open_column(
        &self,
        space: Space,
        key: KeyId,
        rows: usize,
        column: &mut Column,
    ) -> Result<()> {
        let is_mixed = matches!(column, Column::Any(_) | Column::Dictionary { .. });
        if is_mixed && self.may_be_sealed(space, Keys::These(&[key])) {
            let sealed = std::mem::take(column);
            for row in 0..rows {
                column.push(self.cipher().open(key, sealed.get(row))?);
            }
        }
        Ok(())
    }

    pub(super) fn open_holdings(&self, mut holdings: Vec<Holding>) -> Result<Vec<Holding>> {
        for holding in holdings.iter_mut().filter(|_| self.has_concealed()) {
            self.cipher().open_all(&mut holding.properties)?;
        }
        Ok(holdings)
    }

    /// The constraint of a number, if it declares a property personal.
    pub(super) fn personal_rule(&self, id: IndexId) -> Option<Arc<RuleDefinition>> {
        let rule = || self.raw.with_catalog(|catalog| catalog.rule(id).cloned());
        self.raw
            .has_personal
            .then(rule)?
            .filter(|rule| rule.kind == RuleKind::Personal)
    }

    /// Appends at most `limit` elements whose personal property has the one value that is sought, in ascending order.
    pub(super) fn seek_personal(
        &self,
        rule: &RuleDefinition,
        sought: &RowsSought<'_>,
        (cursor, limit, out): (&mut ScanCursor, usize, &mut Vec<ElementId>),
    ) -> Result<()> {
        let RowsSought::Values([value], _) = sought else {
            return Err(crate::GraphError::IndexNotCovering {
                index: rule.id.0,
                version: self.version(),
            });
        };
        let (first, before, wanted) = (cursor.next_id(), out.len(), key_of(value));
        for element in self.raw.personal_candidates(self.cipher(), rule, value)? {
            let id = place(element).1;
            if out.len() - before >= limit.max(1) {
                *cursor = ScanCursor::from_id(id);
                return Ok(());
            }
            if id >= first
                && self.is_under(rule, element)?
                && key_of(&self.property(element, rule.keys[0])?) == wanted
            {
                out.push(element);
            }
        }
        if first == 0 && out.len() == before {
            // The value may be that of a subject who is recorded later.
            self.note_any_subject();
        }
        cursor.finish();
        Ok(())
    }

    fn is_under(&self, rule: &RuleDefinition, element: ElementId) -> Result<bool> {
        match (element, rule.targets[0]) {
            (ElementId::Node(id), Target::Label(label)) => self.has_label(id, label),
            // A relationship keeps its type.
            (ElementId::Relationship(id), Target::Type(_)) => self.relationship_exists(id),
            _ => Ok(false),
        }
    }
}
