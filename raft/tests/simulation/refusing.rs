//! A log that refuses an entry now and then, says so late, and takes the next: as openraft may while a majority is silent.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use retrograph_graph::IsOver;
use retrograph_graph::replicate::{Lost, Pending, Refusal, Replicate, Room};

/// One of so many entries is refused.
const PERIOD: u32 = 40;

/// After how long that is said.
const DELAY: Duration = Duration::from_millis(100);

pub struct Refusing {
    log: Arc<dyn Replicate>,
    proposed: AtomicU32,
}

impl Refusing {
    pub fn new(log: Arc<dyn Replicate>) -> Self {
        let proposed = AtomicU32::new(1);
        Self { log, proposed }
    }
}

struct Refused(Pin<Box<dyn Future<Output = ()> + Send>>);

impl Future for Refused {
    type Output = Result<(), Lost>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let waited = self.0.as_mut().poll(context);
        waited.map(|()| Err(Lost::NotCommitted))
    }
}

impl Pending for Refused {
    fn wait(self: Box<Self>) -> Result<(), Lost> {
        Err(Lost::NotCommitted)
    }
}

impl Replicate for Refusing {
    fn reserve(&self, bytes: usize, is_over: IsOver<'_>) -> Result<Room, Refusal> {
        self.log.reserve(bytes, is_over)
    }

    fn propose(&self, payload: Vec<u8>, room: Option<Room>) -> Result<Box<dyn Pending>, Refusal> {
        let number = self.proposed.fetch_add(1, Ordering::Relaxed);
        if !number.is_multiple_of(PERIOD) {
            return self.log.propose(payload, room);
        }
        // The timer is made where it is waited for, in the simulation.
        let delay = async { tokio::time::sleep(DELAY).await };
        Ok(Box::new(Refused(Box::pin(delay))))
    }

    fn is_shared(&self) -> bool {
        self.log.is_shared()
    }
}
