//! Runs a user's SQL statements against a cluster.

#![doc(hidden)]
