//! Serves HTTP on a port with limits: on connections, and on the time that a client may take to send its request.
//!
//! A process serves Kafka, REST and probes from one table of open files. Without limits, clients that connect and send half a
//! request take all of it.
//!
//! [`Guard`] decides which requests of web pages an API answers. [`Https`] serves a port with TLS, and [`login`] says who sent a request.
//!
//! It must not know what the routes do.
//!
//! Invariants:
//!
//! * No more than [`Limits::connections`] are open (and one more that was just accepted).
//! * A connection whose whole request has come and is not answered yet is never closed for another one; any other connection
//!   may be, the oldest first. So a port that is full of half-sent requests still answers probes.
//! * A password or token that came without TLS is not looked at.

mod body;
mod connection;
mod connections;
mod guard;
pub mod login;
mod port;
mod receipt;
mod state;
mod stream;
#[cfg(test)]
mod tests;
mod tls;

use std::time::Duration;

pub use body::BodyDeadline;
pub use guard::{Forbidden, Guard};
pub use port::{serve, serve_secured};
pub use receipt::is_written;
pub use tls::Https;

/// What the clients of a port may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Connections that are open at once.
    pub connections: usize,
    /// How long a client may take to send the header of a request, and then its body, and to take the next part of the answer.
    /// A connection on which no further request comes is closed after the same time.
    pub request_timeout: Duration,
}
