//! Integration tests with several replicas of one partition.

mod model;
mod node;
mod world;
