//! `retrograph demo --all`: the capabilities that the tour leaves out, shown by the commands that users would type.

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use retrograph_errors::chain;
use retrograph_graph::CommitInfo;

use crate::failure::Failure;
use crate::interrupt::interruptible;
use crate::scratch;

const SCRIPT: &str = include_str!("all.sh");

/// Runs the script in a temporary folder that has a copy of the case in `data`. Reports are written to the data directory.
pub fn show(data: &Path) -> Result<(), Failure> {
    let cannot = |error| Failure::new(format!("cannot run the demo's script with sh: {error}"));
    let folder = scratch::folder("retrograph-demo")?;
    let copy = folder.path().join("data");
    scratch::copy(data, &copy)?;
    confirm(&copy)?;
    let script = folder.path().join("all.sh");
    std::fs::File::create(&script)
        .and_then(|mut file| file.write_all(SCRIPT.as_bytes()))
        .map_err(cannot)?;
    let mut command = Command::new("sh");
    command
        .arg(script)
        .arg(std::env::current_exe().map_err(cannot)?)
        .arg(std::path::absolute(data).map_err(cannot)?);
    // No server or credential of the user's is to be reached.
    for (name, _) in
        std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("RETROGRAPH_"))
    {
        command.env_remove(name);
    }
    // Ctrl-C reaches the script too, which stops its servers. This process then removes the folder.
    let _interruptible = interruptible(|| {});
    match command
        .current_dir(folder.path())
        .stdin(Stdio::null())
        .status()
        .map_err(cannot)?
        .code()
    {
        Some(0) => Ok(()),
        Some(130) | None => Err(Failure::interrupted("the demo was stopped")),
        Some(_) => Err(Failure::new(
            "a step of the demo has failed; its message is above",
        )),
    }
}

/// Makes the copy a database of its own, in which the script can erase and back up. It moves no history to the stores of the original.
fn confirm(copy: &Path) -> Result<(), Failure> {
    let database = scratch::detach(copy)?;
    let author = CommitInfo {
        activity: Some("keep all history in this copy".into()),
        ..CommitInfo::default()
    };
    let text = "CALL () { MATCH (s:FormerColdStore) DELETE s } MATCH (g:Graph) REMOVE g.coldStore, g.hotRetention, g.retention";
    database
        .change_records(&author, |records| records.run(text, []))
        .and_then(|_| database.confirm_restore(author))
        .map_err(|error| Failure::new(chain(&error)))?;
    Ok(database.flush()?)
}
