//! The part of a graph that searches have come to: its nodes numbered as they were met, and their steps side by side.

use std::ops::Range;

use foldhash::HashMap;

use super::{Path, Side, Source, Step};

/// The places of steps that have not been read.
const UNREAD: Range<u32> = u32::MAX..u32::MAX;

/// A [`Step`] to the number of a node.
#[derive(Clone, Copy)]
pub(super) struct Link {
    pub to: u32,
    is_along: bool,
    pub relationship: u64,
    pub weight: f64,
}

struct Node {
    id: u64,
    /// By side.
    places: [Range<u32>; 2],
}

/// See the module.
pub(super) struct Network<'s, S> {
    source: &'s mut S,
    numbers: HashMap<u64, u32>,
    nodes: Vec<Node>,
    /// By place.
    links: Vec<Link>,
    read: Vec<Step>,
    /// What searches and paths take, and how much of all the source was told of.
    pub other_bytes: usize,
    announced: usize,
}

impl<'s, S: Source> Network<'s, S> {
    pub fn new(source: &'s mut S) -> Self {
        Self {
            source,
            numbers: HashMap::default(),
            nodes: Vec::new(),
            links: Vec::new(),
            read: Vec::new(),
            other_bytes: 0,
            announced: 0,
        }
    }

    pub fn number(&mut self, id: u64) -> u32 {
        *self.numbers.entry(id).or_insert_with(|| {
            self.nodes.push(Node {
                id,
                places: [UNREAD; 2],
            });
            self.nodes.len() as u32 - 1
        })
    }

    pub fn id(&self, node: u32) -> u64 {
        self.nodes[node as usize].id
    }

    pub fn link(&self, place: u32) -> Link {
        self.links[place as usize]
    }

    /// The places of the steps of a node, which count as work.
    pub fn places(&mut self, node: u32, side: Side) -> Result<Range<u32>, S::Error> {
        if self.nodes[node as usize].places[side as usize] == UNREAD {
            self.nodes[node as usize].places[side as usize] = self.read_steps(node, side)?;
        }
        let places = self.nodes[node as usize].places[side as usize].clone();
        self.work(1 + places.len())?;
        Ok(places)
    }

    fn read_steps(&mut self, node: u32, side: Side) -> Result<Range<u32>, S::Error> {
        self.source
            .steps(self.nodes[node as usize].id, side, &mut self.read)?;
        let first = self.links.len();
        if first.max(self.nodes.len()) + self.read.len() >= UNREAD.start as usize {
            return Err(self.source.too_many());
        }
        for at in 0..self.read.len() {
            let Step {
                to,
                relationship,
                is_along,
                weight,
            } = self.read[at];
            let to = self.number(to);
            self.links.push(Link {
                to,
                is_along,
                relationship,
                weight,
            });
        }
        Ok(first as u32..self.links.len() as u32)
    }

    /// Lets go of the steps from the start that were read last, which are those of a node.
    pub fn forget_last(&mut self, node: u32) {
        let places = std::mem::replace(
            &mut self.nodes[node as usize].places[Side::Start as usize],
            UNREAD,
        );
        self.links.truncate(places.start as usize);
    }

    /// Tells the source of work, and of memory if that has grown.
    pub fn work(&mut self, steps: usize) -> Result<(), S::Error> {
        let bytes = self.numbers.capacity() * size_of::<(u64, u32)>()
            + size_of_val(&self.nodes[..])
            + size_of_val(&self.links[..])
            + size_of_val(&self.read[..])
            + self.other_bytes;
        if bytes > self.announced {
            self.announced = bytes + bytes / 16;
            self.source.hold(self.announced)?;
        }
        self.source.work(steps)
    }

    pub fn weight(&self, places: &[u32]) -> f64 {
        places.iter().map(|place| self.link(*place).weight).sum()
    }

    pub fn path(&self, start: u64, places: &[u32]) -> Path {
        let steps = places.iter().map(|place| {
            let Link {
                to,
                is_along,
                relationship,
                weight,
            } = self.link(*place);
            Step {
                to: self.id(to),
                relationship,
                is_along,
                weight,
            }
        });
        Path {
            start,
            steps: steps.collect(),
            weight: self.weight(places).abs(),
        }
    }
}
