//! The batch planner: which requests are accepted, when they are evaluated, and how many share a proof.
//!
//! A request is accepted unless its tenant's backlog would then take too long. It waits in the [`Queue`] of its run. Each
//! run asks for a turn at the planner's threads, which tenants get by weight, and then evaluates all that has arrived by
//! then under one proof. So batches are small on an idle server and grow with the load, without a timer.
//!
//! A batch has the requests of one run only, because verifying a proof takes all points that it covers.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_admission::{Admission, CancelToken, Length, Rejected, Requester, Settings, Wait};

use crate::{CHUNK_POINTS, POINT_BYTES};

/// The shortest retry time.
const RETRY_MIN: Duration = Duration::from_millis(20);

/// The time for one point until a batch has been measured.
const FIRST_ESTIMATE: Duration = Duration::from_micros(100);

/// Over how many points the time for one is averaged.
const AVERAGED_POINTS: f64 = 16_384.0;

/// How a planner works.
#[derive(Clone, Debug)]
pub struct PlannerSettings {
    /// For how many cores it plans.
    pub threads: u32,
    /// A request is deferred if it is expected to wait longer.
    pub wait_max: Duration,
    /// Whether tenants are told apart. If not, all share one queue and no limit of a tenant applies; this is the baseline
    /// of the fairness benchmark.
    pub is_fair: bool,
}

impl Default for PlannerSettings {
    fn default() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get());
        Self {
            threads: u32::try_from(cores).unwrap_or(u32::MAX),
            wait_max: Duration::from_millis(500),
            is_fair: true,
        }
    }
}

/// See the module.
pub struct Planner {
    settings: PlannerSettings,
    admission: Arc<Admission>,
    backlog: Mutex<Backlog>,
}

/// The points that are accepted and not yet answered.
struct Backlog {
    /// The weight and the points of each tenant.
    tenants: HashMap<Arc<str>, (u32, usize)>,
    seconds_per_point: f64,
}

impl Backlog {
    /// How long a tenant needs for some points. Meanwhile every other tenant gets as many by weight, if it has that many.
    fn drain_time(&self, tenant: &str, weight: u32, points: usize, threads: u32) -> Duration {
        let own = points as f64;
        let others = self.tenants.iter().filter(|(name, _)| &***name != tenant);
        let share = |(_, (their_weight, theirs)): (_, &(u32, usize))| {
            (*theirs as f64).min(own * f64::from(*their_weight) / f64::from(weight))
        };
        let all = own + others.map(share).sum::<f64>();
        // One run uses one thread at a time.
        Duration::from_secs_f64(self.seconds_per_point * own.max(all / f64::from(threads)))
    }
}

/// An accepted request. It counts in its tenant's backlog until it is dropped.
pub struct Request {
    /// Its number in the call.
    pub sequence: u64,
    /// Its encoded points.
    pub points: Vec<u8>,
    planner: Arc<Planner>,
    tenant: Arc<str>,
}

impl Request {
    /// The number of its points.
    #[must_use]
    pub const fn size(&self) -> usize {
        self.points.len() / POINT_BYTES
    }
}

impl Drop for Request {
    fn drop(&mut self) {
        let tenants = &mut self.planner.backlog.lock().tenants;
        if let Some((_, points)) = tenants.get_mut(&self.tenant) {
            *points = points.saturating_sub(self.size());
            if *points == 0 {
                tenants.remove(&self.tenant);
            }
        }
    }
}

impl Planner {
    /// A planner without work.
    #[must_use]
    pub fn new(settings: PlannerSettings) -> Arc<Self> {
        let threads = settings.threads.max(1);
        Arc::new(Self {
            admission: Admission::new(&Settings {
                // The scheduler keeps the last slot for tenants that run nothing, and one tenant may use all threads.
                slots: threads.saturating_add(1),
                ..Settings::default()
            }),
            backlog: Mutex::new(Backlog {
                tenants: HashMap::new(),
                seconds_per_point: FIRST_ESTIMATE.as_secs_f64(),
            }),
            settings: PlannerSettings {
                threads,
                ..settings
            },
        })
    }

    fn scheduled(&self, requester: &Requester) -> Requester {
        match self.settings.is_fair {
            true => requester.clone(),
            false => Requester {
                tenant: "".into(),
                quota: "".into(),
                user: "".into(),
                tenant_limits: Arc::default(),
                user_limits: Arc::default(),
            },
        }
    }

    /// Accepts a request. A tenant without a backlog is always accepted.
    ///
    /// # Errors
    /// The request would wait too long. The error is the time after which it would not.
    pub fn accept(
        self: &Arc<Self>,
        requester: &Requester,
        sequence: u64,
        points: Vec<u8>,
    ) -> Result<Request, Duration> {
        let Requester {
            quota: tenant,
            tenant_limits,
            ..
        } = self.scheduled(requester);
        let (weight, mut backlog) = (tenant_limits.weight.max(1), self.backlog.lock());
        let before = backlog
            .tenants
            .get(&tenant)
            .map_or(0, |(_, points)| *points);
        let after = before + points.len() / POINT_BYTES;
        let wait = backlog.drain_time(&tenant, weight, after, self.settings.threads);
        if before > 0 && wait > self.settings.wait_max {
            return Err((wait - self.settings.wait_max).max(RETRY_MIN));
        }
        backlog.tenants.insert(Arc::clone(&tenant), (weight, after));
        Ok(Request {
            sequence,
            points,
            planner: Arc::clone(self),
            tenant,
        })
    }

    /// Waits for the tenant's turn, and does a piece of work in it. Its time counts as request units of the tenant.
    ///
    /// # Errors
    /// The tenant is over its limits, or the token is cancelled.
    pub fn in_turn<T>(
        &self,
        requester: &Requester,
        cancel: &CancelToken,
        work: impl FnOnce() -> T,
    ) -> Result<T, Rejected> {
        if cancel.is_cancelled() {
            return Err(Rejected::Cancelled);
        }
        let enter = |wait: &Wait<'_>| {
            self.admission
                .enter(&self.scheduled(requester), Length::Short, wait)
        };
        let _permit = Wait::until(&[Some(cancel.clone())], None, enter)?;
        Ok(work())
    }

    /// Waits for a turn, takes a batch from a queue, and evaluates its points.
    ///
    /// # Errors
    /// As [`Self::in_turn`]. The queue is unchanged then.
    pub fn evaluate<T>(
        &self,
        requester: &Requester,
        cancel: &CancelToken,
        queue: &Queue,
        evaluate: impl FnOnce(&[u8]) -> T,
    ) -> Result<(Vec<Request>, T), Rejected> {
        self.in_turn(requester, cancel, || {
            let (batch, begun) = (queue.take(CHUNK_POINTS), Instant::now());
            let points = Vec::from_iter(batch.iter().flat_map(|request| &request.points).copied());
            let evaluated = evaluate(&points);
            let (size, estimate) = (
                (points.len() / POINT_BYTES) as f64,
                &mut self.backlog.lock().seconds_per_point,
            );
            *estimate += (begun.elapsed().as_secs_f64() - *estimate * size) / AVERAGED_POINTS;
            (batch, evaluated)
        })
    }
}

/// The accepted requests of one run, in their order.
#[derive(Default)]
pub struct Queue(Mutex<VecDeque<Request>>);

impl Queue {
    /// Appends a request.
    pub fn push(&self, request: Request) {
        self.0.lock().push_back(request);
    }

    /// Whether no request waits.
    pub fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    /// Removes the first requests, as many as have at most this many points together.
    pub fn take(&self, points_max: usize) -> Vec<Request> {
        let (mut waiting, mut points) = (self.0.lock(), 0);
        let fits = |request: &&Request| {
            points += request.size();
            points <= points_max
        };
        let count = waiting.iter().take_while(fits).count();
        waiting.drain(..count).collect()
    }
}

#[cfg(test)]
mod tests {
    use retrograph_admission::Limits;

    use super::*;

    fn tenant(name: &str, weight: u32) -> Requester {
        let tenant_limits = Arc::new(Limits {
            weight,
            ..Limits::default()
        });
        Requester {
            tenant: name.into(),
            quota: name.into(),
            user: name.into(),
            tenant_limits,
            user_limits: Arc::default(),
        }
    }

    /// At the first estimate, its one thread takes a little more than 1,000 points in the longest wait.
    fn planner(is_fair: bool) -> Arc<Planner> {
        Planner::new(PlannerSettings {
            threads: 1,
            wait_max: Duration::from_millis(101),
            is_fair,
        })
    }

    /// Sends requests of 100 points until one is deferred.
    fn flood(planner: &Arc<Planner>, requester: &Requester) -> Vec<Request> {
        (0..)
            .map_while(|sequence| {
                planner
                    .accept(requester, sequence, vec![0; 100 * POINT_BYTES])
                    .ok()
            })
            .collect()
    }

    #[test]
    fn a_burst_is_accepted_up_to_the_wait_and_does_not_shut_others_out() {
        let (planner, loud) = (planner(true), tenant("loud", 1));
        let burst = flood(&planner, &loud);
        assert_eq!(burst.len(), 10);
        let retry = planner.accept(&loud, 0, vec![0; 512 * POINT_BYTES]).err();
        assert_eq!(retry.map(|time| time.as_millis()), Some(50));
        assert_eq!(flood(&planner, &tenant("equal", 1)).len(), 5);
        assert_eq!(flood(&planner, &tenant("heavy", 4)).len(), 8);
        drop(burst);
        assert!(planner.backlog.lock().tenants.is_empty());
    }

    #[test]
    fn without_fairness_a_burst_shuts_others_out() {
        let planner = planner(false);
        let _burst = flood(&planner, &tenant("loud", 1));
        assert!(flood(&planner, &tenant("quiet", 1)).is_empty());
    }

    #[test]
    fn a_batch_has_all_waiting_requests_that_fit() {
        let (planner, queue, requester) = (planner(true), Queue::default(), tenant("t", 1));
        flood(&planner, &requester)
            .into_iter()
            .take(7)
            .for_each(|request| queue.push(request));
        let next = || {
            let (batch, bytes) = planner
                .evaluate(&requester, &CancelToken::new(), &queue, <[u8]>::len)
                .expect("a turn");
            (
                Vec::from_iter(batch.iter().map(|request| request.sequence)),
                bytes / POINT_BYTES,
            )
        };
        assert_eq!(
            [next(), next()],
            [(vec![0, 1, 2, 3, 4], 500), (vec![5, 6], 200)]
        );
        assert!(queue.is_empty());
    }
}
