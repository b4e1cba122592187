//! Queries over the topics of a real broker.

mod access;
mod failures;
mod follow;
mod lookups;
mod sources;
mod support;
mod tables;
