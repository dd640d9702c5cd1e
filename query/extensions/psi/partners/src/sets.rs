//! Evaluates the responder's set, and keeps it warm.
//!
//! The query runs for every run, so a set is never stale. What is kept is the expensive part: the OPRF's output for each
//! selector under the present key. A count has a key of its own, so nothing of it can be kept.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_admission::Requester;
use retrograph_engine::{CancelToken, QueryError};
use retrograph_psi::{CHUNK_POINTS, EvaluatedSet, Planner, PsiError, Selector, count, lookup};

use crate::invalid;
use crate::source::Elements;

/// The outputs of an offer are dropped when no run has needed them for this long.
const IDLE_MAX: Duration = Duration::from_secs(24 * 3_600);

/// How long a set waits for its next turn at most, before it looks whether it is still wanted.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// What is kept of each offer, with the time of its last use.
#[derive(Default)]
pub(crate) struct WarmSets(Mutex<HashMap<Arc<str>, (Instant, SharedWarm)>>);

type SharedWarm = Arc<Mutex<Warm>>;

/// What is kept of one offer. Its lock also lets only one run at a time hold the rows of the query in memory.
#[derive(Default)]
pub(crate) struct Warm {
    key: [u8; 32],
    outputs: HashMap<Selector, lookup::Output>,
    /// Runs that download the same set share it.
    last: Weak<EvaluatedSet>,
}

/// Evaluates selectors in turns that count against the tenant that asks.
pub(crate) struct Pace<'p> {
    pub(crate) planner: &'p Planner,
    pub(crate) requester: &'p Requester,
    pub(crate) cancel: &'p CancelToken,
}

impl Pace<'_> {
    /// A set is needed as a whole, so a tenant that is over its limits waits for each turn.
    pub(crate) fn in_turn<T>(
        &self,
        mut work: impl FnMut() -> Result<T, QueryError>,
    ) -> Result<T, QueryError> {
        loop {
            match self.planner.in_turn(self.requester, self.cancel, &mut work) {
                Ok(done) => return done,
                Err(rejected) => thread::sleep(
                    rejected
                        .retry_after()
                        .ok_or(QueryError::Cancelled)?
                        .min(PAUSE_MAX),
                ),
            }
        }
    }

    fn map<T>(
        &self,
        selectors: &[&Selector],
        evaluate: impl Fn(&Selector) -> Result<T, PsiError>,
    ) -> Result<Vec<T>, QueryError> {
        let mut all = Vec::with_capacity(selectors.len());
        for slice in selectors.chunks(CHUNK_POINTS) {
            self.in_turn(|| {
                slice
                    .iter()
                    .try_for_each(|selector| evaluate(selector).map(|value| all.push(value)))
                    .map_err(invalid)
            })?;
        }
        Ok(all)
    }

    pub(crate) fn count_set(
        &self,
        key: &count::Key,
        elements: &Elements,
    ) -> Result<EvaluatedSet, QueryError> {
        self.map(&Vec::from_iter(elements.keys()), |selector| {
            key.tag(selector)
        })
        .map(EvaluatedSet::of_tags)
    }
}

impl WarmSets {
    pub(crate) fn of(&self, offer: Arc<str>) -> SharedWarm {
        let mut sets = self.0.lock();
        sets.retain(|_, (used, _)| used.elapsed() < IDLE_MAX);
        let (used, warm) = sets
            .entry(offer)
            .or_insert_with(|| (Instant::now(), Arc::default()));
        *used = Instant::now();
        Arc::clone(warm)
    }

    pub(crate) fn forget(&self, offer: &str) {
        self.0.lock().remove(offer);
    }
}

impl Warm {
    /// Evaluates only the selectors that are new under this key.
    pub(crate) fn lookup_set(
        &mut self,
        key: &lookup::Key,
        elements: Elements,
        pace: &Pace<'_>,
    ) -> Result<Arc<EvaluatedSet>, QueryError> {
        let is_same_key = std::mem::replace(&mut self.key, key.public()) == self.key;
        self.outputs
            .retain(|selector, _| is_same_key && elements.contains_key(selector));
        let new = Vec::from_iter(
            elements
                .keys()
                .filter(|selector| !self.outputs.contains_key(selector)),
        );
        // What is evaluated is kept at once, so a run that is cancelled has not worked in vain.
        for slice in new.chunks(CHUNK_POINTS) {
            self.outputs.extend(pace.map(slice, |selector| {
                Ok((selector.clone(), key.output(selector)?))
            })?);
        }
        let entry = |(selector, rows)| {
            let rows: Vec<String> = Vec::from_iter(rows);
            let metadata = if rows.is_empty() {
                String::new()
            } else {
                format!("[{}]", rows.join(","))
            };
            Some((*self.outputs.get(&selector)?, metadata))
        };
        let set = EvaluatedSet::of_outputs(elements.into_iter().filter_map(entry).collect())
            .map_err(invalid)?;
        let shared = self
            .last
            .upgrade()
            .filter(|last| last.hash() == set.hash())
            .unwrap_or_else(|| Arc::new(set));
        self.last = Arc::downgrade(&shared);
        Ok(shared)
    }
}

#[cfg(test)]
mod tests {
    use retrograph_psi::{PlannerSettings, Rule};

    use super::*;

    #[test]
    fn only_new_selectors_and_new_keys_need_a_turn() {
        let planner = Planner::new(PlannerSettings::default());
        let requester = Requester {
            tenant: "t".into(),
            quota: "t".into(),
            user: "u".into(),
            tenant_limits: Arc::default(),
            user_limits: Arc::default(),
        };
        // Nobody gets a turn with a cancelled token.
        let (live, cancelled) = (CancelToken::new(), CancelToken::new());
        cancelled.cancel();
        let mut warm = Warm::default();
        let mut entries = |key: u8, names: &str, cancel: &CancelToken| {
            let selectors = names
                .split(' ')
                .filter_map(|name| Rule::Text.apply(name).expect("short"));
            let elements = selectors
                .map(|selector| (selector, Default::default()))
                .collect();
            let (key, pace) = (
                lookup::Key::derive(&[key; 32], b"").expect("a key"),
                Pace {
                    planner: &planner,
                    requester: &requester,
                    cancel,
                },
            );
            warm.lookup_set(&key, elements, &pace)
                .map(|set| set.entries())
                .ok()
        };
        assert_eq!(entries(1, "a b c", &live), Some(3));
        assert_eq!(entries(1, "a c", &cancelled), Some(2));
        assert_eq!(entries(1, "a c d", &cancelled), None);
        assert_eq!(entries(2, "a c", &cancelled), None);
    }
}
