//! Lookups: the VOPRF of RFC 9497 with the suite `ristretto255-SHA512`.

use rand_chacha_03::rand_core::{CryptoRng, RngCore};
use voprf::{
    BlindedElement, EvaluationElement, Group as _, Proof, Ristretto255, VoprfClient, VoprfServer,
};

use crate::{POINT_BYTES, PsiError, Selector, random, split};

/// The size of a proof.
const PROOF_BYTES: usize = 64;

/// The value of the OPRF for one selector. Whoever has it can find that selector in the evaluated set.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Output(pub(crate) [u8; 64]);

impl Output {
    fn of(bytes: voprf::Result<impl Into<[u8; 64]>>) -> Result<Self, PsiError> {
        bytes
            .map(|bytes| Self(bytes.into()))
            .map_err(|_| PsiError::BadPoint)
    }
}

/// The responder's key.
pub struct Key(VoprfServer<Ristretto255>);

/// Evaluated points, with one proof for all of them.
#[derive(Debug, Default)]
pub struct Evaluation {
    /// The points, in the order of the request.
    pub points: Vec<u8>,
    /// The proof that they were made with the committed key.
    pub proof: Vec<u8>,
}

impl Key {
    /// `DeriveKeyPair` of the RFC. All members of a cluster get the same key from the same arguments.
    ///
    /// # Errors
    /// `info` is longer than 65,535 bytes.
    pub fn derive(seed: &[u8; 32], info: &[u8]) -> Result<Self, PsiError> {
        VoprfServer::new_from_seed(seed, info)
            .map(Self)
            .map_err(|_| PsiError::BadPoint)
    }

    /// The public key.
    #[must_use]
    pub fn public(&self) -> [u8; POINT_BYTES] {
        Ristretto255::serialize_elem(self.0.get_public_key()).into()
    }

    /// The output for one of the responder's own selectors.
    ///
    /// # Errors
    /// The selector hashes to the identity, which does not happen in practice.
    pub fn output(&self, selector: &Selector) -> Result<Output, PsiError> {
        Output::of(self.0.evaluate(selector.bytes()))
    }

    /// Evaluates the asker's points.
    ///
    /// # Errors
    /// One of the points is invalid. Then none is evaluated.
    pub fn evaluate(&self, points: &[u8]) -> Result<Evaluation, PsiError> {
        self.evaluate_with(points, &mut random())
    }

    pub(crate) fn evaluate_with(
        &self,
        points: &[u8],
        rng: &mut (impl RngCore + CryptoRng),
    ) -> Result<Evaluation, PsiError> {
        let blinded = split(points)?
            .iter()
            .map(|point| BlindedElement::deserialize(point));
        let evaluated = blinded
            .collect::<Result<Vec<_>, _>>()
            .and_then(|blinded| self.0.batch_blind_evaluate(rng, &blinded))
            .map_err(|_| PsiError::BadPoint)?;
        Ok(Evaluation {
            points: evaluated
                .messages
                .iter()
                .flat_map(EvaluationElement::serialize)
                .collect(),
            proof: evaluated.proof.serialize().to_vec(),
        })
    }
}

/// Selectors that the asker has blinded, with the secrets that remove the blinding.
#[derive(Clone, Default)]
pub struct Blinded {
    selectors: Vec<Selector>,
    states: Vec<VoprfClient<Ristretto255>>,
    points: Vec<u8>,
}

impl Blinded {
    /// Blinds each selector with a new random factor.
    ///
    /// # Errors
    /// A selector hashes to the identity, which does not happen in practice.
    pub fn new(selectors: &[Selector]) -> Result<Self, PsiError> {
        Self::with(selectors, &mut random())
    }

    pub(crate) fn with(
        selectors: &[Selector],
        rng: &mut (impl RngCore + CryptoRng),
    ) -> Result<Self, PsiError> {
        let mut blinded = Self {
            selectors: selectors.to_vec(),
            ..Self::default()
        };
        for selector in selectors {
            let one = VoprfClient::<Ristretto255>::blind(selector.bytes(), rng)
                .map_err(|_| PsiError::BadPoint)?;
            blinded.states.push(one.state);
            blinded.points.extend(one.message.serialize());
        }
        Ok(blinded)
    }

    /// Appends another request, for an answer that covers both with one proof.
    pub fn extend(&mut self, other: &Self) {
        self.selectors.extend_from_slice(&other.selectors);
        self.states.extend_from_slice(&other.states);
        self.points.extend_from_slice(&other.points);
    }

    /// What is sent to the responder.
    #[must_use]
    pub fn points(&self) -> &[u8] {
        &self.points
    }

    /// Verifies the answer under the responder's public key, and returns the output for each selector.
    ///
    /// # Errors
    /// The answer is malformed, or was not made with that key.
    pub fn finalize(&self, answer: &Evaluation, key: &[u8]) -> Result<Vec<Output>, PsiError> {
        if answer.points.len() != self.points.len() || answer.proof.len() != PROOF_BYTES {
            return Err(PsiError::BadAnswer);
        }
        let evaluated = split(&answer.points)?
            .iter()
            .map(|point| EvaluationElement::deserialize(point));
        let evaluated: Vec<_> = evaluated
            .collect::<Result<_, _>>()
            .map_err(|_| PsiError::BadPoint)?;
        let key = Ristretto255::deserialize_elem(key).map_err(|_| PsiError::BadPoint)?;
        let proof = Proof::deserialize(&answer.proof).map_err(|_| PsiError::BadProof)?;
        let inputs = Vec::from_iter(self.selectors.iter().map(Selector::bytes));
        let outputs = VoprfClient::batch_finalize(&inputs, &self.states, &evaluated, &proof, key);
        outputs
            .map_err(|_| PsiError::BadProof)?
            .map(Output::of)
            .collect()
    }
}
