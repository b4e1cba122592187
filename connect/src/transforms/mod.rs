//! The transformations of a connector: `transforms=a,b`, `transforms.a.type=…`, and the same for
//! `predicates`.
//!
//! * `keys`: configuration keys of the selected classes.
//! * `chain`: builds the chain. `uses`: derives the output topics from it.

mod chain;
mod keys;
mod uses;

pub(crate) use chain::{Chain, Link};
pub(crate) use keys::def;
