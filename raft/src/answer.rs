//! An answer that one thread gives and another waits for, or awaits.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use parking_lot::{Condvar, Mutex};

/// The end that gives the answer. Dropped without one, it says that there will be none.
pub(crate) struct Answer<T> {
    shared: Arc<Shared<T>>,
    given: Option<T>,
}

/// The end that waits. As a future it yields `None` if there is no answer.
pub(crate) struct Answered<T>(Arc<Shared<T>>);

struct Shared<T> {
    state: Mutex<State<T>>,
    settled: Condvar,
}

enum State<T> {
    Open(Option<Waker>),
    Settled(Option<T>),
}

/// Both ends of an answer.
pub(crate) fn answer<T>() -> (Answer<T>, Answered<T>) {
    let shared = Arc::new(Shared {
        state: Mutex::new(State::Open(None)),
        settled: Condvar::new(),
    });
    let answered = Answered(Arc::clone(&shared));
    (
        Answer {
            shared,
            given: None,
        },
        answered,
    )
}

impl<T> Answer<T> {
    pub(crate) fn give(mut self, answer: T) {
        self.given = Some(answer);
    }
}

impl<T> Drop for Answer<T> {
    fn drop(&mut self) {
        let settled = State::Settled(self.given.take());
        let before = std::mem::replace(&mut *self.shared.state.lock(), settled);
        // Not under the lock: whoever is woken may run at once in place of this thread, and takes it first.
        self.shared.settled.notify_one();
        if let State::Open(Some(waker)) = before {
            waker.wake();
        }
    }
}

impl<T> Answered<T> {
    /// Has the thread wait for it.
    pub(crate) fn wait(self) -> Option<T> {
        let mut state = self.0.state.lock();
        loop {
            match &mut *state {
                State::Settled(answer) => return answer.take(),
                State::Open(_) => self.0.settled.wait(&mut state),
            }
        }
    }
}

impl<T> Future for Answered<T> {
    type Output = Option<T>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        match &mut *self.0.state.lock() {
            State::Settled(answer) => Poll::Ready(answer.take()),
            State::Open(waker) => {
                *waker = Some(context.waker().clone());
                Poll::Pending
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::task::Wake;

    use super::*;

    fn settle(answer: Answer<u8>, given: Option<u8>) {
        if let Some(given) = given {
            answer.give(given);
        }
    }

    #[test]
    fn a_thread_gets_the_answer_or_learns_that_there_is_none() {
        for given in [Some(7), None].repeat(100) {
            let (answer, answered) = answer();
            std::thread::spawn(move || settle(answer, given));
            assert_eq!(answered.wait(), given);
        }
    }

    #[test]
    fn whoever_is_woken_finds_the_lock_free() {
        struct Look(Arc<Shared<u8>>, Mutex<Vec<bool>>);
        impl Wake for Look {
            fn wake(self: Arc<Self>) {
                self.1.lock().push(self.0.state.is_locked());
            }
        }
        for given in [Some(7), None] {
            let (answer, mut answered) = answer();
            let look = Arc::new(Look(Arc::clone(&answered.0), Mutex::default()));
            let waker = Waker::from(Arc::clone(&look));
            let mut poll = || Pin::new(&mut answered).poll(&mut Context::from_waker(&waker));
            assert_eq!(poll(), Poll::Pending);
            settle(answer, given);
            assert_eq!(*look.1.lock(), [false]);
            assert_eq!(poll(), Poll::Ready(given));
        }
    }
}
