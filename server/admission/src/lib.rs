//! When a query may run, and how much it may take.
//!
//! A server has so many *slots* in which queries run. [`Admission`] hands them out: at once while there are
//! any, else by a fair turn among the tenants that wait, and among the users of each. It knows names of
//! tenants and users and their [`Limits`], and nothing of sockets, graphs or queries.
//!
//! ```text
//! arrive ──► queue of the user ──► turn of the tenant ──► slot ──► finish, charged what it used
//!    └─► rejected, with a time after which trying again makes sense
//! ```
//!
//! [`scheduler`] decides, without clock or thread: time comes in as a [`Moment`]. [`Admission`] is the
//! controller around it at which threads wait. [`Pool`] counts memory: user, tenant, process.
//!
//! A query has a [`Ticket`] from its arrival to its end, and holds memory by [`Reservation`]s. A long one may
//! borrow [`Cores`] that are free.

mod bucket;
mod cancel;
mod controller;
mod cores;
mod fair;
mod fairness;
mod limits;
mod machine;
mod memory;
mod moment;
mod reservation;
pub mod scheduler;
mod slow;
mod ticket;
mod units;

pub use cancel::{CancelToken, Watch};
pub use controller::{Admission, Permit, Settings, Wait};
pub use cores::{Cores, Loan};
pub use fairness::Fairness;
pub use limits::{BadLimit, Limits};
pub use machine::machine_bytes;
pub use memory::{OverBudget, Pool};
pub use moment::Moment;
pub use reservation::{NoMemory, Reservation};
pub use scheduler::{Length, Load, Rejected, Requester};
pub use slow::{SlowLog, SlowQuery};
pub use ticket::{Charge, Ticket, without_slot};
pub use units::{Units, Usage};
