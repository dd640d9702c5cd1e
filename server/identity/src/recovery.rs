//! A lost password, set anew by the owner of the data directory.
//!
//! Whoever can write the data directory can do everything with its graphs anyway, so nobody is asked for an old
//! password. A single server has to be stopped, and a cluster is asked with the keys of a member.

use std::path::{Path, PathBuf};

use crate::directory::check_name;
use crate::first_start::{FirstStartError, credential_file, leave_password};
use crate::role::built_in;
use crate::{Directory, DirectoryError, Secret, UserChanges, UserInfo};

/// The role of those who administer.
const ADMIN: &str = "admin";

/// What was done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reset {
    /// Where the password is, if it was made up.
    pub credential: Option<PathBuf>,
    /// Whether the user was made an administrator, as there was none.
    pub is_new_admin: bool,
}

/// Sets the password of a user: the one given, or one that is made up and left in a file of the data directory. Where
/// nobody is left who can administer, the user can from then on, and is made if need be.
///
/// # Errors
/// There is no such user while others can administer, the password cannot be used, or a file cannot be written.
pub fn reset_password(
    directory: &Directory,
    data: &Path,
    actor: &str,
    name: &str,
    password: Option<Secret>,
) -> Result<Reset, FirstStartError> {
    let users = directory.users()?;
    let user = users.iter().find(|user| *user.name == *name);
    let is_new_admin = !users.iter().any(administers);
    if user.is_none() && !is_new_admin {
        return Err(DirectoryError::Missing {
            what: "user",
            name: name.to_owned(),
        }
        .into());
    }
    check_name(name)?;
    if let Some(password) = &password {
        crate::password::check(name, password).map_err(DirectoryError::from)?;
    }
    let (credential, password) = match password {
        Some(password) => (None, password),
        None => {
            let (path, password) = leave_password(data, name)?;
            (Some(path), password)
        }
    };
    match user {
        None => directory.create_admin(name, &password)?,
        Some(user) => {
            let changes = UserChanges {
                password: Some(&password),
                must_change: Some(false),
                is_suspended: (is_new_admin && user.is_suspended).then_some(false),
            };
            directory.alter_user(actor, name, &changes)?;
            if is_new_admin && !user.roles.iter().any(|role| **role == *ADMIN) {
                directory.assign(actor, name, ADMIN)?;
            }
        }
    }
    if credential.is_none() {
        // What is left of an earlier one would be tried in vain.
        let _ = std::fs::remove_file(credential_file(data, name));
    }
    Ok(Reset {
        credential,
        is_new_admin,
    })
}

/// Whether somebody can log in by a password and administer, be it that they have lost it.
fn administers(user: &UserInfo) -> bool {
    let mut roles = user.roles.iter();
    !user.is_suspended
        && user.has_password
        && roles.any(|role| built_in(role).is_some_and(|role| role.is_operator))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use retrograph_graph::ids::SystemTime;
    use retrograph_server::{Database, OpenOptions};

    use super::*;
    use crate::{Authenticator, Credentials, ensure_admin, read_credential};

    #[test]
    fn a_lost_password_is_set_anew_and_a_lost_administrator_comes_back() {
        let place = tempfile::tempdir().expect("a place");
        let data = place.path();
        let database = Database::open(data, OpenOptions::creating()).expect("opened");
        let directory = Arc::new(Directory::open(database).expect("a directory"));
        let authenticator = Authenticator::new(Arc::clone(&directory));
        let logs_in = |credentials: &Credentials| {
            let found = authenticator.authenticate(credentials, None, SystemTime(1));
            found.is_ok_and(|principal| principal.is_operator)
        };
        let reset = |name: &str, password: Option<&str>| {
            reset_password(&directory, data, "owner", name, password.map(Secret::from))
        };
        // Nobody has ever logged in.
        let made = reset("admin", None).expect("made");
        assert!(made.is_new_admin);
        assert_eq!(ensure_admin(&directory, data).expect("read"), None);
        let first = read_credential(data).expect("read").expect("it is there");
        assert!(logs_in(&first));

        let again = reset("admin", None).expect("set");
        assert!(!again.is_new_admin);
        assert!(!logs_in(&first), "the old one is over");
        assert!(logs_in(
            &read_credential(data).expect("read").expect("there")
        ));

        let chosen = reset("admin", Some("correct horse")).expect("set");
        assert_eq!(chosen.credential, None);
        assert!(read_credential(data).expect("read").is_none());
        assert!(logs_in(&Credentials::Basic {
            user: "admin".to_owned(),
            secret: "correct horse".into(),
        }));
        assert!(reset("eve", None).is_err(), "there is an administrator");
        assert!(reset("admin", Some("x")).is_err(), "too short");

        directory
            .create_user("test", "ana", None, false)
            .expect("made");
        let ana = reset("ana", Some("battery staple")).expect("set");
        assert!(!ana.is_new_admin, "a password is no role");
    }
}
