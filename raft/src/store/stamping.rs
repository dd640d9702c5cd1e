//! The [stamps](crate::stamps) of a log store: giving them, checking those of others, and storing both.

use rand::Rng as _;

use super::{LogStore, State};
use crate::error::LogError;
use crate::pending::{Change, Request};
use crate::record::OWN_ROWS;
use crate::rows::Rows;
use crate::simulation::Chance;
use crate::stamps::{Outdated, Stamp, Stamped, Stamps};
use crate::types::MemberId;

impl LogStore {
    /// Counts synced rounds from now on, as the store of a member of a cluster does.
    pub(crate) fn begin_stamps(&self) -> Result<(), LogError> {
        let mut state = self.shared.state.lock();
        state.stamps(self.shared.rows.as_ref()).map(drop)
    }

    /// What this member says to another with a message.
    ///
    /// # Errors
    /// The store has stopped, or was found to be an older copy.
    pub fn stamp(&self, member: MemberId, to: MemberId) -> Result<Stamp, LogError> {
        let mut state = self.shared.state.lock();
        Ok(state.stamps(self.shared.rows.as_ref())?.stamp(member, to))
    }

    /// Takes note of what another member says with a message, before anything is done about that.
    ///
    /// # Errors
    /// That member is an older copy. Or this one is: the store stops then, and is refused when it is opened again.
    pub fn check_stamp(&self, stamp: &Stamp) -> Result<(), LogError> {
        let mut state = self.shared.state.lock();
        let stamps = state.stamps(self.shared.rows.as_ref())?;
        match stamps.check(stamp) {
            Ok(()) => Ok(()),
            Err(Outdated::Sender) => Err(LogError::OtherIsOlderCopy {
                member: stamp.member,
            }),
            Err(Outdated::Receiver) => {
                let change = Change::Stamps(stamps.stored.clone());
                state.logs.submit(OWN_ROWS, change, Box::new(|_| {}))?;
                let error = LogError::OlderCopy { by: stamp.member };
                state.stopped = Some(error.clone());
                drop(state);
                self.shared.request_flush();
                Err(error)
            }
        }
    }

    /// Forgets what other members said, as those of a cluster that is no more. To be done before any group is opened.
    pub(crate) fn forget_stamps(&self) -> Result<(), LogError> {
        let forgotten = Change::Stamps(Stamped::default());
        self.shared.submit_and_wait(OWN_ROWS, forgotten)
    }
}

impl State {
    fn stamps(&mut self, rows: &dyn Rows) -> Result<&mut Stamps, LogError> {
        if let Some(stopped) = &self.stopped {
            return Err(stopped.clone());
        }
        let stamps = match self.stamps.take() {
            Some(stamps) => stamps,
            None => Stamps::new(Chance.next_u64(), rows.load_stamps()?),
        };
        let stamps = self.stamps.insert(stamps);
        match stamps.stored.outdated_by {
            Some(by) => Err(LogError::OlderCopy { by }),
            None => Ok(stamps),
        }
    }

    /// Has a round that will be synced carry the count that it makes. Returns whether it does.
    pub(super) fn stamp_round(&self, round: &mut Vec<Request>) -> bool {
        let Some(stamps) = &self.stamps else {
            return false;
        };
        let is_synced = round.iter().any(|request| request.change.needs_sync());
        if is_synced {
            let mut stored = stamps.stored.clone();
            stored.syncs += 1;
            round.push(Request::beside(OWN_ROWS, Change::Stamps(stored)));
        }
        is_synced
    }

    /// Counts a round that carried its count, now that it is durable.
    pub(super) fn count_sync(&mut self) {
        if let Some(stamps) = &mut self.stamps {
            stamps.stored.syncs += 1;
        }
    }
}
