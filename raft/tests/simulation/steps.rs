//! Work that waits for entries of a log, in a simulation of one thread.
//!
//! It has a thread of its own, which runs only while the simulation stands still: until it waits for an entry, which the
//! simulation then does in its place.

use std::cell::RefCell;
use std::panic::resume_unwind;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::task::{Context, Poll};
use std::thread::{self, JoinHandle};

use retrograph_graph::IsOver;
use retrograph_graph::replicate::{Lost, Pending, Refusal, Replicate, Room};

use crate::simulation::cluster::Time;

/// An entry that is waited for; none when the work is done.
type Step = Option<Box<dyn Pending>>;

/// Where a thread tells its simulation what it waits for, and hears what came of it.
type Way = (Sender<Step>, Receiver<Result<(), Lost>>);

thread_local! {
    /// The way of a thread to its simulation.
    static SIMULATION: RefCell<Option<Way>> = const { RefCell::new(None) };
}

enum State<T> {
    New(Box<dyn FnOnce() -> T + Send>),
    Running {
        thread: JoinHandle<T>,
        steps: Receiver<Step>,
        go_on: Sender<Result<(), Lost>>,
        waits_for: Step,
    },
    Done,
}

/// See the module.
pub struct Steps<T> {
    time: Arc<Time>,
    state: State<T>,
}

impl<T: Send + 'static> Steps<T> {
    pub fn of(time: &Arc<Time>, work: impl FnOnce() -> T + Send + 'static) -> Self {
        Self {
            time: Arc::clone(time),
            state: State::New(Box::new(work)),
        }
    }
}

fn start<T: Send + 'static>(work: Box<dyn FnOnce() -> T + Send>) -> State<T> {
    let (step, steps) = channel();
    let (go_on, gone_on) = channel();
    let thread = thread::spawn(move || {
        SIMULATION.set(Some((step.clone(), gone_on)));
        let done = work();
        // Nobody hears it if the simulation is over.
        let _ = step.send(None);
        done
    });
    State::Running {
        thread,
        steps,
        go_on,
        waits_for: None,
    }
}

impl<T: Send + 'static> Future for Steps<T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        self.time.tick();
        loop {
            self.state = match std::mem::replace(&mut self.state, State::Done) {
                State::New(work) => start(work),
                State::Running {
                    thread,
                    steps,
                    go_on,
                    mut waits_for,
                } => {
                    if let Some(entry) = &mut waits_for {
                        let Poll::Ready(outcome) = Pin::new(entry).poll(context) else {
                            self.state = State::Running {
                                thread,
                                steps,
                                go_on,
                                waits_for,
                            };
                            return Poll::Pending;
                        };
                        go_on.send(outcome).expect("the thread waits for it");
                    }
                    // It has panicked if it says nothing.
                    waits_for = steps.recv().unwrap_or(None);
                    if waits_for.is_none() {
                        return Poll::Ready(thread.join().unwrap_or_else(|why| resume_unwind(why)));
                    }
                    State::Running {
                        thread,
                        steps,
                        go_on,
                        waits_for,
                    }
                }
                State::Done => panic!("it was done before"),
            };
        }
    }
}

impl<T> Drop for Steps<T> {
    /// What nobody waits for any more runs to its end at once.
    fn drop(&mut self) {
        if let State::Running {
            thread,
            steps,
            go_on,
            ..
        } = std::mem::replace(&mut self.state, State::Done)
        {
            loop {
                let reason = "the simulation does not wait for it".to_owned();
                let is_gone = go_on.send(Err(Lost::Unknown { reason })).is_err();
                if is_gone || !matches!(steps.recv(), Ok(Some(_))) {
                    break;
                }
            }
            let _ = thread.join();
        }
    }
}

/// A log whose entries are waited for in steps.
pub struct InSteps(pub Arc<dyn Replicate>);

struct Entry(Box<dyn Pending>);

impl Future for Entry {
    type Output = Result<(), Lost>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.0).poll(context)
    }
}

impl Pending for Entry {
    fn wait(self: Box<Self>) -> Result<(), Lost> {
        SIMULATION.with_borrow(|way| {
            let (step, gone_on) = way.as_ref().expect("only work in steps waits");
            let over = |_| Lost::Unknown {
                reason: "the simulation is over".to_owned(),
            };
            step.send(Some(self.0)).map_err(|_| over(()))?;
            gone_on.recv().map_err(|_| over(()))?
        })
    }
}

impl Replicate for InSteps {
    /// There is room for the little that a simulation writes.
    fn reserve(&self, _: usize, _: IsOver<'_>) -> Result<Room, Refusal> {
        Ok(Box::new(()))
    }

    fn propose(&self, payload: Vec<u8>, room: Option<Room>) -> Result<Box<dyn Pending>, Refusal> {
        let proposed = self.0.propose(payload, room)?;
        Ok(Box::new(Entry(proposed)))
    }

    fn is_shared(&self) -> bool {
        self.0.is_shared()
    }
}
