//! Directories whose entries survive a power cut, and the loss of other directories.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;

/// Makes durable which files a directory has. Syncing a file does not do that.
///
/// # Errors
/// If the directory cannot be opened or synced.
pub fn sync_directory(path: &Path) -> io::Result<()> {
    let path = if path.as_os_str().is_empty() {
        Path::new(".")
    } else {
        path
    };
    File::open(path)?.sync_all()
}

/// Makes a directory and those above it, each durable in its parent.
///
/// # Errors
/// If one cannot be made or synced.
pub fn create_durably(path: &Path) -> io::Result<()> {
    let Some(parent) = path.parent().filter(|_| !path.is_dir()) else {
        return Ok(());
    };
    create_durably(parent)?;
    match fs::create_dir(path) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists || !path.is_dir() => Err(error),
        _ => sync_directory(parent),
    }
}

/// Puts copies in the place of the symbolic links of a directory.
///
/// # Errors
/// If a copy cannot be written, or a link leads nowhere; the error then names its target.
pub fn own_files(directory: &Path) -> io::Result<()> {
    for entry in fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()? {
        if !entry.file_type()?.is_symlink() {
            continue;
        }
        let (link, new) = (entry.path(), entry.path().with_extension("own"));
        let target = fs::read_link(&link)?;
        let mut original = File::open(&link).map_err(|error| {
            let (link, target) = (link.display(), target.display());
            let message = format!(
                "{link} is a link to {target} ({error}); put that backup in its place again"
            );
            io::Error::new(error.kind(), message)
        })?;
        // `fs::copy` would give the copy the permissions of a file that cannot be written.
        let mut copy = File::create(&new)?;
        io::copy(&mut original, &mut copy)?;
        copy.sync_all()?;
        fs::rename(&new, &link)?;
        sync_directory(directory)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_directories_are_made_once_and_a_file_is_in_the_way() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a/b/c");
        create_durably(&path).unwrap();
        fs::write(path.join("file"), "kept").unwrap();
        create_durably(&path).unwrap();
        create_durably(&path.join("file")).unwrap_err();
        assert_eq!(fs::read_to_string(path.join("file")).unwrap(), "kept");
    }
}
