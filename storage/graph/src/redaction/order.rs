//! What is to be erased, in terms that hold in every copy of a graph: its forks, its backups, and what is restored from these.
//!
//! ```text
//! order   := format(1) erasure family(32) extent(1) names count subject…
//! subject := element(9) birth header-hash(32) names
//! names   := 0 | 1 count name…
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_ledger::{Hash, leaf_hash};

use super::marker::is_marker;
use crate::error::GraphError;
use crate::graph::Graph;
use crate::ids::{ElementId, KeyId, Version};
use crate::log::replica::Replica;
use crate::schema::catalog::Catalog;
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::{ElementState, RecordRef};
use crate::store::encoding::varint::{Reader, put_u64};
use crate::store::kv::Family;
use crate::store::rows::closed::trailing_version;
use crate::store::rows::meta::TokenKind;
use crate::store::rows::{ELEMENT_KEY_BYTES, element_key, put_bytes, read_element_key, read_text};
use crate::valid_time::timeline::shown;
use crate::value::Value;

const FORMAT: u8 = 1;

/// Which values an erasure removes from the rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum Extent {
    /// None, because destroying the keys of the sealed values is enough. The redaction only announces the erasure.
    Keys = 0,
    /// The plain values.
    Plain = 1,
    /// The plain and the sealed values, because a key is not known or has to stay.
    Sealed = 2,
}

impl Extent {
    /// Whether rows are rewritten and salts destroyed.
    #[must_use]
    pub const fn removes_values(self) -> bool {
        !matches!(self, Self::Keys)
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (what, offset) = ("extent of an erasure", reader.offset());
        let found = reader.u8(what)?;
        let all = [Self::Keys, Self::Plain, Self::Sealed];
        all.get(usize::from(found))
            .copied()
            .ok_or(DecodeError::Unknown {
                what,
                found,
                offset,
            })
    }
}

/// An element that is to be erased. Copies of a graph give the same id to different elements, so it is identified by the commit
/// that created it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subject {
    /// Its id.
    pub element: ElementId,
    /// The version that created it.
    pub birth: Version,
    /// The hash of that commit's leaf.
    birth_hash: Hash,
    /// The plain properties that are erased beside the personal ones; `None` for all.
    pub properties: Option<Vec<Arc<str>>>,
}

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Order {
    /// The id of the erasure.
    pub erasure: Arc<str>,
    /// The [family](crate::rows::meta::Identity::family) of the graphs that it concerns.
    pub family: [u8; 32],
    /// What it removes from the rows.
    pub extent: Extent,
    /// The properties by which imports recognise the subjects; `None` for the identifiers that stay. If the list is
    /// empty, imports do not skip the subjects.
    pub identifiers: Option<Vec<Arc<str>>>,
    /// The elements, ascending.
    pub subjects: Vec<Subject>,
}

fn put_names(names: Option<&[Arc<str>]>, out: &mut Vec<u8>) {
    out.push(names.is_some().into());
    if let Some(names) = names {
        put_u64(names.len() as u64, out);
        names.iter().for_each(|it| put_bytes(it.as_bytes(), out));
    }
}

fn read_names(reader: &mut Reader<'_>) -> Result<Option<Vec<Arc<str>>>, DecodeError> {
    if !reader.flag("names")? {
        return Ok(None);
    }
    (0..reader.count(1, "names")?)
        .map(|_| Ok(Some(read_text(reader, "name")?.into())))
        .collect()
}

pub(super) fn read_element(reader: &mut Reader<'_>) -> Result<ElementId, DecodeError> {
    read_element_key(reader.take(ELEMENT_KEY_BYTES, "element")?)
}

impl Order {
    /// Its bytes, which hold no value of a property.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = vec![FORMAT];
        put_bytes(self.erasure.as_bytes(), &mut out);
        out.extend(self.family);
        out.push(self.extent as u8);
        put_names(self.identifiers.as_deref(), &mut out);
        put_u64(self.subjects.len() as u64, &mut out);
        for subject in &self.subjects {
            out.extend(element_key(subject.element));
            put_u64(subject.birth.0, &mut out);
            out.extend(subject.birth_hash.0);
            put_names(subject.properties.as_deref(), &mut out);
        }
        out
    }

    /// Reads what [`Self::encode`] wrote.
    ///
    /// # Errors
    /// The bytes are damaged, or a newer program wrote them.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let (reader, what) = (&mut Reader::new(bytes), "format of an erasure");
        let found = reader.u8(what)?;
        if found != FORMAT {
            return Err(DecodeError::Unknown {
                what,
                found,
                offset: 0,
            });
        }
        Ok(Self {
            erasure: read_text(reader, "id of an erasure")?.into(),
            family: reader.array("family")?,
            extent: Extent::decode(reader)?,
            identifiers: read_names(reader)?,
            subjects: (0..reader.count(ELEMENT_KEY_BYTES, "subjects")?)
                .map(|_| {
                    Ok(Subject {
                        element: read_element(reader)?,
                        birth: Version(reader.varint("birth")?),
                        birth_hash: Hash(reader.array("hash of a commit")?),
                        properties: read_names(reader)?,
                    })
                })
                .collect::<Result<_, DecodeError>>()?,
        })
    }
}

/// One version of an element.
pub(super) struct Recorded {
    pub from: Version,
    /// [`Version::MAX`] for the current one.
    pub to: Version,
    pub state: ElementState,
}

impl Subject {
    /// The properties that the subject loses, ascending, among those that it has in some versions.
    pub(super) fn erased_keys(&self, catalog: &Catalog, versions: &[Recorded]) -> Vec<KeyId> {
        let is_named = |key: KeyId| {
            let is_key = |name: &Arc<str>| {
                let token = catalog.token(TokenKind::Key, name);
                token.is_some_and(|(id, _)| id == key.0)
            };
            self.properties
                .as_ref()
                .is_none_or(|names| names.iter().any(is_key))
        };
        let is_personal = |key: KeyId| {
            let mut rules = catalog.personal_rules();
            rules.any(|rule| {
                rule.keys[0] == key && versions.iter().any(|it| rule.is_about(&it.state))
            })
        };
        let mut found = BTreeMap::new();
        for state in versions.iter().flat_map(|it| it.state.at_any_time()) {
            for (key, value) in shown(state.properties()) {
                if !is_marker(value) {
                    *found.entry(*key).or_default() |= matches!(value, Value::Sealed(_));
                }
            }
        }
        found.retain(|key, is_sealed| *is_sealed || is_named(*key) || is_personal(*key));
        found.into_keys().collect()
    }
}

impl Replica {
    /// The versions of an element that ended after a version, oldest first, and then its current one.
    pub(super) fn versions_of(
        &self,
        element: ElementId,
        after: Version,
    ) -> Result<Vec<Recorded>, GraphError> {
        let recorded = |bytes: &[u8], to| {
            let record = RecordRef::parse(bytes)?;
            let (from, state) = (record.from(), record.state()?);
            Ok::<_, GraphError>(Recorded { from, to, state })
        };
        let current = self.store.get(Family::Element, &element_key(element))?;
        let (mut rows, mut all) = (self.history().versions_after(element, after)?, Vec::new());
        while rows.valid() {
            let to = trailing_version(rows.key()).unwrap_or_default();
            all.push(recorded(rows.value(), to)?);
            rows.next();
        }
        rows.status()?;
        let current = current.map(|it| recorded(&it, Version::MAX)).transpose()?;
        // A commit may have ended it meanwhile.
        let last = all.last().map(|last| last.from);
        all.extend(current.filter(|it| last < Some(it.from)));
        Ok(all)
    }

    fn commit_hash(&self, version: Version) -> Result<Option<Hash>, GraphError> {
        if version > self.latest() {
            return Ok(None);
        }
        let leaf = self.commit_leaf(version)?;
        Ok(leaf.map(|(_, header)| leaf_hash(&header)))
    }
}

impl Graph {
    /// An element as the subject of an erasure; `None` if the graph never had it. Retention does not remove that knowledge.
    ///
    /// # Errors
    /// The store or a cold file cannot be read.
    pub fn subject_of(
        &self,
        element: ElementId,
        properties: Option<Vec<Arc<str>>>,
    ) -> Result<Option<Subject>, GraphError> {
        let replica = self.replica();
        let birth = match replica.horizon() {
            Version(0) => replica.stored(Version(0)).next_change(element)?,
            _ => {
                let first = self.commits_touching(element, replica.latest())?.next();
                first.transpose()?.map(|header| header.version)
            }
        };
        let Some(birth) = birth else {
            return Ok(None);
        };
        Ok(replica.commit_hash(birth)?.map(|birth_hash| Subject {
            element,
            birth,
            birth_hash,
            properties,
        }))
    }

    /// Whether the element that has the id of a subject here is that subject.
    ///
    /// # Errors
    /// The store or a cold file cannot be read.
    pub fn has_subject(&self, subject: &Subject) -> Result<bool, GraphError> {
        Ok(self.replica().commit_hash(subject.birth)? == Some(subject.birth_hash))
    }

    /// The properties that an erasure takes from a subject, ascending.
    ///
    /// # Errors
    /// The store or a cold file cannot be read.
    pub fn erased_keys(&self, subject: &Subject) -> Result<Vec<KeyId>, GraphError> {
        let replica = self.replica();
        let versions = replica.versions_of(subject.element, replica.horizon())?;
        Ok(subject.erased_keys(&replica.catalog.load(), &versions))
    }

    /// The values that an element has in any version that is kept and at any valid time, each once. Sealed values are opened,
    /// and those that cannot be opened are left out.
    ///
    /// # Errors
    /// The store or a cold file cannot be read.
    pub fn values_of(&self, element: ElementId) -> Result<Vec<(KeyId, Value)>, GraphError> {
        let (replica, mut values) = (self.replica(), indexmap::IndexMap::new());
        let cipher = crate::personal::Cipher {
            graph: self,
            trace: None,
        };
        for version in replica.versions_of(element, replica.horizon())? {
            for state in version.state.at_any_time() {
                for (key, value) in shown(state.properties()) {
                    let opened = (!is_marker(value)).then(|| cipher.open(*key, value.clone()));
                    if let Some(Ok(value)) = opened
                        && !value.is_null()
                    {
                        values.insert((*key, crate::value::key::key_of(&value)), value);
                    }
                }
            }
        }
        Ok(Vec::from_iter(
            values.into_iter().map(|((key, _), value)| (key, value)),
        ))
    }
}
