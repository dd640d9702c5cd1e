//! File names with `*` and `?`.

use std::ffi::OsStr;
use std::path::{Component, Path, PathBuf};

use crate::source::SourceError;

/// The files that a path names, in the order of their names. A file whose own name has such a character
/// is meant by it.
///
/// # Errors
/// No file has a name of that form.
pub fn expand(path: &Path) -> Result<Vec<PathBuf>, SourceError> {
    if !has_wildcard(path.as_os_str()) || path.exists() {
        return Ok(vec![path.to_owned()]);
    }
    if let Some((form, within)) = path
        .to_str()
        .and_then(|text| text.rsplit_once('!'))
        .filter(|(form, _)| [".zip", ".xlsx"].iter().any(|end| form.ends_with(end)))
    {
        let archives = expand(Path::new(form))?.into_iter();
        return Ok(archives
            .map(|archive| format!("{}!{within}", archive.display()).into())
            .collect());
    }
    let mut found = vec![PathBuf::new()];
    for component in path.components() {
        let name = component.as_os_str();
        if !matches!(component, Component::Normal(_)) || !has_wildcard(name) {
            found.iter_mut().for_each(|path| path.push(name));
            continue;
        }
        let mut next = Vec::new();
        for folder in &found {
            let place = match folder.as_os_str().is_empty() {
                true => Path::new("."),
                false => folder,
            };
            // What is no folder holds no files.
            let Ok(entries) = std::fs::read_dir(place) else {
                continue;
            };
            let names = entries.flatten().map(|entry| entry.file_name());
            next.extend(
                names
                    .filter(|found| matches(name, found))
                    .map(|name| folder.join(name)),
            );
        }
        found = next;
    }
    found.retain(|path| path.is_file());
    found.sort();
    if found.is_empty() {
        return Err(SourceError::Read {
            path: path.to_owned(),
            source: std::io::Error::new(
                std::io::ErrorKind::NotFound,
                "no file has a name of this form",
            ),
        });
    }
    Ok(found)
}

fn has_wildcard(name: &OsStr) -> bool {
    name.as_encoded_bytes().iter().any(|b| b"*?".contains(b))
}

/// Whether a name is of a form in which `*` stands for any characters and `?` for one. As in a shell,
/// neither begins a hidden file.
fn matches(form: &OsStr, name: &OsStr) -> bool {
    let (Some(form), Some(name)) = (form.to_str(), name.to_str()) else {
        return false;
    };
    if name.starts_with('.') && !form.starts_with('.') {
        return false;
    }
    let (form, name): (Vec<char>, Vec<char>) = (form.chars().collect(), name.chars().collect());
    let (mut at, mut place) = (0, 0);
    // Where the last star stood, and how much it has taken.
    let mut star: Option<(usize, usize)> = None;
    while place < name.len() {
        match form.get(at) {
            Some('*') => {
                star = Some((at, place));
                at += 1;
            }
            Some(&wanted) if wanted == '?' || wanted == name[place] => {
                at += 1;
                place += 1;
            }
            _ => {
                let Some((of_star, taken)) = star else {
                    return false;
                };
                star = Some((of_star, taken + 1));
                at = of_star + 1;
                place = taken + 1;
            }
        }
    }
    form[at..].iter().all(|&character| character == '*')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_name_the_files_of_their_form() {
        let folder = tempfile::tempdir().unwrap();
        for name in [
            "a/part-2.csv",
            "a/part-10.csv",
            "a/part-1.txt",
            "b/part-3.csv",
            "a/.part-4.csv",
        ] {
            let path = folder.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, "").unwrap();
        }
        let names = |form: &str| match expand(&folder.path().join(form)) {
            Ok(paths) => paths
                .iter()
                .map(|path| {
                    path.strip_prefix(folder.path())
                        .unwrap()
                        .display()
                        .to_string()
                })
                .collect::<Vec<_>>(),
            Err(error) => vec![error.to_string()],
        };
        assert_eq!(names("a/part-*.csv"), ["a/part-10.csv", "a/part-2.csv"]);
        assert_eq!(names("a/part-?.csv"), ["a/part-2.csv"]);
        assert_eq!(names("*/*-3*"), ["b/part-3.csv"]);
        assert!(names("a/none-*.csv")[0].contains("none-*.csv"));
        assert_eq!(names("a/missing.csv"), ["a/missing.csv"]);
    }
}
