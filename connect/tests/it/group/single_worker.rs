//! Single-worker groups.

use std::time::Duration;

use connect::WorkerHandle;

use super::proxy::Proxy;
use super::{join, member_config, probe, put_probe, wait_until_balanced};
use crate::support::{TestEnv, eventually};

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
    let mut env = TestEnv::without_worker().await;
    let worker = join(member_config(&env)).await;
    put_probe(&worker, "outage", 1).await;
    wait_until_balanced(&[&worker], "outage", 1).await;
    env.stop_broker().await;
    tokio::time::sleep(OUTAGE).await;
    env.start_broker().await;
    assert_continues(worker, "outage").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tasks_resume_after_worker_is_expelled() {
    let env = TestEnv::without_worker().await;
    let proxy = Proxy::start(env.bootstrap().parse().unwrap());
    let mut config = member_config(&env);
    config.bootstrap = proxy.address.to_string();
    let worker = join(config.clone()).await;
    put_probe(&worker, "expelled", 1).await;
    wait_until_balanced(&[&worker], "expelled", 1).await;
    proxy.cut(true);
    let admin = env.client().admin();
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
    let env = TestEnv::without_worker().await;
    let mut config = member_config(&env);
    for (key, value) in [("session.timeout.ms", "600000"), ("worker.instance.name", "only")] {
        config.properties.insert(key.to_owned(), value.to_owned());
    }
    let killable_runtime = tokio::runtime::Runtime::new().unwrap();
    let killed = killable_runtime.spawn(join(config.clone())).await.unwrap();
    put_probe(&killed, "named", 1).await;
    wait_until_balanced(&[&killed], "named", 1).await;
    std::thread::spawn(move || drop(killable_runtime)).join().unwrap();
    let back = connect::Worker::start(config).await.unwrap();
    wait_until_balanced(&[&back], "named", 1).await;
    back.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn releases_port_only_after_tasks_stop() {
    let env = TestEnv::without_worker().await;
    let worker = join(member_config(&env)).await;
    put_probe(&worker, "port", 1).await;
    wait_until_balanced(&[&worker], "port", 1).await;
    let address = worker.rest_addr();
    let is_free = || async { std::net::TcpListener::bind(address).map_err(|e| e.to_string()) };
    tokio::join!(worker.shutdown(), async {
        eventually("the port is free", is_free).await;
        assert_eq!(probe::runs("port")[0].now, 0);
    });
}
