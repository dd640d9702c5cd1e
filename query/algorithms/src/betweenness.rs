//! Betweenness centrality.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::order::Random;
use crate::{Graph, Watch};

/// How betweenness is computed.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// From how many nodes shortest paths are followed; from all if absent.
    pub samples: Option<u32>,
    /// Whether the scores of the samples are scaled up to all nodes.
    pub extrapolates: bool,
    /// Chooses the samples.
    pub seed: u64,
    /// Whether the graph was built both ways, so that each pair of nodes is met twice.
    pub is_undirected: bool,
}

/// For each node the sum, over all pairs of other nodes, of the part of their shortest paths that pass it.
/// Parallel relationships make different paths; weights do not count.
///
/// Brandes' algorithm: time (nodes × neighbours), or (samples × neighbours); 32 bytes a node.
///
/// # Errors
///
/// If the watch ends it.
pub fn betweenness<W: Watch>(
    graph: &Graph,
    options: Options,
    watch: &mut W,
) -> Result<Vec<f64>, W::Error> {
    const FAR: u32 = u32::MAX;
    let count = graph.nodes();
    let nodes = count as usize;
    watch.hold(36 * nodes)?;
    let mut score = vec![0.0; nodes];
    let sources = sources(count, options);
    let mut distance = vec![FAR; nodes];
    let mut ways = vec![0.0; nodes];
    let mut dependency = vec![0.0; nodes];
    let mut order: Vec<u32> = Vec::with_capacity(nodes);
    for &source in &sources {
        for node in order.drain(..) {
            distance[node as usize] = FAR;
            ways[node as usize] = 0.0;
            dependency[node as usize] = 0.0;
        }
        distance[source as usize] = 0;
        ways[source as usize] = 1.0;
        order.push(source);
        let mut at = 0;
        while let Some(&node) = order.get(at) {
            at += 1;
            let neighbours = graph.neighbours(node);
            watch.work(1 + neighbours.len())?;
            let reached = distance[node as usize] + 1;
            for &other in neighbours {
                if distance[other as usize] == FAR {
                    distance[other as usize] = reached;
                    order.push(other);
                }
                if distance[other as usize] == reached {
                    ways[other as usize] += ways[node as usize];
                }
            }
        }
        for &node in order.iter().rev() {
            let neighbours = graph.neighbours(node);
            watch.work(1 + neighbours.len())?;
            let behind = distance[node as usize] + 1;
            let mut sum = 0.0;
            for &other in neighbours {
                if distance[other as usize] == behind {
                    sum += ways[node as usize] / ways[other as usize]
                        * (1.0 + dependency[other as usize]);
                }
            }
            dependency[node as usize] = sum;
            if node != source {
                score[node as usize] += sum;
            }
        }
    }
    Ok(scaled(score, sources.len(), options))
}

/// The same where the length of a path is the sum of its weights. The weights are above 0.
///
/// # Errors
///
/// If the watch ends it.
pub fn weighted<W: Watch>(
    graph: &Graph,
    options: Options,
    watch: &mut W,
) -> Result<Vec<f64>, W::Error> {
    let nodes = graph.nodes() as usize;
    watch.hold(40 * nodes + 16 * graph.size())?;
    let sources = sources(graph.nodes(), options);
    let [mut score, mut ways, mut dependency] = [(); 3].map(|()| vec![0.0; nodes]);
    let (mut distance, mut order) = (vec![f64::INFINITY; nodes], Vec::<u32>::new());
    // The bits of floats that are not negative have the order of the floats.
    let mut open = BinaryHeap::new();
    for &source in &sources {
        for node in order.drain(..).map(|node| node as usize) {
            (distance[node], ways[node], dependency[node]) = (f64::INFINITY, 0.0, 0.0);
        }
        (distance[source as usize], ways[source as usize]) = (0.0, 1.0);
        open.push(Reverse((0_u64, source)));
        while let Some(Reverse((bits, node))) = open.pop() {
            if bits != distance[node as usize].to_bits() {
                continue;
            }
            order.push(node);
            watch.work(1 + graph.places(node).len())?;
            for place in graph.places(node) {
                let (other, reached) = (
                    graph.neighbour(place) as usize,
                    distance[node as usize] + graph.weight(place),
                );
                if reached < distance[other] {
                    (distance[other], ways[other]) = (reached, 0.0);
                    open.push(Reverse((reached.to_bits(), other as u32)));
                }
                if reached == distance[other] {
                    ways[other] += ways[node as usize];
                }
            }
        }
        for node in order.iter().rev().map(|node| *node as usize) {
            let behind = graph.places(node as u32).map(|place| {
                (
                    graph.neighbour(place) as usize,
                    distance[node] + graph.weight(place),
                )
            });
            let behind = behind.filter(|(other, reached)| distance[*other] == *reached);
            dependency[node] = behind
                .map(|(other, _)| ways[node] / ways[other] * (1.0 + dependency[other]))
                .sum();
            if node != source as usize {
                score[node] += dependency[node];
            }
        }
    }
    Ok(scaled(score, sources.len(), options))
}

/// The nodes from which paths are followed, in ascending order.
fn sources(count: u32, options: Options) -> Vec<u32> {
    let Some(samples) = options.samples.filter(|samples| *samples < count) else {
        return (0..count).collect();
    };
    let mut order = Random::new(options.seed).order(count);
    order.truncate(samples as usize);
    order.sort_unstable();
    order
}

/// Counts each pair once and, if asked, scales the scores of so many sources up to all nodes.
fn scaled(mut scores: Vec<f64>, sources: usize, options: Options) -> Vec<f64> {
    let mut scale = match options.extrapolates {
        true => scores.len() as f64 / sources.max(1) as f64,
        false => 1.0,
    };
    if options.is_undirected {
        scale /= 2.0;
    }
    scores.iter_mut().for_each(|score| *score *= scale);
    scores
}
