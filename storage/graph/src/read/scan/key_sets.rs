//! The keys of many elements. Few sets of keys occur, and elements that follow one another mostly have the same.

use hashbrown::HashMap;

use crate::ids::{ElementId, KeyId, Version};
use crate::log::provenance::PROVENANCE_KEY;
use crate::read::{RawRead, Result, id_of, place, record_in};
use crate::store::blocks::BLOCK_IDS;
use crate::store::encoding::record::RecordRef;
use crate::valid_time::timeline::TIMELINE_KEY;

/// The keys of the properties of some elements.
#[derive(Debug, Default)]
pub struct KeySets {
    /// The different sets, each ascending.
    pub sets: Vec<Vec<KeyId>>,
    /// For each element the place of its set.
    pub places: Vec<u32>,
}

/// The keys of a record that are those of properties.
pub(crate) fn shown_keys<'r>(record: &RecordRef<'r>) -> impl Iterator<Item = KeyId> + use<'r> {
    let keys = record.keys();
    keys.filter(|key| ![PROVENANCE_KEY, TIMELINE_KEY].contains(key))
}

impl RawRead {
    /// The keys of some nodes, or of some relationships; `None` if one does not exist, or has more than `keys_max`.
    pub fn key_sets<T: Copy + Eq + Into<ElementId>>(
        &self,
        ids: &[T],
        keys_max: usize,
    ) -> Result<Option<KeySets>> {
        let (mut sets, mut places) = (Vec::<Vec<KeyId>>::new(), Vec::with_capacity(ids.len()));
        let mut known = HashMap::<_, u32, foldhash::fast::RandomState>::default();
        let (mut keys, mut last) = (Vec::new(), 0);
        for run in ids.chunk_by(|id, next| id_of(*id) / BLOCK_IDS == id_of(*next) / BLOCK_IDS) {
            let ((space, first), rows) = (place(run[0].into()), self.rows);
            let page = (rows > Version(0) && self.is_plain(space))
                .then(|| (self.page_cache()).records_in_memory(space, first / BLOCK_IDS, rows))
                .flatten();
            if page.is_some() {
                self.note_ids(record_in(space), run.iter().map(|id| id_of(*id)));
            }
            for same in run.chunk_by(T::eq) {
                let local = id_of(same[0]) % BLOCK_IDS;
                keys.clear();
                match page.as_ref().and_then(|it| it.page.get(local, rows.0)) {
                    Some(record) => keys.extend(shown_keys(&RecordRef::parse(record)?)),
                    None => match self.keys_of(same[0].into())? {
                        Some(own) => keys = own,
                        None => return Ok(None),
                    },
                }
                if keys.len() > keys_max {
                    return Ok(None);
                }
                if sets.get(last as usize) != Some(&keys) {
                    last = known.get(&keys).copied().unwrap_or_else(|| {
                        known.insert(keys.clone(), sets.len() as u32);
                        sets.push(keys.clone());
                        sets.len() as u32 - 1
                    });
                }
                places.resize(places.len() + same.len(), last);
            }
        }
        Ok(Some(KeySets { sets, places }))
    }
}
