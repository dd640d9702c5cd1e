//! Transactions of several statements that lost to others, and what they wanted.
//!
//! A client whose transaction lost begins another one. By its first statement, with the same parameters, it is
//! known again and gets the place in the line of the graph that it had, however long the client paused. And
//! whoever does the same within the next seconds stands in the line from the start: where one of them was in the
//! way of another, the next ones will be too.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_graph::{Attempts, Graph, Wants};

use super::options::Parameters;
use crate::exec::vector::value_bytes;

/// The longest that others wait for such a transaction, whose client may take its time.
pub(super) const HONOURED_MAX: Duration = Duration::from_secs(5);

/// How long it is remembered what those wanted who do the same.
const WANTS_KEPT: Duration = Duration::from_secs(5);

/// How long a place is kept: for drivers that pause longer and longer.
const PLACE_KEPT: Duration = Duration::from_secs(60);

/// How much memory all that may take.
const BYTES_MAX: usize = 64 << 20;

/// By what a transaction is known again.
#[derive(Clone, PartialEq)]
pub(super) struct Opening {
    pub(super) text: Arc<str>,
    pub(super) parameters: Parameters,
}

struct Known {
    graph: Weak<Graph>,
    opening: Opening,
    wants: Wants,
    bytes: usize,
    /// The places of those who may come again, with when they lost; the oldest first.
    places: VecDeque<(Attempts, Instant)>,
    /// When somebody came last.
    last: Instant,
}

/// See the module.
#[derive(Default)]
pub(super) struct Contended {
    known: Mutex<Vec<Known>>,
}

impl Contended {
    /// Remembers a transaction that lost.
    pub(super) fn add(&self, graph: &Arc<Graph>, opening: Opening, attempts: Attempts) {
        let Some(wants) = attempts.wants().cloned() else {
            return;
        };
        let values = opening.parameters.values().map(value_bytes);
        let bytes = wants.size() + opening.text.len() + values.sum::<usize>();
        let now = Instant::now();
        let mut known = self.known.lock();
        forget(&mut known, now, bytes);
        if bytes > BYTES_MAX {
            return;
        }
        match find(&mut known, graph, &opening) {
            Some(found) => {
                (found.wants, found.bytes, found.last) = (wants, bytes, now);
                found.places.push_back((attempts, now));
            }
            None => known.push(Known {
                graph: Arc::downgrade(graph),
                opening,
                wants,
                bytes,
                places: VecDeque::from([(attempts, now)]),
                last: now,
            }),
        }
    }

    /// The place in the line for a transaction that opens like this, if one like it lost lately.
    pub(super) fn take(&self, graph: &Arc<Graph>, opening: &Opening) -> Option<Attempts> {
        let mut known = self.known.lock();
        if known.is_empty() {
            return None;
        }
        let now = Instant::now();
        forget(&mut known, now, 0);
        let found = find(&mut known, graph, opening)?;
        found.last = now;
        let Some((mut attempts, _)) = found.places.pop_front() else {
            return Some(graph.attempts_at(found.wants.clone(), HONOURED_MAX));
        };
        attempts.resume(graph);
        Some(attempts)
    }
}

fn find<'k>(
    known: &'k mut [Known],
    graph: &Arc<Graph>,
    opening: &Opening,
) -> Option<&'k mut Known> {
    let mut known = known.iter_mut();
    known.find(|known| {
        std::ptr::eq(known.graph.as_ptr(), Arc::as_ptr(graph)) && known.opening == *opening
    })
}

/// Forgets what is old, and the oldest if there is no room for so much more.
fn forget(known: &mut Vec<Known>, now: Instant, more: usize) {
    for known in &mut *known {
        known
            .places
            .retain(|(_, lost)| now.duration_since(*lost) < PLACE_KEPT);
    }
    known.retain(|known| {
        let is_wanted = !known.places.is_empty() || now.duration_since(known.last) < WANTS_KEPT;
        is_wanted && known.graph.strong_count() > 0
    });
    known.sort_by_key(|known| known.last);
    let mut bytes: usize = known.iter().map(|known| known.bytes).sum();
    while bytes + more > BYTES_MAX && !known.is_empty() {
        bytes -= known.remove(0).bytes;
    }
}
