//! Weighted shortest paths. They take no [`Graph`](crate::Graph): a [`Source`] is asked for the nodes that a search comes to.
//!
//! Among paths of one weight, that is given which Dijkstra's algorithm finds from the start, if it takes the least of the
//! nearest nodes first and the steps of each in their order. Searches from the end only tell it what to leave out.

mod network;
mod search;
mod yen;

use crate::Watch;
use network::Network;
use search::{Search, Searches};
pub use yen::k_shortest;

/// A relationship as it is walked.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Step {
    /// The node that it leads to.
    pub to: u64,
    /// The relationship.
    pub relationship: u64,
    /// Whether it is walked from its start to its end.
    pub is_along: bool,
    /// Its weight.
    pub weight: f64,
}

/// From which end of a path a search comes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// It takes the steps that leave a node.
    Start,
    /// It takes those that lead to a node, backwards.
    End,
}

/// A graph that is read as far as it is needed.
pub trait Source: Watch {
    /// Replaces `out` by the steps that a search from a side can take from a node.
    ///
    /// # Errors
    ///
    /// If they cannot be had.
    fn steps(&mut self, node: u64, side: Side, out: &mut Vec<Step>) -> Result<(), Self::Error>;

    /// What ends a search that comes to 2³² − 1 nodes or steps.
    fn too_many(&self) -> Self::Error;
}

/// A way through a graph.
#[derive(Clone, Debug, PartialEq)]
pub struct Path {
    /// Where it starts.
    pub start: u64,
    /// The steps it takes.
    pub steps: Vec<Step>,
    /// The sum of their weights.
    pub weight: f64,
}

/// The nodes that one reaches, ascending, with the weight of the shortest path to each (Dijkstra).
///
/// # Errors
///
/// If the source ends it.
pub fn distances<S: Source>(source: &mut S, start: u64) -> Result<Vec<(u64, f64)>, S::Error> {
    let (mut network, mut search) = (Network::new(source), Search::new(Side::Start));
    search.begin(network.number(start));
    let mut found = Vec::new();
    while let Some(node) = search.nearest() {
        found.push((network.id(node), search.distance(node)));
        search.advance(&mut network, |_, distance| Ok(Some(distance)))?;
        network.forget_last(node);
    }
    found.sort_unstable_by_key(|(node, _)| *node);
    Ok(found)
}

/// The shortest path between two nodes, by Dijkstra's algorithm from both ends.
///
/// # Errors
///
/// If the source ends it.
pub fn dijkstra<S: Source>(source: &mut S, ends: [u64; 2]) -> Result<Option<Path>, S::Error> {
    let mut network = Network::new(source);
    let numbers = ends.map(|end| network.number(end));
    let places = Searches::default().between(&mut network, numbers, |_| true)?;
    Ok(places.map(|places| network.path(ends[0], &places)))
}

/// The shortest path between two nodes, led by an estimate of the distance to the end that is never too
/// great. A poor estimate costs time, one that is too great the promise that the path is shortest.
///
/// A*: a node is looked at again when a shorter way to it is found, so that the estimate need not be
/// consistent.
///
/// # Errors
///
/// If the source ends it, or an estimate fails.
pub fn a_star<S: Source>(
    source: &mut S,
    ends: [u64; 2],
    estimate: impl Fn(u64) -> Result<f64, S::Error>,
) -> Result<Option<Path>, S::Error> {
    let mut network = Network::new(source);
    let numbers = ends.map(|end| network.number(end));
    let places = Search::new(Side::Start).find(&mut network, numbers, |offer, distance| {
        Ok(Some(distance + estimate(offer.id)?))
    })?;
    Ok(places.map(|places| network.path(ends[0], &places)))
}
