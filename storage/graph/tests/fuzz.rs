//! The checks of the fuzz targets, on their saved inputs.

#[path = "../fuzz/checks/entries.rs"]
mod entries;
#[path = "../fuzz/checks/keys.rs"]
mod keys;
#[path = "../fuzz/checks/records.rs"]
mod records;
#[path = "../fuzz/checks/rows.rs"]
mod rows;

use retrograph_testing::fuzz::replay;

#[test]
fn saved_inputs_of_entries_pass() {
    replay(include_str!("../fuzz/saved/entries.hex"), entries::check);
}

#[test]
fn saved_inputs_of_keys_pass() {
    replay(include_str!("../fuzz/saved/keys.hex"), keys::check);
}

#[test]
fn saved_inputs_of_records_pass() {
    replay(include_str!("../fuzz/saved/records.hex"), records::check);
}

#[test]
fn saved_inputs_of_rows_pass() {
    replay(include_str!("../fuzz/saved/rows.hex"), rows::check);
}
