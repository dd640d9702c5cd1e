//! `make fuzz TARGETS=connection` runs this target alone.

#![no_main]

#[path = "../checks/connection.rs"]
mod check;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| check::check(bytes));
