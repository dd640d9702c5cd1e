//! `retrograph-anchor FOLDER`: prints the anchor of a folder as JSON.

use std::io::Write;
use std::path::Path;
use std::process::ExitCode;

use retrograph_anchor::Anchor;
use serde_json::json;

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    let [folder] = &arguments[..] else {
        eprintln!("usage: retrograph-anchor FOLDER");
        return ExitCode::from(2);
    };
    match print(Path::new(folder)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn print(folder: &Path) -> Result<(), Box<dyn std::error::Error>> {
    let Anchor { root, leaves } = Anchor::of_folder(folder)?;
    let files = leaves
        .iter()
        .map(|(values, proof)| json!({"values": values, "proof": proof}));
    let anchor = json!({"root": root, "files": files.collect::<Vec<_>>()});
    Ok(writeln!(std::io::stdout(), "{anchor:#}")?)
}
