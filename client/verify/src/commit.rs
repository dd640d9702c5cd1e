//! Receipts of commits: of transactions that wrote, and of acts of administration.

use retrograph_receipt::{COMMIT_CONTENT_TYPE, commit_subject};

use crate::checked::{PublicKey, TreeHead, check_inclusion, signed_message};
use crate::header::Header;
use crate::message::Message;
use crate::refusal::{Part, Refusal};

/// The receipt of a commit whose signatures and inclusion were checked.
#[derive(Debug, Clone)]
pub struct Committed {
    /// What the commit says of itself.
    pub header: Header,
    /// The name of the ledger.
    pub ledger: String,
    /// Which leaf of it the commit is.
    pub index: u64,
    /// The ledger in which it is, as its key signed it.
    pub head: TreeHead,
}

/// Whether a message claims to be the receipt of a commit. Nothing is checked.
#[must_use]
pub fn is_commit(bytes: &[u8]) -> bool {
    let message = Message::read(Part::Receipt, bytes);
    message.is_ok_and(|message| message.header.content_type == Some(COMMIT_CONTENT_TYPE))
}

/// Checks the receipt of a commit: that one of `issuer_keys` signed its header, and one of `ledger_keys` a ledger that holds it.
pub fn check_commit(
    receipt: &[u8],
    issuer_keys: &[PublicKey],
    ledger_keys: &[PublicKey],
) -> Result<Committed, Refusal> {
    let message = signed_message(Part::Receipt, receipt, COMMIT_CONTENT_TYPE, issuer_keys)?;
    let header = Header::read(message.payload.unwrap_or_default()).ok_or(Refusal::NoCommit)?;
    let mut ledger = String::new();
    let (index, head) = check_inclusion(&message, ledger_keys, |of| {
        ledger = of.issuer.to_owned();
        let subject = commit_subject(&ledger, header.version);
        let is_of_it = [of.subject, message.header.subject] == [&*subject; 2];
        is_of_it.then_some(()).ok_or(Refusal::NoCommit)
    })?;
    Ok(Committed {
        header,
        ledger,
        index,
        head,
    })
}
