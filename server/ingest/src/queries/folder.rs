//! The folder whose files LOAD CSV may read.
//!
//! A URL `file:///name.csv` names a file below the folder, whatever the folder's own path is. The file
//! is looked up with all links resolved, and must lie below the folder then as well, so that neither
//! `..` nor a symbolic link leads out.

use std::io;
use std::path::{Component, Path, PathBuf};

/// A folder of CSV files.
#[derive(Debug)]
pub struct ImportFolder {
    root: PathBuf,
}

impl ImportFolder {
    /// The folder at a path.
    ///
    /// # Errors
    /// If there is none.
    pub fn new(path: &Path) -> io::Result<Self> {
        let root = path.canonicalize()?;
        if !root.is_dir() {
            return Err(io::Error::new(
                io::ErrorKind::NotADirectory,
                format!("{} is no folder", path.display()),
            ));
        }
        Ok(Self { root })
    }

    /// The file that a URL names.
    pub(super) fn resolve(&self, url: &str) -> Result<PathBuf, String> {
        let rest = url.split_once(':').map_or("", |(_, rest)| rest);
        let Some(path) = rest
            .strip_prefix("///")
            .or_else(|| rest.strip_prefix('/').filter(|path| !path.starts_with('/')))
        else {
            return Err(match rest.starts_with("//") {
                true => format!("`{url}` names a host; write file:///name.csv"),
                false => format!("`{url}` is no URL of a file; write file:///name.csv"),
            });
        };
        let path = percent_decoded(path).ok_or_else(|| format!("`{url}` is malformed"))?;
        let relative = Path::new(&path);
        let outside = || format!("`{url}` leads out of the import folder");
        let stays = |part: Component<'_>| matches!(part, Component::Normal(_) | Component::CurDir);
        if path.contains('\0') || !relative.components().all(stays) {
            return Err(outside());
        }
        let unreadable = |error: io::Error| match error.kind() {
            io::ErrorKind::NotFound => format!("there is no file `{path}` in the import folder"),
            _ => format!("`{url}` cannot be read: {error}"),
        };
        let found = self
            .root
            .join(relative)
            .canonicalize()
            .map_err(unreadable)?;
        if !found.starts_with(&self.root) {
            return Err(outside());
        }
        if !found.is_file() {
            return Err(format!("`{url}` is no file"));
        }
        Ok(found)
    }
}

/// A path with its `%20` and the like resolved.
fn percent_decoded(path: &str) -> Option<String> {
    let mut bytes = Vec::with_capacity(path.len());
    let mut rest = path.bytes();
    while let Some(byte) = rest.next() {
        if byte != b'%' {
            bytes.push(byte);
            continue;
        }
        let mut digit = || rest.next().and_then(|digit| char::from(digit).to_digit(16));
        let (high, low) = (digit()?, digit()?);
        bytes.push(u8::try_from(high * 16 + low).ok()?);
    }
    String::from_utf8(bytes).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_leads_out_of_the_folder() {
        let outer = tempfile::tempdir().unwrap();
        let root = outer.path().join("import");
        std::fs::create_dir_all(root.join("sub")).unwrap();
        std::fs::write(outer.path().join("secret.csv"), "x\n").unwrap();
        std::fs::write(root.join("a b.csv"), "x\n").unwrap();
        std::fs::write(root.join("sub/c.csv"), "x\n").unwrap();
        #[cfg(unix)]
        {
            std::os::unix::fs::symlink(outer.path().join("secret.csv"), root.join("link.csv"))
                .unwrap();
            std::os::unix::fs::symlink(outer.path(), root.join("up")).unwrap();
        }
        let folder = ImportFolder::new(&root).unwrap();
        for good in [
            "file:///a b.csv",
            "file:///a%20b.csv",
            "file:///sub/c.csv",
            "file:/sub/c.csv",
        ] {
            assert!(folder.resolve(good).is_ok(), "{good}");
        }
        for (bad, reason) in [
            ("file:///../secret.csv", "leads out"),
            ("file:///sub/../../secret.csv", "leads out"),
            ("file:///%2e%2e/secret.csv", "leads out"),
            ("file:////etc/passwd", "leads out"),
            ("file:///link.csv", "leads out"),
            ("file:///up/secret.csv", "leads out"),
            ("file:///a\0.csv", "leads out"),
            ("file:///sub", "is no file"),
            ("file:///nope.csv", "no file `nope.csv`"),
            ("file:///%zz", "malformed"),
            ("file://host/a.csv", "names a host"),
            ("/etc/passwd", "no URL"),
        ] {
            let error = folder.resolve(bad).unwrap_err();
            assert!(error.contains(reason), "{bad}: {error}");
        }
    }
}
