//! Derives from a scan's filter the records and the keys that it can match. It does no I/O.
//!
//! Each result is a superset, because the executor applies the filter again.

mod bounds;
mod condition;
mod keys;
mod ranges;
#[cfg(test)]
mod tests;

pub(crate) use bounds::Bounds;
pub(crate) use keys::KeyFilter;
