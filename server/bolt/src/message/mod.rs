//! Messages: requests of clients, answers of the server.
//!
//! A message is a PackStream structure; its signature says which. [`request`] reads those of clients,
//! [`response`] writes those of servers with their [`metadata`], [`record`] writes the rows between them.

pub mod metadata;
pub mod record;
pub mod request;
pub mod response;

/// Signatures of messages.
#[allow(missing_docs, reason = "the names say it")]
pub mod signature {
    pub const HELLO: u8 = 0x01;
    pub const GOODBYE: u8 = 0x02;
    pub const RESET: u8 = 0x0F;
    pub const RUN: u8 = 0x10;
    pub const BEGIN: u8 = 0x11;
    pub const COMMIT: u8 = 0x12;
    pub const ROLLBACK: u8 = 0x13;
    pub const DISCARD: u8 = 0x2F;
    pub const PULL: u8 = 0x3F;
    pub const TELEMETRY: u8 = 0x54;
    pub const ROUTE: u8 = 0x66;
    pub const LOGON: u8 = 0x6A;
    pub const LOGOFF: u8 = 0x6B;
    pub const SUCCESS: u8 = 0x70;
    pub const RECORD: u8 = 0x71;
    pub const IGNORED: u8 = 0x7E;
    pub const FAILURE: u8 = 0x7F;
}
