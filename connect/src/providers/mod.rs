//! Config providers, which resolve `${provider:path:key}` references.
//!
//! * `reference`: finds references in a text; `resolve`: replaces and restores them.
//! * `redactor`: redacts resolved values in messages.
//!
//! Invariant: only plugins see resolved configurations. References are restored in the task configs
//! and messages that they return.

mod redactor;
mod reference;
mod resolve;
#[cfg(test)]
mod tests;

pub(crate) use self::redactor::Redactor;
pub(crate) use self::reference::has_reference;
pub(crate) use self::resolve::{PROVIDERS, Providers, Resolved};
