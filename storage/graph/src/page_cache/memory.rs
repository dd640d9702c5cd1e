//! The memory that the cached pages of several graphs share.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::directory::Usage;
use super::requests::Source;
use super::{Shared, What};

/// A page is in use if it was used in this period of time, or in the one before.
const PERIOD: Duration = Duration::from_secs(1);

/// For so long after a page had to go, memory counts as short.
const SHORTAGE_TIME: Duration = Duration::from_secs(60);

/// How many bytes the pages of all graphs that are given it may take together. What was used least lately goes
/// first, whichever graph it is of; labels, indexes and vectors that are in use go last.
#[derive(Clone)]
pub struct ImageMemory(Arc<Inner>);

struct Inner {
    bytes_max: usize,
    /// Counts what was built in any graph: the "when" of uses.
    tick: AtomicU64,
    /// Whether something had to go shortly before a page was built last.
    is_short: AtomicBool,
    /// When something had to go last.
    evicted: Mutex<Option<Instant>>,
    /// Whether nearly all was taken when a page was built last.
    was_full: AtomicBool,
    /// Who has pages. Its lock is held while room is made: one at a time.
    graphs: Mutex<Vec<Weak<Shared>>>,
    periods: Mutex<Periods>,
}

/// The last two periods.
struct Periods {
    /// The ticks with which they began, the earlier first.
    ticks: [u64; 2],
    /// When the later one did.
    begun: Instant,
}

impl Periods {
    /// Notes a tick. Gives the first one whose pages are in use.
    fn advance(&mut self, tick: u64, now: Instant) -> u64 {
        if now >= self.begun + PERIOD {
            (self.ticks, self.begun) = ([self.ticks[1], tick], now);
        }
        self.ticks[0]
    }
}

impl ImageMemory {
    /// So many bytes; with 0 there are no cached pages.
    #[must_use]
    pub fn new(bytes_max: usize) -> Self {
        Self(Arc::new(Inner {
            bytes_max,
            tick: AtomicU64::new(1),
            is_short: AtomicBool::new(false),
            evicted: Mutex::default(),
            was_full: AtomicBool::new(false),
            graphs: Mutex::default(),
            periods: Mutex::new(Periods {
                ticks: [0; 2],
                begun: Instant::now(),
            }),
        }))
    }

    /// How many bytes all pages may take.
    #[inline]
    #[must_use]
    pub fn bytes_max(&self) -> usize {
        self.0.bytes_max
    }

    /// The "when" of a use.
    #[inline]
    pub(super) fn tick(&self) -> u64 {
        self.0.tick.load(Ordering::Relaxed)
    }

    /// Whether pages had to go lately, so that only those much asked for are worth building.
    pub(super) fn is_short(&self) -> bool {
        self.0.is_short.load(Ordering::Relaxed)
    }

    /// Whether a page that only saves time is unlikely to take the place of another. It takes no lock, as readers ask.
    pub(super) fn has_spare(&self) -> bool {
        !self.is_short() && !self.0.was_full.load(Ordering::Relaxed)
    }

    /// Counts the pages of one more graph.
    pub(super) fn join(&self, shared: &Arc<Shared>) {
        let mut graphs = self.0.graphs.lock();
        graphs.retain(|graph| graph.strong_count() > 0);
        graphs.push(Arc::downgrade(shared));
    }

    /// Whether pages that nobody has asked for yet may be built.
    pub(super) fn has_room(&self) -> bool {
        bytes(&living(&self.0.graphs.lock())) <= self.goal()
    }

    /// A little less than all, so that not every page built looks at all others.
    fn goal(&self) -> usize {
        self.0.bytes_max - self.0.bytes_max / 16
    }

    /// Begins a tick. Gives the first one whose pages are in use.
    pub(super) fn advance(&self) -> u64 {
        let tick = self.0.tick.fetch_add(1, Ordering::Relaxed) + 1;
        self.0.periods.lock().advance(tick, Instant::now()).max(1)
    }

    /// Notes how many bytes the pages take. Returns whether they fit.
    fn note_taken(&self, taken: usize, now: Instant) -> bool {
        let (fits, mut evicted) = (taken <= self.0.bytes_max, self.0.evicted.lock());
        if !fits {
            *evicted = Some(now);
        }
        let is_short = evicted.is_some_and(|evicted| now < evicted + SHORTAGE_TIME);
        self.0.is_short.store(is_short, Ordering::Relaxed);
        let is_full = taken > self.goal();
        self.0.was_full.store(is_full, Ordering::Relaxed);
        fits
    }

    /// Notes that pages were built, and lets go of others until all fit again. Returns where those are to be had that were
    /// in use.
    pub(super) fn built(&self) -> Vec<Source> {
        let in_use = self.advance();
        let members = self.0.graphs.lock();
        let graphs = living(&members);
        let (mut displaced, taken) = (Vec::new(), bytes(&graphs));
        if self.note_taken(taken, Instant::now()) {
            return displaced;
        }
        let mut used: Vec<(Usage, &Shared, What)> = Vec::new();
        for graph in &graphs {
            graph.usage(|what, usage| used.push((usage, graph, what)));
        }
        used.sort_by_key(|(usage, _, what)| (usage.tick >= in_use && is_dear(*what), usage.tick));
        let mut bytes: usize = used.iter().map(|(usage, ..)| usage.bytes).sum();
        let mut rests: usize = used.iter().map(|(usage, ..)| usage.rest).sum();
        for (usage, graph, what) in used {
            if bytes <= self.goal() {
                break;
            }
            // Rests of spilled pages may take half. Old ones go a little earlier, so that there is room for new ones.
            let is_rest = usage.rest == usage.bytes;
            if is_rest && rests <= self.0.bytes_max / 8 * 3 {
                continue;
            }
            rests -= usage.rest;
            let room = (self.0.bytes_max / 2).saturating_sub(rests);
            let rest = graph.evict(what, if is_rest { 0 } else { room });
            (bytes, rests) = (bytes - usage.bytes + rest, rests + rest);
            let source = if rest > 0 && !usage.has_past {
                Source::File
            } else {
                Source::Rows
            };
            if usage.tick >= in_use && !displaced.contains(&source) {
                displaced.push(source);
            }
        }
        displaced
    }
}

/// Whether a page is of the whole graph: it cannot be spilled, and takes long to build.
const fn is_dear(what: What) -> bool {
    matches!(
        what,
        What::Label(_) | What::Index(_) | What::Sorted(_) | What::Vectors(_) | What::Neighbours(_)
    )
}

fn living(graphs: &[Weak<Shared>]) -> Vec<Arc<Shared>> {
    graphs.iter().filter_map(Weak::upgrade).collect()
}

fn bytes(graphs: &[Arc<Shared>]) -> usize {
    graphs.iter().map(|graph| graph.bytes()).sum()
}

impl Default for ImageMemory {
    /// A gibibyte.
    fn default() -> Self {
        Self::new(1 << 30)
    }
}

impl std::fmt::Debug for ImageMemory {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ImageMemory")
            .field("bytes_max", &self.0.bytes_max)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_is_in_use_until_a_whole_period_has_passed_without_it() {
        let begun = Instant::now();
        let mut periods = Periods {
            ticks: [0; 2],
            begun,
        };
        let halves = [1, 2, 3, 4, 5, 40, 42];
        let first = halves.map(|half| periods.advance(half.into(), begun + PERIOD * half / 2));
        assert_eq!(first, [0, 0, 0, 2, 2, 4, 40]);
    }

    #[test]
    fn a_shortage_ends_some_time_after_the_last_page_had_to_go() {
        let (memory, begun) = (ImageMemory::new(160), Instant::now());
        for (seconds, taken, is_short, has_spare) in [
            (0, 150, false, true),
            (1, 160, false, false),
            (2, 161, true, false),
            (50, 161, true, false),
            (100, 10, true, false),
            (110, 155, false, false),
            (111, 150, false, true),
        ] {
            let fits = memory.note_taken(taken, begun + Duration::from_secs(seconds));
            let found = (fits, memory.is_short(), memory.has_spare());
            assert_eq!(found, (taken <= 160, is_short, has_spare), "{seconds}");
        }
    }
}
