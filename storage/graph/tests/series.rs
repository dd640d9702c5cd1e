//! Elements of which much was stated, in many commits or in few, against a model that has every instant of every version.

use std::sync::Arc;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use retrograph_graph::clock::ManualClock;
use retrograph_graph::ids::{IndexId, KeyId, NodeId, SystemTime, Version};
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::transaction::Writing;
use retrograph_graph::value::Value;
use retrograph_graph::{
    CommitInfo, ElementState, Graph, GraphError, GraphOptions, GraphRead, Holding, Isolation,
    Period, Reads, ScanCursor, Sequence, Transaction,
};

/// The instants that the model has. The last stands for all later ones.
const INSTANTS: i64 = 3_000;

/// When the graph was made.
const BEGUN: i64 = 1_500;

/// The value of the node at each instant at which it holds.
type Model = Vec<Option<i64>>;

fn period(from: i64, to: i64) -> Period {
    Period {
        from: SystemTime(from),
        to: (to < INSTANTS).then_some(SystemTime(to)),
    }
}

fn stating(valid: Option<Period>) -> Writing {
    Writing {
        valid,
        ..Sequence(0).into()
    }
}

/// The states of a model.
fn states(model: &Model) -> Vec<(Period, Value)> {
    let mut to = 0;
    let runs = model.chunk_by(Option::eq).filter_map(|run| {
        to += run.len() as i64;
        Some((period(to - run.len() as i64, to), Value::Int(run[0]?)))
    });
    runs.collect()
}

/// A graph with one node that changes, which has the value 0 from the instant 10 on, and another that holds always.
struct Series {
    graph: Arc<Graph>,
    clock: Arc<ManualClock>,
    nodes: [NodeId; 2],
    key: KeyId,
    index: IndexId,
    /// By version.
    models: Vec<Model>,
    now: i64,
}

impl Series {
    fn new() -> Self {
        let clock = Arc::new(ManualClock::new(SystemTime(BEGUN)));
        let mut options = GraphOptions {
            clock: Arc::clone(&clock) as _,
            ..GraphOptions::default()
        };
        options.page_cache.background = false;
        let graph = Graph::loopback(Arc::new(MemoryStore::new()), options).unwrap();
        let transaction = graph.begin(Isolation::Serializable);
        let (label, key) = (
            transaction.label_id("A").unwrap(),
            transaction.key_id("x").unwrap(),
        );
        let index = transaction
            .create_unique_constraint("u", label, key)
            .unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        graph.build_indexes(|| true).unwrap();
        clock.set(SystemTime(BEGUN + 10));
        let transaction = graph.begin(Isolation::Serializable);
        let nodes = [(10, &[label][..]), (0, &[])].map(|(from, labels)| {
            let writing = stating(Some(period(from, INSTANTS)));
            transaction
                .create_node(writing, labels, vec![(key, Value::Int(0))])
                .unwrap()
        });
        let version = transaction.commit(CommitInfo::default()).unwrap().version;
        let mut models = vec![vec![None; INSTANTS as usize]; version.0 as usize];
        models.push((0..INSTANTS).map(|at| (at >= 10).then_some(0)).collect());
        let now = BEGUN + 10;
        Self {
            graph,
            clock,
            nodes,
            key,
            index,
            models,
            now,
        }
    }

    fn commit(&mut self, write: impl FnOnce(&Self, &Transaction, &mut Model)) {
        self.now += 2;
        self.clock.set(SystemTime(self.now));
        let transaction = self.graph.begin(Isolation::Serializable);
        let mut model = self.models.last().unwrap().clone();
        write(self, &transaction, &mut model);
        let version = transaction.commit(CommitInfo::default()).unwrap().version;
        if version.0 as usize == self.models.len() {
            self.models.push(model);
        }
    }

    fn is_gone(&self, model: &Model) -> bool {
        model[self.now as usize..].iter().all(Option::is_none)
    }

    /// Gives the node a value, or ends it, in a period or from now on.
    fn write(
        &self,
        transaction: &Transaction,
        model: &mut Model,
        valid: Option<[i64; 2]>,
        value: Option<i64>,
    ) {
        let (writing, node) = (
            stating(valid.map(|[from, to]| period(from, to))),
            self.nodes[0],
        );
        let [from, to] = valid.unwrap_or([self.now, INSTANTS]);
        let part = &mut model[from as usize..to.min(INSTANTS) as usize];
        if part.iter().any(Option::is_some) {
            match value {
                Some(value) => {
                    transaction.set_property(writing, node.into(), self.key, Value::Int(value))
                }
                None => transaction.delete_node(writing, node),
            }
            .unwrap();
            part.iter_mut().for_each(|own| *own = own.and(value));
        }
    }

    /// Checks the value at an instant, and that the index finds it.
    fn check_value(&self, read: &GraphRead, model: &Model, instant: i64) -> GraphRead {
        let view = read.valid_at(SystemTime(instant)).unwrap();
        let (mut cursor, mut found) = (ScanCursor::default(), Vec::new());
        let expected = model[instant as usize];
        let value = Value::Int(expected.unwrap_or(0));
        view.seek_equal(self.index, &value, &mut cursor, 9, &mut found)
            .unwrap();
        assert_eq!(
            found,
            Vec::from_iter(expected.map(|_| self.nodes[0])),
            "at {instant}"
        );
        if expected.is_some() {
            assert_eq!(
                view.property(self.nodes[0].into(), self.key).unwrap(),
                value,
                "at {instant}"
            );
        }
        view
    }

    /// Checks what a version from one on knows of an instant and a window from one on.
    fn check(&self, random: &mut StdRng, (first, since): (usize, i64)) {
        let version = random.random_range(first..self.models.len());
        let version = [version, self.models.len() - 1][random.random_range(0..2)];
        let (read, model) = (
            self.graph.read_at(Version(version as u64)).unwrap(),
            &self.models[version],
        );
        let (from, node, states) = (
            random.random_range(since..INSTANTS),
            self.nodes[0].into(),
            states(model),
        );
        let window = period(from, from + random.random_range(1..200));
        let view = self.check_value(&read, model, from);
        let of = |holdings: Result<Vec<Holding>, _>| {
            let holdings = holdings
                .map_err(|error: GraphError| error.to_string())
                .unwrap();
            Vec::from_iter(
                holdings
                    .into_iter()
                    .map(|it| (it.period, it.properties[0].1.clone())),
            )
        };
        let within = |period| {
            let states = states.iter();
            Vec::from_iter(
                states.filter_map(|(own, value)| Some((own.meet(&period)?, value.clone()))),
            )
        };
        assert_eq!(
            of(read.holdings(node, window)),
            within(window),
            "{window:?} in {version}"
        );
        let kept = period(since, INSTANTS);
        let mut reaching = within(kept);
        reaching.retain(|(own, _)| own.meet(&window).is_some());
        assert_eq!(
            of(read.holdings_into(node, kept, window)),
            reaching,
            "{window:?} in {version}"
        );
        let around = reaching
            .first()
            .map(|(own, _)| *own)
            .filter(|own| own.from.0 <= from);
        let found = view
            .valid_period(node)
            .unwrap()
            .and_then(|own| own.meet(&kept));
        let then = read.version_or_zero(SystemTime(from)).unwrap();
        match found.zip(around) {
            // Without stated times the period is that of one version, though the one before may have been alike.
            Some((found, around))
                if then.0 > 0 && !read.at(then).unwrap().has_stated_times(node).unwrap() =>
            {
                assert!(found.meet(&around) == Some(found) && found.meet(&window).is_some());
            }
            _ => assert_eq!(found, around, "at {from} in {version}"),
        }
    }

    /// Checks that a relationship can be made for a period just if the node holds throughout.
    fn check_link(&self, [from, to]: [i64; 2]) {
        let transaction = self.graph.begin(Isolation::Serializable);
        let (type_id, [start, end]) = (transaction.type_id("R").unwrap(), self.nodes);
        let made = transaction.create_relationship(
            stating(Some(period(from, to))),
            type_id,
            start,
            end,
            vec![],
        );
        let part = &self.models.last().unwrap()[from as usize..to.min(INSTANTS) as usize];
        match made.and_then(|_| transaction.check_statement()) {
            Ok(()) => assert!(part.iter().all(Option::is_some), "from {from} to {to}"),
            Err(GraphError::NoSuchEnd(_)) => {
                assert!(self.is_gone(self.models.last().unwrap()))
            }
            Err(GraphError::OutsideNode { period, .. }) => {
                assert_eq!(part[(period.from.0 - from) as usize], None)
            }
            other => panic!("from {from} to {to}: {other:?}"),
        }
    }

    /// A commit of a few writes or of many, of which some may be taken back.
    fn commit_some(&mut self, random: &mut StdRng, length: i64) {
        self.commit(|series, transaction, model| {
            let node = series.nodes[0];
            if series.is_gone(model) {
                let (labels, properties) = (
                    vec![transaction.label_id("A").unwrap()],
                    vec![(series.key, Value::Int(0))],
                );
                let state = ElementState::Node { labels, properties };
                transaction
                    .restore(Sequence(0), node.into(), state)
                    .unwrap();
                return model[series.now as usize..].fill(Some(0));
            }
            let write = |random: &mut StdRng, model: &mut Model| {
                let from = random.random_range(0..INSTANTS.min(series.now + 500));
                let to = from + random.random_range(1..length);
                let value = Some(random.random_range(0..9));
                match random.random_range(0..200) {
                    0 => series.write(transaction, model, Some([from, to]), None),
                    1..3 => series.write(transaction, model, Some([from, INSTANTS]), value),
                    3..30 => series.write(transaction, model, None, value),
                    _ => series.write(transaction, model, Some([from, to]), value),
                }
            };
            match random.random_range(0..100) {
                0..2 => series.write(transaction, model, None, None),
                2..5 => {
                    (0..100).for_each(|_| write(random, model));
                    let (mark, mut other) = (transaction.mark(), model.clone());
                    (0..30).for_each(|_| write(random, &mut other));
                    transaction.rollback_to(mark);
                    for _ in 0..30 {
                        write(random, model);
                        series.check_value(
                            &transaction.read(),
                            model,
                            random.random_range(0..INSTANTS),
                        );
                    }
                }
                _ => write(random, model),
            }
        });
    }
}

#[test]
fn every_version_of_a_long_history_answers_for_every_instant() {
    for (seed, length) in [(0, 2), (1, 4), (2, 12), (3, 60), (4, 400), (5, 6)] {
        let (random, mut series) = (&mut StdRng::seed_from_u64(seed), Series::new());
        let first = series.models.len() - 1;
        for round in 0..600 {
            series.commit_some(random, length);
            // Summaries first reach back a little, or not at all before the end.
            let since = if round < 300 { series.now - 150 } else { 0 };
            if seed < 5 && round % 3 == 0 {
                series.check(random, (first, since));
                let from = random.random_range(since..INSTANTS);
                series.check_link([from, from + random.random_range(1..400)]);
            }
            if seed % 2 == 1 && round % 150 == 0 {
                series.graph.warm().unwrap();
            }
        }
        (0..300).for_each(|_| series.check(random, (first, 0)));
        assert_eq!(
            series.graph.verify().unwrap() as usize,
            series.models.len() - 1
        );
        let horizon = series.models.len() / 2;
        series.graph.retain_from(Version(horizon as u64)).unwrap();
        series.graph.sweep(&|| true).unwrap();
        let since = series
            .graph
            .version_time(Version(horizon as u64))
            .unwrap()
            .0;
        (0..100).for_each(|_| series.check(random, (horizon, since)));
    }
}

#[test]
fn what_is_asked_of_few_instants_reads_few_versions() {
    for end in [None, Some(2)] {
        let mut series = Series::new();
        for value in 0..640 {
            let from = 20 + 2 * value;
            let valid = Some([from, end.map_or(INSTANTS, |length| from + length)]);
            series.commit(|series, transaction, model| {
                series.write(transaction, model, valid, Some(value + 1))
            });
        }
        let (read, node) = (series.graph.read_latest(), series.nodes[0].into());
        let questions: [&dyn Fn(i64); 5] = [
            &|at| {
                drop(
                    read.valid_at(SystemTime(at))
                        .unwrap()
                        .property(node, series.key)
                        .unwrap(),
                )
            },
            &|at| {
                _ = read
                    .valid_at(SystemTime(at))
                    .unwrap()
                    .valid_period(node)
                    .unwrap()
            },
            &|at| {
                drop(
                    read.holdings_into(node, Period::ALWAYS, period(at, at + 5))
                        .unwrap(),
                )
            },
            &|at| series.check_link([at, INSTANTS]),
            &|at| {
                let transaction = series.graph.begin(Isolation::Serializable);
                series.write(
                    &transaction,
                    &mut series.models.last().unwrap().clone(),
                    Some([at, at + 3]),
                    Some(-1),
                );
            },
        ];
        for (number, ask) in questions.iter().enumerate() {
            ask(100);
            let before = Reads::of_thread().rows;
            ask(300);
            let rows = Reads::of_thread().rows - before;
            assert!(rows < 200, "question {number} read {rows} rows");
        }
        // A state that has lasted through all versions passes each a few times, not once for each other of its summary.
        let before = Reads::of_thread().rows;
        let lasting = read.valid_period(node).unwrap();
        assert_eq!(
            lasting,
            Some(period(end.map_or(1_298, |_| 1_300), INSTANTS))
        );
        assert!(Reads::of_thread().rows - before < 5 * 640);
    }
}

#[test]
fn a_unique_value_has_many_holders_but_no_two_at_once() {
    let mut outcomes = [0; 2];
    for seed in 0..300 {
        let (random, series) = (&mut StdRng::seed_from_u64(seed), Series::new());
        let mut taken: Vec<Period> = Vec::new();
        for _ in 0..2 {
            let (transaction, mut all) =
                (series.graph.begin(Isolation::Serializable), taken.clone());
            let (label, mut is_shared) = (transaction.label_id("A").unwrap(), false);
            for _ in 0..12 {
                let from = random.random_range(0..INSTANTS);
                let own = period(from, from + random.random_range(1..2 + seed as i64 % 30));
                is_shared |= all.iter().any(|other| other.meet(&own).is_some());
                all.push(own);
                transaction
                    .create_node(
                        stating(Some(own)),
                        &[label],
                        vec![(series.key, Value::Int(7))],
                    )
                    .unwrap();
            }
            match transaction.check_statement() {
                Ok(()) if !is_shared => {
                    taken = transaction
                        .commit(CommitInfo::default())
                        .map(|_| all)
                        .unwrap()
                }
                Err(GraphError::NotUnique { .. }) if is_shared => {}
                other => panic!("seed {seed}: {other:?}"),
            }
            outcomes[usize::from(is_shared)] += 1;
        }
    }
    assert!(outcomes.iter().all(|count| *count > 100), "{outcomes:?}");
}

#[test]
fn the_holders_of_a_value_are_not_compared_pair_by_pair() {
    let series = Series::new();
    let transaction = series.graph.begin(Isolation::Serializable);
    let label = transaction.label_id("A").unwrap();
    for from in 0..300 {
        let writing = stating(Some(period(from, from + 1)));
        transaction
            .create_node(writing, &[label], vec![(series.key, Value::Int(7))])
            .unwrap();
    }
    let before = Reads::of_thread().rows;
    transaction.check_statement().unwrap();
    let rows = Reads::of_thread().rows - before;
    assert!(rows < 30 * 300, "{rows}");
}

#[test]
fn statements_that_each_add_to_a_series_take_memory_and_checks_by_their_number() {
    // It may have ended, and the series may be of the future.
    for (first, has_ended) in [(20, false), (20, true), (BEGUN + 100, false)] {
        let [few, many] = [130, 1_300].map(|values| {
            let series = Series::new();
            let (transaction, mut model) = (
                series.graph.begin(Isolation::Serializable),
                series.models.last().unwrap().clone(),
            );
            if has_ended {
                series.write(&transaction, &mut model, Some([BEGUN, INSTANTS]), None);
            }
            let before = Reads::of_thread().rows;
            for at in first..first + values {
                let _ = transaction.mark();
                series.write(&transaction, &mut model, Some([at, at + 1]), Some(at));
                transaction.check_so_far().unwrap();
            }
            [
                transaction.memory_bytes() as u64,
                Reads::of_thread().rows - before,
            ]
        });
        assert!(
            many[0] < 15 * few[0] && many[1] < 20 * few[1],
            "{few:?}, {many:?}"
        );
    }
}

#[test]
fn what_breaks_a_rule_is_found_wherever_it_stands_in_a_series() {
    for (wrong, each) in (100..160)
        .step_by(7)
        .flat_map(|wrong| [1, 3, 25].map(|each| (wrong, each)))
    {
        for case in ["unique", "label", "connected"] {
            let mut series = Series::new();
            series.commit(|series, transaction, _| {
                let (writing, label) = (
                    stating(Some(period(wrong, wrong + 1))),
                    transaction.label_id("A").unwrap(),
                );
                let (type_id, [start, end]) = (transaction.type_id("R").unwrap(), series.nodes);
                transaction
                    .create_node(
                        writing.clone(),
                        &[label],
                        vec![(series.key, Value::Int(wrong))],
                    )
                    .unwrap();
                transaction
                    .create_relationship(writing, type_id, start, end, vec![])
                    .unwrap();
            });
            let transaction = series.graph.begin(Isolation::Serializable);
            let node = series.nodes[usize::from(case == "label")];
            if case == "label" {
                transaction
                    .set_property(Sequence(0), node.into(), series.key, Value::Int(-1))
                    .unwrap();
            }
            let written = (100..200).try_for_each(|at| {
                let writing = stating(Some(period(at, at + 1)));
                match case {
                    "connected" if at == wrong => transaction.delete_node(writing, node)?,
                    _ => transaction.set_property(
                        writing,
                        node.into(),
                        series.key,
                        Value::Int(at),
                    )?,
                }
                match at % each {
                    0 => transaction.check_so_far(),
                    _ => Ok(()),
                }
            });
            let checked = written.and_then(|()| {
                transaction.add_labels(Sequence(0), node, &[transaction.label_id("A")?])?;
                transaction.check_statement()
            });
            match (case, checked) {
                ("unique" | "label", Err(GraphError::NotUnique { .. }))
                | ("connected", Err(GraphError::NodeStillConnected { .. })) => {}
                other => panic!("at {wrong}, checked each {each}: {other:?}"),
            }
        }
    }
}

#[test]
fn a_transaction_finds_the_stored_future_of_what_it_has_changed() {
    let mut series = Series::new();
    series.commit(|series, transaction, model| {
        (2_000..2_040)
            .for_each(|at| series.write(transaction, model, Some([at, at + 1]), Some(at)));
    });
    let (transaction, mut model) = (
        series.graph.begin(Isolation::Serializable),
        series.models.last().unwrap().clone(),
    );
    series.write(&transaction, &mut model, Some([20, 21]), Some(1));
    series.check_value(&transaction.read(), &model, 2_020);
}

#[test]
fn a_transaction_knows_nothing_of_later_versions_that_share_a_summary_with_its_own() {
    let mut series = Series::new();
    let node = series.nodes[0].into();
    let change = |series: &mut Series| {
        for at in 100..142 {
            series.commit(|series, transaction, model| {
                series.write(transaction, model, Some([at, at + 1]), Some(series.now))
            });
        }
    };
    change(&mut series);
    let early = series.graph.begin(Isolation::Snapshot);
    series.commit(|_, transaction, _| {
        let (period, labels, properties) = (Period::ALWAYS, Vec::new(), Vec::new());
        transaction
            .hold(
                Sequence(0),
                node,
                &[Holding {
                    period,
                    labels,
                    properties,
                }],
            )
            .unwrap();
    });
    change(&mut series);
    series
        .graph
        .read_latest()
        .holdings(node, Period::ALWAYS)
        .unwrap();
    let (writing, [start, end]) = (stating(Some(period(5, 20))), series.nodes);
    early
        .create_relationship(writing, early.type_id("R").unwrap(), start, end, vec![])
        .unwrap();
    assert!(matches!(
        early.check_statement(),
        Err(GraphError::OutsideNode { .. })
    ));
}
