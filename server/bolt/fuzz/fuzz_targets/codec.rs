//! `make fuzz TARGETS=codec` runs this target alone.

#![no_main]

#[path = "../checks/codec.rs"]
mod check;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| check::check(bytes));
