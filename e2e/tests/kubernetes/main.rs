//! Tests of the operator and examples on a real cluster. `cargo xtask test --all` creates the
//! cluster, loads `$VLTAVA_IMAGE` and runs them sequentially.

mod archive;
mod connect_workers;
mod console;
#[cfg(feature = "kubernetes-long")]
mod event_time;
mod guides;
mod invalid_objects;
mod java;
mod kubectl_output;
mod kustomize;
#[cfg(feature = "kubernetes-long")]
mod lake;
mod listeners;
#[cfg(feature = "kubernetes-long")]
mod many_topics;
mod node_drain;
mod operator;
mod orders;
mod pipeline;
mod pods_killed;
#[cfg(feature = "kubernetes-long")]
mod rest_proxy;
mod restore;
mod scenarios;
#[cfg(feature = "kubernetes-long")]
mod schema_registry;
mod security;
mod sql;
mod sql_endpoint;
#[cfg(feature = "kubernetes-long")]
mod standby;
#[cfg(feature = "kubernetes-long")]
mod streams;
mod tenants;
mod three_brokers;

use std::time::Duration;

use anyhow::{Result, ensure};
use e2e::kubectl::Namespace;
use e2e::{text, wait};

/// The example's files on the Connect worker's volume.
const LINES: &str = "/var/lib/vltava/files/lines.txt";
const COUNTS: &str = "/var/lib/vltava/files/counts.txt";

/// Appends `lines` to the word count example's input, and waits for the counts of `total`.
fn append_and_count(namespace: &Namespace, lines: &str, total: &str) -> Result<()> {
    let expected = text::counts_by_unix_tools(total)?;
    namespace.exec("connect", &["file", "append", LINES], lines)?;
    wait::until("the counts", Duration::from_secs(240), || {
        let difference = text::difference(&expected, &namespace.counts(COUNTS)?);
        ensure!(difference.is_none(), "{}", difference.unwrap_or_default());
        Ok(())
    })
}
