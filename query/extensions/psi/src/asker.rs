//! The asker's side of a run with a committed set.

use rand_chacha_03::ChaCha20Rng;
use rand_chacha_03::rand_core::SeedableRng as _;
use retrograph_ledger::{Ledger, MemoryTiles, TreeReader, leaf_hash};

use crate::lookup::{Blinded, Evaluation};
use crate::{CHUNK_POINTS, EvaluatedSet, PsiError, Reply, SET_ELEMENTS_MAX, Selector, count};

/// The blinded set of one run.
///
/// All blinding factors follow from a secret seed. The same seed and selectors give the same commitment, so a run can be
/// resumed without storing a selector. A seed must not serve a second run, which the responder could link to the first.
pub struct Asker {
    secrets: Secrets,
    tree: Ledger,
    tiles: MemoryTiles,
    elements: usize,
}

enum Secrets {
    Lookup(Box<ChaCha20Rng>, Vec<Blinded>),
    Count(count::Key, Vec<Vec<u8>>),
}

/// Points to be sent, with the proof that they are committed.
#[derive(Clone, Debug)]
pub struct Chunk {
    /// The points.
    pub points: Vec<u8>,
    /// The hashes that lead from them to the root.
    pub path: Vec<Vec<u8>>,
}

/// An element that the responder has too.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Match {
    /// Its position among the asker's selectors.
    pub index: usize,
    /// Its rows of metadata; none if the offer has no metadata.
    pub rows: Vec<Vec<serde_json::Value>>,
}

impl Asker {
    fn new(secrets: Secrets) -> Self {
        Self {
            secrets,
            tree: Ledger::new(),
            tiles: MemoryTiles::new(),
            elements: 0,
        }
    }

    /// An empty set for a lookup.
    #[must_use]
    pub fn for_lookup(seed: [u8; 32]) -> Self {
        Self::new(Secrets::Lookup(
            Box::new(ChaCha20Rng::from_seed(seed)),
            Vec::new(),
        ))
    }

    /// An empty set for a count.
    ///
    /// # Errors
    /// No key follows from the seed, which does not happen in practice.
    pub fn for_count(seed: [u8; 32]) -> Result<Self, PsiError> {
        Ok(Self::new(Secrets::Count(
            count::Key::derive(&seed, b"asker")?,
            Vec::new(),
        )))
    }

    /// Blinds the next chunk of distinct selectors. Only the last may have fewer than [`CHUNK_POINTS`].
    ///
    /// # Errors
    /// The chunk has a wrong size, or the set becomes too large.
    pub fn push(&mut self, selectors: &[Selector]) -> Result<(), PsiError> {
        if !(1..=CHUNK_POINTS).contains(&selectors.len())
            || !self.elements.is_multiple_of(CHUNK_POINTS)
        {
            return Err(PsiError::BadSize);
        }
        if self.elements + selectors.len() > SET_ELEMENTS_MAX {
            return Err(PsiError::ManyElements);
        }
        match &mut self.secrets {
            Secrets::Lookup(rng, chunks) => chunks.push(Blinded::with(selectors, &mut **rng)?),
            Secrets::Count(key, chunks) => chunks.push(key.blind(selectors)?),
        }
        let leaf = leaf_hash(self.points(self.tree.size()).unwrap_or_default());
        self.tiles.put(&self.tree.append(leaf));
        self.elements += selectors.len();
        Ok(())
    }

    /// The root for the [question](crate::Question).
    #[must_use]
    pub fn root(&self) -> String {
        self.tree.root().to_string()
    }

    fn points(&self, index: u64) -> Option<&[u8]> {
        let index = usize::try_from(index).ok()?;
        match &self.secrets {
            Secrets::Lookup(_, chunks) => chunks.get(index).map(Blinded::points),
            Secrets::Count(_, chunks) => chunks.get(index).map(Vec::as_slice),
        }
    }

    /// A chunk, or `None` after the last.
    #[must_use]
    pub fn chunk(&self, index: u64) -> Option<Chunk> {
        let points = self.points(index)?.to_vec();
        let path = TreeReader::new(&self.tiles)
            .inclusion_proof(index, self.tree.size())
            .ok()?;
        Some(Chunk {
            points,
            path: path.iter().map(|hash| hash.0.to_vec()).collect(),
        })
    }

    /// The matches in one chunk of a lookup.
    ///
    /// # Errors
    /// The answer does not follow from the responder's commitment.
    pub fn matches(
        &self,
        index: u64,
        answer: &Evaluation,
        reply: &Reply,
        set: &EvaluatedSet,
    ) -> Result<Vec<Match>, PsiError> {
        let (Secrets::Lookup(_, chunks), Ok(index)) = (&self.secrets, usize::try_from(index))
        else {
            return Err(PsiError::BadAnswer);
        };
        let outputs = chunks
            .get(index)
            .ok_or(PsiError::BadAnswer)?
            .finalize(answer, &reply.key()?)?;
        let mut matches = Vec::new();
        for (index, output) in (index * CHUNK_POINTS..).zip(&outputs) {
            matches.extend(set.find(output)?.map(|rows| Match { index, rows }));
        }
        match matches
            .iter()
            .flat_map(|found| &found.rows)
            .all(|row| row.len() == reply.metadata.len())
        {
            true => Ok(matches),
            false => Err(PsiError::BadAnswer),
        }
    }

    /// The number of matches in a part of the answer of a count.
    ///
    /// # Errors
    /// The points are invalid.
    pub fn count(&self, points: &[u8], set: &EvaluatedSet) -> Result<u64, PsiError> {
        match &self.secrets {
            Secrets::Count(key, _) => key.matches(points, set),
            Secrets::Lookup(..) => Err(PsiError::BadAnswer),
        }
    }
}
