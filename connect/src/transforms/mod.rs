//! The transformations of a connector: `transforms=a,b`, `transforms.a.type=…`, and the same for
//! `predicates`.
//!
//! * `keys`: configuration keys of the selected classes.
//! * `chain`: builds the chain. `uses`: derives the output topics from it.
//! * `scripts`: the permission to run code.

mod chain;
mod keys;
mod scripts;
mod uses;

pub(crate) use chain::{Chain, Link};
pub(crate) use keys::def;
pub(crate) use scripts::Scripts;
