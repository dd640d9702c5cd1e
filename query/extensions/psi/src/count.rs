//! Counts: the Diffie-Hellman protocol for the size of an intersection (De Cristofaro, Gasti and Tsudik 2012).
//!
//! The asker sends `r·H(x)` for each element, with one `r` for all. The responder returns `k·r·H(x)` in sorted order, and
//! the tags of `k·H(y)` for its own elements. The asker removes `r` and counts the equal tags. It cannot tell which of its
//! elements they belong to, provided that it did use one `r`; the responder cannot check that.

use retrograph_ledger::sha256;
use voprf::{CipherSuite, Group, Ristretto255};

use crate::set::{TAG_BYTES, Tag};
use crate::{EvaluatedSet, PsiError, Selector, split};

type Hash = <Ristretto255 as CipherSuite>::Hash;
type Point = <Ristretto255 as Group>::Elem;

/// Domain separation tags, as RFC 9380 asks for.
const POINT_DOMAIN: &[u8] = b"retrograph-psi-v1-count-ristretto255_XMD:SHA-512_R255MAP_RO_";
const KEY_DOMAIN: &[u8] = b"retrograph-psi-v1-count-key";

/// The secret factor of either side. It serves one run.
pub struct Key(<Ristretto255 as Group>::Scalar);

impl Key {
    /// Derives a key, so that a resumed run has the same one.
    ///
    /// # Errors
    /// The hash cannot be computed, which does not happen with these sizes.
    pub fn derive(seed: &[u8; 32], info: &[u8]) -> Result<Self, PsiError> {
        let scalar = Ristretto255::hash_to_scalar::<Hash>(&[seed, info], &[KEY_DOMAIN]);
        scalar.map(Self).map_err(|_| PsiError::BadPoint)
    }

    fn apply(&self, selector: &Selector) -> Result<Point, PsiError> {
        let point = Ristretto255::hash_to_curve::<Hash>(&[selector.bytes()], &[POINT_DOMAIN]);
        point
            .map(|point| point * self.0)
            .map_err(|_| PsiError::BadPoint)
    }

    /// The asker's points.
    pub(crate) fn blind(&self, selectors: &[Selector]) -> Result<Vec<u8>, PsiError> {
        let mut points = Vec::new();
        for selector in selectors {
            points.extend(Ristretto255::serialize_elem(self.apply(selector)?));
        }
        Ok(points)
    }

    /// The entry of one of the responder's own selectors.
    ///
    /// # Errors
    /// The hash cannot be computed, which does not happen with these sizes.
    pub fn tag(&self, selector: &Selector) -> Result<Tag, PsiError> {
        self.apply(selector).map(tag)
    }

    /// Evaluates the asker's points. They must be [shuffled](shuffle) before they are sent.
    ///
    /// # Errors
    /// One of the points is invalid.
    pub fn evaluate(&self, points: &[u8]) -> Result<Vec<u8>, PsiError> {
        let mut evaluated = Vec::with_capacity(points.len());
        for point in split(points)? {
            evaluated.extend(Ristretto255::serialize_elem(read(point)? * self.0));
        }
        Ok(evaluated)
    }

    /// How many of the evaluated points are in the responder's set.
    pub(crate) fn matches(&self, points: &[u8], set: &EvaluatedSet) -> Result<u64, PsiError> {
        let (inverse, mut matches) = (Ristretto255::invert_scalar(self.0), 0);
        for point in split(points)? {
            matches += u64::from(set.entry(&tag(read(point)? * inverse)).is_some());
        }
        Ok(matches)
    }
}

/// Sorts all evaluated points of a run. Their bytes look random to the asker, so the order tells it nothing.
///
/// # Errors
/// A point occurs twice.
pub fn shuffle(points: &mut [u8]) -> Result<(), PsiError> {
    let (points, _) = points.as_chunks_mut::<{ crate::POINT_BYTES }>();
    points.sort_unstable();
    match points.is_sorted_by(|one, next| one < next) {
        true => Ok(()),
        false => Err(PsiError::RepeatedPoint),
    }
}

fn read(point: &[u8]) -> Result<Point, PsiError> {
    Ristretto255::deserialize_elem(point).map_err(|_| PsiError::BadPoint)
}

fn tag(point: Point) -> Tag {
    let hash = sha256(&Ristretto255::serialize_elem(point));
    std::array::from_fn::<_, TAG_BYTES, _>(|at| hash.0[at])
}
