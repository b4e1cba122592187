//! Java's `.properties` files.

pub use client::properties::{PropertiesError, parse};
pub(super) use client::properties::{decode, entries};
