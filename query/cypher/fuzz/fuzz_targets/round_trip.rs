//! `make fuzz TARGETS=round_trip` runs this target alone.

#![no_main]

#[path = "../checks/round_trip.rs"]
mod check;
#[path = "../../tests/generate/mod.rs"]
mod generate;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| check::check(bytes));
