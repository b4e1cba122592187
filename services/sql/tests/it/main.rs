//! The endpoint against a real broker, with tokio-postgres and with single protocol messages.

mod access;
mod lifecycle;
mod logins;
mod protocol;
mod queries;
mod raw;
mod support;
