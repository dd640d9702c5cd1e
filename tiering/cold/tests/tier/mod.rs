//! A graph with a cold tier answers as one without does.

mod faults;
mod places;
mod twin;

use std::path::PathBuf;
use std::sync::Arc;

use retrograph_cold::tier::{CacheSettings, ColdStore, Moved, Mover, TierError};
use retrograph_engine::{Collected, Engine, EngineSettings, QueryError};
use retrograph_graph::cold::{ColdFile, ColdTable};
use retrograph_graph::ids::Version;
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::replicate::Loopback;
use retrograph_graph::{Genesis, Graph, GraphOptions, PageCacheOptions};
use retrograph_objects::Credentials;
use retrograph_server::{ColdPlace, Holder};
use tempfile::TempDir;

/// A graph that leads itself, with its log and its cold files.
struct Tiered {
    graph: Arc<Graph>,
    store: Arc<MemoryStore>,
    log: Loopback,
    cold: Arc<ColdStore>,
    url: String,
    is_encrypted: bool,
    folder: TempDir,
}

/// Segments are sealed after a few rows, and pages are built at once, so that small graphs have both.
fn options(cold: Option<&Arc<ColdStore>>, has_pages: bool) -> GraphOptions {
    GraphOptions {
        cold: cold.map(|cold| Arc::clone(cold) as _),
        genesis: Genesis {
            segment_rows_min: 2,
            ..Genesis::default()
        },
        page_cache: PageCacheOptions {
            misses: if has_pages { 1 } else { u32::MAX },
            background: false,
            ..PageCacheOptions::default()
        },
        ..GraphOptions::default()
    }
}

impl Tiered {
    fn new(cache: CacheSettings) -> Self {
        Self::at(None, Credentials::default(), cache)
    }

    /// With a cache that keeps nothing, so that every read goes to the files.
    fn uncached() -> Self {
        Self::new(CacheSettings {
            bytes_max: 0,
            ..CacheSettings::default()
        })
    }

    fn at(url: Option<&str>, credentials: Credentials, cache: CacheSettings) -> Self {
        let (folder, store) = (tempfile::tempdir().unwrap(), Arc::new(MemoryStore::new()));
        let (cold, log) = (
            Arc::new(ColdStore::new(credentials, cache)),
            Loopback::new(),
        );
        let graph = Arc::new(Graph::open(store.clone(), options(Some(&cold), false)).unwrap());
        log.attach(&graph).unwrap();
        let url = url.map_or_else(
            || format!("file://{}/cold", folder.path().display()),
            str::to_owned,
        );
        Self {
            graph,
            store,
            log,
            cold,
            url,
            is_encrypted: true,
            folder,
        }
    }

    /// Loses all that the store has not flushed, and applies the log again.
    fn kill(&mut self, has_pages: bool) {
        self.store = Arc::new(self.store.crash());
        self.graph = Arc::new(
            Graph::open(self.store.clone(), options(Some(&self.cold), has_pages)).unwrap(),
        );
        self.log.attach(&self.graph).unwrap();
    }

    fn holder(&self) -> Holder {
        Holder {
            graph: Arc::clone(&self.graph),
            timeline: "test".to_owned(),
            group: 1,
        }
    }

    /// Does some work with a mover that writes to the store, and is asked whether to go on.
    fn moving(
        &self,
        go_on: &dyn Fn(Moved) -> bool,
        work: impl FnOnce(&mut Mover<'_>) -> Result<(), TierError>,
    ) -> Result<(), TierError> {
        let place = ColdPlace {
            is_encrypted: self.is_encrypted,
            ..ColdPlace::at(&self.url)
        };
        work(&mut Mover::new(&self.holder(), &self.cold, &place, go_on)?)
    }

    fn try_to_move(&self, until: Version) -> Result<(), TierError> {
        self.moving(&|_| true, |mover| mover.advance(until))
    }

    /// Makes all history cold, and removes the hot copies.
    fn move_all(&self) {
        self.try_to_move(self.graph.latest()).unwrap();
        self.graph.sweep(&|| true).unwrap();
    }

    fn files(&self, table: ColdTable) -> Vec<Arc<ColdFile>> {
        self.graph.tiers().of(table).to_vec()
    }

    fn path(&self, file: &ColdFile) -> PathBuf {
        self.folder.path().join("cold").join(&*file.name)
    }
}

/// The rows of a query, sorted.
fn rows(graph: &Arc<Graph>, text: &str) -> Result<Vec<String>, QueryError> {
    let (engine, mut found) = (Engine::new(EngineSettings::default()), Collected::default());
    engine.run(
        graph,
        text,
        &Default::default(),
        &Default::default(),
        &mut found,
    )?;
    let mut rows = Vec::from_iter(found.rows.iter().map(|row| format!("{row:?}")));
    rows.sort();
    Ok(rows)
}
