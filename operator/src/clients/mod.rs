//! Clients of the running system: brokers and Connect workers.

pub(crate) mod access;
pub(crate) mod connect_rest;
pub(crate) mod kafka;
pub(crate) mod remote_connection;
pub(crate) mod safety;

use std::time::Duration;

pub(crate) const HTTP_TIMEOUT: Duration = Duration::from_secs(5);
