//! Brings equal keys to one task, however their producers encoded and partitioned them. No I/O.
//!
//! A key belongs in the partition that murmur2 selects for its canonical bytes. Most inputs meet
//! that, so tasks read them directly and the worker only verifies it:
//!
//! 1. `topology::key_groups` finds the sources that steps rely on.
//! 2. [`KeyCheck`] examines each polled key before a task processes it.
//! 3. After a fault, and before a new or edited app starts, the worker reads a [`Sample`] around the
//!    group's offsets, which yields a [`Decision`].
//! 4. To *reroute* a source, the worker creates a repartition topic for it (`topology::reroute`).
//!    The existence of that topic is the durable decision, which all workers follow.
//!
//! Rerouting moves no state. It is therefore valid only if the keys processed so far were in their
//! expected partitions, which are the ones that the new topic gives them. State that began empty is
//! *verified*: its first fault reroutes, and the metadata of its offsets tells all workers so. Other
//! state, such as that of release 0.2, may rest on another partitioner, and is judged by the sample.
//!
//! Until a fault is seen, other tasks keep processing. `task::audit` reports if they have missed the
//! misplaced record.

mod check;
mod sample;
#[cfg(test)]
mod tests;

pub(crate) use check::KeyCheck;
#[cfg(test)]
pub(crate) use check::PARTITIONERS;
pub(crate) use sample::{Decision, KeyProblem, Sample};
