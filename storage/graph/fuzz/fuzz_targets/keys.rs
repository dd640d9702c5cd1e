//! `make fuzz TARGETS=keys` runs this target alone.

#![no_main]

#[path = "../checks/keys.rs"]
mod check;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| check::check(bytes));
