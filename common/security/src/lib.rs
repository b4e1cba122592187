//! Who a client is, what it may do, and how much of it.
//!
//! | module | what it decides |
//! |---|---|
//! | [`principal`] | the name by which a client is known |
//! | [`mapping`] | which principal a certificate stands for |
//! | [`short_names`] | which user a Kerberos principal stands for |
//! | [`acl`] | whether a principal may do an operation on a resource |
//! | [`sasl`] | whether a client has proved its name |
//! | [`token`] | how long a delegation token lives, and who may change that |
//! | [`quota`] | how long a client waits for what it has used |
//!
//! It must not know sockets, threads, files or the clock: time is a parameter.
//!
//! Invariant: no `Debug` or `Display` of this crate shows a password, key or token.

pub mod acl;
pub mod mapping;
pub mod principal;
pub mod quota;
pub mod sasl;
pub mod short_names;
pub mod token;

pub use principal::Principal;
