//! Approvals by a second person, and flags of tenants. Both are records in the graph `system`.
//!
//! A feature that needs a second person [files](Request::file) a request of its own kind, and later [takes](take) the
//! approval in the transaction that acts on it. Each step is a commit, so it has a commit receipt.

mod approval;
mod flags;
mod guarded;
mod procedures;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_extension::Kind;
use retrograph_extension::Outdated;
use retrograph_extension::{Extension, FlagState, Registry};
use retrograph_extension::{Fate, SystemRecord as _};
use retrograph_identity::Arguments;

pub use approval::{Approval, Request, decisions, in_person, take};
pub use flags::{
    Flag, FlagSetting, PSI as PSI_FLAG, StoredFlag, check_flag_name, flag_in_force, flags_of,
    latest_setting,
};
pub use guarded::{GuardedChange, WAITING_PERIOD, commit_guarded};

/// The longest reason, in bytes.
const REASON_BYTES_MAX: usize = 2_000;

/// The procedures `approval.*` and `flag.*`, and the flags that applications read.
pub struct Feature;

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        registry.record(Approval::LABEL, Fate::Server)?;
        registry.record(StoredFlag::LABEL, Fate::Server)?;
        registry.outdated_by_restore(Outdated {
            what: "open approvals",
            pattern: "(a:Approval WHERE a.state IN ['pending', 'approved'])",
            advice: "Those from before the restore have expired. Request again what is still needed.",
        });
        registry.outdated_by_restore(Outdated {
            what: "flags",
            pattern: "(:Flag)",
            advice: "Repeat later changes; see flag.list().",
        });
        registry.metrics(|database, out| {
            if let Ok(open) = guarded::count_open(database) {
                let help = "Requested changes of approvers, custodians or the keyring's custodians that can still be made.";
                out.single("retrograph_guarded_changes_open", Kind::Gauge, help, open as f64);
            }
        });
        registry.procedures_for_users(procedures::entries());
        registry.procedures_for_users(flags::entries());
        registry.flags(|records, tenant, key| {
            let state = |flag: Flag| FlagState {
                is_on: flag.is_on_for(key),
                is_split: flag.is_split(),
                percent: flag.percent,
                version: flag.number,
                name: flag.name,
            };
            Ok(flags_of(records, tenant)?.into_iter().map(state).collect())
        });
        Ok(())
    }
}

/// An argument that explains something to people.
///
/// # Errors
/// It is no string, is blank, or is too long.
pub fn reason(arguments: &Arguments<'_>, place: usize) -> Result<String, QueryError> {
    let text = arguments.text(place)?;
    match !text.trim().is_empty() && text.len() <= REASON_BYTES_MAX {
        true => Ok(text),
        false => Err(arguments.wrong(
            place,
            &format!("a text that is not blank, of at most {REASON_BYTES_MAX} bytes"),
        )),
    }
}

fn refused(message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).into()
}
