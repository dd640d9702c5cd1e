//! `retrograph user`: what the owner of a data directory does about its users without logging in.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Subcommand;
use retrograph_cluster::PasswordReset;
use retrograph_daemon::actor;
use retrograph_daemon::member::{CREDENTIALS, FOLDER};
use retrograph_identity::{
    Directory, Reset, Secret, leave_credential, new_password, reset_password,
};
use retrograph_members::{AskError, Credentials};
use retrograph_server::MemberIdentity;

use crate::failure::{Failure, Kind, chain};
use crate::owner::act_as_owner_of;
use crate::remote::ask_member;
use crate::session::take_over;
use crate::terminal;

/// `retrograph user …`
#[derive(Debug, Subcommand)]
pub enum UserAction {
    /// Set a user's password anew, without the old one: for the owner of the data directory
    #[command(
        after_help = "The new password is made up and left in NAME.credential of the data directory, readable by its \
        owner only, unless a file has one. Where nobody is left who can administer, the user can from then on. \
        A single server has to be stopped. A member of a cluster has to run, and so does a majority.\n\n\
        Example: retrograph user reset-password admin --data ./demo-data"
    )]
    ResetPassword {
        /// The user
        #[arg(default_value = "admin")]
        name: String,
        /// Take the password from the first line of a file; `-` is standard input
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
    },
}

/// Runs the action.
pub fn run(data: &Path, action: &UserAction) -> Result<(), Failure> {
    let UserAction::ResetPassword {
        name,
        password_file,
    } = action;
    let password = password_file.as_deref().map(read).transpose()?;
    let actor = actor(None);
    act_as_owner_of(data)?;
    let reset = match MemberIdentity::read(data)? {
        None => reset_here(data, &actor, name, password)?,
        Some(member) => reset_in_cluster(data, &member.address, &actor, name, password)?,
    };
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

fn reset_here(
    data: &Path,
    actor: &str,
    name: &str,
    password: Option<Secret>,
) -> Result<Reset, Failure> {
    let database = take_over(data)?;
    let directory =
        Directory::open(Arc::clone(&database)).map_err(|error| Failure::new(chain(&error)))?;
    let reset = reset_password(&directory, data, actor, name, password)
        .map_err(|error| Failure::new(chain(&error)))?;
    database.flush()?;
    Ok(reset)
}

/// Has the running member of a data directory pass the password to the leader. The keys of the member prove who asks.
fn reset_in_cluster(
    data: &Path,
    address: &str,
    actor: &str,
    name: &str,
    given: Option<Secret>,
) -> Result<Reset, Failure> {
    let path = data.join(FOLDER).join(CREDENTIALS);
    let unusable = |cause: String| {
        Failure::of(
            Kind::Data,
            format!("cannot read {}: {cause}", path.display()),
        )
    };
    let keys = Credentials::read(
        &retrograph_textfile::read_to_string(&path).map_err(|error| unusable(chain(&error)))?,
    )
    .map_err(|error| unusable(chain(&error)))?;
    let is_made_up = given.is_none();
    let password = given.unwrap_or_else(new_password);
    let order = PasswordReset {
        actor: actor.to_owned(),
        user: name.to_owned(),
        password: password.expose().to_owned(),
    };
    let order = serde_json::to_vec(&order).map_err(|error| Failure::new(chain(&error)))?;
    let answer =
        ask_member(&keys, address, PasswordReset::TOPIC, order).map_err(|error| match error {
            AskError::Unreachable(_) => Failure::of(
                Kind::Data,
                format!("{error}; start this member and a majority first, which needs no password"),
            ),
            refused => Failure::new(refused.to_string()),
        })?;
    let credential = is_made_up
        .then(|| leave_credential(data, name, &password))
        .transpose();
    Ok(Reset {
        credential: credential.map_err(|error| Failure::new(chain(&error)))?,
        is_new_admin: answer == b"true",
    })
}

/// Reads a password from the first line of a file, or of standard input.
fn read(path: &Path) -> Result<Secret, Failure> {
    let text = match path.to_str() {
        Some("-") => {
            let mut text = String::new();
            std::io::stdin().read_to_string(&mut text).map(|_| text)
        }
        _ => retrograph_textfile::read_to_string(path),
    };
    let text = text.map_err(|error| {
        let message = format!("cannot read the password from {}: {error}", path.display());
        Failure::of(Kind::Usage, message)
    })?;
    Ok(text.lines().next().unwrap_or_default().into())
}
