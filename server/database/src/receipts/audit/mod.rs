//! The audit trail of a graph: one entry for each receipt, and the periods for which receipts are missing.
//!
//! The trail of a past period does not change. Users have the names and tenants of that time, an entry outlives the text of its
//! query and even its graph, and a name stands for the graphs that had it then.

mod gaps;
mod graphs;
mod inventory;
mod line;
mod people;
mod period;
mod saved;
mod source;

pub(super) use inventory::procedure;
pub use line::{AuditEntry, Gap, INVENTORY_TITLE, InventoryLine, InventoryScope};
pub(super) use people::People;
pub(super) use period::Period;
pub(super) use saved::SaveElsewhere;
