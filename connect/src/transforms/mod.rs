//! The transformations of a connector: `transforms=a,b`, `transforms.a.type=…`, and the same for `predicates`.
//!
//! * `keys`: the configuration keys that the named classes bring along.
//! * `chain`: makes them; `apply`: takes a record through them.

mod apply;
mod chain;
mod keys;

pub(crate) use chain::Chain;
pub(crate) use keys::def;
