//! Results stay exact while processes are killed under load. Requires kcat.

mod archive;
mod cluster;
mod streams;
