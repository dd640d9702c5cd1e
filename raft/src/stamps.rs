//! Stamps: how members notice that one of them was started from an older copy of its directory.
//!
//! Such a member has forgotten votes that it gave and entries that it acknowledged, so it must give no more. Each log store
//! counts its synced rounds, and writes the count with each of them. Every message between members says how far the count of
//! its sender is, what it was when the sender started, and how far the sender knows that of the receiver to have been. A
//! count never goes back, whatever kills a process; so a member that started below what another has heard of it is a copy.
//!
//! Both sides of a message look before they act on it. What a member has heard is stored with its next synced round, and so
//! is that it was found to be a copy.

use std::collections::BTreeMap;

use crate::types::MemberId;

/// How far a log store has got.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Progress {
    /// Stands for the time from an opening of the store to its end; drawn by chance.
    pub run: u64,
    /// How many rounds it has synced, in all runs.
    pub syncs: u64,
}

/// What a member says to another with a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stamp {
    /// Who says it.
    pub member: MemberId,
    /// How many rounds its store had synced when it was opened.
    pub began: u64,
    /// How far its store is.
    pub own: Progress,
    /// How far it knows that of the other to have got; zeros if it has not heard.
    pub heard: Progress,
}

/// What is stored of stamps.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Stamped {
    pub(crate) syncs: u64,
    /// The member that found this one to be an older copy, if one did.
    pub(crate) outdated_by: Option<MemberId>,
    pub(crate) heard: BTreeMap<MemberId, Progress>,
}

/// Which side of a message is an older copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outdated {
    Sender,
    Receiver,
}

/// The stamps of an open log store.
#[derive(Debug)]
pub(crate) struct Stamps {
    run: u64,
    began: u64,
    pub(crate) stored: Stamped,
}

/// Whether a run that began with a count has lost what was heard of another.
fn has_lost(run: u64, began: u64, heard: Progress) -> bool {
    heard.run != run && heard.syncs > began
}

impl Stamps {
    pub(crate) fn new(run: u64, stored: Stamped) -> Self {
        Self {
            run,
            began: stored.syncs,
            stored,
        }
    }

    pub(crate) fn stamp(&self, member: MemberId, to: MemberId) -> Stamp {
        Stamp {
            member,
            began: self.began,
            own: Progress {
                run: self.run,
                syncs: self.stored.syncs,
            },
            heard: self.stored.heard.get(&to).copied().unwrap_or_default(),
        }
    }

    /// Takes note of the stamp of another member, unless one of the two is an older copy.
    pub(crate) fn check(&mut self, stamp: &Stamp) -> Result<(), Outdated> {
        if has_lost(self.run, self.began, stamp.heard) {
            self.stored.outdated_by = Some(stamp.member);
            return Err(Outdated::Receiver);
        }
        let heard = self.stored.heard.entry(stamp.member).or_default();
        if has_lost(stamp.own.run, stamp.began, *heard) {
            return Err(Outdated::Sender);
        }
        // Messages overtake each other.
        if stamp.own.syncs >= heard.syncs {
            *heard = stamp.own;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: MemberId = MemberId(1);
    const B: MemberId = MemberId(2);

    fn started(run: u64, syncs: u64) -> Stamps {
        let stored = Stamped {
            syncs,
            ..Stamped::default()
        };
        Stamps::new(run, stored)
    }

    #[test]
    fn a_restart_is_no_copy_and_a_copy_is_found_from_both_sides() {
        let (mut first, mut other) = (started(1, 5), started(2, 0));
        let early = first.stamp(A, B);
        first.stored.syncs = 9;
        for stamp in [first.stamp(A, B), early] {
            assert_eq!(other.check(&stamp), Ok(()));
        }
        assert_eq!(first.check(&other.stamp(B, A)), Ok(()));
        // One that was taken before the run, and one from within it.
        for syncs in [5, 8] {
            let mut copy = started(3, syncs);
            copy.stored.syncs = 20;
            assert_eq!(other.check(&copy.stamp(A, B)), Err(Outdated::Sender));
            assert_eq!(copy.check(&other.stamp(B, A)), Err(Outdated::Receiver));
            assert_eq!(copy.stored.outdated_by, Some(B));
        }
        let mut again = started(4, 9);
        assert_eq!(again.check(&other.stamp(B, A)), Ok(()));
        assert_eq!(other.check(&again.stamp(A, B)), Ok(()));
        // What the run before had sent is of no use any more, and harms nobody.
        assert_eq!(other.check(&early), Err(Outdated::Sender));
        assert_eq!(other.check(&again.stamp(A, B)), Ok(()));
    }
}
