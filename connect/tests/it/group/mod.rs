//! Several workers in one group.

mod exactly_once;
mod foreign_members;
mod forwarding;
mod kafka_worker;
mod leader;
mod offsets;
mod probe;
mod proxy;
mod rebalancing;
mod single_worker;
mod suspended;

use std::collections::BTreeMap;

use connect::herder::PutMode;
use connect::{Worker, WorkerConfig, WorkerHandle};

use crate::support::{TestEnv, eventually};

fn member_config(env: &TestEnv) -> WorkerConfig {
    let mut config = env.worker_config();
    config.plugins.add([probe::PLUGIN]);
    for (key, value) in [("session.timeout.ms", "6000"), ("heartbeat.interval.ms", "200")] {
        config.properties.insert(key.to_owned(), value.to_owned());
    }
    config
}

/// The first worker that joins is the leader.
async fn join(config: WorkerConfig) -> WorkerHandle {
    let worker = Worker::start(config).await.unwrap();
    worker.herder().ready().await.unwrap();
    worker
}

async fn put_probe(worker: &WorkerHandle, name: &str, tasks: usize) {
    let config = [("connector.class", "Probe".to_owned()), ("tasks.max", tasks.to_string())];
    let config = config.map(|(key, value)| (key.to_owned(), value)).into();
    worker.herder().put_config(name, config, PutMode::CreateOrUpdate, None).await.unwrap();
}

/// Waits until all workers report exactly `each` of the connector's tasks per worker.
async fn wait_until_balanced(workers: &[&WorkerHandle], name: &str, each: usize) {
    let expected: BTreeMap<String, usize> =
        workers.iter().map(|worker| (worker.rest_addr().to_string(), each)).collect();
    for worker in workers {
        eventually(name, || async {
            let status = worker.herder().status(name).map_err(|error| error.to_string())?;
            let mut counts = BTreeMap::new();
            for task in &status.tasks {
                *counts.entry(task.worker_id.clone()).or_default() += 1;
            }
            let is_shared = status.is_running() && counts == expected;
            if is_shared { Ok(()) } else { Err(format!("{status:?}")) }
        })
        .await;
    }
}
