//! The transformations of a connector: `transforms=a,b`, `transforms.a.type=…`, and the same for
//! `predicates`.
//!
//! * `keys`: configuration keys of the selected classes.
//! * `chain`: builds the chain. `apply`: applies it to a record.

mod apply;
mod chain;
mod keys;

pub(crate) use chain::Chain;
pub(crate) use keys::def;
