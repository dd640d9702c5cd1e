//! The key with which an asker without a server signs its commitments.

use std::path::Path;

use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_keys::{FileKeys, KeyName, KeyStore as _, Seal, VerifierKey};
use retrograph_psi::{Question, Statement as _};

use crate::failure::{Failure, chain};

const NAME: &str = "retrograph-psi";

/// A key in the folder of runs.
pub struct OwnKey {
    keys: FileKeys,
    public: VerifierKey,
}

impl OwnKey {
    /// Opens the key, or makes it.
    pub fn open(folder: &Path) -> Result<Self, Failure> {
        let open = || -> Result<Self, Box<dyn std::error::Error>> {
            std::fs::create_dir_all(folder)?;
            let keys = FileKeys::open(
                &folder.join("signing.keys"),
                Seal::MachineKey(folder.join("machine.key")),
            )?;
            let (name, now): (KeyName, _) = (
                NAME.parse()?,
                u64::try_from(MachineClock.now().0 / 1_000_000)?,
            );
            let key = keys
                .find(&name)?
                .map_or_else(|| keys.create(&name, now), Ok)?;
            Ok(Self {
                keys,
                public: key.key,
            })
        };
        open().map_err(|error| {
            Failure::new(format!(
                "cannot use the signing key in {}: {}",
                folder.display(),
                chain(&*error)
            ))
        })
    }

    /// The key as an offer's `partnerKeys` lists it.
    pub const fn public(&self) -> &VerifierKey {
        &self.public
    }

    /// The signed commitment.
    pub fn sign(&self, question: &Question) -> Result<String, Failure> {
        let mut note = question.note(&self.public)?;
        note.sign(&self.keys, &self.public)
            .map_err(|error| Failure::new(chain(&error)))?;
        Ok(note.to_string())
    }
}
