//! A real object store for a test, run by `scripts/object_store.py`.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use crate::skip;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/object_store.py");
/// The exit code of the script if the store cannot be installed.
const NOT_INSTALLED: i32 = 3;

/// A store with the bucket `plain`. That of S3 also has the bucket `locked`, under Object Lock. It ends when it is dropped.
pub struct ObjectStore {
    script: Child,
    /// Its endpoint and credentials, as variables of the environment.
    pub variables: Vec<(String, String)>,
}

impl ObjectStore {
    /// Starts the store `s3` or `azure`. Reports a skipped check, and returns none, if it cannot be installed.
    ///
    /// # Panics
    /// If it is installed and does not start.
    #[must_use]
    pub fn start(kind: &str) -> Option<Self> {
        let script = Command::new(SCRIPT)
            .arg(kind)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn();
        let mut script = script.expect("Python runs the script");
        let lines = BufReader::new(script.stdout.take().expect("it is piped"))
            .lines()
            .map_while(Result::ok);
        let variable = |line: String| {
            line.split_once('=')
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
        };
        let mut store = Self {
            variables: lines.map_while(variable).collect(),
            script,
        };
        if !store.variables.is_empty() {
            return Some(store);
        }
        assert_eq!(
            store.script.wait().expect("it has ended").code(),
            Some(NOT_INSTALLED),
            "the store does not start"
        );
        let remedy = "Install micromamba for SeaweedFS and npm for Azurite, or put `weed` and `azurite-blob` on the path.";
        skip::note(
            &format!("object-store/{kind}"),
            "The server cannot be installed.",
            remedy,
        )
        .expect("the skip is noted");
        None
    }

    /// The variables as a file of credentials has them.
    #[must_use]
    pub fn credentials(&self) -> String {
        self.variables
            .iter()
            .map(|(name, value)| format!("{name}={value}\n"))
            .collect()
    }
}

impl Drop for ObjectStore {
    fn drop(&mut self) {
        // Waiting closes its standard input, which ends it.
        let _ = self.script.wait();
    }
}
