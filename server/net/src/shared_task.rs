//! A task that a thread of its own may poll in place of the runtime.
//!
//! A request that goes from the runtime to a worker, and its answer back, wakes two threads, which takes longer than a small
//! query. So the worker polls the task of its connection itself: when it has an answer, and for a moment afterwards, in which
//! it [waits for the socket](crate::tcp) too. A client that asks again at once is served by that one thread.
//!
//! While the worker runs a query, nobody may be watching the socket. So the runtime polls the task every [`PERIOD`] for as long
//! as the worker does: that is how late an interruption or a timer is noticed at most.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, Instant};

use futures_util::task::AtomicWaker;
use parking_lot::{Mutex, MutexGuard};
use tokio::runtime::Handle;

use crate::tcp::{Awaited, poll_directly};

/// How long a thread waits for the socket, and how often the runtime looks at a task that a thread polls.
const PERIOD: Duration = Duration::from_millis(10);

/// What the task does; nothing before it runs, and once it has ended.
type Work = Option<Pin<Box<dyn Future<Output = ()> + Send>>>;

/// See the module.
pub(crate) struct SharedTask {
    /// Locked by whoever polls it.
    work: Mutex<Work>,
    runtime: Handle,
    waker: AtomicWaker,
    /// Whether it was woken since it was polled.
    is_woken: AtomicBool,
    /// Whether a thread has it, which sees to what wakes it.
    is_taken: AtomicBool,
    /// Whether a thread has had it since the runtime looked.
    was_taken: AtomicBool,
    /// Whether the runtime will look again by itself.
    is_watched: AtomicBool,
}

impl Wake for SharedTask {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.is_woken.store(true, SeqCst);
        if !self.is_taken.load(SeqCst) {
            self.waker.wake();
        }
    }
}

impl SharedTask {
    /// A task of the runtime of this thread, without work yet.
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self {
            work: Mutex::new(None),
            runtime: Handle::current(),
            waker: AtomicWaker::new(),
            is_woken: AtomicBool::new(false),
            is_taken: AtomicBool::new(false),
            was_taken: AtomicBool::new(false),
            is_watched: AtomicBool::new(false),
        })
    }

    /// Gives it its work. That has ended when what is returned has, and is dropped with it.
    pub(crate) fn run(
        self: Arc<Self>,
        work: impl Future<Output = ()> + Send + 'static,
    ) -> impl Future<Output = ()> {
        *self.work.lock() = Some(Box::pin(work));
        let running = Running(self);
        async move {
            let mut look = pin!(tokio::time::sleep(PERIOD));
            let task = &running;
            poll_fn(|context| task.0.poll_by_runtime(context, look.as_mut())).await;
        }
    }

    fn poll_by_runtime(
        self: &Arc<Self>,
        context: &mut Context<'_>,
        mut look: Pin<&mut tokio::time::Sleep>,
    ) -> Poll<()> {
        self.waker.register(context.waker());
        self.is_watched.store(false, SeqCst);
        let has_ended = self.work.try_lock().map(|mut work| {
            self.poll(&mut work);
            work.is_none()
        });
        if has_ended == Some(true) {
            return Poll::Ready(());
        }
        if self.was_taken.swap(false, SeqCst) || has_ended.is_none() {
            look.as_mut().reset(tokio::time::Instant::now() + PERIOD);
            match look.poll(context) {
                Poll::Pending => self.is_watched.store(true, SeqCst),
                Poll::Ready(()) => context.waker().wake_by_ref(),
            }
        }
        Poll::Pending
    }

    fn poll(self: &Arc<Self>, work: &mut Work) {
        self.is_woken.store(false, SeqCst);
        let waker = Waker::from(Arc::clone(self));
        let context = &mut Context::from_waker(&waker);
        work.take_if(|work| work.as_mut().poll(context).is_ready());
    }

    fn take(self: &Arc<Self>) -> Taken<'_> {
        let work = self.work.lock();
        self.is_taken.store(true, SeqCst);
        self.was_taken.store(true, SeqCst);
        Taken {
            task: self,
            work: Some(work),
            is_left: false,
        }
    }

    /// Does something that gives the task work, and has it do that work in this thread.
    pub(crate) fn poll_after<T>(self: &Arc<Self>, action: impl FnOnce() -> T) -> T {
        let mut taken = self.take();
        let done = action();
        taken.poll(false);
        done
    }

    /// Polls the task in this thread, whenever its socket has something, until it has given what `look` looks for. `None` after
    /// a moment, at the deadline, or if it waits for something else: the runtime goes on with it then.
    pub(crate) fn poll_until<T>(
        self: &Arc<Self>,
        deadline: Option<Instant>,
        mut look: impl FnMut() -> Option<T>,
    ) -> Option<T> {
        let end = Instant::now() + PERIOD;
        let end = deadline.map_or(end, |deadline| deadline.min(end));
        let (mut taken, mut is_readable) = (self.take(), false);
        loop {
            let awaited = taken.poll(is_readable);
            if let Some(found) = look() {
                return Some(found);
            }
            let time = end.checked_duration_since(Instant::now());
            is_readable = awaited
                .zip(time)
                .is_some_and(|(socket, time)| socket.wait(time));
            if !is_readable {
                taken.is_left = true;
                return None;
            }
        }
    }
}

/// Drops the work of a task, which refers to the task, when the runtime gives it up.
struct Running(Arc<SharedTask>);

impl Drop for Running {
    fn drop(&mut self) {
        *self.0.work.lock() = None;
    }
}

/// A task while a thread has it.
struct Taken<'t> {
    task: &'t Arc<SharedTask>,
    work: Option<MutexGuard<'t, Work>>,
    /// Whether the thread will not come back soon.
    is_left: bool,
}

impl Taken<'_> {
    fn poll(&mut self, is_readable: bool) -> Option<Awaited> {
        let (task, work) = (self.task, self.work.as_mut()?);
        let _within = task.runtime.enter();
        poll_directly(is_readable, || task.poll(work))
    }
}

impl Drop for Taken<'_> {
    fn drop(&mut self) {
        let task = self.task;
        let has_ended = self.work.take().is_some_and(|work| work.is_none());
        task.is_taken.store(false, SeqCst);
        let is_unseen = task.is_woken.load(SeqCst) || !task.is_watched.load(SeqCst);
        if self.is_left || has_ended || is_unseen {
            task.waker.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::sync::mpsc;
    use std::thread::{self, ThreadId};

    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;
    use crate::tcp::Tcp;

    /// A task that tells each byte it reads, with the thread that read it, and answers with so many mebibytes.
    async fn served() -> (
        Arc<SharedTask>,
        std::net::TcpStream,
        mpsc::Receiver<(u8, ThreadId)>,
    ) {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let mut socket = Tcp::new(listener.accept().await.unwrap().0);
        let (task, (tell, told)) = (SharedTask::new(), mpsc::channel());
        tokio::spawn(Arc::clone(&task).run(async move {
            while let Ok(byte) = socket.read_u8().await {
                tell.send((byte, thread::current().id())).unwrap();
                socket
                    .write_all(&vec![7; usize::from(byte) << 20])
                    .await
                    .unwrap();
            }
        }));
        (task, client, told)
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn what_a_thread_has_begun_the_runtime_goes_on_with() {
        let (task, mut client, told) = served().await;
        let serving = move || {
            for mebibytes in [0, 32, 0, 1] {
                // The runtime cannot take what arrives while the thread has the task.
                let mut taken = task.take();
                let awaited = taken.poll(false).unwrap();
                client.write_all(&[mebibytes]).unwrap();
                assert!(awaited.wait(Duration::from_secs(600)));
                taken.poll(true);
                assert_eq!(told.try_recv(), Ok((mebibytes, thread::current().id())));
                drop(taken);
                // The thread is busy from here on, with more to write than the socket takes.
                client
                    .read_exact(&mut vec![0; usize::from(mebibytes) << 20])
                    .unwrap();
                client.write_all(&[0]).unwrap();
                assert_ne!(told.recv().unwrap().1, thread::current().id());
            }
            assert_eq!(task.poll_until(None, || told.try_recv().ok()), None);
            drop(client);
            assert!(told.recv().is_err(), "the work has ended, and is dropped");
        };
        tokio::task::spawn_blocking(serving).await.unwrap();
    }
}
