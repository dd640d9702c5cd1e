//! The limits of HTTP/2 on connections of clients, and on those over which a member passes on the calls of all its clients.

use std::time::Duration;

use hyper::{client, server};
use hyper_util::rt::{TokioExecutor, TokioTimer};

/// How often a connection on which nothing happens is asked whether it is still there, and how long it may
/// take to say so.
const KEEP_ALIVE_PERIOD: Duration = Duration::from_secs(30);
const KEEP_ALIVE_TIME: Duration = Duration::from_secs(20);

/// How large the headers of a call may be.
const HEADER_BYTES_MAX: u32 = 32 << 10;

/// How many calls there may be on the connection of a client at the same time.
const CALLS_MAX: u32 = 256;

/// How much of an answer may wait to be sent.
const UNSENT_BYTES_MAX: usize = 256 << 10;

/// How many calls a member passes on to another at the same time, and how much of each may have come that is not read yet.
const RELAYED_CALLS_MAX: u32 = 4_000;
const RELAYED_CALL_BYTES: u32 = 512 << 10;

/// Their connection has room for all of them, so that a slow client holds up no other.
const RELAYED_BYTES: u32 = RELAYED_CALLS_MAX * RELAYED_CALL_BYTES;

/// How a client is served, or a member that passes calls on.
pub fn serving(is_of_member: bool) -> server::conn::http2::Builder<TokioExecutor> {
    let calls_max = if is_of_member {
        RELAYED_CALLS_MAX
    } else {
        CALLS_MAX
    };
    let mut protocol = server::conn::http2::Builder::new(TokioExecutor::new());
    protocol
        .timer(TokioTimer::new())
        .max_concurrent_streams(calls_max)
        // All may be dropped at once.
        .max_pending_accept_reset_streams(calls_max as usize)
        .max_header_list_size(HEADER_BYTES_MAX)
        .max_send_buf_size(UNSENT_BYTES_MAX)
        .keep_alive_interval(KEEP_ALIVE_PERIOD)
        .keep_alive_timeout(KEEP_ALIVE_TIME);
    if is_of_member {
        protocol
            .initial_stream_window_size(RELAYED_CALL_BYTES)
            .initial_connection_window_size(RELAYED_BYTES)
            .max_local_error_reset_streams(None);
    }
    protocol
}

/// How calls are passed on.
pub fn relaying() -> client::conn::http2::Builder<TokioExecutor> {
    let mut protocol = client::conn::http2::Builder::new(TokioExecutor::new());
    protocol
        .initial_stream_window_size(RELAYED_CALL_BYTES)
        .initial_connection_window_size(RELAYED_BYTES)
        // What still comes for a dropped call counts as an error, of which the library bears 1,024 in the life of a connection.
        .max_local_error_reset_streams(None);
    protocol
}
