//! `make fuzz TARGETS=run` runs this target alone.

#![no_main]

#[path = "../checks/run.rs"]
mod check;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| check::check(bytes));
