//! What members of a group say to each other, as messages of the protocol and back.
//!
//! Payloads are shared, not copied. What a newer member says and this one does not know is refused as a whole: an entry
//! must never be taken for another.

use std::collections::BTreeMap;

use retrograph_raft::{
    Append, Appended, Candidacy, GroupId, ImageChunk, ImageFile, ImageManifest, LogEntry, LogIndex,
    LogPosition, MemberId, Members, Payload, Progress, Request, Response, Stamp, Term, Transfer,
    Transferred, Vote,
};

use crate::wire;
use crate::wire::raft_request::Request as Asked;
use crate::wire::raft_response::Response as Answered;

/// A message that this version does not understand, or has no words for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the request or answer is none that this version of the program knows")]
pub struct Unknown;

type Known<T> = Result<T, Unknown>;

/// The message for a request, not numbered yet.
pub(crate) fn from_request(group: GroupId, request: Request) -> Known<wire::RaftRequest> {
    let (stamp, request) = match request {
        Request::Stamped(stamp, request) => (Some(stamp.into()), *request),
        request => (None, request),
    };
    let request = match request {
        Request::Append(append) => Asked::Append(append.into()),
        Request::Vote(candidacy) => Asked::Vote(candidacy.into()),
        Request::PreVote(candidacy) => Asked::PreVote(candidacy.into()),
        Request::Transfer(transfer) => Asked::Transfer(transfer.into()),
        Request::ReadIndex => Asked::ReadIndex(wire::Nothing {}),
        Request::Sleep { vote, last } => Asked::Sleep(wire::Sleep {
            vote: Some(vote.into()),
            last: Some(last.into()),
        }),
        Request::Offer(image) => Asked::Offer(image.into()),
        Request::Chunk(chunk) => Asked::Chunk(chunk.into()),
        Request::Install { vote, image } => Asked::Install(wire::Install {
            vote: Some(vote.into()),
            image: Some(image.into()),
        }),
        _ => return Err(Unknown),
    };
    Ok(wire::RaftRequest {
        number: 0,
        group: group.0,
        request: Some(request),
        stamp,
    })
}

pub(crate) fn to_request(message: wire::RaftRequest) -> Known<(GroupId, Request)> {
    let request = match message.request.ok_or(Unknown)? {
        Asked::Append(append) => Request::Append(append.try_into()?),
        Asked::Vote(candidacy) => Request::Vote(candidacy.try_into()?),
        Asked::PreVote(candidacy) => Request::PreVote(candidacy.try_into()?),
        Asked::Transfer(transfer) => Request::Transfer(transfer.try_into()?),
        Asked::ReadIndex(wire::Nothing {}) => Request::ReadIndex,
        Asked::Sleep(wire::Sleep { vote, last }) => Request::Sleep {
            vote: vote.ok_or(Unknown)?.into(),
            last: last.ok_or(Unknown)?.into(),
        },
        Asked::Offer(image) => Request::Offer(image.try_into()?),
        Asked::Chunk(chunk) => Request::Chunk(chunk.try_into()?),
        Asked::Install(wire::Install { vote, image }) => Request::Install {
            vote: vote.ok_or(Unknown)?.into(),
            image: image.ok_or(Unknown)?.try_into()?,
        },
    };
    let request = match message.stamp {
        Some(stamp) => Request::Stamped(stamp.into(), Box::new(request)),
        None => request,
    };
    Ok((GroupId(message.group), request))
}

/// The message for an answer, without the number of its request yet.
pub(crate) fn from_response(response: Response) -> Known<wire::RaftResponse> {
    let (stamp, response) = match response {
        Response::Stamped(stamp, response) => (Some(stamp.into()), *response),
        response => (None, response),
    };
    let response = match response {
        Response::Appended(appended) => Answered::Appended(appended.into()),
        Response::Voted {
            vote,
            is_granted,
            last,
        } => Answered::Voted(wire::Voted {
            vote: Some(vote.into()),
            is_granted,
            last: Some(last.into()),
        }),
        Response::Transferred(transferred) => Answered::Transferred(transferred.into()),
        Response::ReadIndex(position) => Answered::ReadIndex(position.into()),
        Response::Asleep => Answered::Asleep(wire::Nothing {}),
        Response::Held(bytes) => Answered::Held(wire::Held { bytes }),
        Response::Installed { vote } => Answered::Installed(vote.into()),
        Response::Refused { reason } => Answered::Refused(reason),
        _ => return Err(Unknown),
    };
    Ok(wire::RaftResponse {
        number: 0,
        response: Some(response),
        stamp,
    })
}

pub(crate) fn to_response(message: wire::RaftResponse) -> Known<Response> {
    let response = match message.response.ok_or(Unknown)? {
        Answered::Appended(appended) => Response::Appended(appended.try_into()?),
        Answered::Voted(wire::Voted {
            vote,
            is_granted,
            last,
        }) => Response::Voted {
            vote: vote.ok_or(Unknown)?.into(),
            is_granted,
            last: last.ok_or(Unknown)?.into(),
        },
        Answered::Transferred(transferred) => Response::Transferred(transferred.try_into()?),
        Answered::ReadIndex(position) => Response::ReadIndex(position.into()),
        Answered::Asleep(wire::Nothing {}) => Response::Asleep,
        Answered::Held(wire::Held { bytes }) => Response::Held(bytes),
        Answered::Installed(vote) => Response::Installed { vote: vote.into() },
        Answered::Refused(reason) => Response::Refused { reason },
    };
    Ok(match message.stamp {
        Some(stamp) => Response::Stamped(stamp.into(), Box::new(response)),
        None => response,
    })
}

impl From<Stamp> for wire::Stamp {
    fn from(stamp: Stamp) -> Self {
        Self {
            member: stamp.member.0,
            began: stamp.began,
            run: stamp.own.run,
            syncs: stamp.own.syncs,
            heard_run: stamp.heard.run,
            heard_syncs: stamp.heard.syncs,
        }
    }
}

impl From<wire::Stamp> for Stamp {
    fn from(stamp: wire::Stamp) -> Self {
        let progress = |run, syncs| Progress { run, syncs };
        Self {
            member: MemberId(stamp.member),
            began: stamp.began,
            own: progress(stamp.run, stamp.syncs),
            heard: progress(stamp.heard_run, stamp.heard_syncs),
        }
    }
}

impl From<LogPosition> for wire::Position {
    fn from(LogPosition { index, term }: LogPosition) -> Self {
        Self {
            index: index.0,
            term: term.0,
        }
    }
}

impl From<wire::Position> for LogPosition {
    fn from(wire::Position { index, term }: wire::Position) -> Self {
        Self {
            index: LogIndex(index),
            term: Term(term),
        }
    }
}

impl From<Vote> for wire::Vote {
    fn from(vote: Vote) -> Self {
        Self {
            term: vote.term.0,
            voted_for: vote.voted_for.map(|member| member.0),
            is_committed: vote.is_committed,
        }
    }
}

impl From<wire::Vote> for Vote {
    fn from(vote: wire::Vote) -> Self {
        Self {
            term: Term(vote.term),
            voted_for: vote.voted_for.map(MemberId),
            is_committed: vote.is_committed,
        }
    }
}

impl From<Append> for wire::Append {
    fn from(append: Append) -> Self {
        Self {
            vote: Some(append.vote.into()),
            previous: Some(append.previous.into()),
            entries: append.entries.into_iter().map(Into::into).collect(),
            committed: Some(append.committed.into()),
        }
    }
}

impl TryFrom<wire::Append> for Append {
    type Error = Unknown;

    fn try_from(append: wire::Append) -> Known<Self> {
        Ok(Self {
            vote: append.vote.ok_or(Unknown)?.into(),
            previous: append.previous.ok_or(Unknown)?.into(),
            entries: append
                .entries
                .into_iter()
                .map(LogEntry::try_from)
                .collect::<Known<_>>()?,
            committed: append.committed.ok_or(Unknown)?.into(),
        })
    }
}

impl From<LogEntry> for wire::Entry {
    fn from(entry: LogEntry) -> Self {
        use wire::entry::Payload as Carried;
        let payload = match entry.payload {
            Payload::Blank => Carried::Blank(wire::Nothing {}),
            Payload::Data(data) => Carried::Data(data),
            Payload::Members(members) => Carried::Members(members.into()),
        };
        Self {
            index: entry.index.0,
            term: entry.term.0,
            payload: Some(payload),
        }
    }
}

impl TryFrom<wire::Entry> for LogEntry {
    type Error = Unknown;

    fn try_from(entry: wire::Entry) -> Known<Self> {
        use wire::entry::Payload as Carried;
        Ok(Self {
            index: LogIndex(entry.index),
            term: Term(entry.term),
            payload: match entry.payload.ok_or(Unknown)? {
                Carried::Blank(wire::Nothing {}) => Payload::Blank,
                Carried::Data(data) => Payload::Data(data),
                Carried::Members(members) => Payload::Members(members.into()),
            },
        })
    }
}

impl From<Members> for wire::GroupMembers {
    fn from(members: Members) -> Self {
        let voters = members.voters.into_iter().map(|voters| wire::Voters {
            members: voters.into_iter().map(|member| member.0).collect(),
        });
        let addresses = members.addresses.into_iter();
        Self {
            voters: voters.collect(),
            addresses: addresses
                .map(|(member, address)| (member.0, address))
                .collect(),
        }
    }
}

impl From<wire::GroupMembers> for Members {
    fn from(members: wire::GroupMembers) -> Self {
        let voters = members.voters.into_iter();
        let addresses = members.addresses.into_iter();
        Self {
            voters: voters
                .map(|voters| voters.members.into_iter().map(MemberId).collect())
                .collect(),
            addresses: addresses
                .map(|(member, address)| (MemberId(member), address))
                .collect::<BTreeMap<_, _>>(),
        }
    }
}

impl From<Candidacy> for wire::Candidacy {
    fn from(candidacy: Candidacy) -> Self {
        Self {
            vote: Some(candidacy.vote.into()),
            last: Some(candidacy.last.into()),
            is_transfer: candidacy.is_transfer,
        }
    }
}

impl TryFrom<wire::Candidacy> for Candidacy {
    type Error = Unknown;

    fn try_from(candidacy: wire::Candidacy) -> Known<Self> {
        Ok(Self {
            vote: candidacy.vote.ok_or(Unknown)?.into(),
            last: candidacy.last.ok_or(Unknown)?.into(),
            is_transfer: candidacy.is_transfer,
        })
    }
}

impl From<Transfer> for wire::Transfer {
    fn from(transfer: Transfer) -> Self {
        Self {
            vote: Some(transfer.vote.into()),
            to: transfer.to.0,
            last: Some(transfer.last.into()),
        }
    }
}

impl TryFrom<wire::Transfer> for Transfer {
    type Error = Unknown;

    fn try_from(transfer: wire::Transfer) -> Known<Self> {
        Ok(Self {
            vote: transfer.vote.ok_or(Unknown)?.into(),
            to: MemberId(transfer.to),
            last: transfer.last.ok_or(Unknown)?.into(),
        })
    }
}

impl From<ImageManifest> for wire::ImageManifest {
    fn from(image: ImageManifest) -> Self {
        Self {
            position: Some(image.position.into()),
            state: image.state.0,
            members: Some(image.members.into()),
            members_since: Some(image.members_since.into()),
            files: image.files.into_iter().map(Into::into).collect(),
        }
    }
}

impl TryFrom<wire::ImageManifest> for ImageManifest {
    type Error = Unknown;

    fn try_from(image: wire::ImageManifest) -> Known<Self> {
        Ok(Self {
            position: image.position.ok_or(Unknown)?.into(),
            state: LogIndex(image.state),
            members: image.members.ok_or(Unknown)?.into(),
            members_since: image.members_since.ok_or(Unknown)?.into(),
            files: image.files.into_iter().map(Into::into).collect(),
        })
    }
}

impl From<ImageFile> for wire::ImageFile {
    fn from(file: ImageFile) -> Self {
        let ImageFile {
            name,
            bytes,
            checksum,
        } = file;
        Self {
            name,
            bytes,
            checksum,
        }
    }
}

impl From<wire::ImageFile> for ImageFile {
    fn from(file: wire::ImageFile) -> Self {
        let wire::ImageFile {
            name,
            bytes,
            checksum,
        } = file;
        Self {
            name,
            bytes,
            checksum,
        }
    }
}

impl From<ImageChunk> for wire::ImageChunk {
    fn from(chunk: ImageChunk) -> Self {
        Self {
            file: Some(chunk.file.into()),
            offset: chunk.offset,
            data: chunk.data,
            checksum: chunk.checksum,
        }
    }
}

impl TryFrom<wire::ImageChunk> for ImageChunk {
    type Error = Unknown;

    fn try_from(chunk: wire::ImageChunk) -> Known<Self> {
        Ok(Self {
            file: chunk.file.ok_or(Unknown)?.into(),
            offset: chunk.offset,
            data: chunk.data,
            checksum: chunk.checksum,
        })
    }
}

impl From<Appended> for wire::Appended {
    fn from(appended: Appended) -> Self {
        use wire::appended::Outcome;
        let outcome = match appended {
            Appended::All => Outcome::All(wire::Nothing {}),
            Appended::UpTo(last) => Outcome::UpTo(last.into()),
            Appended::Conflict => Outcome::Conflict(wire::Nothing {}),
            Appended::HigherVote(vote) => Outcome::HigherVote(vote.into()),
        };
        Self {
            outcome: Some(outcome),
        }
    }
}

impl TryFrom<wire::Appended> for Appended {
    type Error = Unknown;

    fn try_from(appended: wire::Appended) -> Known<Self> {
        use wire::appended::Outcome;
        Ok(match appended.outcome.ok_or(Unknown)? {
            Outcome::All(wire::Nothing {}) => Appended::All,
            Outcome::UpTo(last) => Appended::UpTo(last.into()),
            Outcome::Conflict(wire::Nothing {}) => Appended::Conflict,
            Outcome::HigherVote(vote) => Appended::HigherVote(vote.into()),
        })
    }
}

impl From<Transferred> for wire::Transferred {
    fn from(transferred: Transferred) -> Self {
        use wire::transferred::Outcome;
        let outcome = match transferred {
            Transferred::Taken => Outcome::Taken(wire::Nothing {}),
            Transferred::VoteChanged(vote) => Outcome::VoteChanged(vote.into()),
            Transferred::Behind(last) => Outcome::Behind(last.into()),
        };
        Self {
            outcome: Some(outcome),
        }
    }
}

impl TryFrom<wire::Transferred> for Transferred {
    type Error = Unknown;

    fn try_from(transferred: wire::Transferred) -> Known<Self> {
        use wire::transferred::Outcome;
        Ok(match transferred.outcome.ok_or(Unknown)? {
            Outcome::Taken(wire::Nothing {}) => Transferred::Taken,
            Outcome::VoteChanged(vote) => Transferred::VoteChanged(vote.into()),
            Outcome::Behind(last) => Transferred::Behind(last.into()),
        })
    }
}
