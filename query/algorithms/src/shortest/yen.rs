//! Yen's algorithm: each path that is found gives candidates for the next, which leave it at one of its nodes.
//!
//! Nodes before that at which it left the earlier paths would give the same candidates again (Lawler). Once there are enough
//! candidates, no heavier one is looked for.

use std::collections::BTreeSet;

use foldhash::HashSet;

use super::network::{Link, Network};
use super::search::{ROUNDING, Search, Searches};
use super::{Path, Side, Source, Step};

/// A path that may be next: by the bits of its weight, then by the steps it takes.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    weight: i64,
    length: usize,
    places: Vec<u32>,
}

impl Candidate {
    fn weight(&self) -> f64 {
        f64::from_bits(self.weight.cast_unsigned())
    }

    fn bytes(&self) -> usize {
        size_of::<Self>() + size_of_val(&self.places[..])
    }
}

/// Up to `count` shortest paths between two nodes that pass no node twice, the shortest first. Paths
/// differ in relationships: parallel ones make different paths.
///
/// # Errors
///
/// If the source ends it.
pub fn k_shortest<S: Source>(
    source: &mut S,
    ends: [u64; 2],
    count: usize,
) -> Result<Vec<Path>, S::Error> {
    let (mut network, mut searches) = (Network::new(source), Searches::default());
    let numbers = ends.map(|end| network.number(end));
    let mut next = searches.between(&mut network, numbers, |_| true)?;
    let from_end = std::mem::replace(&mut searches.from_end, Search::new(Side::End));
    let mut yen = Yen {
        network,
        searches,
        from_end,
        work: 0,
        ends: numbers,
        candidates: BTreeSet::new(),
    };
    let (mut earlier, mut found) = (Vec::new(), Vec::new());
    while let Some(places) = next.filter(|_| found.len() < count) {
        yen.network.other_bytes += size_of::<Path>() + places.len() * size_of::<Step>();
        let mut path = yen.network.path(ends[0], &places);
        if !found.is_empty() {
            // It differs where all weights are -0.0, as in earlier releases.
            path.weight = yen.network.weight(&places);
        }
        found.push(path);
        if found.len() < count {
            yen.leave(&places, &earlier, count - found.len())?;
        }
        earlier.push(places);
        next = yen.candidates.pop_first().map(|candidate| candidate.places);
    }
    Ok(found)
}

struct Yen<'s, S> {
    network: Network<'s, S>,
    searches: Searches,
    /// A search that may take any step, and the work of those that it has bounded.
    from_end: Search,
    work: usize,
    ends: [u32; 2],
    candidates: BTreeSet<Candidate>,
}

impl<S: Source> Yen<'_, S> {
    /// Adds the candidates that leave a path, where so many more paths are wanted.
    fn leave(&mut self, path: &[u32], earlier: &[Vec<u32>], wanted: usize) -> Result<(), S::Error> {
        let mut alike: Vec<&Vec<u32>> = earlier.iter().collect();
        let (mut node, mut weight, mut passed) = (self.ends[0], 0.0, HashSet::default());
        for (at, place) in path.iter().enumerate() {
            self.network.work(1 + alike.len())?;
            if alike.iter().all(|other| other[at] != *place) {
                let taken = alike.iter().map(|other| other[at]).chain([*place]);
                let taken: HashSet<u64> = taken
                    .map(|place| self.network.link(place).relationship)
                    .collect();
                let allows =
                    |link: &Link| !passed.contains(&link.to) && !taken.contains(&link.relationship);
                if let Some(rest) = self.rest(node, weight, wanted, allows)? {
                    self.add([&path[..at], &rest].concat(), wanted);
                }
            }
            alike.retain(|other| other[at] == *place);
            let link = self.network.link(*place);
            passed.insert(node);
            (node, weight) = (link.to, weight + link.weight);
        }
        Ok(())
    }

    /// The shortest way to the end from a node that a path comes to with some weight, unless it is too heavy to be wanted.
    fn rest(
        &mut self,
        node: u32,
        weight: f64,
        wanted: usize,
        allows: impl Fn(&Link) -> bool,
    ) -> Result<Option<Vec<u32>>, S::Error> {
        let ends = [node, self.ends[1]];
        let Some(heaviest) = self
            .candidates
            .last()
            .filter(|_| self.candidates.len() == wanted)
        else {
            return self.searches.between(&mut self.network, ends, allows);
        };
        let left = heaviest.weight() * ROUNDING - weight;
        while self.from_end.work < self.work && self.from_end.radius() < left {
            self.from_end
                .advance(&mut self.network, |_, distance| Ok(Some(distance)))?;
        }
        let search = &mut self.searches.from_start;
        // A* finds the weight, but of several paths it may find another.
        let led = search.find(&mut self.network, ends, |offer, distance| {
            let least = distance + self.from_end.least_distance(offer.link.to);
            Ok((least <= left && allows(&offer.link)).then_some(least))
        })?;
        self.work += search.work;
        match led.map(|places| self.network.weight(&places)) {
            Some(weight) => {
                search.find_within(&mut self.network, ends, (weight, &self.from_end), allows)
            }
            None => Ok(None),
        }
    }

    fn add(&mut self, places: Vec<u32>, wanted: usize) {
        let candidate = Candidate {
            weight: self.network.weight(&places).to_bits().cast_signed(),
            length: places.len(),
            places,
        };
        let bytes = candidate.bytes();
        if self.candidates.insert(candidate) {
            self.network.other_bytes += bytes;
        }
        if self.candidates.len() > wanted
            && let Some(heaviest) = self.candidates.pop_last()
        {
            self.network.other_bytes -= heaviest.bytes();
        }
    }
}
