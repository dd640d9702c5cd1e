//! The arguments of `retrograph key`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use retrograph_keys::KeyName;

use super::ServerArguments;

/// `retrograph key …`
#[derive(Debug, Subcommand)]
pub enum KeyAction {
    /// Make a root, on a machine that is not connected: root.pub is what those who check receipts are given
    #[command(
        after_help = "Example: retrograph key root /media/stick/root --passphrase-file phrase"
    )]
    Root {
        /// A new folder for it
        folder: PathBuf,
        /// The file with the passphrase that seals it
        #[arg(long, value_name = "FILE")]
        passphrase_file: PathBuf,
        /// Its name, best a URL without its scheme
        #[arg(long, default_value = "root")]
        name: KeyName,
        /// root.pub of a root that is lost; root.note is then to be recorded at a server
        #[arg(long, value_name = "FILE")]
        replaces: Option<PathBuf>,
    },
    /// Print the note that introduces the key of a server, for a root to certify
    #[command(after_help = "Example: retrograph key note > db1.note")]
    Note {
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Print a note with the signature of a root added
    #[command(
        after_help = "Example: retrograph key certify db1.note --root /media/stick/root --passphrase-file phrase > db1.cert"
    )]
    Certify {
        /// The note
        note: PathBuf,
        /// The folder of the root
        #[arg(long, value_name = "DIR")]
        root: PathBuf,
        /// The file with its passphrase
        #[arg(long, value_name = "FILE")]
        passphrase_file: PathBuf,
    },
    /// Record a certified note, or the note of a new root, in the ledger of the graph `system`
    #[command(after_help = "Example: retrograph key record db1.cert")]
    Record {
        /// The note
        note: PathBuf,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Print the keys of all members that a root vouches for, as `--log-key` takes them
    #[command(
        after_help = "Example: retrograph key trusted http://db1:7474/ledger/system --root root.pub > signing.pub"
    )]
    Trusted(TrustedArguments),
}

/// `retrograph key trusted`
#[derive(Debug, Args)]
pub struct TrustedArguments {
    /// Where the ledger of the graph `system` is published
    pub ledger: String,
    /// The public key of the root
    #[arg(long, value_name = "FILE")]
    pub root: PathBuf,
    /// A tree head of that ledger from a witness: a new root counts if it was announced before
    #[arg(long, value_name = "FILE", requires = "witness_key")]
    pub head: Option<PathBuf>,
    /// The public keys of witnesses that must all have signed that head, one a line
    #[arg(long, value_name = "FILE", requires = "head")]
    pub witness_key: Option<PathBuf>,
    /// The certificate authorities of the address [default: those of the system]
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
}
