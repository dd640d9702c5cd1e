//! A ledger that a server publishes, read over HTTP.

use std::path::Path;
use std::rc::Rc;
use std::time::UNIX_EPOCH;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use retrograph_heads::{Resource, SignedHead};
use retrograph_identity::web_agent;
use retrograph_keys::{KeyStatement, SignedNote, TrustedKeys, VerifierKey};
use retrograph_ledger::{
    Hash, TILE_WIDTH, TileId, TileStore, TreeReader, leaf_hash, verify_inclusion,
};
use retrograph_verify::TreeHead;

use crate::failure::Failure;

/// The longest answer that is read: a tile has 8 KiB, a note about a key less than one.
const ANSWER_BYTES_MAX: u64 = 16 << 20;

/// Gives what is at an address.
type Fetch = dyn Fn(&str) -> Result<Vec<u8>, Unreachable>;

/// See the module.
pub struct PublishedLedger {
    fetch: Rc<Fetch>,
    base: String,
}

/// A leaf of the ledger of the graph `system`, as its server says.
pub struct Record {
    /// Which one.
    pub leaf: u64,
    /// What it is the hash of.
    pub data: Vec<u8>,
}

/// The ledger cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("cannot read {url}: {reason}")]
pub struct Unreachable {
    url: String,
    reason: String,
}

impl From<Unreachable> for Failure {
    fn from(error: Unreachable) -> Self {
        Self::new(error.to_string())
    }
}

impl PublishedLedger {
    /// The ledger at an address such as `http://db1:7689/ledger/<id>`.
    pub fn new(url: &str, authorities: Option<&Path>) -> Result<Self, Failure> {
        let is_encrypted = url.starts_with("https://");
        if !is_encrypted && !url.starts_with("http://") {
            let message =
                format!("{url:?} is no address; write one like http://db1:7689/ledger/ID");
            return Err(Failure::new(message));
        }
        let agent = web_agent(authorities, is_encrypted);
        let agent = agent.map_err(|reason| Failure::new(format!("certificates: {reason}")))?;
        let fetch = move |url: &str| {
            let failed = |reason: String| Unreachable {
                url: url.to_owned(),
                reason,
            };
            let answer = agent.get(url).call();
            let mut answer = answer.map_err(|error| failed(error.to_string()))?;
            let body = answer.body_mut().with_config().limit(ANSWER_BYTES_MAX);
            body.read_to_vec()
                .map_err(|error| failed(error.to_string()))
        };
        Ok(Self {
            fetch: Rc::new(fetch),
            base: url.trim_end_matches('/').to_owned(),
        })
    }

    fn file(&self, resource: Resource) -> Result<Vec<u8>, Unreachable> {
        (self.fetch)(&format!("{}/{resource}", self.base))
    }

    /// The newest tree head.
    pub fn head(&self) -> Result<SignedHead, Failure> {
        let head = self.file(Resource::Checkpoint)?;
        SignedHead::parse(&head)
            .map_err(|error| Failure::new(format!("{} gives no tree head: {error}", self.base)))
    }

    /// The ledger of the graph `system` of the same server.
    pub fn system(&self) -> Self {
        let (ledgers, _) = self.base.rsplit_once('/').unwrap_or_default();
        Self {
            fetch: Rc::clone(&self.fetch),
            base: format!("{ledgers}/system"),
        }
    }

    /// The records at a path.
    pub fn records(&self, path: &str) -> Result<Vec<Record>, Failure> {
        let url = format!("{}/{path}", self.base);
        let record = |line: &str| {
            let (leaf, data) = line.split_once(' ')?;
            let (leaf, data) = (leaf.parse().ok()?, STANDARD.decode(data).ok()?);
            Some(Record { leaf, data })
        };
        let lines = String::from_utf8_lossy(&(self.fetch)(&url)?).into_owned();
        let records: Option<_> = lines.lines().map(record).collect();
        records.ok_or_else(|| Failure::new(format!("{url} gives no records")))
    }

    /// The first tree head of this ledger with so many leaves or more that is recorded.
    pub fn recorded_head(&self, size: u64) -> Result<Record, Failure> {
        let not_yet = |reason: &dyn std::fmt::Display| {
            Failure::new(format!(
                "tree heads are recorded within seconds, and none holds the receipt yet: {reason}"
            ))
        };
        let found = self.records(&format!("record/{size}"));
        let first = found
            .map_err(|failure| not_yet(&failure.reason()))?
            .into_iter()
            .next();
        first.ok_or_else(|| not_yet(&"the answer is empty"))
    }

    /// Checks that the ledger with a head holds a record.
    pub fn check_record(&self, record: &Record, head: &TreeHead) -> Result<(), Failure> {
        let (leaf, size) = (record.leaf, head.size);
        if leaf >= size {
            return Err(Failure::new(format!(
                "the tree head given has {size} leaves, and the record is leaf {leaf}: get a newer one"
            )));
        }
        let proof = TreeReader::new(Tiles { ledger: self, size }).inclusion_proof(leaf, size);
        let proof = proof.map_err(|error| Failure::new(retrograph_errors::chain(&error)))?;
        verify_inclusion(&leaf_hash(&record.data), leaf, size, &head.root, &proof).map_err(
            |error| {
                Failure::new(format!(
                    "the tree head given does not hold the record: {error}"
                ))
            },
        )
    }

    /// The proof that the ledger with `size` leaves goes on from the one with `old`.
    pub fn consistency(&self, old: u64, size: u64) -> Result<Vec<Hash>, Failure> {
        let tiles = Tiles { ledger: self, size };
        let proof = TreeReader::new(tiles).consistency_proof(old, size);
        proof.map_err(|error| Failure::new(retrograph_errors::chain(&error)))
    }
}

/// The tiles of a ledger of a size.
struct Tiles<'l> {
    ledger: &'l PublishedLedger,
    size: u64,
}

impl TileStore for Tiles<'_> {
    type Error = Unreachable;

    fn get(&self, id: TileId) -> Result<Option<Vec<u8>>, Self::Error> {
        let width = TILE_WIDTH as u64;
        let hashes = self.size.checked_shr(8 * u32::from(id.level)).unwrap_or(0);
        let there = hashes.saturating_sub(id.index * width).min(width);
        match u16::try_from(there) {
            Ok(width @ 1..) => self.ledger.file(Resource::Tile { id, width }).map(Some),
            _ => Ok(None),
        }
    }
}

/// A record that introduces a key.
pub type KeyNote<'r> = (&'r Record, KeyStatement, SignedNote);

pub fn notes_of(records: &[Record]) -> Vec<KeyNote<'_>> {
    let notes = records.iter().filter_map(|record| {
        let note = SignedNote::parse(&record.data).ok()?;
        Some((record, KeyStatement::read(&note).ok()?, note))
    });
    notes.collect()
}

/// The `pinned` keys, and those for which they or the roots vouch, the newest first.
pub fn vouched(
    notes: &[KeyNote<'_>],
    roots: &[VerifierKey],
    pinned: &[VerifierKey],
) -> Vec<VerifierKey> {
    let mut trusted = TrustedKeys::new(roots.to_vec());
    for key in pinned {
        trusted.pin(key.clone(), 0);
    }
    let is_new = |(_, of, _): &&KeyNote<'_>| !roots.contains(&of.key) && !pinned.contains(&of.key);
    let mut waiting: Vec<_> = notes.iter().filter(is_new).collect();
    // A key may be certified after it has handed over to the next.
    loop {
        let before = waiting.len();
        waiting.retain(|(_, _, note)| trusted.learn(note).is_err());
        if waiting.len() == before {
            return trusted
                .keys()
                .iter()
                .rev()
                .map(|known| known.key.clone())
                .collect();
        }
    }
}

/// Seconds since 1970.
pub fn now() -> u64 {
    let since = std::time::SystemTime::now().duration_since(UNIX_EPOCH);
    since.map_or(0, |since| since.as_secs())
}
