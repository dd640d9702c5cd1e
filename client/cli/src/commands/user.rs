//! `retrograph user`: what the owner of a data directory does about its users while no server runs.

use std::io::Read;
use std::path::Path;
use std::sync::Arc;

use retrograph_daemon::actor;
use retrograph_identity::{Directory, Secret, reset_password};

use crate::args::UserAction;
use crate::failure::{Failure, Kind, chain};
use crate::session::open;
use crate::terminal;

/// Runs the action.
pub fn run(data: &Path, action: &UserAction) -> Result<(), Failure> {
    let UserAction::ResetPassword {
        name,
        password_file,
    } = action;
    let password = password_file.as_deref().map(read).transpose()?;
    let database = open(data)?;
    let directory = Directory::open(Arc::clone(&database));
    let directory = directory.map_err(|error| Failure::new(chain(&error)))?;
    let reset = reset_password(&directory, data, &actor(None), name, password);
    let reset = reset.map_err(|error| Failure::new(chain(&error)))?;
    database.flush()?;
    if reset.is_new_admin {
        terminal::remark(&format!(
            "nobody could administer any more; `{name}` can now"
        ));
    }
    match &reset.credential {
        Some(path) => terminal::remark(&format!(
            "the new password of the user `{name}` is in {}; only its owner can read it",
            path.display()
        )),
        None => terminal::remark(&format!("the user `{name}` has the new password")),
    }
    Ok(())
}

/// Reads a password from the first line of a file, or of standard input.
fn read(path: &Path) -> Result<Secret, Failure> {
    let text = match path.to_str() {
        Some("-") => {
            let mut text = String::new();
            std::io::stdin().read_to_string(&mut text).map(|_| text)
        }
        _ => std::fs::read_to_string(path),
    };
    let text = text.map_err(|error| {
        let message = format!("cannot read the password from {}: {error}", path.display());
        Failure::of(Kind::Usage, message)
    })?;
    Ok(text.lines().next().unwrap_or_default().into())
}
