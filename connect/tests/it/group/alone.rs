//! Single-worker groups.

use std::time::Duration;

use connect::WorkerHandle;

use super::proxy::Proxy;
use super::{join, member_config, probe, put_probe, until_shared};
use crate::support::{Platform, eventually};

/// Longer than the session of [`member_config`].
const OUTAGE: Duration = Duration::from_secs(8);

async fn assert_continues(worker: WorkerHandle, name: &str) {
    let polls = probe::runs(name)[0].polls;
    eventually("the task polls again", || async {
        let runs = probe::runs(name)[0];
        if runs.polls > polls + 10 { Ok(()) } else { Err(format!("{runs:?}")) }
    })
    .await;
    assert_eq!(probe::runs(name)[0].starts, 1);
    worker.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tasks_resume_after_outage_longer_than_session() {
    let mut platform = Platform::without_worker().await;
    let worker = join(member_config(&platform)).await;
    put_probe(&worker, "outage", 1).await;
    until_shared(&[&worker], "outage", 1).await;
    platform.stop_broker().await;
    tokio::time::sleep(OUTAGE).await;
    platform.start_broker().await;
    assert_continues(worker, "outage").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tasks_resume_after_worker_is_expelled() {
    let platform = Platform::without_worker().await;
    let proxy = Proxy::start(platform.bootstrap().parse().unwrap());
    let mut config = member_config(&platform);
    config.bootstrap = proxy.address.to_string();
    let worker = join(config.clone()).await;
    put_probe(&worker, "expelled", 1).await;
    until_shared(&[&worker], "expelled", 1).await;
    proxy.cut(true);
    let admin = platform.client().admin();
    eventually("the group is empty", || async {
        let state = admin.describe_group(&config.group_id).await.unwrap().state;
        if state == "Empty" { Ok(()) } else { Err(state) }
    })
    .await;
    proxy.cut(false);
    assert_continues(worker, "expelled").await;
}

/// The session timeout far exceeds the test timeout.
#[tokio::test(flavor = "multi_thread")]
async fn named_worker_rejoins_immediately_on_another_port() {
    let platform = Platform::without_worker().await;
    let mut config = member_config(&platform);
    for (key, value) in [("session.timeout.ms", "600000"), ("worker.instance.name", "only")] {
        config.properties.insert(key.to_owned(), value.to_owned());
    }
    let apart = tokio::runtime::Runtime::new().unwrap();
    let killed = apart.spawn(join(config.clone())).await.unwrap();
    put_probe(&killed, "named", 1).await;
    until_shared(&[&killed], "named", 1).await;
    std::thread::spawn(move || drop(apart)).join().unwrap();
    let back = connect::Worker::start(config).await.unwrap();
    until_shared(&[&back], "named", 1).await;
    back.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_port_is_free_only_when_the_tasks_have_stopped() {
    let platform = Platform::without_worker().await;
    let worker = join(member_config(&platform)).await;
    put_probe(&worker, "port", 1).await;
    until_shared(&[&worker], "port", 1).await;
    let address = worker.rest_addr();
    let is_free = || async { std::net::TcpListener::bind(address).map_err(|e| e.to_string()) };
    tokio::join!(worker.shutdown(), async {
        eventually("the port is free", is_free).await;
        assert_eq!(probe::runs("port")[0].now, 0);
    });
}
