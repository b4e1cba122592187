//! Tests of the whole planner that need no other software.

mod examples;
mod harness;
mod mutations;
