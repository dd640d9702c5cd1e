//! Names that several clients claim at the same time: a constraint gives each to one of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicI64, Ordering};

use anyhow::Result;
use parking_lot::Mutex;
use rand_chacha::ChaCha8Rng;
use retrograph_bolt::Value;
use retrograph_bolt::message::request::Mode;
use retrograph_bolt::value::Map;
use retrograph_errors::ErrorCode;

use super::session::{Session, extra};
use super::workload::{Outcome, Workload};
use crate::violation::hold;

/// How often each name is claimed.
const CLAIMS: i64 = 4;

/// See the module.
#[derive(Default)]
pub(crate) struct Unique {
    next: AtomicI64,
    names: Mutex<BTreeMap<i64, Name>>,
}

/// What came of the claims of a name.
#[derive(Debug, Default)]
struct Name {
    /// Whose claim was acknowledged.
    holders: BTreeSet<i64>,
    /// Of whose claims nobody can tell.
    open: BTreeSet<i64>,
    /// Somebody was told that it is taken.
    is_taken: bool,
}

impl Name {
    fn judge(&self, name: i64, found: &[i64]) -> Result<()> {
        hold!(
            self.holders.len() <= 1,
            "name {name} was given to each of {:?}",
            self.holders
        );
        let is_right = match (found, self.holders.first()) {
            ([found], Some(holder)) => found == holder,
            ([found], None) => self.open.contains(found),
            ([], holder) => holder.is_none() && !self.is_taken,
            _ => false,
        };
        hold!(is_right, "name {name} is held by {found:?}, after {self:?}");
        Ok(())
    }
}

impl Workload for Unique {
    fn name(&self) -> &'static str {
        "unique"
    }

    fn prepare(&self, session: &mut Session) -> Result<()> {
        let text = "CREATE CONSTRAINT claim_name FOR (c:Claim) REQUIRE c.name IS UNIQUE";
        session.run(text, Map::new(), extra(Mode::Write))?;
        Ok(())
    }

    fn step(&self, session: &mut Session, _: &mut ChaCha8Rng) -> Outcome {
        let claim = self.next.fetch_add(1, Ordering::Relaxed);
        let name = claim / CLAIMS;
        let parameters = Map::from([
            ("name".to_owned(), Value::Int(name)),
            ("by".to_owned(), Value::Int(claim)),
        ]);
        let text = "CREATE (:Claim {name: $name, by: $by})";
        let outcome = Outcome::from(&session.run(text, parameters, extra(Mode::Write)));
        let taken = ErrorCode::ConstraintViolated;
        let taken = [taken.neo4j(), taken.reason()];
        let failure = session.failure.as_ref();
        let mut names = self.names.lock();
        let noted = names.entry(name).or_default();
        match outcome {
            Outcome::Done => {
                noted.holders.insert(claim);
            }
            Outcome::Unknown => {
                noted.open.insert(claim);
            }
            Outcome::NotDone => {
                noted.is_taken |= failure.is_some_and(|it| taken.contains(&&*it.code));
            }
        }
        outcome
    }

    fn judge(&self, members: &mut [Session]) -> Result<String> {
        let names = self.names.lock();
        for member in members {
            let text = "MATCH (c:Claim) RETURN c.name, c.by";
            let (rows, _) = member.run(text, Map::new(), extra(Mode::Read))?;
            let mut found: BTreeMap<i64, Vec<i64>> = BTreeMap::new();
            for row in &rows {
                if let [Value::Int(name), Value::Int(by)] = row.as_slice() {
                    found.entry(*name).or_default().push(*by);
                }
            }
            for (name, claims) in names.iter() {
                claims.judge(*name, found.get(name).map_or(&[], Vec::as_slice))?;
            }
        }
        Ok(format!("{} names have one holder at most", names.len()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(holders: &[i64], open: &[i64], is_taken: bool) -> Name {
        Name {
            holders: holders.iter().copied().collect(),
            open: open.iter().copied().collect(),
            is_taken,
        }
    }

    #[test]
    fn a_name_has_the_holder_who_was_told_so() {
        let judge = |name: &Name, found: &[i64]| name.judge(1, found).is_ok();
        assert!(judge(&name(&[7], &[8], true), &[7]));
        assert!(judge(&name(&[], &[8], true), &[8]));
        assert!(judge(&name(&[], &[8], false), &[]));
        for (name, wrong) in [
            (name(&[7], &[], false), &[][..]),
            (name(&[7], &[8], false), &[8]),
            (name(&[7], &[8], false), &[7, 8]),
            (name(&[7, 9], &[], false), &[7]),
            (name(&[], &[], false), &[5]),
            (name(&[], &[8], true), &[]),
        ] {
            assert!(!judge(&name, wrong), "{name:?} {wrong:?}");
        }
    }
}
