//! Showing that a commit gave one property a value, and nothing else that it wrote.
//!
//! The header of a commit has the root over its [effects](crate::log::effect), and the leaf of an effect has a salted hash for
//! each property. Properties are numbers there; which name a number has, the commit said that used it first.

use retrograph_ledger::{Builder, Hash, Ledger, MemoryTiles, TreeReader};

use super::verify::RUN_EFFECTS;
use crate::error::GraphError;
use crate::ids::{ElementId, KeyId, Version};
use crate::log::effect::Effect;
use crate::log::replica::Replica;
use crate::redaction::marker::is_marker;
use crate::store::encoding::canonical::canonical;
use crate::store::rows::meta::TokenKind;

/// An effect, and the proof that its commit had it.
#[derive(Clone, Debug)]
pub struct ProvenEffect {
    /// Which leaf of the ledger the commit is.
    pub leaf: u64,
    /// The header of the commit, which that leaf is the hash of.
    pub header: Vec<u8>,
    /// Which of its effects it is, from 0 on.
    pub index: u64,
    /// The data of the leaf of the effect.
    pub effect: Vec<u8>,
    /// The hashes beside the way from there to the root over the effects.
    pub path: Vec<Hash>,
}

/// A property as a commit left it.
#[derive(Clone, Debug)]
pub struct ProvenProperty {
    /// The effect on its element.
    pub write: ProvenEffect,
    /// The effect that says what the property is called; `None` if that lies behind the horizon.
    pub name: Option<ProvenEffect>,
    /// The number of the property.
    pub key: KeyId,
    /// The salt of its hash.
    pub salt: [u8; 32],
    /// Its value, in [canonical] bytes.
    pub value: Vec<u8>,
}

impl crate::graph::Graph {
    /// The proof that a commit left an element with a property; `None` if it did not.
    ///
    /// # Errors
    /// There is no such commit, what it changed is not kept any more, or the store cannot be read.
    pub fn prove_property(
        &self,
        version: Version,
        element: ElementId,
        key: KeyId,
    ) -> Result<Option<ProvenProperty>, GraphError> {
        let replica = self.replica();
        let mut value = Vec::new();
        let written = replica.prove_effect(version, |effect| match effect {
            Effect::Element {
                element: of,
                state: Some(state),
                ..
            } if *of == element => {
                let found = state.property(key).filter(|found| !is_marker(found));
                found
                    .inspect(|found| canonical(found, &mut value))
                    .is_some()
            }
            _ => false,
        })?;
        let Some(write) = written else {
            return Ok(None);
        };
        let catalog = replica.catalog.load_full();
        let named = catalog.token_name(TokenKind::Key, key.0);
        let name = match named.filter(|(_, first)| *first > replica.horizon()) {
            None => None,
            Some((_, first)) => replica.prove_effect(first, |effect| {
                matches!(effect, Effect::Token { kind: TokenKind::Key, id, .. } if *id == key.0)
            })?,
        };
        Ok(Some(ProvenProperty {
            write,
            name,
            key,
            salt: replica.salts(version)?.of(element, key)?,
            value,
        }))
    }
}

impl Replica {
    /// The effect of a commit that is wanted.
    fn prove_effect(
        &self,
        version: Version,
        mut is_wanted: impl FnMut(&Effect) -> bool,
    ) -> Result<Option<ProvenEffect>, GraphError> {
        let Some((leaf, header)) = self.commit_leaf(version)? else {
            return Ok(None);
        };
        let salts = self.salts(version)?;
        // Each run is a subtree, so the path goes through the tree of its run and then through the tree of all runs.
        let (mut roots, mut wanted) = (Vec::new(), None);
        self.each_effect_run(version, |run| {
            let hashes = salts.leaf_hashes(run)?;
            if let Some(at) = run.iter().position(&mut is_wanted) {
                let effect = salts.leaves(&run[at..=at])?.0.data(0).to_vec();
                wanted = Some((roots.len(), at, effect, path_in(&hashes, at)?));
            }
            let mut tree = Builder::new();
            tree.push_hashes(hashes);
            roots.push(tree.root().0);
            Ok(())
        })?;
        let Some((run, at, effect, mut path)) = wanted else {
            return Ok(None);
        };
        path.extend(path_in(&roots, run)?);
        Ok(Some(ProvenEffect {
            leaf,
            header,
            index: (run * RUN_EFFECTS + at) as u64,
            effect,
            path,
        }))
    }
}

/// The hashes beside the way from one of some hashes to the root over them.
fn path_in(hashes: &[[u8; 32]], at: usize) -> Result<Vec<Hash>, GraphError> {
    let (mut tree, mut tiles) = (Ledger::new(), MemoryTiles::new());
    for hash in hashes {
        tiles.put(&tree.append(Hash(*hash)));
    }
    let path = TreeReader::new(&tiles).inclusion_proof(at as u64, tree.size());
    path.map_err(|error| GraphError::corrupt("tree of effects", error))
}
