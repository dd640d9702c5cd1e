//! PageRank.

use crate::{Graph, Watch};

/// How PageRank is computed.
#[derive(Clone, Debug)]
pub struct Options {
    /// The chance to follow a relationship rather than to jump.
    pub damping: f64,
    /// The most rounds.
    pub iterations: u32,
    /// Ends once all ranks together change by less than this.
    pub tolerance: f64,
    /// Where jumps lead, with the share of each; anywhere alike if empty.
    pub sources: Vec<(u32, f64)>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            damping: 0.85,
            iterations: 100,
            tolerance: 1e-9,
            sources: Vec::new(),
        }
    }
}

/// For each node its rank; all ranks add up to 1. A relationship is followed in proportion to its
/// weight; a node that leads nowhere jumps.
///
/// Power iteration: the time of a round is linear, 24 bytes a node.
///
/// # Errors
///
/// If the watch ends it.
pub fn page_rank<W: Watch>(
    graph: &Graph,
    options: &Options,
    watch: &mut W,
) -> Result<Vec<f64>, W::Error> {
    iterate(graph, options, watch).map(|ranks| ranks.scores)
}

/// The ranks, and how they were found.
#[derive(Clone, Debug)]
pub struct Ranks {
    /// For each node.
    pub scores: Vec<f64>,
    /// The rounds that were run.
    pub iterations: u32,
    /// Whether the last one changed less than the tolerance.
    pub has_converged: bool,
}

/// The same as [`page_rank`], with the number of rounds.
///
/// # Errors
///
/// If the watch ends it.
pub fn iterate<W: Watch>(
    graph: &Graph,
    options: &Options,
    watch: &mut W,
) -> Result<Ranks, W::Error> {
    let nodes = graph.nodes() as usize;
    watch.hold(32 * nodes)?;
    let mut jump = vec![0.0; nodes];
    let share: f64 = options.sources.iter().map(|(_, share)| share).sum();
    if share > 0.0 {
        for (node, own) in &options.sources {
            jump[*node as usize] += own / share;
        }
    } else {
        jump.fill(1.0 / nodes as f64);
    }
    let mut out = Vec::with_capacity(nodes);
    for node in 0..graph.nodes() {
        let places = graph.places(node);
        watch.work(1 + places.len())?;
        out.push(places.map(|place| graph.weight(place)).sum::<f64>());
    }
    let mut rank = jump.clone();
    let mut next = vec![0.0; nodes];
    let (mut iterations, mut has_converged) = (0, false);
    while iterations < options.iterations && !has_converged {
        next.fill(0.0);
        let mut stuck = 0.0;
        for node in 0..graph.nodes() {
            let own = rank[node as usize];
            let total = out[node as usize];
            let places = graph.places(node);
            watch.work(1 + places.len())?;
            if total > 0.0 {
                for place in places {
                    next[graph.neighbour(place) as usize] += own * graph.weight(place) / total;
                }
            } else {
                stuck += own;
            }
        }
        let mut change = 0.0;
        for node in 0..nodes {
            let reached = next[node] + stuck * jump[node];
            next[node] = (1.0 - options.damping) * jump[node] + options.damping * reached;
            change += (next[node] - rank[node]).abs();
        }
        std::mem::swap(&mut rank, &mut next);
        (iterations, has_converged) = (iterations + 1, change < options.tolerance);
    }
    Ok(Ranks {
        scores: rank,
        iterations,
        has_converged,
    })
}
