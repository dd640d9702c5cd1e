//! Lists of names. For a restricted caller they have only the names that a visible element has.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::Result;
use super::door::GraphRead;
use crate::ids::{ElementId, KeyId, LabelId, TypeId};
use crate::read::{Among, ScanCursor};
use crate::store::blocks::Space;

/// So many elements are scanned at a time.
const BATCH: usize = 256;

impl GraphRead {
    /// The labels of the view, by id.
    pub fn label_names(&self) -> Result<Vec<(LabelId, Arc<str>)>> {
        let all = self.candidate_names().labels();
        self.in_use(all, |label| self.has_any(Among::Nodes(Some(label))))
    }

    /// The relationship types of the view, by id.
    pub fn type_names(&self) -> Result<Vec<(TypeId, Arc<str>)>> {
        let all = self.candidate_names().relationship_types();
        self.in_use(all, |type_id| {
            self.has_any(Among::Relationships(&[type_id]))
        })
    }

    /// The property keys of the view, by id. For a restricted caller this may read all elements.
    pub fn key_names(&self) -> Result<Vec<(KeyId, Arc<str>)>> {
        let all = self.candidate_names().keys();
        if !self.is_restricted() {
            return Ok(all);
        }
        let mut used = BTreeSet::new();
        for among in Space::ALL.map(Among::all) {
            let sought = all.iter().map(|(key, _)| *key);
            let sought =
                sought.filter(|key| !used.contains(key) && !self.hides_all(among, Some(*key)));
            let mut sought = BTreeSet::from_iter(sought);
            self.find(among, |element| {
                let keys = self.keys_of(element)?.into_iter().flatten();
                used.extend(keys.filter(|key| sought.remove(key)));
                Ok(sought.is_empty())
            })?;
        }
        self.in_use(all, |key| Ok(used.contains(&key)))
    }

    fn in_use<T: Copy>(
        &self,
        all: Vec<(T, Arc<str>)>,
        is_used: impl Fn(T) -> Result<bool>,
    ) -> Result<Vec<(T, Arc<str>)>> {
        let mut names = Vec::with_capacity(all.len());
        for (id, name) in all {
            if !self.is_restricted() || is_used(id)? {
                names.push((id, name));
            }
        }
        Ok(names)
    }

    fn has_any(&self, among: Among<'_>) -> Result<bool> {
        self.find(among, |_| Ok(true))
    }

    /// Scans some elements until one passes a test. Returns whether one did.
    pub(super) fn find(
        &self,
        among: Among<'_>,
        mut test: impl FnMut(ElementId) -> Result<bool>,
    ) -> Result<bool> {
        let (mut cursor, mut nodes, mut rows) = (ScanCursor::default(), Vec::new(), Vec::new());
        while !cursor.is_done() {
            match among {
                Among::Nodes(None) => self.scan_nodes(&mut cursor, BATCH, &mut nodes)?,
                Among::Nodes(Some(label)) => {
                    self.scan_label(label, &mut cursor, BATCH, &mut nodes)?
                }
                Among::Relationships(types) => {
                    self.scan_relationships(types, &mut cursor, BATCH, &mut rows)?
                }
            }
            let relationships = rows.drain(..).map(|(id, ..)| ElementId::Relationship(id));
            for element in nodes.drain(..).map(ElementId::Node).chain(relationships) {
                if test(element)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
