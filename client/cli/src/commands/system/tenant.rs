//! `retrograph tenant`: lists tenants, and caps one.

use super::{Locate, change, list};
use crate::args::TenantAction;
use crate::failure::Failure;
use crate::past::literal;

/// `retrograph tenant …`
pub fn run(locate: Locate<'_>, action: &TenantAction) -> Result<(), Failure> {
    match action {
        TenantAction::List(arguments) => list(locate, "tenant.list", arguments),
        TenantAction::Cap {
            name,
            units,
            time,
            server,
        } => {
            let seconds = time.as_millis().div_ceil(1_000);
            change(
                locate,
                format!("CALL tenant.cap({}, {units}, {seconds})", literal(name)),
                server,
            )
        }
        TenantAction::Uncap { name, server } => change(
            locate,
            format!("CALL tenant.uncap({})", literal(name)),
            server,
        ),
    }
}
