//! Dijkstra's algorithm a node at a time, from one end and from both.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::network::{Link, Network};
use super::{Side, Source};

/// Sums of the same weights in another order differ by less than this factor, for fewer than 2³² of them.
pub(super) const ROUNDING: f64 = 1.0 + 2e-6;

/// A step that leads to a node by a shorter way than is known.
pub(super) struct Offer {
    pub link: Link,
    /// Of the node that it leads to.
    pub id: u64,
}

/// The shortest way to a node that is known.
#[derive(Clone, Copy)]
struct Label {
    distance: f64,
    /// The node before it, and the place of the step from there.
    parent: (u32, u32),
}

const UNREACHED: Label = Label {
    distance: f64::INFINITY,
    parent: (0, 0),
};

/// A node whose steps are to be taken. The bits of floats that are not negative are in their order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Open {
    priority: u64,
    id: u64,
    distance: u64,
    node: u32,
}

/// A search, which can begin anew in the time of what it has reached.
pub(super) struct Search {
    side: Side,
    labels: Vec<Label>,
    reached: Vec<u32>,
    open: BinaryHeap<Reverse<Open>>,
    /// The nodes and steps that it has passed since it began.
    pub work: usize,
    /// The most bytes that it has held.
    bytes: usize,
}

impl Search {
    pub fn new(side: Side) -> Self {
        Self {
            side,
            labels: Vec::new(),
            reached: Vec::new(),
            open: BinaryHeap::new(),
            work: 0,
            bytes: 0,
        }
    }

    pub fn begin(&mut self, node: u32) {
        for node in self.reached.drain(..) {
            self.labels[node as usize] = UNREACHED;
        }
        self.open.clear();
        self.work = 0;
        self.reach(
            node,
            0,
            Label {
                distance: 0.0,
                ..UNREACHED
            },
            0.0,
        );
    }

    fn reach(&mut self, node: u32, id: u64, label: Label, priority: f64) {
        if self.distance(node).is_infinite() {
            self.reached.push(node);
            self.labels
                .resize(self.labels.len().max(node as usize + 1), UNREACHED);
        }
        self.labels[node as usize] = label;
        let [priority, distance] = [priority, label.distance].map(f64::to_bits);
        self.open.push(Reverse(Open {
            priority,
            id,
            distance,
            node,
        }));
    }

    /// The weight of the shortest way to a node that is known.
    pub fn distance(&self, node: u32) -> f64 {
        self.labels
            .get(node as usize)
            .unwrap_or(&UNREACHED)
            .distance
    }

    /// The node whose steps are next.
    pub fn nearest(&self) -> Option<u32> {
        self.open.peek().map(|open| open.0.node)
    }

    /// The distances below this are final, if they are the priorities.
    pub fn radius(&self) -> f64 {
        self.nearest()
            .map_or(f64::INFINITY, |node| self.distance(node))
    }

    /// What no way to a node weighs less than.
    pub fn least_distance(&self, node: u32) -> f64 {
        self.distance(node).min(self.radius())
    }

    /// Takes the steps of the nearest node. `judge` is told of the distance by each offer, and gives its priority or refuses it.
    pub fn advance<S: Source>(
        &mut self,
        network: &mut Network<'_, S>,
        mut judge: impl FnMut(&Offer, f64) -> Result<Option<f64>, S::Error>,
    ) -> Result<(), S::Error> {
        let Some(Reverse(Open { node, .. })) = self.open.pop() else {
            return Ok(());
        };
        let (own, places) = (self.distance(node), network.places(node, self.side)?);
        self.work += 1 + places.len();
        for place in places {
            let link = network.link(place);
            let distance = own + link.weight;
            if distance < self.distance(link.to) {
                let id = network.id(link.to);
                if let Some(priority) = judge(&Offer { link, id }, distance)? {
                    self.reach(
                        link.to,
                        id,
                        Label {
                            distance,
                            parent: (node, place),
                        },
                        priority,
                    );
                }
            }
        }
        while self
            .open
            .peek()
            .is_some_and(|open| open.0.distance > self.distance(open.0.node).to_bits())
        {
            self.open.pop();
        }
        let bytes = size_of_val(&self.labels[..])
            + size_of_val(&self.reached[..])
            + size_of_val(self.open.as_slice());
        network.other_bytes += bytes.saturating_sub(self.bytes);
        self.bytes = self.bytes.max(bytes);
        Ok(())
    }

    /// Begins anew and advances until the end is nearest. Gives the places of the way there.
    pub fn find<S: Source>(
        &mut self,
        network: &mut Network<'_, S>,
        [start, end]: [u32; 2],
        mut judge: impl FnMut(&Offer, f64) -> Result<Option<f64>, S::Error>,
    ) -> Result<Option<Vec<u32>>, S::Error> {
        self.begin(start);
        while self.nearest().is_some_and(|node| node != end) {
            self.advance(network, &mut judge)?;
        }
        Ok(self.nearest().map(|mut node| {
            let mut places = Vec::new();
            while node != start {
                let (before, place) = self.labels[node as usize].parent;
                places.push(place);
                node = before;
            }
            places.reverse();
            places
        }))
    }

    /// As [`find`](Self::find), for a way of some weight at most. It leaves out what a search from the end shows to be too far.
    pub fn find_within<S: Source>(
        &mut self,
        network: &mut Network<'_, S>,
        ends: [u32; 2],
        (weight, from_end): (f64, &Self),
        allows: impl Fn(&Link) -> bool,
    ) -> Result<Option<Vec<u32>>, S::Error> {
        self.find(network, ends, |offer, distance| {
            let least = distance + from_end.least_distance(offer.link.to);
            Ok((least <= weight * ROUNDING && allows(&offer.link)).then_some(distance))
        })
    }
}

/// A search from each side.
pub(super) struct Searches {
    pub from_start: Search,
    pub from_end: Search,
}

impl Default for Searches {
    fn default() -> Self {
        Self {
            from_start: Search::new(Side::Start),
            from_end: Search::new(Side::End),
        }
    }
}

impl Searches {
    /// The places of the shortest way by steps that are allowed. Both sides find its weight, and then that of the start the way.
    pub fn between<S: Source>(
        &mut self,
        network: &mut Network<'_, S>,
        [start, end]: [u32; 2],
        allows: impl Fn(&Link) -> bool,
    ) -> Result<Option<Vec<u32>>, S::Error> {
        let Self {
            from_start,
            from_end,
        } = self;
        from_start.begin(start);
        from_end.begin(end);
        let mut weight = from_end.distance(start);
        while from_start.radius() + from_end.radius() < weight {
            let (own, other) = match from_start.work <= from_end.work {
                true => (&mut *from_start, &*from_end),
                false => (&mut *from_end, &*from_start),
            };
            own.advance(network, |offer, distance| {
                Ok(allows(&offer.link).then(|| {
                    weight = weight.min(distance + other.distance(offer.link.to));
                    distance
                }))
            })?;
        }
        match weight.is_finite() {
            true => from_start.find_within(network, [start, end], (weight, from_end), allows),
            false => Ok(None),
        }
    }
}
