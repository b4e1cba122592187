//! The measurement method, shared by all workloads.
//!
//! A [`Workload`] supplies [`Contender`]s, which stay running and perform one verified [`Round`] per
//! call. The harness warms each one up, alternates them and saves the results. The workloads of a
//! suite share a fixture, such as brokers, input topics or a warm JVM:
//!
//! ```text
//! let mut suite = bench.suite("streams", Stage::start);
//! suite.run(Workload::new("streams-count", "Word count"), |stage: &Stage| {
//!     let ours = move || {
//!         let meter = Meter::start([stage.worker.pid()])?;
//!         let round = meter.finish(stage.count_words()?)?;
//!         stage.verify_and_delete_output()?;
//!         Ok(round)
//!     };
//!     Ok(vec![Contender::subject("Vltava", ours), Contender::peer("Kafka Streams", theirs)])
//! });
//! ```

mod cluster;
mod contender;
mod environment;
pub(crate) mod http;
mod meter;
mod options;
mod process;
pub(crate) mod stats;
mod suite;
mod warm_up;
mod wire;
mod workload;

pub(crate) use cluster::{Broker, Cluster, Plan};
pub(crate) use contender::{Contender, Role, Series};
pub(crate) use environment::Environment;
pub(crate) use meter::{Meter, Round};
pub(crate) use options::Options;
pub(crate) use process::{Process, free_port};
pub(crate) use suite::{Bench, run};
pub(crate) use warm_up::WarmUp;
pub(crate) use wire::Wire;
pub(crate) use workload::{Kind, Workload};
