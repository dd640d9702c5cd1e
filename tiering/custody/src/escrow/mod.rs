//! Escrow: the procedures `escrow.*`. Clients seal and open the [envelopes](retrograph_escrow); the server keeps them, and
//! passes each share on only after an ombudsperson has approved. Beside each [`Deposit`], `system` has these nodes:
//!
//! ```text
//! (:Custodian {user, name, tenant, key, isLocal, enrolled})
//! (:DepositEnvelope {id, envelope})              apart, so that listings do not read it
//! (:ReleasedShare {request, custodian, share})   sealed to the requester's key
//! ```
//!
//! A request is an approval of the kind `escrow.release`, whose subject is the deposit.

mod deposits;
mod releases;

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Effect, Needs, QueryError, Right};
use retrograph_escrow::PublicKey;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Entry};

pub(crate) use self::deposits::Deposit;
pub use self::deposits::{DEPOSIT_BYTES_MAX, deposit_activity};
use crate::procedure::{int, receipt, refused};

/// Anybody may call these; the records say who takes part.
const TAKING_PART: Needs = Needs::new(Right::Login, Effect::Administration);

pub(crate) fn entries() -> Vec<Entry> {
    deposits::entries()
        .into_iter()
        .chain(releases::entries())
        .collect()
}

/// Adds the columns of [`step`].
fn receipted(signature: Signature) -> Signature {
    signature
        .gives("version", Type::Integer)
        .gives("receipt", Type::Any)
}

/// The one row of a step: some values, the version of `system` that records the step, and the receipt of that commit.
fn step(call: &Call<'_, '_>, mut row: Vec<Value>, version: Version) -> Vec<Vec<Value>> {
    row.extend([int(version.0), receipt(call.directory.database(), version)]);
    vec![row]
}

fn public_key(call: &Call<'_, '_>, place: usize) -> Result<PublicKey, QueryError> {
    PublicKey::from_pem(&call.arguments.text(place)?)
        .map_err(|error| refused(format!("the key cannot be used: {error}")))
}

fn bytes(call: &Call<'_, '_>, place: usize) -> Result<std::sync::Arc<[u8]>, QueryError> {
    match call.arguments.value(place) {
        Value::Bytes(bytes) => Ok(bytes.clone()),
        _ => Err(call.arguments.wrong(place, "bytes")),
    }
}
