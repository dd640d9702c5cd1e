//! Random histories against a model that keeps a full copy of every version.
//!
//! Whatever is written, deleted, created again, indexed, flushed, compacted or lost in a crash
//! later: every version answers as it did.

use std::sync::Arc;

use proptest::prelude::*;
use retrograph_graph::kv::{MemoryStore, OrderedStore, RocksOptions, RocksStore};

use crate::model::{Bench, History, Step};

#[derive(Default)]
struct InMemory {
    store: Option<Arc<MemoryStore>>,
}

impl Bench for InMemory {
    fn open(&mut self) -> Arc<dyn OrderedStore> {
        Arc::clone(self.store.get_or_insert_default()) as Arc<dyn OrderedStore>
    }

    fn crash(&mut self) {
        self.store = self.store.take().map(|store| Arc::new(store.crash()));
    }
}

struct OnDisk {
    directory: tempfile::TempDir,
}

impl Bench for OnDisk {
    fn open(&mut self) -> Arc<dyn OrderedStore> {
        let options = RocksOptions::default();
        Arc::new(RocksStore::open(self.directory.path(), &options).unwrap())
    }

    fn crash(&mut self) {}
}

fn step() -> impl Strategy<Value = Step> {
    let byte = any::<u8>;
    prop_oneof![
        6 => (byte(), byte()).prop_map(|(labels, value)| Step::CreateNode { labels, value }),
        8 => (byte(), byte(), byte(), byte()).prop_map(|(start, end, type_id, value)| {
            Step::CreateRelationship { start, end, type_id, value }
        }),
        4 => byte().prop_map(|relationship| Step::Recreate { relationship }),
        1 => (byte(), any::<bool>())
            .prop_map(|(version, sweep)| Step::Retain { version, sweep }),
        4 => (byte(), byte()).prop_map(|(version, element)| Step::Restore { version, element }),
        8 => (byte(), byte(), byte())
            .prop_map(|(node, key, value)| Step::SetNode { node, key, value }),
        3 => (byte(), byte(), byte()).prop_map(|(relationship, key, value)| {
            Step::SetRelationship { relationship, key, value }
        }),
        3 => (byte(), byte()).prop_map(|(node, label)| Step::AddLabel { node, label }),
        3 => (byte(), byte()).prop_map(|(node, label)| Step::RemoveLabel { node, label }),
        4 => byte().prop_map(|relationship| Step::DeleteRelationship { relationship }),
        2 => byte().prop_map(|node| Step::DeleteNode { node }),
        12 => Just(Step::Commit),
        1 => Just(Step::Rollback),
        1 => (byte(), byte()).prop_map(|(label, key)| Step::CreateIndex { label, key }),
        2 => byte().prop_map(|shape| Step::CreateRule { shape }),
        1 => Just(Step::DropIndex),
        6 => (0_u8..12).prop_map(|elements| Step::Build { elements }),
        1 => Just(Step::Flush),
        1 => Just(Step::Install),
        1 => Just(Step::Crash),
        1 => Just(Step::Compact),
    ]
}

/// From which size on transactions are staged: always, after a few writes, or never.
fn threshold() -> impl Strategy<Value = usize> {
    prop_oneof![Just(0), 300_usize..3_000, Just(usize::MAX)]
}

fn run(bench: &mut dyn Bench, segment_rows_min: u32, threshold: usize, steps: &[Step]) {
    let mut history = History::staging_from(bench, segment_rows_min, threshold);
    for step in steps {
        history.step(step);
    }
    history.step(&Step::Commit);
    history.check();
    history.finish_builds();
    history.check();
    history.step(&Step::Flush);
    history.step(&Step::Crash);
    history.check();
}

/// The ids of deleted elements stay taken when a graph that has let go of its history is opened again.
#[test]
fn no_id_is_given_out_twice() {
    let created = |type_id| Step::CreateRelationship {
        start: 0,
        end: 1,
        type_id,
        value: 0,
    };
    let node = Step::CreateNode {
        labels: 1,
        value: 1,
    };
    let steps = [
        node.clone(),
        node.clone(),
        created(0),
        created(1),
        Step::Commit,
        Step::DeleteNode { node: 2 },
        Step::DeleteNode { node: 0 },
        Step::Commit,
        node.clone(),
        Step::Commit,
        Step::Retain {
            version: 255,
            sweep: true,
        },
    ];
    let mut bench = InMemory::default();
    let mut history = History::new(&mut bench, 0);
    let ids = |history: &History<'_>| {
        let states = history.versions.iter();
        let elements = states.flat_map(|state| {
            let nodes = state.nodes.keys().map(|id| format!("{id:?}"));
            nodes.chain(state.relationships.keys().map(|id| format!("{id:?}")))
        });
        elements.collect::<std::collections::BTreeSet<_>>()
    };
    for _ in 0..3 {
        for step in &steps {
            history.step(step);
        }
        // Moves the horizon on: it lies at a quarter of the versions.
        for value in 0..60 {
            history.step(&Step::SetNode {
                node: 0,
                key: 0,
                value,
            });
            history.step(&Step::Commit);
        }
        history.step(steps.last().unwrap());
        history.step(&Step::Flush);
        let known = ids(&history);
        history.step(&Step::Crash);
        for step in [node.clone(), created(0), created(1), Step::Commit] {
            history.step(&step);
        }
        assert_eq!(ids(&history).len(), known.len() + 3);
        history.check();
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow: make test-long"]
    fn every_version_stays_as_it_was_in_memory(
        steps in prop::collection::vec(step(), 1..120),
        segment_rows_min in 0_u32..4,
        threshold in threshold(),
    ) {
        run(&mut InMemory::default(), segment_rows_min, threshold, &steps);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, ..ProptestConfig::default() })]

    #[test]
    fn every_version_stays_as_it_was_on_disk(
        steps in prop::collection::vec(step(), 60..160),
        segment_rows_min in 0_u32..3,
        threshold in threshold(),
    ) {
        let mut bench = OnDisk { directory: tempfile::tempdir().unwrap() };
        run(&mut bench, segment_rows_min, threshold, &steps);
    }
}
