//! An answer that has left, and the statement that is made of it.
//!
//! It gets its time and its number at once. Hashing and encoding can wait for the [outbox](super::outbox), which does them
//! for many in a row, and not while a client waits.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use retrograph_cypher::Concealed;
use retrograph_graph::Graph;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_receipt::{Opening, Place, Plan, ReceiptId, RowOrder, Secret, Statement};

use super::ReceiptError;
use super::attribution::Attribution;
use super::keys::NAME;
use super::outbox::Unsent;
use super::rows::Rows;
use super::sealed::{Sealing, without_text};

/// The longest opening that is kept beside its statement. Whoever asks for a receipt gets any.
const OPENING_BYTES_MAX: usize = 1 << 20;

/// Who asked what.
pub(super) struct Asked {
    pub graph: Arc<Graph>,
    pub text: String,
    /// As an opening has them.
    pub parameters: Vec<u8>,
    pub principal: Arc<str>,
    pub purpose: Option<Arc<str>>,
    pub secret: Secret,
    /// How the opening is sealed, unless it is kept in plain.
    pub sealing: Option<Sealing>,
    /// Whether the graph was redacted while the query ran. The erasure may have examined the openings without this one.
    pub is_overtaken: bool,
}

/// What a statement is about.
pub(super) struct Answered {
    pub asked: Asked,
    pub version: Version,
    /// When that was, if it is known.
    pub time: Option<SystemTime>,
    pub valid_at: Option<SystemTime>,
    /// The version of `system` by whose policies it was answered; 0 if none concerned the caller.
    pub policy_epoch: u64,
    pub plan: Plan,
    /// What replay is to be given of the plan.
    pub pins: Option<Arc<[u8]>>,
    pub rows: Rows,
    pub order: RowOrder,
    pub is_complete: bool,
}

/// A statement, and the bytes of its opening.
pub(super) type Made = (Statement, Vec<u8>);

/// Gives the answers of one run of a member their times and numbers.
pub(super) struct Numbers {
    /// A random number that tells this run from others.
    run: u64,
    given: Mutex<Given>,
}

/// What statements were given already.
#[derive(Default)]
struct Given {
    /// The last time: each has one of its own.
    time: i64,
    /// How many there were, by graph.
    numbers: HashMap<[u8; 16], u64>,
}

impl Default for Numbers {
    fn default() -> Self {
        Self {
            run: rand::random(),
            given: Mutex::default(),
        }
    }
}

impl Numbers {
    /// The time of the last answer.
    pub fn last_time(&self) -> i64 {
        self.given.lock().time
    }

    /// Uses up a number for an answer that gets no statement.
    pub fn skip(&self, graph: &Graph) {
        if let Some(identity) = graph.identity() {
            *self.given.lock().numbers.entry(identity.graph).or_default() += 1;
        }
    }

    pub fn number(&self, answered: Answered) -> Result<Numbered, ReceiptError> {
        let graph = &answered.asked.graph;
        let identity = graph.identity().ok_or(ReceiptError::NoVersion)?;
        let system_time = match answered.time {
            Some(time) => time,
            None => graph.version_time(answered.version)?,
        };
        let now = MachineClock.now().0;
        let (answered_at, number) = {
            let given = &mut *self.given.lock();
            given.time = now.max(given.time + 1);
            let number = given.numbers.entry(identity.graph).or_default();
            *number += 1;
            (given.time, *number)
        };
        Ok(Numbered {
            ledger_incarnation: answered.asked.graph.ledger_incarnation(),
            answered,
            graph: identity.graph,
            incarnation: identity.incarnation,
            system_time,
            answered_at,
            place: Place {
                run: self.run,
                number,
            },
        })
    }
}

/// An answer with all that its statement says beside it.
pub(super) struct Numbered {
    answered: Answered,
    graph: [u8; 16],
    incarnation: u64,
    ledger_incarnation: Option<u64>,
    system_time: SystemTime,
    answered_at: i64,
    place: Place,
}

impl Numbered {
    /// The memory that it takes.
    pub fn bytes(&self) -> usize {
        let Answered {
            asked, pins, rows, ..
        } = &self.answered;
        let pins = pins.as_ref().map_or(0, |pins| pins.len());
        size_of::<Self>() + asked.text.len() + asked.parameters.len() + pins + rows.bytes()
    }

    /// The statement as the log takes it.
    pub fn into_unsent(self) -> Unsent {
        let (statement, opening) = self.statement();
        unsent(&self.answered.asked, &statement, &opening)
    }

    /// The same, and as whoever asked gets it.
    pub fn into_both(self) -> (Unsent, Made) {
        let (statement, opening) = self.statement();
        (
            unsent(&self.answered.asked, &statement, &opening),
            (statement, opening.encode()),
        )
    }

    fn statement(&self) -> (Statement, Opening) {
        let (answered, asked) = (&self.answered, &self.answered.asked);
        let answer = answered.rows.root(&asked.secret, answered.order);
        let opening = Opening {
            secret: asked.secret.clone(),
            text: Concealed::of(&asked.text).text().into(),
            parameters: asked.parameters[..].into(),
            principal: Arc::clone(&asked.principal),
            rows: answer.rows,
            pins: answered.pins.clone(),
            purpose: asked.purpose.clone(),
        };
        let statement = Statement {
            id: new_id(self.answered_at),
            ledger: origin(self.graph, self.ledger_incarnation).into(),
            graph: self.graph,
            incarnation: self.incarnation,
            version: answered.version.0,
            system_time: self.system_time.0,
            valid_time: answered.valid_at.map(|instant| instant.0),
            policy_epoch: answered.policy_epoch,
            answered_at: self.answered_at,
            answer: answer.root,
            order: answered.order,
            plan: answered.plan,
            is_complete: answered.is_complete,
            place: Some(self.place),
            commitments: opening.commitments(),
        };
        (statement, opening)
    }
}

fn unsent(asked: &Asked, statement: &Statement, opening: &Opening) -> Unsent {
    let bytes = opening.encode();
    Unsent {
        graph: Arc::clone(&asked.graph),
        id: statement.id.0,
        public: statement.encode(),
        private: match &asked.sealing {
            _ if asked.is_overtaken => super::erased_opening(Attribution::of(opening)),
            _ if bytes.len() > OPENING_BYTES_MAX => {
                without_text(statement, Attribution::of(opening))
            }
            Some(sealing) => {
                sealing.seal(&asked.graph, statement, Attribution::of(opening), &bytes)
            }
            None => bytes,
        },
    }
}

/// The name of the ledger of a graph, which its tree heads begin with.
#[must_use]
pub fn ledger_name(graph: &Graph) -> Option<String> {
    Some(origin(graph.identity()?.graph, graph.ledger_incarnation()))
}

/// It ends with the id of the graph, by which tools find the ledger.
pub(super) fn origin(graph: [u8; 16], incarnation: Option<u64>) -> String {
    match incarnation {
        Some(incarnation) => format!("{NAME}/{incarnation}/{}", ReceiptId(graph)),
        None => format!("{NAME}/{}", ReceiptId(graph)),
    }
}

/// A new id: a UUID of version 7, which begins with the time, so that ids order as their statements do.
fn new_id(time: i64) -> ReceiptId {
    let mut id: [u8; 16] = rand::random();
    id[..8].copy_from_slice(&start_of_id(time));
    id[8] = 0x80 | id[8] & 0x3f;
    ReceiptId(id)
}

/// The first bytes of ids made at a time: the milliseconds since 1970, the version, and the microseconds behind them.
pub(super) fn start_of_id(time: i64) -> [u8; 8] {
    let time = u64::try_from(time).unwrap_or(0);
    (((time / 1_000) << 16) | 0x7000 | (time % 1_000)).to_be_bytes()
}
