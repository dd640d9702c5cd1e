//! Pins: what a query has to be told again to give the answer of its receipt. They are a field of the opening.
//!
//! ```text
//! pins    := now(8) answers [trailer]
//! trailer := semantics(1) flags(1) transaction clause latest last horizon [present grounds] database
//! ```
//!
//! The two times are zigzag differences from `now`, the versions are varints, and the name of the database is the rest.
//! Programs before semantics 1 wrote no trailer, and pass over it.

use std::sync::Arc;

use retrograph_engine::{Answers, Circumstances};
use retrograph_graph::encoding::DecodeError;
use retrograph_graph::encoding::varint::{Reader, put_i64, put_u64};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_policy::Grounds;
use retrograph_receipt::Opening;

/// The time of the version is of this database's clock, and not asserted by an import.
pub(super) const OBSERVED: u8 = 1;
/// The query saw or made writes of an open transaction.
pub(super) const UNCOMMITTED: u8 = 2;
/// The caller named the instant of valid time beside the text.
pub(super) const VALID_AT_ASKED: u8 = 4;
/// The answer does not follow the plan, so `answers` is empty.
const ANY_PLAN: u8 = 8;
/// Policies concerned the caller. The trailer has the version whose attributes counted as the latest, and the
/// [grounds](retrograph_policy::Grounds) of the decision with their length.
const UNDER_POLICY: u8 = 16;

pub(super) struct Pins {
    /// The start of the statement.
    pub now: SystemTime,
    /// What the planner was told, if the answer follows the plan.
    pub answers: Option<Arc<Answers>>,
    pub trailer: Option<Trailer>,
}

pub(super) struct Trailer {
    pub semantics: u8,
    pub flags: u8,
    pub circumstances: Circumstances,
    pub horizon: Version,
    pub database: Option<Arc<str>>,
    pub policy: Option<(Version, Arc<[u8]>)>,
}

impl Pins {
    pub(super) fn encode(&self) -> Vec<u8> {
        let answers = self.answers.clone().unwrap_or_default();
        let mut out = [&self.now.0.to_be_bytes()[..], &answers.encode()].concat();
        if let Some(trailer) = &self.trailer {
            let (told, any_plan) = (
                trailer.circumstances,
                if self.answers.is_none() { ANY_PLAN } else { 0 },
            );
            let under_policy = if trailer.policy.is_some() {
                UNDER_POLICY
            } else {
                0
            };
            out.extend([trailer.semantics, trailer.flags | any_plan | under_policy]);
            for time in [told.transaction_us, told.clause_us] {
                put_i64(time.wrapping_sub(self.now.0), &mut out);
            }
            for version in [told.latest, told.last, trailer.horizon] {
                put_u64(version.0, &mut out);
            }
            if let Some((present, grounds)) = &trailer.policy {
                put_u64(present.0, &mut out);
                put_u64(grounds.len() as u64, &mut out);
                out.extend_from_slice(grounds);
            }
            out.extend(trailer.database.as_deref().unwrap_or_default().bytes());
        }
        out
    }

    /// The pins of an opening; older ones have none unless the answer follows the plan.
    pub(super) fn of(opening: &Opening) -> Result<Option<Self>, DecodeError> {
        opening.pins.as_deref().map(Self::decode).transpose()
    }

    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let reader = &mut Reader::new(bytes);
        let now = SystemTime(i64::from_be_bytes(reader.array("time")?));
        let answers = Some(Arc::new(Answers::read(reader)?));
        if reader.remaining() == 0 {
            return Ok(Self {
                now,
                answers,
                trailer: None,
            });
        }
        let (semantics, flags) = (reader.u8("semantics")?, reader.u8("flags")?);
        let trailer = Trailer {
            semantics,
            flags,
            circumstances: Circumstances {
                transaction_us: now
                    .0
                    .wrapping_add(reader.signed("time of the transaction")?),
                clause_us: now.0.wrapping_add(reader.signed("time of the clause")?),
                latest: Version(reader.varint("latest version")?),
                last: Version(reader.varint("last version")?),
            },
            horizon: Version(reader.varint("horizon")?),
            policy: match flags & UNDER_POLICY {
                0 => None,
                _ => {
                    let present = Version(reader.varint("present version")?);
                    let length = reader.count(1, "grounds")?;
                    Some((present, reader.take(length, "grounds")?.into()))
                }
            },
            database: Some(String::from_utf8_lossy(reader.rest()).into())
                .filter(|name: &Arc<str>| !name.is_empty()),
        };
        Ok(Self {
            now,
            answers: answers.filter(|_| trailer.flags & ANY_PLAN == 0),
            trailer: Some(trailer),
        })
    }

    pub(super) fn has(&self, flag: u8) -> Option<bool> {
        Some(self.trailer.as_ref()?.flags & flag != 0)
    }
}

/// Whether an opening shows that the time of its version was read from the database's clock. An import may have asserted
/// it otherwise.
#[must_use]
pub fn is_time_observed(opening: &Opening) -> bool {
    flag_of(opening, OBSERVED) == Some(true)
}

/// Whether the query of an opening saw or made writes of a transaction that was still open; `None` if it does not say.
#[must_use]
pub fn is_uncommitted(opening: &Opening) -> Option<bool> {
    flag_of(opening, UNCOMMITTED)
}

/// The names of the policies that concerned the caller of an opening, followed by those that `UNDER POLICY` brought in.
#[must_use]
pub fn policies_in_force(opening: &Opening) -> Vec<Arc<str>> {
    let grounds = || Grounds::decode(&Pins::of(opening).ok()??.trailer?.policy?.1).ok();
    let layers = grounds()
        .into_iter()
        .flat_map(|grounds| [grounds.own].into_iter().chain(grounds.past));
    layers
        .flat_map(|layer| layer.policies)
        .map(|cited| cited.name)
        .collect()
}

fn flag_of(opening: &Opening, flag: u8) -> Option<bool> {
    Pins::of(opening).ok()??.has(flag)
}
