//! Issues a receipt with keys that everybody knows, and prints its parts as lines of a name and
//! hexadecimal bytes. The tests compare them with `tests/vectors.txt`; programs that others wrote
//! check them in `tests/receipts`.

mod issue;

use std::io::{self, Write};

fn main() -> io::Result<()> {
    let mut out = io::stdout().lock();
    let (parts, _) = issue::issue(0xa1, 3, 6);
    for (name, bytes) in parts {
        write!(out, "{name} ")?;
        bytes
            .iter()
            .try_for_each(|byte| write!(out, "{byte:02x}"))?;
        writeln!(out)?;
    }
    Ok(())
}
