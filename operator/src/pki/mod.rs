//! The webhook's self-issued TLS certificate, in a Secret shared by an installation's replicas.
//!
//! Each certificate has a single-use CA whose key is discarded after signing. The Secret also keeps
//! the previous CA, so replicas that have not reloaded remain trusted. The leader creates and
//! renews it ([`secret`]), and every replica serves it ([`serving`]).
//!
//! See [`authority`] for cluster certificates.

pub(crate) mod authority;
mod certificate;
mod secret;
mod serving;

pub(crate) use certificate::Material;
pub(crate) use secret::{read, write};
pub(crate) use serving::Serving;
