//! Promises: statements that are signed before the ledger holds them.

use retrograph_receipt::cbor::Reader;
use retrograph_receipt::{Opening, PROMISE_CONTENT_TYPE, Statement};

use crate::checked::{Checked, PublicKey, check_opening, malformed, signed};
use crate::message::Message;
use crate::refusal::{Part, Refusal};

/// A promise whose signature was checked.
#[derive(Debug, Clone)]
pub struct Promised {
    /// What was stated.
    pub statement: Statement,
    /// By when the ledger is to hold it, in seconds since 1970.
    pub deadline: i64,
}

/// Whether a message claims to be a promise. Nothing is checked.
#[must_use]
pub fn is_promise(bytes: &[u8]) -> bool {
    let message = Message::read(Part::Promise, bytes);
    message.is_ok_and(|message| message.header.content_type == Some(PROMISE_CONTENT_TYPE))
}

/// Checks that one of the keys has made a promise.
pub fn check_promise(promise: &[u8], keys: &[PublicKey]) -> Result<Promised, Refusal> {
    let (message, statement) = signed(Part::Promise, promise, PROMISE_CONTENT_TYPE, keys)?;
    let reader = &mut Reader::new(message.unprotected);
    let is_empty = reader.fields().and_then(|fields| fields.finish(reader));
    is_empty.map_err(malformed(Part::Promise))?;
    Ok(Promised {
        statement,
        deadline: message.header.deadline.ok_or(Refusal::NoDeadline)?,
    })
}

impl Promised {
    /// Checks that this opening is the one of the promise, and reads it.
    pub fn check_opening(&self, opening: &[u8]) -> Result<Opening, Refusal> {
        check_opening(&self.statement, opening)
    }

    /// Checks that a receipt is the one that was promised: a promise for one answer cannot be shown for another.
    pub fn check_kept(&self, receipt: &Checked) -> Result<(), Refusal> {
        if receipt.statement.id != self.statement.id {
            return Err(Refusal::OtherReceipt {
                part: Part::Promise,
                expected: receipt.statement.id,
                found: self.statement.id.to_string(),
            });
        }
        match receipt.statement == self.statement {
            true => Ok(()),
            false => Err(Refusal::OtherStatement),
        }
    }
}
