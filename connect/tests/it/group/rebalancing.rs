//! Task distribution as workers join and leave.

use connect::Worker;

use super::proxy::Proxy;
use super::{join, member_config, probe, put_probe, wait_until_balanced};
use crate::support::{TestEnv, eventually};

fn assert_no_concurrent_runs(connector: &str) {
    let runs = probe::runs(connector);
    assert!(!runs.is_empty() && runs.iter().all(|runs| runs.max_concurrent == 1), "{runs:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn rebalances_tasks_when_workers_join_and_leave() {
    for protocol in ["sessioned", "eager"] {
        let env = TestEnv::without_worker().await;
        let mut config = member_config(&env);
        config.properties.insert("connect.protocol".to_owned(), protocol.to_owned());
        let leader = join(config.clone()).await;
        put_probe(&leader, protocol, 6).await;
        wait_until_balanced(&[&leader], protocol, 6).await;
        let second = join(config.clone()).await;
        wait_until_balanced(&[&leader, &second], protocol, 3).await;
        let undisturbed = probe::runs(protocol).iter().filter(|runs| runs.starts == 1).count();
        assert_eq!(undisturbed, if protocol == "eager" { 0 } else { 3 });
        let third = join(config).await;
        wait_until_balanced(&[&leader, &second, &third], protocol, 2).await;
        put_probe(&third, protocol, 12).await;
        wait_until_balanced(&[&leader, &second, &third], protocol, 4).await;
        leader.shutdown().await;
        wait_until_balanced(&[&second, &third], protocol, 6).await;
        put_probe(&second, protocol, 2).await;
        wait_until_balanced(&[&second, &third], protocol, 1).await;
        tokio::join!(second.shutdown(), third.shutdown());
        assert_no_concurrent_runs(protocol);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn partitioned_leader_stops_tasks_before_reassignment() {
    let env = TestEnv::without_worker().await;
    let proxy = Proxy::start(env.bootstrap().parse().unwrap());
    let mut config = member_config(&env);
    config.bootstrap = proxy.address.to_string();
    let leader = join(config).await;
    let (second, third) = tokio::join!(join(member_config(&env)), join(member_config(&env)));
    put_probe(&second, "cut", 6).await;
    wait_until_balanced(&[&leader, &second, &third], "cut", 2).await;
    proxy.cut(true);
    wait_until_balanced(&[&second, &third], "cut", 3).await;
    proxy.cut(false);
    wait_until_balanced(&[&leader, &second, &third], "cut", 2).await;
    tokio::join!(leader.shutdown(), second.shutdown(), third.shutdown());
    assert_no_concurrent_runs("cut");
}

/// The session timeout far exceeds the test timeout.
#[tokio::test(flavor = "multi_thread")]
async fn killed_worker_rejoins_before_session_timeout() {
    let env = TestEnv::without_worker().await;
    let mut config = member_config(&env);
    config.properties.insert("session.timeout.ms".to_owned(), "600000".to_owned());
    let killable_runtime = tokio::runtime::Runtime::new().unwrap();
    let killed = killable_runtime.spawn(join(config.clone())).await.unwrap();
    for name in ["early", "late"] {
        put_probe(&killed, name, 2).await;
        wait_until_balanced(&[&killed], name, 2).await;
    }
    std::thread::spawn(move || drop(killable_runtime)).join().unwrap();
    config.rest_listen = killed.rest_addr();
    let back = Worker::start(config).await.unwrap();
    eventually("all tasks run again", || async {
        let runs = [probe::runs("early"), probe::runs("late")].concat();
        if runs.iter().all(|runs| runs.now == 1) { Ok(()) } else { Err(format!("{runs:?}")) }
    })
    .await;
    back.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn workers_with_different_config_topic_form_separate_group() {
    let env = TestEnv::without_worker().await;
    let mut config = member_config(&env);
    config.config_topic = "other-configs".to_owned();
    config.status_topic = "other-status".to_owned();
    let first = join(member_config(&env)).await;
    put_probe(&first, "here", 2).await;
    let other = join(config.clone()).await;
    put_probe(&other, "there", 2).await;
    wait_until_balanced(&[&other], "there", 2).await;
    wait_until_balanced(&[&first], "here", 2).await;
    assert_eq!(first.herder().connectors().unwrap(), ["here"]);
    first.shutdown().await;
    // This holds even though the first group is now empty.
    let later = join(config).await;
    wait_until_balanced(&[&other, &later], "there", 1).await;
    tokio::join!(other.shutdown(), later.shutdown());
    assert_no_concurrent_runs("there");
}
