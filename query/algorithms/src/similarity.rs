//! The similarity of nodes by the neighbours that they share.

use std::ops::RangeInclusive;

use crate::{Edge, Graph, Watch};

/// How two sets of neighbours are compared. Without weights, each neighbour weighs 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Metric {
    /// The sum of the lesser weights, divided by that of the greater ones.
    Jaccard,
    /// The sum of the lesser weights, divided by the lesser of the two sums.
    Overlap,
    /// The cosine of the two vectors of weights.
    Cosine,
}

/// Which pairs are wanted.
#[derive(Clone, Debug)]
pub struct Options {
    /// How they are compared.
    pub metric: Metric,
    /// Only nodes with so many neighbours are compared.
    pub degrees: RangeInclusive<usize>,
    /// The least similarity.
    pub cutoff: f64,
    /// The most pairs that begin with one node.
    pub per_node: usize,
    /// Whether these are the least similar ones.
    pub takes_least: bool,
}

/// The pairs, by first node and then by similarity, with the number of nodes that were compared. If `is_weighted`, the weights of
/// parallel relationships add up.
///
/// The time is the sum of the squares of the neighbours' degrees. With a cutoff of 0 it is the square of the number of nodes.
///
/// # Errors
///
/// If the watch ends it.
pub fn similar<W: Watch>(
    graph: &Graph,
    options: &Options,
    is_weighted: bool,
    watch: &mut W,
) -> Result<(Vec<Edge>, usize), W::Error> {
    let nodes = graph.nodes() as usize;
    let held = 72 * nodes + 32 * graph.size();
    watch.hold(held)?;
    let is_cosine = options.metric == Metric::Cosine;
    let (mut sets, mut holders, mut sizes) =
        (Vec::new(), vec![Vec::new(); nodes], vec![0.0; nodes]);
    for node in 0..graph.nodes() {
        let set = graph.merged_neighbours(
            node,
            |sum, weight| if is_weighted { sum + weight } else { sum },
        );
        watch.work(1 + set.len())?;
        if options.degrees.contains(&set.len()) {
            set.iter()
                .for_each(|(neighbour, weight)| holders[*neighbour as usize].push((node, *weight)));
            sizes[node as usize] = set
                .iter()
                .map(|(_, weight)| if is_cosine { weight * weight } else { *weight })
                .sum();
            sets.push((node, set));
        }
    }
    let (mut pairs, mut shared, mut others) = (Vec::new(), vec![None; nodes], Vec::new());
    for (from, set) in &sets {
        if options.cutoff <= 0.0 {
            others.extend(sets.iter().map(|(node, _)| *node));
            others
                .iter()
                .for_each(|node| shared[*node as usize] = Some(0.0));
        }
        for (neighbour, weight) in set {
            watch.work(1 + holders[*neighbour as usize].len())?;
            for (other, theirs) in &holders[*neighbour as usize] {
                let sum = shared[*other as usize].get_or_insert_with(|| {
                    others.push(*other);
                    0.0
                });
                *sum += if is_cosine {
                    weight * theirs
                } else {
                    weight.min(*theirs)
                };
            }
        }
        watch.work(others.len())?;
        let pair = |to: u32| {
            let (common, own, theirs): (f64, f64, f64) = (
                shared[to as usize].take().unwrap_or(0.0),
                sizes[*from as usize],
                sizes[to as usize],
            );
            let whole = match options.metric {
                Metric::Jaccard => own + theirs - common,
                Metric::Overlap => own.min(theirs),
                Metric::Cosine => (own * theirs).sqrt(),
            };
            Edge {
                from: *from,
                to,
                weight: if whole > 0.0 { common / whole } else { 0.0 },
            }
        };
        let mut found = Vec::from_iter(
            others
                .drain(..)
                .map(pair)
                .filter(|pair| pair.to != *from && pair.weight >= options.cutoff),
        );
        let order = |one: &Edge, other: &Edge| {
            if options.takes_least {
                one.weight.total_cmp(&other.weight)
            } else {
                other.weight.total_cmp(&one.weight)
            }
            .then(one.to.cmp(&other.to))
        };
        if found.len() > options.per_node {
            found.select_nth_unstable_by(options.per_node, order);
            found.truncate(options.per_node);
        }
        found.sort_unstable_by(order);
        pairs.append(&mut found);
        watch.hold(held + size_of_val(&pairs[..]))?;
    }
    Ok((pairs, sets.len()))
}
