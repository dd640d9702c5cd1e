//! Statements that can wait, on their way into the logs of their graphs.
//!
//! They are gathered for a moment, and those of a graph are put into its log together, by the member that leads it.
//! Where that is not possible, they are kept and tried again, and those of other graphs pass them. What does not fit any
//! more is lost; that shows, as statements are numbered.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::thread::JoinHandle;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use retrograph_errors::chain;
use retrograph_graph::entry::{Entry, Stated};
use retrograph_graph::{Graph, STATED_BYTES_MAX, background};

use super::answered::Numbered;
use crate::database::Database;
use crate::trouble::report;

/// For how long statements are gathered. Applying them takes a core from queries: a few at a time, none waits long.
const GATHERED: Duration = Duration::from_millis(10);

/// How long to wait after a failure.
const PAUSE: Duration = Duration::from_secs(1);

/// So many failures in a row are reported. Fewer are usual while a member joins, or a leader is elected.
const FAILURES_REPORTED: u32 = 5;

/// How long a server that stops waits for them.
const DRAIN_TIME: Duration = Duration::from_secs(3);

/// What is said to have failed.
const SERVER: &str = "of this server";

/// The most bytes of statements that are kept.
const KEPT_BYTES_MAX: usize = 64 << 20;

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

impl Item {
    fn bytes(&self) -> usize {
        match self {
            Self::Statement(unsent) => unsent.bytes(),
            Self::Answer(numbered) => numbered.bytes(),
        }
    }

    fn into_unsent(self) -> Unsent {
        match self {
            Self::Statement(unsent) => unsent,
            Self::Answer(numbered) => numbered.into_unsent(),
        }
    }
}

/// Hands a message to the member that leads a graph.
type Forward = dyn Fn(&Arc<Graph>, Vec<u8>) -> Result<(), String> + Send + Sync;

#[derive(Default)]
struct Waiting {
    statements: Vec<Item>,
    /// Of these, and of those that are being sent.
    bytes: usize,
    lost: u64,
    is_stopped: bool,
}

#[derive(Default)]
struct Shared {
    waiting: Mutex<Waiting>,
    changed: Condvar,
    forward: OnceLock<Box<Forward>>,
}

/// Sends statements in a thread of its own, which ends when this is dropped and nothing waits.
#[derive(Default)]
pub(super) struct Outbox {
    shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl Outbox {
    /// Takes a statement; false if there is no room for it.
    pub fn push(&self, statement: Unsent) -> std::io::Result<bool> {
        self.push_item(Item::Statement(statement))
    }

    /// Takes an answer and makes its statement; false if there is no room for it.
    pub fn push_answer(&self, answer: Numbered) -> std::io::Result<bool> {
        match answer.bytes() <= ANSWER_BYTES_MAX {
            true => self.push_item(Item::Answer(Box::new(answer))),
            false => self.push(answer.into_unsent()),
        }
    }

    fn push_item(&self, statement: Item) -> std::io::Result<bool> {
        {
            let mut thread = self.thread.lock();
            if thread.is_none() {
                let shared = Arc::clone(&self.shared);
                *thread = Some(background::start("retrograph-receipts", move || {
                    shared.run()
                })?);
            }
        }
        let mut waiting = self.shared.waiting.lock();
        if waiting.bytes + statement.bytes() > KEPT_BYTES_MAX {
            waiting.lost += 1;
            return Ok(false);
        }
        waiting.bytes += statement.bytes();
        waiting.statements.push(statement);
        // One that others join does not wake the thread.
        if waiting.statements.len() == 1 {
            self.shared.changed.notify_all();
        }
        Ok(true)
    }

    /// Waits until all are sent, though not for ever.
    pub fn drain(&self) {
        let Shared {
            waiting, changed, ..
        } = &*self.shared;
        changed.wait_while_for(&mut waiting.lock(), |waiting| waiting.bytes > 0, DRAIN_TIME);
    }
}

impl Drop for Outbox {
    fn drop(&mut self) {
        self.shared.waiting.lock().is_stopped = true;
        self.shared.changed.notify_all();
        // While it asks another member, the thread itself may be the last that holds the database.
        let thread = self.thread.get_mut().take();
        if let Some(thread) = thread.filter(|it| it.thread().id() != std::thread::current().id()) {
            // It has nothing to say but that it panicked, which it has said already.
            let _ = thread.join();
        }
    }
}

impl Shared {
    fn run(&self) {
        let mut failures = 0_u32;
        while let Some(taken) = self.next(if failures > 0 { PAUSE } else { GATHERED }) {
            let bytes = |statements: &[Item]| statements.iter().map(Item::bytes).sum::<usize>();
            let taken_bytes = bytes(&taken);
            let (mut left, mut failure) = (Vec::new(), None);
            for mut statements in by_graph(taken) {
                if let Err(reason) = self.send(&mut statements) {
                    failure = Some(reason);
                    left.extend(statements.into_iter().map(Item::Statement));
                }
            }
            failures = failure.as_ref().map_or(0, |_| failures.saturating_add(1));
            if let Some(reason) = failure.filter(|_| failures == FAILURES_REPORTED) {
                report(SERVER, "cannot state answers yet", &reason);
            }
            let mut waiting = self.waiting.lock();
            if waiting.is_stopped {
                waiting.lost += left.len() as u64;
                left.clear();
            }
            waiting.bytes = waiting.bytes + bytes(&left) - taken_bytes;
            waiting.statements.splice(..0, left);
            if waiting.lost > 0 && (failures == 0 || waiting.is_stopped) {
                let what = format!("has {} answers without a receipt", waiting.lost);
                report(SERVER, &what, "they could not be stated in time");
                waiting.lost = 0;
            }
            self.changed.notify_all();
        }
    }

    /// All that wait, after a pause in which others may join them; none once all are sent and no more come.
    fn next(&self, pause: Duration) -> Option<Vec<Item>> {
        let mut waiting = self.waiting.lock();
        self.changed.wait_while(&mut waiting, |waiting| {
            waiting.statements.is_empty() && !waiting.is_stopped
        });
        self.changed
            .wait_while_for(&mut waiting, |waiting| !waiting.is_stopped, pause);
        Some(std::mem::take(&mut waiting.statements)).filter(|taken| !taken.is_empty())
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
            let sent = match self.forward.get().zip(graph.identity()) {
                Some((forward, identity)) if !graph.is_leading() => {
                    let entry = Entry::Statements(batch).encode(None);
                    forward(graph, [&identity.graph[..], &entry].concat())
                }
                _ => graph.state(batch).map_err(|error| chain(&error)),
            };
            // The ledger of a graph that is gone is gone with it.
            if graph.check_in_use().is_ok() {
                sent?;
            }
            statements.drain(..count);
        }
        Ok(())
    }
}

/// The statements of each graph, in their order.
fn by_graph(items: Vec<Item>) -> impl Iterator<Item = Vec<Unsent>> {
    let mut graphs: HashMap<*const Graph, Vec<Unsent>> = HashMap::new();
    for statement in items.into_iter().map(Item::into_unsent) {
        let of_graph = graphs.entry(Arc::as_ptr(&statement.graph)).or_default();
        of_graph.push(statement);
    }
    graphs.into_values()
}

impl Database {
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
