//! Compares a file with the hashes that the steps of its job have recorded.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use retrograph_server::job_kinds;
use sha2::{Digest, Sha256};

use super::step::Did;
use super::{Manifest, hash_of, hex};
use crate::failure::Failure;

impl Manifest {
    /// Checks that a file is what the job wrote or, if the job is not complete, that the file begins with what the job wrote.
    pub fn check_file(&self, path: &Path) -> Result<(), Failure> {
        let (job, shown) = (&self.job, path.display());
        let is_written = [job_kinds::EXPORT, job_kinds::QUERY].contains(&self.kind());
        let stated = self.last().and_then(|last| last.sha256.as_ref());
        let stated = stated.filter(|_| is_written);
        let stated = stated.ok_or_else(|| Failure::new(format!("`{job}` writes no file")))?;
        let unreadable = |error| Failure::new(format!("cannot read {shown}: {error}"));
        let is_complete = self.is_complete();
        if is_complete && File::open(path).and_then(hash_of).map_err(unreadable)? == *stated {
            return Ok(());
        }
        let difference = File::open(path).and_then(|file| self.first_difference(file));
        let reason = match difference.map_err(unreadable)? {
            Some(reason) => reason,
            None if is_complete => "it has more bytes than the job wrote".to_owned(),
            None => return Ok(()),
        };
        Err(Failure::new(format!(
            "{shown} is not what `{job}` wrote: {reason}"
        )))
    }

    /// Describes the first chunk that the file does not have. A step has the hash of all bytes up to its end.
    fn first_difference(&self, mut file: File) -> io::Result<Option<String>> {
        let (mut hash, mut buffer, mut read) = (Sha256::new(), vec![0; 1 << 16], 0);
        for step in &self.steps {
            let (Did::Other(step), first) = (&step.did, read + 1) else {
                continue;
            };
            let (number, last) = (step.step, step.done);
            while read < last {
                let count = (&mut file).take(last - read).read(&mut buffer)?;
                if count == 0 {
                    return Ok(Some(format!(
                        "it ends after {read} bytes, and step {number} wrote up to byte {last}"
                    )));
                }
                hash.update(&buffer[..count]);
                read += count as u64;
            }
            if first <= last && step.sha256 != Some(hex(&hash.clone().finalize())) {
                return Ok(Some(format!(
                    "the first difference is in bytes {first} to {last}, which end with step {number}"
                )));
            }
        }
        Ok(None)
    }
}
