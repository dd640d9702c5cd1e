//! What the members of a group say to each other, and who carries it.
//!
//! One request, one answer. The messages are plain values: whoever carries them over a wire has nothing to know
//! about Raft. [`MemoryNetwork`] carries them within a process, for tests and simulations.

mod memory;

use std::fmt;
use std::pin::Pin;

use bytes::Bytes;

pub use memory::MemoryNetwork;

use crate::members::Members;
use crate::stamps::Stamp;
use crate::types::{GroupId, LogEntry, LogIndex, LogPosition, MemberId, Vote};

/// Carries requests to the other members of a group.
pub trait Transport: Send + Sync + 'static {
    /// Sends a request to a member and waits for its answer. Dropping the future gives it up; the request may
    /// arrive nevertheless.
    fn call(&self, to: Peer, group: GroupId, request: Request) -> Answering;
}

/// An answer on its way.
pub type Answering = Pin<Box<dyn Future<Output = Result<Response, TransportError>> + Send>>;

/// Another member, and where it is reached.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Peer {
    /// The member.
    pub member: MemberId,
    /// Its address, as the list of members has it.
    pub address: String,
}

/// There is no answer. The request may have arrived or not.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TransportError {
    /// The member cannot be reached now; it is left in peace for a moment.
    #[error("member {member} cannot be reached: {reason}")]
    Unreachable {
        /// The member.
        member: MemberId,
        /// Why not.
        reason: String,
    },
    /// The request or its answer was lost.
    #[error("the request to member {member} was lost: {reason}")]
    Lost {
        /// The member.
        member: MemberId,
        /// How.
        reason: String,
    },
}

/// What one member asks of another.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Request {
    /// The leader sends entries, or none to say that it leads.
    Append(Append),
    /// A candidate asks for a vote.
    Vote(Candidacy),
    /// A member asks whether it would get a vote. This promises nothing.
    PreVote(Candidacy),
    /// The leader has a member take over.
    Transfer(Transfer),
    /// A member asks the leader what it has to have before it may answer a read.
    ReadIndex,
    /// The leader has nothing to say until something happens. A member that follows it and has everything need not listen
    /// for it meanwhile.
    Sleep {
        /// That of the leader.
        vote: Vote,
        /// The last entry.
        last: LogPosition,
    },
    /// The leader says what an image of the group consists of.
    Offer(ImageManifest),
    /// A piece of a file of an image.
    Chunk(ImageChunk),
    /// The files of an image are complete and are to become the state.
    Install {
        /// That of the leader.
        vote: Vote,
        /// The image.
        image: ImageManifest,
    },
    /// One of the others, with the stamp of who asks. Older programs send none.
    Stamped(Stamp, Box<Request>),
}

/// Entries for a follower.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Append {
    /// That of the leader.
    pub vote: Vote,
    /// The entry before the first of them; zeros for none.
    pub previous: LogPosition,
    /// The entries, dense.
    pub entries: Vec<LogEntry>,
    /// Up to where the log is committed; zeros for not at all.
    pub committed: LogPosition,
}

/// A member that wants to lead.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Candidacy {
    /// The vote it has given itself, or would.
    pub vote: Vote,
    /// The last entry of its log; zeros for none.
    pub last: LogPosition,
    /// Whether the leader asked it to take over: others then need not wait until that is silent.
    pub is_transfer: bool,
}

/// The leader gives its leadership to another member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Transfer {
    /// That of the leader.
    pub vote: Vote,
    /// Who is to lead.
    pub to: MemberId,
    /// The entry that it has to have for that.
    pub last: LogPosition,
}

/// What an image of a group holds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImageManifest {
    /// The last entry in it.
    pub position: LogPosition,
    /// The last entry that its state names; those between changed nothing.
    pub state: LogIndex,
    /// Who belongs to the group.
    pub members: Members,
    /// Since which entry.
    pub members_since: LogPosition,
    /// Its files.
    pub files: Vec<ImageFile>,
}

/// A file of an image. Files with the same name, size and checksum are the same: what one image brought is not
/// sent again with the next.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ImageFile {
    /// Its name, without a path.
    pub name: String,
    /// Its size.
    pub bytes: u64,
    /// The CRC-32 (IEEE) of all of it.
    pub checksum: u32,
}

/// A piece of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImageChunk {
    /// The file.
    pub file: ImageFile,
    /// Where the piece begins.
    pub offset: u64,
    /// The piece.
    pub data: Bytes,
    /// The CRC-32 (IEEE) of the piece.
    pub checksum: u32,
}

/// The answer to a request.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Response {
    /// To [`Request::Append`].
    Appended(Appended),
    /// To [`Request::Vote`] and [`Request::PreVote`].
    Voted {
        /// The vote that the member has given.
        vote: Vote,
        /// Whether it is, or would be, for the one who asks.
        is_granted: bool,
        /// The last entry of its log; zeros for none.
        last: LogPosition,
    },
    /// To [`Request::Transfer`].
    Transferred(Transferred),
    /// To [`Request::ReadIndex`]: the last entry that may have been acknowledged.
    ReadIndex(LogPosition),
    /// To [`Request::Sleep`]: the member sleeps.
    Asleep,
    /// To [`Request::Offer`]: how many bytes of each file are there already. To [`Request::Chunk`]: how many of
    /// the one file, which is where the next piece has to begin.
    Held(Vec<u64>),
    /// To [`Request::Install`]: the vote that the member has given; the image is its state if that is the
    /// leader's.
    Installed {
        /// The vote.
        vote: Vote,
    },
    /// The member cannot do what it was asked.
    Refused {
        /// Why.
        reason: String,
    },
    /// To [`Request::Stamped`]: one of the others, with the stamp of who answers.
    Stamped(Stamp, Box<Response>),
}

/// What a follower did with entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Appended {
    /// All are in its log, durable.
    All,
    /// Those up to this one are.
    UpTo(LogPosition),
    /// It does not have the entry before them.
    Conflict,
    /// It has given a higher vote.
    HigherVote(Vote),
}

/// What a member did when it was asked to lead.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Transferred {
    /// It has begun to.
    Taken,
    /// It has given this other vote meanwhile.
    VoteChanged(Vote),
    /// Its log ends here.
    Behind(LogPosition),
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "member {} at {}", self.member, self.address)
    }
}
