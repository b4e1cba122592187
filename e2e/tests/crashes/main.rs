//! Results stay exact while processes are killed under load. Requires kcat and Java.

mod archive;
mod cluster;
mod ledger;
mod queues;
mod standby;
mod streams;
