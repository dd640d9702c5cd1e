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
    // Brackets stand for themselves, and two stars for no more than one.
    let mut characters = Vec::from_iter(form.replace('[', "[[]").chars());
    characters.dedup_by(|next, before| [*next, *before] == ['*'; 2]);
    let options = glob::MatchOptions {
        require_literal_leading_dot: true,
        ..glob::MatchOptions::new()
    };
    let pattern = glob::Pattern::new(&String::from_iter(characters));
    pattern.is_ok_and(|pattern| pattern.matches_with(name, options))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_stars_and_question_marks_are_wildcards() {
        for (form, name, is_match) in [
            ("*", "a", true),
            ("a**", "abc", true),
            ("**c", "abc", true),
            ("[1]*.cs?", "[1] a.csv", true),
            ("[1]*.csv", "1.csv", false),
            ("*", ".a", false),
            (".*", ".a", true),
        ] {
            assert_eq!(matches(form.as_ref(), name.as_ref()), is_match, "{form}");
        }
    }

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
