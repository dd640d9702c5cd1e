//! Checks receipts offline.
//!
//! Whoever holds a receipt and the public keys of a cluster learns with [`check`] what the cluster
//! stated and that its ledger holds the statement. More is shown piece by piece: that the ledger is
//! the one that others see, by a [`TreeHead`] had from them; who asked what, by the opening; one row
//! of the answer, by its proof.
//!
//! ```text
//! receipt ──check──► Checked ──check_head───► the ledger that witnesses know
//!                            ──check_opening► query, parameters, principal
//!                            ──check_row────► a row, its columns
//! promise ──check_promise──► Promised ──check_kept──► the receipt that keeps it
//! receipt of a commit ──check_commit──► who made which version, when and as what
//! proof of a property ──check_property──► which commit gave which element which value
//! ```
//!
//! Everything is refused that is not exactly what `retrograph-receipt` writes, with the reason: see
//! [`Refusal`]. No input makes it panic, and none longer than the limits is read. This crate links
//! no engine, reads no clock and opens no connection.

mod checked;
mod commit;
mod header;
mod message;
mod promise;
mod property;
mod refusal;

pub use checked::{
    Checked, PublicKey, RECEIPT_BYTES_MAX, SHOWN_BYTES_MAX, TreeHead, check, stated,
};
pub use commit::{Committed, check_commit, is_commit};
pub use header::Header;
pub use promise::{Promised, check_promise, is_promise};
pub use property::{Element, Written, check_property, read_property};
pub use refusal::{Part, Refusal};
pub use retrograph_ledger::Hash;
pub use retrograph_receipt::{Field, Opening, PropertyProof, RowProof, Statement};
