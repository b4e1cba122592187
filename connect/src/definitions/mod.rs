//! The configuration keys of connectors, their REST representation and the redaction of secrets.

pub mod connector;
pub mod info;
pub mod secret;
