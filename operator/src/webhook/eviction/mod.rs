//! Allows broker evictions, as by `kubectl drain`, only when the cluster confirms that they are
//! safe.
//!
//! The API server calls [`crate::webhook`] for pods named like brokers. [`review`] parses the
//! request, [`plan`] decides from the [`candidate`] and broker responses, and [`handler`] performs
//! the I/O. A denial is 429 Too Many Requests, which `kubectl drain` retries after five seconds
//! while leadership moves away.
//!
//! **Every operator replica responds**, since the leader may be on the drained node.
//!
//! **The webhook fails closed** (`failurePolicy: Fail`). To leave other pods unaffected, its match
//! condition lists each Cluster. An `objectSelector` would not work, since it sees the Eviction,
//! which has no labels. The chart installs an empty configuration. Until an operator fills it in,
//! only each Cluster's PodDisruptionBudget applies, allowing one broker at a time.
//!
//! **Concurrent evictions** are serialized by the PodDisruptionBudget. **An eviction and a rolling
//! update** each record their intent, as a pod annotation or StatefulSet change, and then check for
//! the other's.

mod candidate;
mod handler;
mod plan;
mod review;

pub(crate) use handler::EvictionHandler;
