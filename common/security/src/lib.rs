//! Client authentication, authorization and quotas.
//!
//! | module | purpose |
//! |---|---|
//! | [`principal`] | client identities |
//! | [`mapping`] | maps certificates to principals |
//! | [`short_names`] | maps Kerberos principals to users |
//! | [`acl`] | authorization |
//! | [`sasl`] | authentication |
//! | [`token`] | delegation token lifetime and renewal |
//! | [`quota`] | usage tracking and throttling |
//!
//! This crate uses no I/O, threads or clock. Time is a parameter.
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
