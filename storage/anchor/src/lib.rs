//! One hash over the files of a folder, such as a backup, with a proof for each that a contract on a chain can check.
//!
//! The tree is OpenZeppelin's standard one over pairs of `string`: the path of a file below the folder, with `/`, and its
//! SHA-256 in hexadecimal digits. It commits to a set and cannot grow, so it is no ledger.

use std::fs::{self, File};
use std::io::{self, Read};
use std::panic::catch_unwind;
use std::path::{Path, PathBuf};

use merkle_tree_rs::standard::{LeafType, StandardMerkleTree};
use sha2::{Digest, Sha256};

/// The root over some leaves, and for each what `MerkleProof.verify` is given.
#[derive(Debug, PartialEq, Eq)]
pub struct Anchor {
    /// The root: `0x` and hexadecimal digits, as are the hashes of proofs.
    pub root: String,
    /// The values of each leaf, and its proof.
    pub leaves: Vec<(Vec<String>, Vec<String>)>,
}

/// There is no anchor.
#[derive(Debug, thiserror::Error)]
pub enum AnchorError {
    /// A file or a folder cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Read {
        /// Which.
        path: PathBuf,
        /// Why not.
        source: io::Error,
    },
    /// A path cannot be a leaf.
    #[error("{} is neither a file nor a folder, or its name is no UTF-8", .0.display())]
    Path(PathBuf),
    /// A tree has at least one leaf.
    #[error("there is nothing to anchor")]
    Empty,
    /// The library has panicked, which is how it refuses.
    #[error("the values do not fit the types {0}")]
    Values(String),
}

impl Anchor {
    /// That of the files in a folder and below it, in the order of their paths.
    pub fn of_folder(folder: &Path) -> Result<Self, AnchorError> {
        let mut files = Vec::new();
        collect(folder, "", &mut files)?;
        files.sort();
        Self::of(files, &["string", "string"])
    }

    /// That of leaves whose values have these types of Solidity: `string`, `address` or `uint256`.
    pub fn of(values: Vec<Vec<String>>, types: &[&str]) -> Result<Self, AnchorError> {
        if values.is_empty() {
            return Err(AnchorError::Empty);
        }
        let names: Vec<String> = types.iter().map(ToString::to_string).collect();
        let made = catch_unwind(|| {
            let tree = StandardMerkleTree::of(values.clone(), &names);
            let proofs = (0..values.len()).map(|at| tree.get_proof(LeafType::Number(at)));
            (tree.root(), proofs.collect::<Vec<_>>())
        });
        let (root, proofs) = made.map_err(|_| AnchorError::Values(names.join(", ")))?;
        let leaves = values.into_iter().zip(proofs).collect();
        Ok(Self { root, leaves })
    }
}

/// Adds the path and the hash of each file in a folder and below it.
fn collect(folder: &Path, prefix: &str, files: &mut Vec<Vec<String>>) -> Result<(), AnchorError> {
    let unreadable = |path: &Path| {
        let path = path.to_owned();
        move |source| AnchorError::Read { path, source }
    };
    for entry in fs::read_dir(folder).map_err(unreadable(folder))? {
        let entry = entry.map_err(unreadable(folder))?;
        let path = entry.path();
        let kind = entry.file_type().map_err(unreadable(&path))?;
        match entry.file_name().to_str() {
            Some(name) if kind.is_dir() => collect(&path, &format!("{prefix}{name}/"), files)?,
            Some(name) if kind.is_file() => {
                let hash = sha256(&path).map_err(unreadable(&path))?;
                files.push(vec![format!("{prefix}{name}"), hash]);
            }
            _ => return Err(AnchorError::Path(path)),
        }
    }
    Ok(())
}

fn sha256(path: &Path) -> io::Result<String> {
    let (mut file, mut hash, mut buffer) = (File::open(path)?, Sha256::new(), vec![0; 1 << 16]);
    while let count @ 1.. = file.read(&mut buffer)? {
        hash.update(&buffer[..count]);
    }
    Ok(hash
        .finalize()
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect())
}
