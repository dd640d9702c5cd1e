//! Lets root repair the data directory of a service without leaving files that the service cannot read.

use std::path::Path;

use crate::failure::Failure;

/// If this process is root's and a directory belongs to another user, becomes that user for good.
#[cfg(unix)]
pub fn act_as_owner_of(directory: &Path) -> Result<(), Failure> {
    use std::os::unix::fs::MetadataExt;

    use nix::unistd::{Gid, Uid, setgid, setuid};

    let owner = directory
        .metadata()
        .ok()
        .filter(|owner| Uid::effective().is_root() && owner.uid() != 0);
    let Some(owner) = owner else { return Ok(()) };
    let group = Gid::from_raw(owner.gid());
    #[cfg(target_os = "linux")]
    let changed = nix::unistd::setgroups(&[group]);
    #[cfg(not(target_os = "linux"))]
    let changed = Ok(());
    let changed = changed
        .and_then(|()| setgid(group))
        .and_then(|()| setuid(Uid::from_raw(owner.uid())));
    changed.map_err(|error| {
        Failure::new(format!(
            "cannot act as the owner of {}: {error}",
            directory.display()
        ))
    })
}

/// Other systems have no such services.
#[cfg(not(unix))]
pub fn act_as_owner_of(_: &Path) -> Result<(), Failure> {
    Ok(())
}
