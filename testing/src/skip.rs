//! Reports a check that cannot run here, so that it does not look as if it had passed.
//!
//! `make test` lists the reports at its end, and fails on them in CI. `scripts/skips.sh` describes the format.

use std::env;
use std::fs::OpenOptions;
use std::io::{self, Write as _};

/// The word with which a report begins where a person reads it.
pub const SKIPPED: &str = "SKIPPED";

/// How to get what the checks with real disks and networks need.
pub const NEEDS_ROOT_AND_TOOLS: &str =
    "Run `make test-tools`, and then the tests as root on Linux.";

/// Appends a report to the file that `SKIPPED_CHECKS` names, or else to standard error, which tests do not capture.
///
/// # Errors
/// If the report cannot be written. The check has to fail then.
pub fn note(name: &str, reason: &str, remedy: &str) -> io::Result<()> {
    let fields = [name, reason, remedy].map(|field| field.replace(['\t', '\r', '\n'], " "));
    let line = fields.join("\t") + "\n";
    match env::var_os("SKIPPED_CHECKS").filter(|path| !path.is_empty()) {
        Some(path) => {
            let mut file = OpenOptions::new().append(true).create(true).open(path)?;
            file.write_all(line.as_bytes())
        }
        None => io::stderr().write_all(format!("\n{SKIPPED}: {line}").as_bytes()),
    }
}
