//! The thread that builds views for queries that do not wait for them.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak, mpsc};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_engine::{CancelToken, Engine};
use retrograph_graph::Graph;

use crate::storage::{Moment, Runner};
use crate::view::{Effort, View};

/// The longest that a build in the background takes. The views of all tenants wait for the same thread.
const BUILD_TIME_MAX: Duration = Duration::from_secs(600);

/// After a refresh, a view rests so many times as long, so that no view keeps the thread busy.
const REST_FACTOR: u32 = 4;

type Task = (Weak<View>, Weak<Graph>);

/// The thread starts with its first task, and ends when the worker is dropped.
pub(crate) struct Worker {
    pub engine: Arc<Engine>,
    stop: CancelToken,
    thread: Mutex<Option<(mpsc::Sender<Task>, JoinHandle<()>)>>,
}

impl Worker {
    pub fn new(engine: Arc<Engine>) -> Self {
        Self {
            engine,
            stop: CancelToken::new(),
            thread: Mutex::default(),
        }
    }

    /// Has a view brought to the latest state of its graph.
    pub fn refresh(&self, view: &Arc<View>, graph: &Arc<Graph>) {
        if !view.may_refresh(graph.latest()) || view.is_queued.swap(true, Ordering::AcqRel) {
            return;
        }
        let mut thread = self.thread.lock();
        if thread
            .as_ref()
            .is_none_or(|(_, handle)| handle.is_finished())
        {
            let ((sender, tasks), engine, stop) =
                (mpsc::channel(), Arc::clone(&self.engine), self.stop.clone());
            let work = move || tasks.iter().for_each(|task| run(&task, &engine, &stop));
            *thread = thread::Builder::new()
                .name("views".into())
                .stack_size(8 << 20)
                .spawn(work)
                .ok()
                .map(|handle| (sender, handle));
        }
        if thread.as_ref().is_none_or(|(sender, _)| {
            sender
                .send((Arc::downgrade(view), Arc::downgrade(graph)))
                .is_err()
        }) {
            view.is_queued.store(false, Ordering::Release);
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.stop.cancel();
        if let Some((sender, handle)) = self.thread.get_mut().take() {
            drop(sender);
            // A panic of the thread has been reported already.
            let _ = handle.join();
        }
    }
}

fn run((view, graph): &Task, engine: &Engine, stop: &CancelToken) {
    let Some(view) = view.upgrade() else {
        return;
    };
    let began = Instant::now();
    if let Some(graph) = &graph.upgrade() {
        let runner = Runner {
            engine,
            graph,
            actor: None,
            cancel: stop.clone(),
            deadline: Some(began + BUILD_TIME_MAX),
            memory_bytes_max: view.quota.working_bytes(),
            tickets: view.quota.tickets.clone(),
        };
        if let Some(mut stored) = view.lock(&runner, Effort::Build)
            && let Some(moment) = Moment::of(&graph.read_latest())
            && let Err(failure) = view.bring(&mut stored, &runner, &moment, Effort::Build)
        {
            view.set_aside(&failure, moment.version);
        }
    }
    view.rest(began.elapsed() * REST_FACTOR);
    view.is_queued.store(false, Ordering::Release);
}
