//! What is made of a bulk batch when it is committed: its files, and the plan for the log.

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::Builder;

use super::adjacency::Adjacency;
use super::batch::Batch;
use super::checksums::Checksum;
use super::ingest::{checksum, ingest_directory};
use crate::background::side_by_side;
use crate::error::GraphError;
use crate::ids::{ElementId, Version};
use crate::log::effect::record_at;
use crate::log::entry::ENTRY_BYTES_MAX;
use crate::log::leadership::Leader;
use crate::log::replica::Replica;
use crate::store::encoding::varint::put_u64;
use crate::store::kv::{Family, SortedFile, SortedFileWriter};
use crate::store::rows::entry::Touched;
use crate::store::rows::{ADJACENCY_KEY_BYTES, element_key, from_value, label_key, put_bytes};

/// How often files were written by this process: those of two batches may be for the same version.
static WRITTEN: AtomicU64 = AtomicU64::new(0);

/// A file with its checksum.
pub(super) type Written = (SortedFile, Checksum);

pub(super) fn panicked() -> GraphError {
    GraphError::corrupt("bulk batch", "a thread of it panicked")
}

impl Batch {
    /// Writes the rows, which must be sorted, for a version.
    pub(super) fn write_files(
        &self,
        leader: &Leader,
        version: Version,
        adjacency: &Adjacency<'_>,
    ) -> Result<Vec<Written>, GraphError> {
        let replica = &leader.replica;
        let directory = ingest_directory(replica)?;
        let (leadership, number) = (leader.number, WRITTEN.fetch_add(1, Ordering::Relaxed));
        let path = |family: Family| {
            let name = format!("{}-{leadership}-{number}-{}.rows", version.0, family.name());
            (family, directory.join(name))
        };
        let elements = || {
            self.write_file(replica, path(Family::Element), |writer| {
                self.put_elements(writer, version)
            })
        };
        let from = from_value(version);
        let sets = || {
            let has_index = !self.labels.is_empty() || !self.index.is_empty();
            let adjacency = (!self.links.is_empty()).then(|| {
                self.write_file(replica, path(Family::Adjacency), |writer| {
                    // Its rows are read by ranges. Merging brings the filters.
                    writer.leave_filters_out();
                    let mut keys = adjacency.keys();
                    Ok(keys.try_for_each(|keys| {
                        writer.put_all(keys.as_flattened(), ADJACENCY_KEY_BYTES, &from)
                    })?)
                })
            });
            let index = has_index.then(|| {
                self.write_file(replica, path(Family::Index), |writer| {
                    for (label, node) in &self.labels {
                        writer.put(&label_key(*label, *node), &from)?;
                    }
                    Ok(self
                        .index
                        .iter()
                        .try_for_each(|row| writer.put(row, &from))?)
                })
            });
            [adjacency, index].map(Option::transpose)
        };
        let (elements, [adjacency, index]) = side_by_side(Builder::new(), elements, sets);
        let elements = elements.map_err(|_| panicked())??;
        let files = [Some(elements), adjacency?, index?];
        // The log will name the files, so their names have to survive a power cut, too.
        if replica.store.directory().is_some() {
            crate::store::kv::sync_directory(&directory)
                .map_err(|error| super::ingest::io_error(&directory, &error))?;
        }
        Ok(files.into_iter().flatten().collect())
    }

    fn put_elements(
        &self,
        writer: &mut dyn SortedFileWriter,
        version: Version,
    ) -> Result<(), GraphError> {
        if self.has_every_id() {
            writer.leave_filters_out();
        }
        let mut dated = Vec::new();
        for (element, record) in self.records(0..self.records.len()) {
            dated.clear();
            record_at(version, record, &mut dated)?;
            writer.put(&element_key(element), &dated)?;
        }
        Ok(())
    }

    /// Whether it has all elements from its first to its last. The store asks a file for no others.
    fn has_every_id(&self) -> bool {
        use ElementId::{Node, Relationship};
        let ends = self.records.first().zip(self.records.last());
        let span = match ends.map(|(first, last)| (first.0, last.0)) {
            Some((Node(first), Node(last))) => last.0 - first.0,
            Some((Relationship(first), Relationship(last))) => last.0 - first.0,
            _ => return false,
        };
        span + 1 == self.records.len() as u64
    }

    pub(super) fn plan(&self, tokens: &[u8], files: &[Written]) -> Result<Vec<u8>, GraphError> {
        let mut plan = Vec::with_capacity(self.records.len() * 2 + 256);
        put_bytes(tokens, &mut plan);
        put_u64(self.counts.len() as u64, &mut plan);
        for (statistic, change) in &self.counts {
            // The version in the key is of no interest here.
            let key = statistic.key(Version(0));
            plan.extend_from_slice(&key[..key.len() - 6]);
            put_u64(change.cast_unsigned(), &mut plan);
        }
        put_u64(files.len() as u64, &mut plan);
        for (file, checksum) in files {
            plan.push(file.family as u8);
            let name = file.path.file_name().unwrap_or_default();
            put_bytes(name.as_encoded_bytes(), &mut plan);
            plan.extend_from_slice(checksum);
        }
        let touched = Touched {
            tokens: self.tokens.all().map(|(kind, id, _)| (kind, id)).collect(),
            elements: self.records.iter().map(|record| record.0).collect(),
            ..Touched::default()
        };
        touched.encode(&mut plan);
        if plan.len() > ENTRY_BYTES_MAX - (64 << 10) {
            return Err(GraphError::TransactionTooLarge {
                limit: ENTRY_BYTES_MAX,
            });
        }
        Ok(plan)
    }

    /// Writes a file with the rows that `fill` gives it.
    fn write_file(
        &self,
        replica: &Replica,
        (family, path): (Family, PathBuf),
        fill: impl FnOnce(&mut dyn SortedFileWriter) -> Result<(), GraphError>,
    ) -> Result<Written, GraphError> {
        let mut writer = replica.store.write_sorted(family, &path)?;
        fill(&mut *writer)?;
        let file = writer.finish()?;
        checksum(replica, &file.path, self.algorithm).map(|checksum| (file, checksum))
    }
}

/// The rows that a loader would write are those that applying its effects would: see the tests of
/// the crate, which compare a graph loaded in bulk with one loaded by transactions.
#[cfg(test)]
mod tests {
    use super::*;
    use crate::bulk::ingest::Plan;
    use crate::graph::Graph;
    use crate::store::rows::meta::Statistic;
    use crate::value::Value;

    #[test]
    fn only_a_batch_without_gaps_has_every_id() {
        for (labels, is_linked, expected) in [
            (&["A"][..], false, true),
            (&["A", "A", "A"], false, true),
            (&["A", "B"], false, false),
            (&["A"], true, false),
        ] {
            let graph = Graph::in_memory().unwrap();
            let mut loader = graph.bulk().unwrap();
            for label in labels {
                let (label, knows) = (loader.label_id(label), loader.type_id("KNOWS"));
                let node = loader.create_node(&[label], vec![]).unwrap();
                if is_linked {
                    loader
                        .create_relationship(knows, node, node, vec![])
                        .unwrap();
                }
            }
            assert_eq!(loader.close().unwrap().0.has_every_id(), expected);
        }
    }

    #[test]
    fn plans_survive_their_bytes() {
        let graph = Graph::in_memory().unwrap();
        let mut loader = graph.bulk().unwrap();
        let person = loader.label_id("Person");
        let name = loader.key_id("name");
        loader
            .create_node(&[person], vec![(name, Value::String("a".into()))])
            .unwrap();
        let (batch, _) = loader.close().unwrap();
        let files = batch
            .write_files(&loader.leader, Version(1), &Adjacency::of(&[]))
            .unwrap();
        let bytes = batch.plan(&[], &files).unwrap();
        let plan = Plan::decode(&bytes).unwrap();
        assert_eq!(plan.files.len(), 2);
        assert_eq!(plan.counts[&Statistic::Label(person)], 1);
        assert_eq!(plan.touched.elements.len(), 1);
        for length in 0..bytes.len() {
            assert!(Plan::decode(&bytes[..length]).is_err());
        }
    }
}
