//! Logs that go on from a state without the entries before it, or without the members before.

use std::collections::BTreeSet;
use std::sync::mpsc::sync_channel;

use crate::error::LogError;
use crate::members::Members;
use crate::store::LogStore;
use crate::types::{GroupId, LogEntry, LogIndex, LogPosition, MemberId, Payload, Term, Vote};

/// How much of the log is read at a time.
const READ_BYTES: usize = 4 << 20;

/// Removes the last entries of a member's log unless they are known to be committed, and returns how many of them had data.
/// The member's state has the entries up to `applied`. To be done while nobody has the group open.
///
/// Among three voters, a follower and its leader are a majority. So a follower keeps its whole log if the last entry is of that
/// leader's term.
///
/// # Errors
/// The log cannot be read or written.
pub fn drop_uncommitted(
    log: &LogStore,
    group: GroupId,
    member: MemberId,
    applied: LogIndex,
) -> Result<u64, LogError> {
    let last = log.last(group)?.unwrap_or_default();
    let follows = log.read_vote(group)?.is_some_and(|vote| {
        vote.is_committed && vote.voted_for != Some(member) && vote.term == last.term
    });
    if voters(log, group)? <= if follows { 3 } else { 1 } {
        return Ok(0);
    }
    let purged = log.purged(group)?.unwrap_or_default().index;
    let known = log
        .read_committed(group)?
        .unwrap_or_default()
        .max(applied)
        .max(purged);
    let (end, mut next, mut dropped) = (last.index.next(), known.next(), 0);
    if next >= end {
        return Ok(0);
    }
    while next < end {
        for entry in log.entries(group, next..end, READ_BYTES)? {
            dropped += u64::from(matches!(entry.payload, Payload::Data(_)));
            next = entry.index.next();
        }
    }
    log.truncate_after(group, known)?;
    Ok(dropped)
}

/// The number of the voters of a group, as far as the member has applied its log.
///
/// # Errors
/// The log cannot be read.
pub fn voters(log: &LogStore, group: GroupId) -> Result<usize, LogError> {
    let members = log.read_members(group)?;
    Ok(members
        .and_then(|(_, members)| members.voters.iter().map(BTreeSet::len).max())
        .unwrap_or(1))
}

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
