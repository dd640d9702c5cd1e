//! A graph as a state machine, on a store in memory that forgets what was not flushed.

use std::fs;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use retrograph_graph::apply::Verdict;
use retrograph_graph::clock::Clock;
use retrograph_graph::entry::Entry;
use retrograph_graph::graph::Genesis;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::kv::{Family, MemoryStore, OrderedStore as _, WriteBatch};
use retrograph_graph::replicate::{LeadError, Replicate};
use retrograph_graph::{Graph, GraphOptions};
use retrograph_raft::{ApplyError, EntryPayload, LogIndex, ReplicatedMachine, StateMachine, Term};

use crate::simulation::cluster::{Machine, Plant, Time};
use crate::simulation::refusing::Refusing;
use crate::simulation::steps::{InSteps, Steps};

/// By how much the clock of each member is ahead of that of the one before it, in microseconds.
const SKEW: i64 = 150_000;

/// After how long a graph that could not lead tries again.
const PAUSE: Duration = Duration::from_millis(100);

/// The clock of a member.
struct Skewed(Arc<Time>, i64);

impl Clock for Skewed {
    fn now(&self) -> SystemTime {
        SystemTime(self.0.now().0 + self.1)
    }
}

/// What outlives the process.
#[derive(Clone, Default)]
pub struct Stored(Arc<Mutex<Arc<MemoryStore>>>);

impl Stored {
    fn get(&self) -> Arc<MemoryStore> {
        let store = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(&store)
    }
}

#[derive(Clone)]
pub struct Replica {
    pub graph: Arc<Graph>,
    pub time: Arc<Time>,
    stored: Stored,
    plant: Plant,
    /// Held by the one that has the graph lead.
    leading: Arc<tokio::sync::Mutex<()>>,
}

impl Machine for Replica {
    type Stored = Stored;

    fn open(at: usize, time: &Arc<Time>, plant: Plant, stored: &Stored) -> Self {
        let options = GraphOptions {
            clock: Arc::new(Skewed(Arc::clone(time), at as i64 * SKEW)),
            genesis: Genesis {
                graph: [7; 16],
                salt_key: [9; 32],
                ..Genesis::default()
            },
            ..GraphOptions::default()
        };
        let graph = Graph::open(stored.get(), options).expect("it is in memory");
        Self {
            graph: Arc::new(graph),
            time: Arc::clone(time),
            stored: stored.clone(),
            plant,
            leading: Arc::default(),
        }
    }

    fn copy(stored: &Stored) -> Stored {
        Stored(Arc::new(Mutex::new(Arc::new(stored.get().crash()))))
    }
}

impl StateMachine for Replica {
    fn applied_index(&self) -> LogIndex {
        LogIndex(self.graph.applied().index)
    }

    fn apply(
        &self,
        index: LogIndex,
        _: Term,
        payload: EntryPayload<'_>,
    ) -> Result<Verdict, ApplyError> {
        match payload {
            EntryPayload::Data(payload) if self.plant == Plant::NoFence => {
                let unfenced = match Entry::decode(index.0, payload).map_err(ApplyError::new)? {
                    (_, Entry::Lead) => payload.to_vec(),
                    (_, entry) => entry.encode(None),
                };
                self.graph
                    .apply(index.0, &unfenced)
                    .map_err(ApplyError::new)
            }
            EntryPayload::Data(payload) => {
                self.graph.apply(index.0, payload).map_err(ApplyError::new)
            }
            _ => Ok(Verdict::Applied),
        }
    }
}

/// The file of an image: for each row its family, and behind their lengths its key and value.
const IMAGE: &str = "rows";

fn write(store: &MemoryStore) -> Vec<u8> {
    let mut bytes = Vec::new();
    for family in Family::ALL {
        for (key, value) in store.rows(family) {
            bytes.push(family as u8);
            for part in [key, value] {
                bytes.extend((part.len() as u32).to_le_bytes());
                bytes.extend(part);
            }
        }
    }
    bytes
}

fn read(bytes: &[u8]) -> Option<MemoryStore> {
    let store = MemoryStore::new();
    let mut batch = WriteBatch::default();
    let mut rest = bytes;
    while let Some((family, after)) = rest.split_first() {
        let family = Family::ALL.get(usize::from(*family))?;
        let (key, after) = part(after)?;
        let (value, after) = part(after)?;
        batch.put(*family, key, value);
        rest = after;
    }
    store.write(batch).ok()?;
    store.flush().ok()?;
    Some(store)
}

fn part(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    rest.split_at_checked(u32::from_le_bytes(*length) as usize)
}

impl ReplicatedMachine for Replica {
    fn flush(&self) -> Result<(), ApplyError> {
        self.graph.flush().map_err(ApplyError::new)
    }

    fn checkpoint(&self, directory: &Path) -> Result<(), ApplyError> {
        fs::create_dir_all(directory).map_err(ApplyError::new)?;
        let rows = write(&self.stored.get());
        fs::write(directory.join(IMAGE), rows).map_err(ApplyError::new)
    }

    fn install(&self, directory: &Path) -> Result<(), ApplyError> {
        let rows = fs::read(directory.join(IMAGE)).map_err(ApplyError::new)?;
        let store = read(&rows).ok_or_else(|| ApplyError::new("no rows"))?;
        let store = Arc::new(store);
        self.graph
            .install(Arc::<MemoryStore>::clone(&store))
            .map_err(ApplyError::new)?;
        *self.stored.0.lock().unwrap_or_else(PoisonError::into_inner) = store;
        Ok(())
    }

    /// The simulation cannot wait for it, so it is done beside.
    fn lead(&self, log: Arc<dyn Replicate>) -> Result<(), LeadError> {
        let this = self.clone();
        let log = match self.plant {
            Plant::Refusals | Plant::NoFence => Arc::new(Refusing::new(log)),
            _ => log,
        };
        tokio::spawn(async move {
            let _one_at_a_time = this.leading.lock().await;
            loop {
                let (graph, log) = (Arc::clone(&this.graph), Arc::clone(&log));
                let led = Steps::of(&this.time, move || graph.lead(Arc::new(InSteps(log)))).await;
                if matches!(led, Ok(()) | Err(LeadError::Refused(_))) {
                    return;
                }
                tokio::time::sleep(PAUSE).await;
            }
        });
        Ok(())
    }

    fn resign(&self) {
        self.graph.resign();
    }
}
