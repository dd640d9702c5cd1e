//! The checks of the fuzz targets, on their saved inputs.

#[path = "../fuzz/checks/parse.rs"]
mod parse;
#[path = "../fuzz/checks/round_trip.rs"]
mod round_trip;

use retrograph_testing::fuzz::replay;

#[test]
fn saved_inputs_of_parse_pass() {
    replay(include_str!("../fuzz/saved/parse.hex"), parse::check);
}

#[test]
fn saved_inputs_of_round_trip_pass() {
    replay(
        include_str!("../fuzz/saved/round_trip.hex"),
        round_trip::check,
    );
}
