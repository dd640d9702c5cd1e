//! A store that asks a function before it writes or flushes.

use std::path::Path;
use std::sync::Arc;

use retrograph_graph::kv::{
    Family, MemoryStore, OrderedStore, RowCursor, SortedFile, SortedFileWriter, StoreError,
    WriteBatch,
};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Write,
    Flush,
}

pub struct Watched {
    inner: Arc<MemoryStore>,
    has_room: Box<dyn Fn(Action) -> bool + Send + Sync>,
}

impl Watched {
    /// The disk is full whenever `has_room` says no.
    pub fn new(
        inner: &Arc<MemoryStore>,
        has_room: impl Fn(Action) -> bool + Send + Sync + 'static,
    ) -> Arc<Self> {
        Arc::new(Self {
            inner: Arc::clone(inner),
            has_room: Box::new(has_room),
        })
    }

    fn ask(&self, action: Action) -> Result<(), StoreError> {
        (self.has_room)(action)
            .then_some(())
            .ok_or_else(|| StoreError::NoSpace {
                path: "memory".into(),
                detail: "the disk is full".to_owned(),
            })
    }
}

impl OrderedStore for Watched {
    fn get_with(
        &self,
        family: Family,
        key: &[u8],
        read: &mut dyn FnMut(&[u8]),
    ) -> Result<bool, StoreError> {
        self.inner.get_with(family, key, read)
    }

    fn scan(
        &self,
        family: Family,
        lower: &[u8],
        upper: &[u8],
        reverse: bool,
    ) -> Result<Box<dyn RowCursor + '_>, StoreError> {
        self.inner.scan(family, lower, upper, reverse)
    }

    fn write(&self, batch: WriteBatch) -> Result<(), StoreError> {
        self.ask(Action::Write)?;
        self.inner.write(batch)
    }

    fn flush(&self) -> Result<(), StoreError> {
        self.ask(Action::Flush)?;
        self.inner.flush()
    }

    fn checkpoint(&self, directory: &Path) -> Result<Arc<dyn OrderedStore>, StoreError> {
        self.inner.checkpoint(directory)
    }

    fn write_sorted(
        &self,
        family: Family,
        path: &Path,
    ) -> Result<Box<dyn SortedFileWriter + '_>, StoreError> {
        self.inner.write_sorted(family, path)
    }

    fn ingest(&self, files: &[SortedFile]) -> Result<(), StoreError> {
        self.inner.ingest(files)
    }

    fn compact(&self, family: Family) -> Result<(), StoreError> {
        self.inner.compact(family)
    }

    fn approximate_size(
        &self,
        family: Family,
        lower: &[u8],
        upper: &[u8],
    ) -> Result<u64, StoreError> {
        self.inner.approximate_size(family, lower, upper)
    }

    fn directory(&self) -> Option<&Path> {
        None
    }
}
