//! Applying the commit of a [staged transaction](crate::log::stage), one chunk at a time.
//!
//! The rows of each chunk are one write batch. They carry the new version, which nobody reads before the last batch publishes it.
//! The first batch also stores the entry, and each notes the progress. A store that has some of the rows can therefore finish the
//! commit by itself, and does so when it is opened.

use std::sync::atomic::Ordering;

use super::commit::{Application, Changed};
use super::segments::{ChunkCloser, Segments, seal_after_chunks};
use super::{Machine, Stop};
use crate::error::GraphError;
use crate::ids::Version;
use crate::log::commit::CommitHeader;
use crate::log::effect::{EffectRef, decode_effect};
use crate::log::entry::StagedCommit;
use crate::log::replica::Replica;
use crate::store::encoding::varint::Reader;
use crate::store::kv::{Family, OrderedStore, RowCursor, StoreError, WriteBatch};
use crate::store::rows::prefix_end;
use crate::store::rows::stage::{
    APPLYING_KEY, PROGRESS_KEY, Progress, STAGES_PREFIX, applying_value, chunk_prefix, due_key,
    due_prefix, read_applying, read_due_key, stage_prefix,
};

/// Observers are told of each change of a commit if the changes take no more memory than this.
const TOLD_BYTES_MAX: usize = 32 << 20;

fn rows_under<'s>(
    store: &'s dyn OrderedStore,
    prefix: &[u8],
) -> Result<Box<dyn RowCursor + 's>, StoreError> {
    store.scan_once(Family::Meta, prefix, &prefix_end(prefix))
}

/// Whether a store has rows of staged transactions.
pub(super) fn has_stages(store: &dyn OrderedStore) -> Result<bool, StoreError> {
    let rows = rows_under(store, &STAGES_PREFIX)?;
    rows.status().map(|()| rows.valid())
}

/// The log index and the bytes of the staged commit of which a store has some rows only.
pub(super) fn unfinished(store: &dyn OrderedStore) -> Result<Option<(u64, Vec<u8>)>, GraphError> {
    let Some(row) = store.get(Family::Meta, &APPLYING_KEY)? else {
        return Ok(None);
    };
    let (index, entry) = read_applying(&row)?;
    Ok(Some((index, entry.to_vec())))
}

/// Removes the rows of a staged transaction.
pub(super) fn drop_stage(stage: u64, batch: &mut WriteBatch) {
    let prefix = stage_prefix(stage);
    batch.delete_range(Family::Meta, &prefix, &prefix_end(&prefix));
}

/// The effects of a chunk.
fn read_chunk(store: &dyn OrderedStore, stage: u64, chunk: u32) -> Result<Vec<u8>, Stop> {
    let (mut pieces, mut effects) = (rows_under(store, &chunk_prefix(stage, chunk))?, Vec::new());
    while pieces.valid() {
        effects.extend_from_slice(pieces.value());
        pieces.next();
    }
    pieces.status()?;
    match effects.is_empty() {
        true => Err(Stop::Diverged(format!(
            "chunk {chunk} of a staged commit is missing"
        ))),
        false => Ok(effects),
    }
}

impl Machine {
    /// Removes the rows of all staged transactions.
    pub(super) fn drop_stages(&mut self, batch: &mut WriteBatch) {
        if std::mem::take(&mut self.has_stages) {
            batch.delete_range(Family::Meta, &STAGES_PREFIX, &prefix_end(&STAGES_PREFIX));
        }
    }
}

impl Replica {
    /// Applies the rest of a staged commit that a process had begun.
    pub(crate) fn finish_staged(&self) -> Result<(), GraphError> {
        match unfinished(self.store.as_ref())? {
            // On a full disk the graph opens as it was before the commit. The log applies the entry again, and reports the failure.
            Some((index, entry)) if self.apply(index, &entry).is_err() => self.reload(),
            _ => Ok(()),
        }
    }

    /// How many chunks of a staged transaction have been applied.
    pub(crate) fn chunks_applied(&self, stage: u64) -> u64 {
        let applied = self.applied_chunks.load(Ordering::Relaxed);
        match applied >> 32 == stage & 0xffff_ffff {
            true => applied & 0xffff_ffff,
            false => 0,
        }
    }

    pub(super) fn apply_staged(
        &self,
        machine: &mut Machine,
        mut batch: WriteBatch,
        (kind, payload): (u8, &[u8]),
        header: &CommitHeader,
        commit: &StagedCommit<'_>,
    ) -> Result<(), Stop> {
        let (store, version, stage) = (self.store.as_ref(), header.version, commit.stage);
        let progress = store.get(Family::Meta, &PROGRESS_KEY)?;
        let done = progress.as_deref().map(Progress::decode).transpose()?;
        let done = done.unwrap_or_default();
        let _no_copy = self.ingesting.lock();
        self.begin_writing(version);
        let entry = applying_value(machine.applied.index, payload);
        batch.put(Family::Meta, &APPLYING_KEY, &entry);
        let mut application = Application::new(self, machine, batch, header);
        application.counts = done.counts;
        let mut closer = ChunkCloser::new(store, version, application.segment_rows_min())?;
        let (mut told, mut told_bytes) = ((done.chunks == 0).then(Vec::new), 0);
        for chunk in 0..commit.chunks {
            let effects = read_chunk(store, stage, chunk)?;
            if chunk < done.chunks {
                application.note_applied(&effects)?;
                continue;
            }
            let changed = application.apply_chunk((stage, chunk), &effects, &mut closer)?;
            (self.applied_chunks).store(stage << 32 | u64::from(chunk + 1), Ordering::Relaxed);
            told_bytes += changed.size();
            told = told.filter(|_| told_bytes <= TOLD_BYTES_MAX);
            if let Some(told) = &mut told {
                told.push(changed);
            }
        }
        drop(closer);
        seal_due_sets(store, stage, version)?;
        application.machine.segments = Segments::default();
        application.machine.unfinished = None;
        if !application.read(commit.effects)?.changes()?.is_empty() {
            let reason = "a staged commit has effects on elements outside of its chunks";
            return Err(Stop::Diverged(reason.to_owned()));
        }
        drop_stage(stage, &mut application.batch);
        application.batch.delete(Family::Meta, &APPLYING_KEY);
        application.batch.delete(Family::Meta, &PROGRESS_KEY);
        application.finish(kind, (commit.header, header))?;
        self.announce(version, told)
    }

    /// Tells observers of a commit, and of its changes if those have been kept.
    fn announce(&self, version: Version, changed: Option<Vec<Changed>>) -> Result<(), Stop> {
        let observers = self.observers.load_full();
        let Some(changed) = changed else {
            observers.iter().for_each(|it| it.ingested(version));
            self.expect_pages();
            return Ok(());
        };
        let mut changes = Vec::new();
        for of_chunk in &changed {
            changes.extend(of_chunk.changes()?);
        }
        observers
            .iter()
            .for_each(|it| it.committed(version, &changes));
        Ok(())
    }
}

fn seal_due_sets(store: &dyn OrderedStore, stage: u64, version: Version) -> Result<(), Stop> {
    let mut due = rows_under(store, &due_prefix(stage))?;
    while due.valid() {
        let mut batch = WriteBatch::new();
        seal_after_chunks(store, &read_due_key(due.key())?, version, &mut batch)?;
        if !batch.is_empty() {
            store.write(batch)?;
        }
        due.next();
    }
    Ok(due.status()?)
}

impl Application<'_> {
    /// Writes the rows of a chunk.
    fn apply_chunk(
        &mut self,
        (stage, chunk): (u64, u32),
        effects: &[u8],
        closer: &mut ChunkCloser<'_>,
    ) -> Result<Changed, Stop> {
        let store = self.replica.store.as_ref();
        let changed = self.read(effects)?;
        self.change(&changed.changes()?)?;
        let mut batch = std::mem::take(&mut self.batch);
        std::mem::take(&mut self.closings).each_family(store, |family, rows| {
            for set in closer.close(family, rows, &mut batch)? {
                batch.put(Family::Meta, &due_key(stage, &set), &[]);
            }
            Ok(())
        })?;
        let progress = Progress {
            chunks: chunk + 1,
            counts: self.counts.clone(),
        };
        batch.put(Family::Meta, &PROGRESS_KEY, &progress.encode());
        store.write(batch)?;
        Ok(changed)
    }

    /// Notes what a chunk touches whose rows the store has already.
    fn note_applied(&mut self, effects: &[u8]) -> Result<(), Stop> {
        let mut reader = Reader::new(effects);
        while reader.remaining() > 0 {
            self.effects += 1;
            if let EffectRef::Element { element, .. } | EffectRef::Deletion { element, .. } =
                decode_effect(&mut reader)?
            {
                self.touched.elements.insert(element);
            }
        }
        Ok(())
    }
}
