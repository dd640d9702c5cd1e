//! Shortest paths against all paths there are, and their ties against the plain algorithms, whose answers earlier releases gave.

use std::collections::{BTreeMap, BTreeSet};

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use retrograph_algorithms::Watch;
use retrograph_algorithms::shortest::{
    Path, Side, Source, Step, a_star, dijkstra, distances, k_shortest,
};

/// Steps by side and node. It ends a search after so much work, and refuses more memory than it has.
#[derive(Clone)]
struct Lists {
    steps: [BTreeMap<u64, Vec<Step>>; 2],
    work: usize,
    bytes: usize,
}

impl Watch for Lists {
    type Error = &'static str;

    fn work(&mut self, steps: usize) -> Result<(), &'static str> {
        self.work = self.work.checked_sub(steps).ok_or("work")?;
        Ok(())
    }

    fn hold(&mut self, bytes: usize) -> Result<(), &'static str> {
        (bytes <= self.bytes).then_some(()).ok_or("memory")
    }
}

impl Source for Lists {
    fn steps(&mut self, node: u64, side: Side, out: &mut Vec<Step>) -> Result<(), &'static str> {
        self.of(node, side).clone_into(out);
        Ok(())
    }

    fn too_many(&self) -> &'static str {
        "too many"
    }
}

fn empty(start: u64) -> Path {
    Path {
        start,
        steps: Vec::new(),
        weight: 0.0,
    }
}

fn longer(mut path: Path, step: &Step) -> Path {
    path.steps.push(*step);
    path.weight += step.weight;
    path
}

fn nodes(path: &Path) -> Vec<u64> {
    [path.start]
        .into_iter()
        .chain(path.steps.iter().map(|step| step.to))
        .collect()
}

impl Lists {
    fn new(edges: impl Iterator<Item = (u64, u64, f64)>, is_directed: bool) -> Self {
        let mut steps = [(); 2].map(|()| BTreeMap::<_, Vec<_>>::new());
        for (relationship, (start, end, weight)) in (0..).zip(edges) {
            for (side, (from, to, is_along)) in [(start, end, true), (end, start, false)]
                .into_iter()
                .enumerate()
            {
                for steps in &mut steps[if is_directed { side..side + 1 } else { 0..2 }] {
                    steps.entry(from).or_default().push(Step {
                        to,
                        relationship,
                        is_along,
                        weight,
                    });
                }
            }
        }
        Self {
            steps,
            work: usize::MAX,
            bytes: usize::MAX,
        }
    }

    /// With parallel relationships, loops, ties, and weights of nothing.
    fn drawn(seed: u64, nodes: u64, unit: f64) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let mut below = |bound| random.random_range(0..bound);
        let edges =
            (0..below(3 * nodes)).map(|_| (below(nodes), below(nodes), below(4) as f64 * unit));
        Self::new(edges, seed.is_multiple_of(2))
    }

    fn of(&self, node: u64, side: Side) -> &[Step] {
        self.steps[side as usize]
            .get(&node)
            .map_or(&[], Vec::as_slice)
    }

    /// All paths between two nodes that pass none twice, the lightest first.
    fn all(&self, [start, end]: [u64; 2]) -> Vec<Path> {
        let (mut open, mut all) = (vec![(start, empty(start))], Vec::new());
        while let Some((node, path)) = open.pop() {
            let steps = self
                .of(node, Side::Start)
                .iter()
                .filter(|step| !nodes(&path).contains(&step.to));
            open.extend(steps.map(|step| (step.to, longer(path.clone(), step))));
            all.extend((node == end).then_some(path));
        }
        all.sort_by_key(|path| path.weight.to_bits());
        all
    }

    fn plain_dijkstra(
        &self,
        [start, end]: [u64; 2],
        allows: impl Fn(&Step) -> bool,
    ) -> Option<Path> {
        let (mut best, mut done) = (BTreeMap::from([(start, empty(start))]), BTreeSet::new());
        while !done.contains(&end) {
            let open = best
                .clone()
                .into_iter()
                .filter(|(node, _)| !done.contains(node));
            let (node, path) = open.min_by_key(|(_, path)| path.weight.to_bits())?;
            done.insert(node);
            for step in self
                .of(node, Side::Start)
                .iter()
                .filter(|step| allows(step))
            {
                if best
                    .get(&step.to)
                    .is_none_or(|known| path.weight + step.weight < known.weight)
                {
                    best.insert(step.to, longer(path.clone(), step));
                }
            }
        }
        best.remove(&end)
    }

    fn plain_yen(&self, [start, end]: [u64; 2], count: usize) -> Vec<Path> {
        let (mut found, mut candidates) = (Vec::new(), BTreeMap::new());
        let mut next = self.plain_dijkstra([start, end], |_| true);
        while let Some(last) = next.filter(|_| found.len() < count) {
            found.push(last.clone());
            for at in 0..last.steps.len() {
                let (root, nodes) = (&last.steps[..at], nodes(&last));
                let is_taken = |step: &Step| {
                    found
                        .iter()
                        .any(|path| path.steps.starts_with(root) && path.steps[at] == *step)
                };
                if let Some(rest) = self.plain_dijkstra([nodes[at], end], |step| {
                    !nodes[..at].contains(&step.to) && !is_taken(step)
                }) {
                    let path = root.iter().chain(&rest.steps).fold(empty(start), longer);
                    let ids = Vec::from_iter(path.steps.iter().map(|step| step.relationship));
                    candidates.insert((path.weight.to_bits(), ids.len(), ids), path);
                }
            }
            next = candidates.pop_first().map(|(_, path)| path);
        }
        found
    }
}

#[test]
fn no_path_is_lighter_than_those_that_are_found() {
    let weights = |paths: &[Path]| Vec::from_iter(paths.iter().map(|path| path.weight));
    for seed in 0..500 {
        let (graph, ends) = (Lists::drawn(seed, 7, 1.0), [0, seed % 7]);
        let least = |ends| graph.all(ends).first().map(|path| path.weight);
        let reached = (0..7).filter_map(|end| Some((end, least([0, end])?)));
        assert_eq!(distances(&mut graph.clone(), 0), Ok(reached.collect()));
        // Any estimate that is not too great, consistent or not.
        let estimate = |node| Ok(least([node, ends[1]]).unwrap_or(1e9) * (node % 2) as f64);
        let led = a_star(&mut graph.clone(), ends, estimate).unwrap();
        assert_eq!(led.as_ref().map(|path| path.weight), least(ends));
        let (all, found) = (
            graph.all(ends),
            k_shortest(&mut graph.clone(), ends, 5).unwrap(),
        );
        assert_eq!(weights(&found), weights(&all[..all.len().min(5)]));
        assert!(found.iter().chain(&led).all(|path| all.contains(path)));
    }
}

#[test]
fn ties_and_roundings_fall_as_in_the_plain_algorithms() {
    for seed in 0..2_000 {
        let mut graph = Lists::drawn(seed, 25, if seed % 4 < 2 { 1.0 } else { 0.1 });
        let (ends, count) = ([12, seed % 25], seed as usize % 9);
        assert_eq!(
            dijkstra(&mut graph, ends),
            Ok(graph.plain_dijkstra(ends, |_| true)),
            "{seed}"
        );
        assert_eq!(
            k_shortest(&mut graph, ends, count),
            Ok(graph.plain_yen(ends, count)),
            "{seed}"
        );
    }
}

#[test]
fn a_search_takes_work_and_memory_by_what_it_comes_to() {
    let edges = (0..10_000).flat_map(|node| [(node, node + 1, 1.0), (node, node + 2, 3.0)]);
    let graph = Lists::new(edges, true);
    for (work, bytes, error) in [(1_000, usize::MAX, "work"), (usize::MAX, 10_000, "memory")] {
        let strict = || Lists {
            work,
            bytes,
            ..graph.clone()
        };
        let errors = |ends: [u64; 2]| {
            [
                distances(&mut strict(), 10_000 - ends[1]).err(),
                dijkstra(&mut strict(), ends).err(),
                a_star(&mut strict(), ends, |_| Ok(0.0)).err(),
                k_shortest(&mut strict(), ends, 3).err(),
            ]
        };
        assert_eq!(errors([0, 5]), [None; 4]);
        assert_eq!(errors([0, 5_000]), [Some(error); 4]);
    }
}
