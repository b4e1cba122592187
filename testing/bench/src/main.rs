//! Benchmarks Vltava against its peers and generates the figures in `docs/performance.md`.
//!
//! [`harness`] defines how everything is measured, and [`report`] stores and presents the results.
//! The other modules contain workloads and their fixtures.

mod archive;
mod broker;
mod connect;
mod digest;
mod harness;
mod report;
mod streams;
mod topics;

use clap::Parser;

fn main() -> anyhow::Result<()> {
    harness::run(harness::Options::parse(), |bench| {
        broker::run(bench);
        archive::run(bench);
        streams::run(bench);
        connect::run(bench);
    })
}
