//! `retrograph keyring`

use std::path::Path;

use retrograph_errors::chain;
use retrograph_graph::value::Value;
use retrograph_keyring::Keyring;
use retrograph_server::{Database, restore_keyring};

use super::files::{open_envelope, public_key, two};
use super::{Locate, print_rows};
use crate::args::{KeyringAction, KeyringArguments, OpenArguments};
use crate::failure::Failure;
use crate::terminal;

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
