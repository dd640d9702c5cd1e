//! Statements that can wait, on their way into the logs of their graphs.
//!
//! They are gathered for a moment, and those of a graph are put into its log together, by the member that leads it.
//! Where that is not possible, they are kept and tried again, and those of other graphs pass them. Once too many wait, queries that need
//! a receipt are refused before they run. So only the end of the process loses any, and [that is recorded](interruptions).

mod interruptions;
mod progress;
mod queue;

use std::collections::HashMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::thread::JoinHandle;
use std::time::Duration;

use parking_lot::Mutex;
use retrograph_errors::chain;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::entry::{Entry, Stated};
use retrograph_graph::{Graph, STATED_BYTES_MAX, background};

use self::interruptions::PendingFile;
use self::queue::{Queue, Queued};
use super::ReceiptError;
use super::answered::Numbered;
use crate::database::Database;
use crate::health::report;

/// For how long statements are gathered. Applying them takes a core from queries: a few at a time, none waits long.
const GATHERED: Duration = Duration::from_millis(10);

/// How long to wait after a failure.
const PAUSE: Duration = Duration::from_secs(1);

/// Answers stop waiting for statements before them once sending has not got on for so long, or for twice that at most.
const PATIENCE: Duration = Duration::from_millis(500);

/// So many failures in a row are reported. Fewer are usual while a member joins, or a leader is elected.
const FAILURES_REPORTED: u32 = 5;

/// How long a server that stops waits for them.
const DRAIN_TIME: Duration = Duration::from_secs(3);

/// From so many bytes on, no more answers are admitted of a graph that cannot be written, and from twice as many on none at all.
const KEPT_BYTES_MAX: usize = 64 << 20;

/// What is said to have failed.
const SERVER: &str = "of this server";

/// The most bytes of an answer that waits as it is. The statement of a larger one may be far smaller.
const ANSWER_BYTES_MAX: usize = 8 << 10;

/// A statement for the ledger of a graph.
pub(super) struct Unsent {
    pub graph: Arc<Graph>,
    pub id: [u8; 16],
    pub public: Vec<u8>,
    pub private: Vec<u8>,
}

impl Unsent {
    fn bytes(&self) -> usize {
        size_of::<Self>() + self.public.len() + self.private.len()
    }

    /// As the graph takes it.
    pub fn stated(&self) -> Stated<'_> {
        Stated {
            id: self.id,
            public: &self.public,
            private: &self.private,
        }
    }
}

/// What waits.
enum Item {
    Statement(Unsent),
    Answer(Box<Numbered>),
}

impl Queued for Item {
    fn bytes(&self) -> usize {
        match self {
            Self::Statement(unsent) => unsent.bytes(),
            Self::Answer(numbered) => numbered.bytes(),
        }
    }
}

impl Item {
    fn into_unsent(self) -> Unsent {
        match self {
            Self::Statement(unsent) => unsent,
            Self::Answer(numbered) => numbered.into_unsent(),
        }
    }
}

/// Hands a message to the member that leads a graph.
type Forward = dyn Fn(&Arc<Graph>, Vec<u8>) -> Result<(), String> + Send + Sync;

struct Shared {
    queue: Queue<Item>,
    forward: OnceLock<Box<Forward>>,
    /// The graphs of which the last round has left statements.
    stuck: Mutex<Vec<Weak<Graph>>>,
    /// All that came before this instant is sent.
    sent_until: AtomicI64,
    pending: PendingFile,
    /// Whether the last round has left something, which is lost if no other round follows.
    has_left: AtomicBool,
}

impl Default for Shared {
    fn default() -> Self {
        Self {
            queue: Queue::new(PATIENCE),
            forward: OnceLock::new(),
            stuck: Mutex::default(),
            sent_until: AtomicI64::new(MachineClock.now().0),
            pending: PendingFile::default(),
            has_left: AtomicBool::default(),
        }
    }
}

/// Sends statements in a thread of its own, which ends when this is dropped and nothing waits.
#[derive(Default)]
pub(super) struct Outbox {
    shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl Outbox {
    /// Refuses to take further statements of a graph if too many wait. Those that were admitted are always taken.
    pub fn check_room(&self, graph: &Arc<Graph>) -> Result<(), ReceiptError> {
        let bytes = self.shared.queue.bytes();
        let is_stuck = || {
            self.shared
                .stuck
                .lock()
                .iter()
                .any(|stuck| stuck.as_ptr() == Arc::as_ptr(graph))
        };
        match bytes >= 2 * KEPT_BYTES_MAX || bytes >= KEPT_BYTES_MAX && is_stuck() {
            true => Err(ReceiptError::Full),
            false => Ok(()),
        }
    }

    /// Prepares for an answer that is about to leave a data directory's process.
    pub fn admit(&self, graph: &Arc<Graph>, directory: &Path) -> Result<(), ReceiptError> {
        self.check_room(graph)?;
        self.note_pending(directory)
    }

    /// Takes a statement, which may have to [wait](Queue::push).
    pub fn push(&self, statement: Unsent) -> std::io::Result<()> {
        self.push_item(Item::Statement(statement))
    }

    /// The same for an answer, of which it makes the statement.
    pub fn push_answer(&self, answer: Numbered) -> std::io::Result<()> {
        match answer.bytes() <= ANSWER_BYTES_MAX {
            true => self.push_item(Item::Answer(Box::new(answer))),
            false => self.push(answer.into_unsent()),
        }
    }

    fn push_item(&self, statement: Item) -> std::io::Result<()> {
        {
            let mut thread = self.thread.lock();
            if thread.is_none() {
                let shared = Arc::clone(&self.shared);
                *thread = Some(background::start("retrograph-receipts", move || {
                    shared.run()
                })?);
            }
        }
        self.shared.queue.push(statement);
        Ok(())
    }

    /// Makes sure that the end of the process would be noticed.
    pub fn note_pending(&self, directory: &Path) -> Result<(), ReceiptError> {
        self.shared
            .pending
            .create(directory)
            .map_err(ReceiptError::Pending)
    }

    /// The instant before which all is sent, unless nothing waits.
    pub fn unsent_since(&self) -> Option<i64> {
        (self.shared.queue.bytes() > 0).then(|| self.shared.sent_until.load(Ordering::Relaxed))
    }

    /// Shortens the period that would be named if the process ended now.
    pub fn note_progress(&self) {
        let now = MachineClock.now().0;
        self.shared
            .pending
            .advance(self.unsent_since().unwrap_or(now));
    }

    /// Waits until all are sent, though not for ever.
    pub fn drain(&self) {
        self.shared.queue.drain(DRAIN_TIME);
        self.shared.remove_pending_file();
    }
}

impl Drop for Outbox {
    fn drop(&mut self) {
        self.shared.queue.stop();
        // While it asks another member, the thread itself may be the last that holds the database.
        let thread = self.thread.get_mut().take();
        if let Some(thread) = thread.filter(|it| it.thread().id() != std::thread::current().id()) {
            // It has nothing to say but that it panicked, which it has said already.
            let _ = thread.join();
        }
        self.shared.remove_pending_file();
    }
}

impl Shared {
    fn remove_pending_file(&self) {
        self.pending
            .remove_if(|| self.queue.bytes() == 0 && !self.has_left.load(Ordering::Acquire));
    }

    fn run(&self) {
        let mut failures = 0_u32;
        let pause = |failures| if failures > 0 { PAUSE } else { GATHERED };
        while let Some(taken) = self.queue.begin_round(pause(failures)) {
            let (mut left, mut stuck, mut failure, begun) =
                (Vec::new(), Vec::new(), None, MachineClock.now());
            let made = taken.into_iter().map(Item::into_unsent);
            for mut statements in by_graph(made.inspect(|_| self.queue.note_step())) {
                if let Err(reason) = self.send(&mut statements) {
                    failure = Some(reason);
                    stuck.extend(statements.first().map(|first| Arc::downgrade(&first.graph)));
                    left.extend(statements.into_iter().map(Item::Statement));
                }
            }
            failures = failure.as_ref().map_or(0, |_| failures.saturating_add(1));
            if let Some(reason) = failure.filter(|_| failures == FAILURES_REPORTED) {
                report(SERVER, "cannot state answers yet", &reason);
            }
            *self.stuck.lock() = stuck;
            self.has_left.store(!left.is_empty(), Ordering::Release);
            if left.is_empty() {
                self.sent_until.store(begun.0, Ordering::Relaxed);
            }
            let lost = self.queue.end_round(left);
            if lost > 0 {
                let what = format!("has {lost} answers without a receipt");
                report(SERVER, &what, "they could not be stated in time");
            }
        }
    }

    /// Puts statements into the log of a graph, through its leader, and waits until they are there.
    fn state(&self, graph: &Arc<Graph>, batch: Vec<Stated<'_>>) -> Result<(), String> {
        match self.forward.get().zip(graph.identity()) {
            Some((forward, identity)) if !graph.is_leading() => {
                let entry = Entry::Statements(batch).encode(None);
                forward(graph, [&identity.graph[..], &entry].concat())
            }
            _ => graph.state(batch).map_err(|error| chain(&error)),
        }
    }

    /// Puts the statements of one graph into its log, and leaves those that are not there yet.
    fn send(&self, statements: &mut Vec<Unsent>) -> Result<(), String> {
        while let Some(first) = statements.first() {
            let (graph, mut bytes) = (&first.graph, 0);
            let fit = statements.iter().take_while(|statement| {
                bytes += statement.bytes();
                bytes <= STATED_BYTES_MAX
            });
            let count = fit.count().max(1);
            let batch = statements[..count].iter().map(Unsent::stated).collect();
            let sent = self.state(graph, batch);
            // The ledger of a graph that is gone is gone with it.
            if graph.check_in_use().is_ok() {
                sent?;
            }
            statements.drain(..count);
            self.queue.note_step();
        }
        Ok(())
    }
}

/// The statements of each graph, in their order.
fn by_graph(statements: impl Iterator<Item = Unsent>) -> impl Iterator<Item = Vec<Unsent>> {
    let mut graphs: HashMap<*const Graph, Vec<Unsent>> = HashMap::new();
    for statement in statements {
        let of_graph = graphs.entry(Arc::as_ptr(&statement.graph)).or_default();
        of_graph.push(statement);
    }
    graphs.into_values()
}

impl Database {
    /// Puts one statement into the log of a graph, whichever member leads the graph.
    pub(crate) fn state_at_leader(
        &self,
        graph: &Arc<Graph>,
        statement: Stated<'_>,
    ) -> Result<(), String> {
        self.receipts.outbox.shared.state(graph, vec![statement])
    }

    /// Says how statements reach the member that leads their graph, which is to [take](Self::take_statements) the
    /// message.
    pub fn forward_statements_by(
        &self,
        forward: impl Fn(&Arc<Graph>, Vec<u8>) -> Result<(), String> + Send + Sync + 'static,
    ) {
        // It is said once, by who connects the members.
        let _ = self.receipts.outbox.shared.forward.set(Box::new(forward));
    }

    /// Puts statements that another member has made into the log of their graph.
    ///
    /// # Errors
    /// The message is none, or this member does not lead the graph.
    pub fn take_statements(&self, message: &[u8]) -> Result<(), String> {
        let (id, entry) = message
            .split_first_chunk()
            .ok_or("the graph is not named")?;
        let (_, graph) = self.graph_with(*id).ok_or("the graph is not here")?;
        match Entry::decode(0, entry).map_err(|error| chain(&error))? {
            (_, Entry::Statements(batch)) => graph.state(batch).map_err(|error| chain(&error)),
            _ => Err("these are no statements".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::database::OpenOptions;

    #[test]
    fn a_ledger_that_cannot_be_written_stops_its_own_answers_and_loses_none_silently() {
        let [first, second] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let created = |path| {
            let database = Database::open(path, OpenOptions::creating()).unwrap();
            (database.create_graph("g").unwrap(), database)
        };
        created(first.path()).1.flush().unwrap();
        let (only_read, (healthy, database)) = (
            Database::open_to_read(first.path()).unwrap(),
            created(second.path()),
        );
        let (stuck, outbox) = (only_read.graph("g").unwrap(), Outbox::default());
        let mut admitted = 0;
        while outbox.admit(&stuck, second.path()).is_ok() {
            admitted += 1;
            let private = vec![0; 1 << 20];
            outbox
                .push(Unsent {
                    graph: Arc::clone(&stuck),
                    id: [admitted; 16],
                    public: Vec::new(),
                    private,
                })
                .unwrap();
        }
        assert!(admitted >= 64 && outbox.shared.queue.bytes() >= usize::from(admitted) << 20);
        assert!(outbox.check_room(&healthy).is_ok());
        drop(outbox);
        database.notice_interruptions();
        assert_eq!(database.interruptions().unwrap().len(), 1);
    }
}
