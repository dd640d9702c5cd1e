//! Which graph is to get another leader next, so that the members have equal work.
//!
//! A graph that is being written moves if that evens out the members' commits per second. An idle graph moves if that evens out the
//! number of graphs. Each move narrows the gap between two members by a margin, so that noise in the rates moves nothing back.

use std::collections::BTreeMap;

use retrograph_raft::{GroupId, MemberId};

/// A busy graph moves only if the gap between the two members is this many times its own rate.
const GAP_PER_RATE_MIN: f64 = 1.5;

/// Busy graphs begin to move at a gap of the first share of the busier member's rate, and then go on until it is below the second.
const GAP_SHARES: [f64; 2] = [0.33, 0.1];

/// A gap of fewer commits per second does not matter.
const GAP_MIN: f64 = 10.0;

/// A graph with a leader.
#[derive(Clone, Debug)]
pub(crate) struct Led {
    pub group: GroupId,
    pub leader: MemberId,
    /// Its commits per second; none if it is idle.
    pub rate: Option<f64>,
    /// The members that may lead it next; none if it has to stay.
    pub candidates: Vec<MemberId>,
}

/// What a member leads.
#[derive(Clone, Copy, Default)]
struct Work {
    graphs: usize,
    rate: f64,
}

/// Chooses one move after the other.
#[derive(Default)]
pub(crate) struct Moves {
    /// Whether the last one was that of a busy graph.
    is_levelling: bool,
}

impl Moves {
    /// The place of the graph whose move helps most, and its next leader. None if the members are level.
    pub(crate) fn next(&mut self, graphs: &[Led]) -> Option<(usize, MemberId)> {
        let best = best_move(graphs, GAP_SHARES[usize::from(self.is_levelling)]);
        self.is_levelling = best.is_some_and(|(place, _)| graphs[place].rate.is_some());
        best
    }
}

fn best_move(graphs: &[Led], gap_share_min: f64) -> Option<(usize, MemberId)> {
    let mut work = BTreeMap::<MemberId, Work>::new();
    for graph in graphs {
        let of_leader = work.entry(graph.leader).or_default();
        of_leader.graphs += 1;
        of_leader.rate += graph.rate.unwrap_or(0.0);
    }
    let of = |member| work.get(&member).copied().unwrap_or_default();
    let moves = graphs
        .iter()
        .enumerate()
        .flat_map(|(place, graph)| graph.candidates.iter().map(move |to| (place, graph, *to)));
    let gains = moves.filter_map(|(place, graph, to)| {
        let (from, onto) = (of(graph.leader), of(to));
        let gap = from.rate - onto.rate;
        let gain = match graph.rate {
            Some(rate) => (gap
                >= (GAP_PER_RATE_MIN * rate)
                    .max(gap_share_min * from.rate)
                    .max(GAP_MIN))
            .then_some((rate * (gap - rate), 0)),
            None => (from.graphs >= onto.graphs + 2).then(|| (0.0, from.graphs - onto.graphs)),
        };
        Some((gain?, place, to))
    });
    let best =
        gains.max_by(|(one, ..), (other, ..)| one.0.total_cmp(&other.0).then(one.1.cmp(&other.1)));
    best.map(|(_, place, to)| (place, to))
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    /// Graphs of these rates, all led by the first of some members. The first graph has to stay there.
    fn at_first(rates: &[Option<f64>], members: u64) -> Vec<Led> {
        let led = |(group, rate): (u64, &Option<f64>)| Led {
            group: GroupId(group),
            leader: MemberId(1),
            rate: *rate,
            candidates: (1..=members).filter(|_| group > 0).map(MemberId).collect(),
        };
        (0..).zip(rates).map(led).collect()
    }

    /// Makes all moves, and counts them.
    fn level(graphs: &mut [Led]) -> usize {
        let (mut chosen, mut moves) = (Moves::default(), 0);
        while let Some((place, to)) = chosen.next(graphs) {
            graphs[place].leader = to;
            moves += 1;
            assert!(moves <= 3 * graphs.len(), "{graphs:?}");
        }
        moves
    }

    fn counts(graphs: &[Led]) -> [usize; 3] {
        [1, 2, 3].map(|member| {
            graphs
                .iter()
                .filter(|graph| graph.leader.0 == member)
                .count()
        })
    }

    #[test]
    fn equal_graphs_are_shared_equally_with_the_fewest_moves() {
        for rate in [None, Some(500.0)] {
            let mut graphs = at_first(&[rate; 6], 3);
            assert_eq!((level(&mut graphs), counts(&graphs)), (4, [2, 2, 2]));
            assert_eq!(graphs[0].leader, MemberId(1));
        }
        assert_eq!(level(&mut at_first(&[Some(9_000.0)], 3)), 0);
    }

    #[test]
    fn idle_graphs_do_not_count_as_work() {
        let mut graphs = at_first(
            &[None, None, None, Some(100.0), Some(100.0), Some(100.0)],
            3,
        );
        level(&mut graphs);
        assert_eq!(
            (counts(&graphs), counts(&graphs[3..])),
            ([2, 2, 2], [1, 1, 1])
        );
    }

    #[test]
    fn a_graph_goes_to_its_candidates_only() {
        let mut graphs = at_first(&[None; 6], 3);
        graphs
            .iter_mut()
            .for_each(|graph| graph.candidates.retain(|member| member.0 != 3));
        level(&mut graphs);
        assert_eq!(counts(&graphs), [3, 3, 0]);
    }

    #[test]
    fn no_graph_moves_back_and_forth_with_noise_in_the_rates() {
        for seed in 0..200 {
            let mut random = StdRng::seed_from_u64(seed);
            let count = random.random_range(2..12);
            let rates = Vec::from_iter((0..count).map(|_| {
                random
                    .random_bool(0.7)
                    .then(|| random.random_range(50.0..1_000.0))
            }));
            let mut graphs = at_first(&rates, random.random_range(2..6));
            level(&mut graphs);
            let mut moves = 0;
            for _ in 0..100 {
                for (graph, rate) in graphs.iter_mut().zip(&rates) {
                    graph.rate = rate.map(|rate| rate * random.random_range(0.9..1.1));
                }
                moves += level(&mut graphs);
            }
            assert!(
                moves <= count,
                "seed {seed}: {moves} moves of {count} graphs"
            );
        }
    }
}
