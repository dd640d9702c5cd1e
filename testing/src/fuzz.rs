//! Runs the check of a fuzz target on the inputs that `scripts/fuzz.sh` has saved.

use std::panic::catch_unwind;

/// Gives `check` each input of a file that has one on each line, in hexadecimal.
///
/// # Panics
/// If a check does, or the file has no input or a line that is none.
pub fn replay(saved: &str, check: fn(&[u8])) {
    assert!(!saved.trim().is_empty(), "no inputs are saved");
    for (number, line) in (1..).zip(saved.lines()) {
        let byte = |at: usize| u8::from_str_radix(line.get(at..at + 2)?, 16).ok();
        let input: Option<Vec<u8>> = (0..line.len()).step_by(2).map(byte).collect();
        let passes = input.is_some_and(|input| catch_unwind(|| check(&input)).is_ok());
        assert!(passes, "the saved input on line {number} fails: {line}");
    }
}
