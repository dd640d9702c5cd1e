//! What the ledger commits to, and the checks of stored data against it.

pub(crate) mod digest;
pub(crate) mod disclosure;
mod leaves;
pub(crate) mod receipts;
pub(crate) mod verify;
