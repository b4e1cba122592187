//! Replication throttling for *out-of-sync* replicas (KIP-73). The caller counts the bytes.

mod marks;
mod rate;

pub use marks::{Limits, Marks, ThrottledReplicas};
pub use rate::{Allowance, ByteRate, UNLIMITED};
