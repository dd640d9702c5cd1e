//! `retrograph keyring`

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use retrograph_errors::chain;
use retrograph_graph::value::Value;
use retrograph_keyring::Keyring;
use retrograph_server::{Database, move_keyring, restore_keyring};

use super::files::{OpenArguments, open_envelope, public_key, two};
use super::{Locate, print_rows};
use crate::failure::Failure;
use crate::options::ListingArguments;
use crate::terminal;

/// `retrograph keyring …`
#[derive(Debug, Subcommand)]
pub enum KeyringAction {
    /// Make the keyring that personal properties need, with a backup that two custodians can open
    #[command(
        after_help = "Example: retrograph keyring create --backup file:///mnt/keys --custodian ana.pub --custodian ben.pub"
    )]
    Create(KeyringArguments),
    /// Move the backup of the keyring, or seal it to other custodians
    #[command(
        after_help = "Example: retrograph keyring configure --backup s3://keys/prod --custodian ana.pub --custodian cleo.pub"
    )]
    Configure(KeyringArguments),
    /// List the members that may have the keyring, and the state of their copies
    #[command(after_help = "Example: retrograph keyring status")]
    Status(ListingArguments),
    /// Put the keyring from its backup into a data directory, without a server
    #[command(
        after_help = "Example: retrograph keyring restore keys.escrow --key ana.key --key ben.key --data restored"
    )]
    Restore(OpenArguments),
    /// Keep the keyring of a data directory in another directory from now on, without a server
    #[command(after_help = "Example: retrograph keyring move /mnt/keyring --data retrograph-data")]
    Move {
        /// A directory of this member alone, on a volume of which no snapshots are taken
        directory: PathBuf,
    },
    /// Declare that the copy on a former member, or at a former URL, was destroyed by other means
    #[command(after_help = "Example: retrograph keyring write-off 3")]
    WriteOff {
        /// The id of the member, or the URL
        copy: String,
        #[command(flatten)]
        listing: ListingArguments,
    },
}

/// `retrograph keyring create` and `configure`
#[derive(Debug, Args)]
pub struct KeyringArguments {
    /// Where the backup is kept: the URL of a directory (file:///…) or of a bucket without versioning, apart from the backups of the data
    #[arg(long, value_name = "URL")]
    pub backup: String,
    /// The public key of a custodian, who is named after the file. Give it twice
    #[arg(long = "custodian", value_name = "FILE", required = true)]
    pub custodians: Vec<PathBuf>,
    #[command(flatten)]
    pub listing: ListingArguments,
}

/// `retrograph keyring …`
pub fn run(data: &Path, locate: Locate<'_>, action: &KeyringAction) -> Result<(), Failure> {
    match action {
        KeyringAction::Create(arguments) => configure(locate, "create", arguments),
        KeyringAction::Configure(arguments) => configure(locate, "configure", arguments),
        KeyringAction::Status(listing) => print_rows(locate, "CALL keyring.status()", [], listing),
        KeyringAction::WriteOff { copy, listing } => print_rows(
            locate,
            "CALL keyring.writeOff($copy)",
            [("copy", copy.as_str().into())],
            listing,
        ),
        KeyringAction::Move { directory } => {
            move_keyring(data, directory)?;
            terminal::remark(&format!(
                "the keyring of {} is kept in {}",
                data.display(),
                directory.display()
            ));
            Ok(())
        }
        KeyringAction::Restore(arguments) => restore(data, arguments),
    }
}

fn configure(locate: Locate<'_>, verb: &str, arguments: &KeyringArguments) -> Result<(), Failure> {
    let [first, second] = two(&arguments.custodians, "--custodian")?
        .each_ref()
        .map(|path| {
            let name = path
                .file_stem()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned();
            public_key(path).map(|key| (name, Value::string(key.to_pem())))
        });
    let parameters = [
        ("backup", arguments.backup.as_str().into()),
        ("custodians", Value::map([first?, second?])),
    ];
    print_rows(
        locate,
        &format!("CALL keyring.{verb}($backup, $custodians)"),
        parameters,
        &arguments.listing,
    )
}

fn restore(data: &Path, arguments: &OpenArguments) -> Result<(), Failure> {
    if !Database::exists(data) {
        return Err(Failure::new(format!(
            "{} is no data directory; restore the data first, and name it with --data",
            data.display()
        )));
    }
    let keyring = Keyring::decode(&open_envelope(arguments)?);
    let keyring = keyring
        .map_err(|_| Failure::new(format!("{} holds no keyring", arguments.envelope.display())))?;
    restore_keyring(data, &keyring).map_err(|error| Failure::new(chain(&error)))?;
    terminal::remark(&format!(
        "{} has the keyring {} at epoch {}",
        data.display(),
        keyring.id(),
        keyring.epoch()
    ));
    Ok(())
}
