//! An export as a job: a file whose growth is stated in the ledger, and that is gone on with after an interruption.
//!
//! A step is stated once the file is on disk up to it. To go on, the export is made again from its beginning: what the file
//! has by the last step is compared by its hash, and not written twice.

use std::fs::File;
use std::io::{self, BufWriter, Read, Seek, SeekFrom, Write};
use std::path::Path;

use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_server::ExportStep;
use sha2::{Digest, Sha256};

use super::receipt::rows;
use crate::conversation::Conversation;
use crate::failure::Failure;
use crate::manifest::{hash_of, hex};

/// After how many bytes a step is stated.
const STEP_BYTES: u64 = 4 << 20;

/// See the module.
pub struct ExportJob {
    /// With the graph in use.
    session: Box<dyn Conversation>,
    name: String,
    form: &'static str,
    version: Version,
    file: BufWriter<File>,
    /// The bytes so far, and their hash.
    bytes: u64,
    hash: Sha256,
    /// The last step that was stated: its number, and the bytes and their hash by then.
    stated: (u32, u64, String),
}

impl ExportJob {
    /// Begins the job of a name with a version of the graph that is in use, or goes on with it.
    pub fn open(
        mut session: Box<dyn Conversation>,
        (name, form): (&str, &'static str),
        version: Version,
        path: &Path,
    ) -> Result<Self, Failure> {
        session
            .parameters_mut()
            .insert("job".to_owned(), name.into());
        let asked = "CALL graph.manifest($job, 'export') YIELD entry RETURN [entry]";
        let last = match rows(&*session, asked)?.last().and_then(|row| row.first()) {
            Some(Value::Bytes(entry)) => ExportStep::decode(entry),
            _ => None,
        };
        let failed = |error| Failure::new(format!("cannot write {}: {error}", path.display()));
        let refused = |reason: String| Err(Failure::new(format!("the export `{name}` {reason}")));
        let (file, version, stated) = match last {
            None => (
                File::create(path).map_err(failed)?,
                version,
                (0, 0, String::new()),
            ),
            Some(last) if last.complete => {
                return refused("is complete; give another one another name".to_owned());
            }
            Some(last) if last.form != form => return refused(format!("is of the {}", last.form)),
            Some(last) => {
                let mut file = File::options()
                    .read(true)
                    .write(true)
                    .open(path)
                    .map_err(failed)?;
                if hash_of((&file).take(last.bytes)).map_err(failed)? != last.sha256 {
                    return refused(format!(
                        "has written something else than {} has",
                        path.display()
                    ));
                }
                file.set_len(last.bytes).map_err(failed)?;
                file.seek(SeekFrom::End(0)).map_err(failed)?;
                (
                    file,
                    Version(last.version),
                    (last.step, last.bytes, last.sha256),
                )
            }
        };
        Ok(Self {
            session,
            name: name.to_owned(),
            form,
            version,
            file: BufWriter::new(file),
            bytes: 0,
            hash: Sha256::new(),
            stated,
        })
    }

    /// The version that is to be written: that with which the job began.
    pub const fn version(&self) -> Version {
        self.version
    }

    /// States that the file is whole.
    pub fn finish(mut self) -> Result<(), Failure> {
        Ok(self.state(true)?)
    }

    fn sha256(&self) -> String {
        hex(&self.hash.clone().finalize())
    }

    fn other_bytes(&self) -> io::Error {
        let name = &self.name;
        io::Error::other(format!(
            "the export `{name}` began with other bytes; give this one another name"
        ))
    }

    fn state(&mut self, is_complete: bool) -> io::Result<()> {
        if self.bytes < self.stated.1 {
            return Err(self.other_bytes());
        }
        self.file.flush()?;
        self.file.get_ref().sync_data()?;
        let stated = (self.stated.0 + 1, self.bytes, self.sha256());
        let ((step, bytes, sha256), version, form) = (&stated, self.version, self.form);
        let call = format!(
            "CALL graph.recordExport($job, {step}, {version}, '{form}', {bytes}, '{sha256}', {is_complete}) \
             YIELD step RETURN step"
        );
        rows(&*self.session, &call).map_err(|failure| io::Error::other(failure.reason()))?;
        self.stated = stated;
        Ok(())
    }
}

impl Write for ExportJob {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let is_there = self.bytes < self.stated.1;
        let end = self.stated.1 + if is_there { 0 } else { STEP_BYTES };
        let room = usize::try_from(end - self.bytes).unwrap_or(usize::MAX);
        let bytes = &bytes[..bytes.len().min(room)];
        if !is_there {
            self.file.write_all(bytes)?;
        }
        self.hash.update(bytes);
        self.bytes += bytes.len() as u64;
        match (self.bytes == end, is_there) {
            (true, true) if self.sha256() != self.stated.2 => return Err(self.other_bytes()),
            (true, false) => self.state(false)?,
            _ => {}
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}
