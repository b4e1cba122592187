//! The messages of PostgreSQL's protocol, in buffers.

mod frame;
mod output;

use sql_types::{Error, SqlState};

pub(crate) use frame::{Frame, next_startup_packet, utf8};
pub(crate) use output::{Output, Severity};

/// The key with which a client cancels the statement of a session.
#[derive(Clone)]
pub(crate) struct CancelKey {
    pub(crate) process_id: i32,
    pub(crate) secret: Vec<u8>,
}

/// Returns the error for a message that the protocol does not allow.
pub(crate) fn violation(message: impl Into<String>) -> Error {
    Error::new(SqlState::ProtocolViolation, message)
}
