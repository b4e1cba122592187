//! Config providers, which resolve `${provider:path:key}` references.
//!
//! * `reference`: finds references in a text; `resolve`: replaces and restores them.
//! * `hidden`: redacts resolved values in messages.
//!
//! Invariant: only plugins see resolved configurations. References are restored in the task configs
//! and messages that they return.

mod hidden;
mod reference;
mod resolve;
#[cfg(test)]
mod tests;

pub(crate) use self::hidden::Hidden;
pub(crate) use self::reference::has_reference;
pub(crate) use self::resolve::{PROVIDERS, Providers, Resolved};
