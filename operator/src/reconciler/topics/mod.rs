//! State that concurrent Topic reconciles share.

pub(crate) mod cache;
pub(crate) mod creation;
pub(crate) mod deletion;
pub(crate) mod grace;
pub(crate) mod partition_locks;
pub(crate) mod shared_reads;
