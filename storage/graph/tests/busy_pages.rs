//! Pages that are read much while they change get successors early, and older views lose nothing by that.

use std::sync::Arc;
use std::sync::mpsc::sync_channel;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use retrograph_graph::ids::{Direction, KeyId, NodeId, RelationshipId, TypeId, Version};
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::value::Value;
use retrograph_graph::{
    BLOCK_IDS, Column, CommitInfo, Expansion, Graph, GraphOptions, ImageMemory, Isolation,
    PageCacheOptions, Reads, Sequence,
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

#[derive(Clone)]
struct Changing {
    graph: Arc<Graph>,
    keys: [KeyId; 2],
    type_id: TypeId,
    nodes: Vec<NodeId>,
    /// Of each version.
    states: Vec<(Version, State)>,
    seed: u64,
}

fn values(number: i64) -> [Value; 2] {
    let text = format!("city {}", number % 7);
    [Value::Int(number), Value::String(text.as_str().into())]
}

impl Changing {
    fn new(page_cache: PageCacheOptions, seed: u64) -> Self {
        let background = false;
        Self::with(
            PageCacheOptions {
                background,
                ..page_cache
            },
            seed,
        )
    }

    fn with(page_cache: PageCacheOptions, seed: u64) -> Self {
        let options = GraphOptions {
            page_cache,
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
            seed,
        }
    }

    fn commit(&mut self) {
        let (version, mut state) = self.states.last().unwrap().clone();
        let mut rng = StdRng::seed_from_u64(self.seed << 32 | version.0);
        let transaction = self.graph.begin(Isolation::Snapshot);
        for _ in 0..8 {
            let [at, other] = [(); 2].map(|()| rng.random_range(0..NODES));
            let (node, other) = (self.nodes[at], self.nodes[other]);
            state.values[at] = match rng.random_range(0..20) {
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

    fn built(&self) -> u64 {
        self.graph.image_statistics().built
    }

    /// Commits, and reads the present so often behind each commit. Gives how many pages were built.
    fn run(&mut self, reads: usize) -> u64 {
        let before = self.built();
        for _ in 0..COMMITS {
            self.commit();
            for _ in 0..reads {
                assert_eq!(self.check(self.states.last().unwrap()), 0);
            }
            self.graph.build_images().unwrap();
        }
        self.built() - before
    }
}

#[test]
fn pages_that_are_read_much_get_many_successors_and_all_versions_stay_in_memory() {
    let [mut idle, mut busy] = [(); 2].map(|()| Changing::new(PageCacheOptions::default(), 1));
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
        let page_cache = PageCacheOptions {
            delta_rows,
            ..PageCacheOptions::default()
        };
        let mut changing = Changing::new(page_cache, seed as u64);
        changing.run(200);
        for state in &changing.states {
            changing.check(state);
        }
    }
}

#[test]
fn no_page_gets_a_successor_early_where_memory_is_full() {
    let roomy = Changing::new(PageCacheOptions::default(), 1);
    let bytes = roomy.graph.image_statistics().bytes;
    for (bytes, is_early) in [(100 * bytes, true), (bytes, false)] {
        let page_cache = PageCacheOptions {
            memory: ImageMemory::new(bytes),
            ..PageCacheOptions::default()
        };
        let mut changing = Changing::new(page_cache, 1);
        let before = changing.built();
        changing.commit();
        for _ in 0..500 {
            changing.check(changing.states.last().unwrap());
        }
        changing.graph.build_images().unwrap();
        assert_eq!(changing.built() > before, is_early);
    }
}

#[test]
fn the_degrees_of_nodes_without_changes_cost_their_page_no_successor() {
    for commits in [1, 2, 10] {
        let mut changing = Changing::new(PageCacheOptions::default(), 1);
        (0..commits).for_each(|_| changing.commit());
        let [(_, first), .., (_, last)] = &changing.states[..] else {
            panic!("there were commits");
        };
        let unchanged = (0..NODES).filter(|at| first.links[*at] == last.links[*at]);
        let unchanged = Vec::from_iter(unchanged.map(|at| changing.nodes[at]));
        let (read, before) = (changing.graph.read_latest(), changing.built());
        for node in unchanged.iter().cycle().take(20_000) {
            assert_eq!(
                read.degree(*node, Some(Direction::Outgoing), &[]).unwrap(),
                1
            );
        }
        changing.graph.build_images().unwrap();
        assert_eq!(changing.built(), before, "behind {commits} commits");
    }
}

#[test]
fn readers_that_commits_overtake_are_right_while_a_thread_replaces_their_pages() {
    let mut changing = Changing::with(PageCacheOptions::default(), 1);
    let before = changing.built();
    std::thread::scope(|scope| {
        let readers = [(); 2].map(|()| {
            let ((hand_on, states), reader) = (sync_channel(0), changing.clone());
            scope.spawn(move || {
                for state in states {
                    (0..50).for_each(|_| _ = reader.check(&state));
                }
            });
            hand_on
        });
        // The next commit is made while the last one is read.
        while changing.states.len() < 3 * COMMITS || changing.built() < before + COMMITS as u64 {
            assert!(changing.states.len() < 100 * COMMITS, "no pages are built");
            changing.commit();
            for reader in &readers {
                reader
                    .send(changing.states.last().unwrap().clone())
                    .unwrap();
            }
        }
    });
}

#[test]
fn ids_of_many_blocks_have_their_pages_looked_up_once_and_replaced_if_they_change() {
    const BLOCKS: usize = 3;
    let changing = Changing::new(PageCacheOptions::default(), 1);
    let (graph, key) = (Arc::clone(&changing.graph), changing.keys[0]);
    let transaction = graph.begin(Isolation::Snapshot);
    let node = |_| transaction.create_node(SEQ, &[], vec![(key, Value::Int(0))]);
    let nodes: Result<Vec<_>, _> = (0..BLOCKS as u64 * BLOCK_IDS).map(node).collect();
    let nodes = Vec::from_iter(nodes.unwrap().into_iter().step_by(BLOCK_IDS as usize));
    transaction.commit(CommitInfo::default()).unwrap();
    graph.build_images().unwrap();
    graph.warm().unwrap();
    let pages = |version, value| {
        let (read, mut column) = (graph.read_at(version).unwrap(), Column::default());
        let before = Reads::of_thread().pages;
        read.node_properties(&nodes, key, &mut column).unwrap();
        assert!(column.get(BLOCKS - 1).equivalent(&Value::Int(value)));
        Reads::of_thread().pages - before
    };
    let at_rest = pages(graph.latest(), 0);

    let transaction = graph.begin(Isolation::Snapshot);
    let last = nodes[BLOCKS - 1].into();
    transaction
        .set_property(SEQ, last, key, Value::Int(1))
        .unwrap();
    let version = transaction.commit(CommitInfo::default()).unwrap().version;
    let before = changing.built();
    assert!((0..5_000).all(|_| pages(version, 1) == at_rest));
    graph.build_images().unwrap();
    assert_eq!(changing.built(), before + 1);

    // Its page has a change again, and the view is overtaken.
    let transaction = graph.begin(Isolation::Snapshot);
    transaction
        .set_property(SEQ, last, key, Value::Int(2))
        .unwrap();
    transaction.commit(CommitInfo::default()).unwrap();
    assert!((0..500).all(|_| pages(version, 1) == at_rest));
    graph.build_images().unwrap();
    assert_eq!(changing.built(), before + 2, "a page of its moment");
}
