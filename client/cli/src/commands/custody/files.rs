//! The files of keys, envelopes and secrets.

use std::fs;
use std::fs::{File, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use clap::Args;
use retrograph_daemon::read_passphrase;
use retrograph_escrow::{Envelope, EscrowError, PrivateKey, PublicKey};
use zeroize::Zeroizing;

use crate::evidence::{read, read_text};
use crate::failure::{Failure, Kind};

/// An envelope with the keys that open it.
#[derive(Debug, Args)]
pub struct OpenArguments {
    /// The envelope
    pub envelope: PathBuf,
    /// The private key of a custodian. Give it twice
    #[arg(long = "key", value_name = "FILE", required = true)]
    pub keys: Vec<PathBuf>,
    /// The file with the passphrase of an encrypted key. Give one for each such key, in any order
    #[arg(long = "passphrase-file", value_name = "FILE")]
    pub passphrase_files: Vec<PathBuf>,
}

/// The private key of the user who runs a command.
#[derive(Debug, Args)]
pub struct OwnKeyArguments {
    /// Your private key, which stays on this machine
    #[arg(long, value_name = "FILE")]
    key: PathBuf,
    /// The file with its passphrase, if the key is encrypted
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

impl OwnKeyArguments {
    pub fn read(&self) -> Result<PrivateKey, Failure> {
        private_key(&self.key, self.passphrase_file.as_slice())
    }
}

fn unusable(path: &Path) -> impl Fn(EscrowError) -> Failure {
    move |error| Failure::new(format!("cannot use {}: {error}", path.display()))
}

pub fn public_key(path: &Path) -> Result<PublicKey, Failure> {
    PublicKey::from_pem(&read_text(path)?).map_err(unusable(path))
}

/// The private key in a file. An encrypted one is opened by the passphrase in one of some other files.
fn private_key(path: &Path, passphrase_files: &[PathBuf]) -> Result<PrivateKey, Failure> {
    let text = Zeroizing::new(read_text(path)?);
    if !text.contains("BEGIN ENCRYPTED PRIVATE KEY") {
        return PrivateKey::from_pem(&text).map_err(unusable(path));
    }
    let lines = Vec::from_iter(text.lines().map(str::trim).filter(|line| !line.is_empty()));
    let mut problem = "it is encrypted; add --passphrase-file".to_owned();
    for file in passphrase_files {
        match read_passphrase(file)?.decrypt_key(&lines.join("\n")) {
            Ok(plain) => return PrivateKey::from_pem(&plain).map_err(unusable(path)),
            Err(reason) => problem = reason.to_string(),
        }
    }
    Err(Failure::new(format!(
        "cannot use {}: {problem}",
        path.display()
    )))
}

/// The two values of a flag that has to be given twice.
pub fn two<'v, T>(values: &'v [T], flag: &str) -> Result<&'v [T; 2], Failure> {
    let wrong = |_| {
        Failure::of(
            Kind::Usage,
            format!("both custodians are needed: give {flag} exactly twice"),
        )
    };
    values.try_into().map_err(wrong)
}

/// The content of an envelope.
pub fn open_envelope(arguments: &OpenArguments) -> Result<Zeroizing<Vec<u8>>, Failure> {
    let [first, second] = two(&arguments.keys, "--key")?
        .each_ref()
        .map(|path| private_key(path, &arguments.passphrase_files));
    let path = &arguments.envelope;
    let envelope = Envelope::decode(&read(path)?).map_err(unusable(path))?;
    envelope.open([&first?, &second?]).map_err(unusable(path))
}

/// A new file that only its owner can read. It is made before a step that cannot be repeated, and removed unless it is written.
pub struct NewFile {
    path: PathBuf,
    file: Option<File>,
}

impl NewFile {
    pub fn create(path: &Path) -> Result<Self, Failure> {
        let mut options = OpenOptions::new();
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let file = options.write(true).create_new(true).open(path);
        let file = file
            .map_err(|error| Failure::new(format!("cannot create {}: {error}", path.display())))?;
        Ok(Self {
            path: path.to_owned(),
            file: Some(file),
        })
    }

    pub fn write(mut self, bytes: &[u8]) -> Result<(), Failure> {
        if let Some(file) = &mut self.file {
            let written = file.write_all(bytes).and_then(|()| file.sync_all());
            written.map_err(|error| {
                Failure::new(format!("cannot write {}: {error}", self.path.display()))
            })?;
        }
        self.file = None;
        Ok(())
    }
}

impl Drop for NewFile {
    fn drop(&mut self) {
        if self.file.take().is_some() {
            // An empty file that stays does no harm, and the failure that led here is the one to report.
            let _ = fs::remove_file(&self.path);
        }
    }
}
