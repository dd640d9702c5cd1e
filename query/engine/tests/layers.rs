//! The modules of the engine are layers: each imports from lower ones only, as `docs/architecture.md` says.

use std::path::{Path, PathBuf};

/// The layers from the lowest to the highest, as the page draws them; modules that stand together know nothing of each
/// other.
fn layers() -> Vec<Vec<String>> {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/architecture.md");
    let page = std::fs::read_to_string(page).expect("the page can be read");
    let mut lines = page.lines().map(str::trim);
    let drawn = lines.find(|line| line.starts_with("rules ──►"));
    let layers = drawn.expect("the page draws the layers").split("──►");
    layers
        .map(|layer| {
            let modules = layer.split(',').map(|module| module.trim().to_owned());
            modules.collect()
        })
        .collect()
}

fn sources(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).expect("the folder can be read");
    entries
        .flat_map(|entry| {
            let path = entry.expect("the folder can be read").path();
            match path.is_dir() {
                true => sources(&path),
                false => vec![path],
            }
        })
        .collect()
}

/// The modules of the crate that a text names, by line.
fn imports(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text.lines().enumerate();
    let code = lines.filter(|(_, line)| !line.trim_start().starts_with("//"));
    code.flat_map(|(place, line)| {
        line.split("crate::").skip(1).map(move |path| {
            let end = path.find(|c: char| !c.is_alphanumeric() && c != '_');
            (place + 1, &path[..end.unwrap_or(path.len())])
        })
    })
}

#[test]
fn no_layer_imports_from_a_higher_one() {
    let layers = layers();
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut wrong = Vec::new();
    let mut below: Vec<&str> = Vec::new();
    let mut checked = 0;
    for layer in &layers {
        for module in layer {
            for path in sources(&source.join(module)) {
                let text = std::fs::read_to_string(&path).expect("a source can be read");
                for (line, import) in imports(&text) {
                    checked += 1;
                    if import != module && !below.contains(&import) {
                        let path = path.strip_prefix(&source).expect("a path of the folder");
                        wrong.push(format!("{}:{line} imports {import}", path.display()));
                    }
                }
            }
        }
        below.extend(layer.iter().map(String::as_str));
    }
    assert!(checked > 0, "the sources import nothing");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));

    let mut folders: Vec<String> = std::fs::read_dir(&source)
        .expect("the folder can be read")
        .map(|entry| entry.expect("the folder can be read").file_name())
        .map(|name| name.to_string_lossy().into_owned())
        .filter(|name| name != "lib.rs")
        .collect();
    let mut drawn = layers.concat();
    folders.sort();
    drawn.sort();
    assert_eq!(folders, drawn, "every module belongs to a layer");
}
