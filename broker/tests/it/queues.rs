//! Record delivery to share groups.

mod cluster;
mod dead_letters;
mod delivery;
pub(crate) mod support;
