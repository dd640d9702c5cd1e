//! The checks of the fuzz targets, on their saved inputs.

#[path = "../fuzz/checks/codec.rs"]
mod codec;
#[path = "../fuzz/checks/connection.rs"]
mod connection;

use retrograph_testing::fuzz::replay;

#[test]
fn saved_inputs_of_codec_pass() {
    replay(include_str!("../fuzz/saved/codec.hex"), codec::check);
}

#[test]
fn saved_inputs_of_connection_pass() {
    replay(
        include_str!("../fuzz/saved/connection.hex"),
        connection::check,
    );
}
