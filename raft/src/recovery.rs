//! Logs that go on from a state without the entries before it, or without the members before.

use std::sync::mpsc::sync_channel;

use crate::error::LogError;
use crate::members::Members;
use crate::store::LogStore;
use crate::types::{GroupId, LogEntry, LogPosition, MemberId, Payload, Term, Vote};

/// Makes a member the only one of a group, with the log that it has: what is in it counts as committed from now on.
///
/// To be done while nobody has the group open. What others acknowledged and this member never heard of is lost to it,
/// so they must not take part any more.
///
/// # Errors
/// The log cannot be read or written.
pub fn take_over(
    log: &LogStore,
    group: GroupId,
    member: MemberId,
    address: &str,
) -> Result<(), LogError> {
    log.forget_stamps()?;
    take_over_group(log, group, member, address)
}

/// The same in a cluster that goes on, so what this member knows of the logs of the others stays.
///
/// # Errors
/// The log cannot be read or written.
pub fn take_over_group(
    log: &LogStore,
    group: GroupId,
    member: MemberId,
    address: &str,
) -> Result<(), LogError> {
    let last = log.last(group)?.unwrap_or_default();
    let vote = log.read_vote(group)?.unwrap_or_default();
    let term = Term(vote.term.max(last.term).0 + 1);
    let members = Members::voting([(member, address.to_owned())]);
    let entry = LogEntry {
        index: last.index.next(),
        term,
        payload: Payload::Members(members),
    };
    let (sender, written) = sync_channel(1);
    let done = move |result| {
        // It is waited for.
        let _ = sender.send(result);
    };
    log.append(group, vec![entry], Box::new(done))?;
    written.recv().unwrap_or(Err(LogError::Abandoned))?;
    let vote = Vote {
        term,
        voted_for: Some(member),
        is_committed: false,
    };
    log.save_vote(group, vote)
}

/// Has the new log of a group begin behind the entries that a state holds which was copied here. Durable on return.
///
/// # Errors
/// The log cannot be written.
pub fn begin_after(log: &LogStore, group: GroupId, state: LogPosition) -> Result<(), LogError> {
    log.purge(group, state)?;
    // What is written before a vote is durable with it.
    let vote = Vote {
        term: state.term,
        voted_for: None,
        is_committed: false,
    };
    log.save_vote(group, vote)
}
