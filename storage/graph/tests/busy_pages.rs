//! Pages that are read much while they change get successors early, and older views lose nothing by that.

#![allow(clippy::unwrap_used, clippy::panic)]

use std::sync::Arc;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use retrograph_graph::ids::{Direction, KeyId, NodeId, RelationshipId, TypeId, Version};
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::value::Value;
use retrograph_graph::{
    Column, CommitInfo, Expansion, Graph, GraphOptions, ImageMemory, ImageOptions, Isolation,
    Reads, Sequence,
};

const SEQ: Sequence = Sequence(0);
const NODES: usize = 300;
const COMMITS: usize = 30;

/// A number, a string and a relationship of each node.
#[derive(Clone)]
struct State {
    values: Vec<[Value; 2]>,
    links: Vec<(NodeId, RelationshipId)>,
}

struct Changing {
    graph: Arc<Graph>,
    keys: [KeyId; 2],
    type_id: TypeId,
    nodes: Vec<NodeId>,
    /// Of each version.
    states: Vec<(Version, State)>,
    rng: StdRng,
}

fn values(number: i64) -> [Value; 2] {
    let text = format!("city {}", number % 7);
    [Value::Int(number), Value::String(text.as_str().into())]
}

impl Changing {
    fn new(images: ImageOptions, seed: u64) -> Self {
        let images = ImageOptions {
            background: false,
            ..images
        };
        let options = GraphOptions {
            images,
            ..GraphOptions::default()
        };
        let graph = Graph::loopback(Arc::new(MemoryStore::new()), options).unwrap();
        let transaction = graph.begin(Isolation::Snapshot);
        let keys = ["age", "city"].map(|name| transaction.key_id(name).unwrap());
        let type_id = transaction.type_id("KNOWS").unwrap();
        let values = Vec::from_iter((0..NODES as i64).map(values));
        let node = |values: &[Value; 2]| {
            let properties = keys.into_iter().zip(values.clone()).collect();
            transaction.create_node(SEQ, &[], properties).unwrap()
        };
        let nodes = Vec::from_iter(values.iter().map(node));
        let link = |node: &NodeId| {
            let id = transaction.create_relationship(SEQ, type_id, *node, nodes[0], vec![]);
            (nodes[0], id.unwrap())
        };
        let links = nodes.iter().map(link).collect();
        let version = transaction.commit(CommitInfo::default()).unwrap().version;
        graph.warm().unwrap();
        Self {
            graph,
            keys,
            type_id,
            nodes,
            states: vec![(version, State { values, links })],
            rng: StdRng::seed_from_u64(seed),
        }
    }

    fn commit(&mut self) {
        let (_, mut state) = self.states.last().unwrap().clone();
        let transaction = self.graph.begin(Isolation::Snapshot);
        for _ in 0..8 {
            let [at, other] = [(); 2].map(|()| self.rng.random_range(0..NODES));
            let (node, other) = (self.nodes[at], self.nodes[other]);
            state.values[at] = match self.rng.random_range(0..20) {
                0 => [Value::Null, Value::Null],
                1 => [Value::Float(0.5), Value::String("new".into())],
                number => values(number * 1_000),
            };
            for (key, value) in self.keys.into_iter().zip(state.values[at].clone()) {
                transaction
                    .set_property(SEQ, node.into(), key, value)
                    .unwrap();
            }
            transaction
                .delete_relationship(SEQ, state.links[at].1)
                .unwrap();
            let id = transaction.create_relationship(SEQ, self.type_id, node, other, vec![]);
            state.links[at] = (other, id.unwrap());
        }
        let version = transaction.commit(CommitInfo::default()).unwrap().version;
        self.states.push((version, state));
    }

    /// Reads a version in the order of the nodes and in another. Gives the number of rows that this took.
    fn check(&self, (version, state): &(Version, State)) -> u64 {
        let read = self.graph.read_at(*version).unwrap();
        let before = Reads::of_thread().rows;
        for step in [1, 7] {
            let order = Vec::from_iter((0..NODES).map(|at| at * step % NODES));
            let nodes = Vec::from_iter(order.iter().map(|at| self.nodes[*at]));
            for (number, key) in self.keys.into_iter().enumerate() {
                let mut column = Column::default();
                read.node_properties(&nodes, key, &mut column).unwrap();
                for (row, at) in order.iter().enumerate() {
                    assert!(column.get(row).equivalent(&state.values[*at][number]));
                }
            }
            let (mut found, outgoing) = (Expansion::default(), Some(Direction::Outgoing));
            read.expand_batch(&nodes, outgoing, &[], true, usize::MAX, &mut found)
                .unwrap();
            let links = found.neighbours.into_iter().zip(found.relationships);
            assert!(links.eq(order.iter().map(|at| state.links[*at])));
        }
        Reads::of_thread().rows - before
    }

    /// Commits, and reads the present so often behind each commit. Gives how many pages were built.
    fn run(&mut self, reads: usize) -> u64 {
        let before = self.graph.image_statistics().built;
        for _ in 0..COMMITS {
            self.commit();
            for _ in 0..reads {
                assert_eq!(self.check(self.states.last().unwrap()), 0);
            }
            self.graph.build_images().unwrap();
        }
        self.graph.image_statistics().built - before
    }
}

#[test]
fn pages_that_are_read_much_get_many_successors_and_all_versions_stay_in_memory() {
    let [mut idle, mut busy] = [(); 2].map(|()| Changing::new(ImageOptions::default(), 1));
    assert_eq!(idle.run(0), 0);
    let built = busy.run(200);
    // One page of adjacency and two of columns; far more of each than a slot keeps.
    assert!(built >= 3 * COMMITS as u64 / 2, "{built}");
    for state in &busy.states {
        assert_eq!(busy.check(state), 0, "{:?}", state.0);
    }
}

#[test]
fn all_versions_are_right_whenever_the_first_page_is_left_behind() {
    for (seed, delta_rows) in [12, 30, 100].into_iter().enumerate() {
        let images = ImageOptions {
            delta_rows,
            ..ImageOptions::default()
        };
        let mut changing = Changing::new(images, seed as u64);
        changing.run(200);
        for state in &changing.states {
            changing.check(state);
        }
    }
}

#[test]
fn no_page_gets_a_successor_early_where_memory_is_full() {
    let roomy = Changing::new(ImageOptions::default(), 1);
    let bytes = roomy.graph.image_statistics().bytes;
    for (bytes, is_early) in [(100 * bytes, true), (bytes, false)] {
        let images = ImageOptions {
            memory: ImageMemory::new(bytes),
            ..ImageOptions::default()
        };
        let mut changing = Changing::new(images, 1);
        let before = changing.graph.image_statistics().built;
        changing.commit();
        for _ in 0..500 {
            changing.check(changing.states.last().unwrap());
        }
        changing.graph.build_images().unwrap();
        assert_eq!(changing.graph.image_statistics().built > before, is_early);
    }
}
