//! Benchmarks Vltava against its peers and generates the figures in `docs/performance.md`.
//!
//! [`harness`] defines how everything is measured, and [`report`] stores and presents the results.
//! The other modules contain workloads.

mod broker;
mod connect;
mod harness;
mod report;
mod streams;

use clap::Parser;

fn main() -> anyhow::Result<()> {
    harness::run(harness::Options::parse(), |bench| {
        broker::run(bench);
        streams::run(bench);
        connect::run(bench);
    })
}
