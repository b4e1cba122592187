//! Offsets of a connector whose tasks are on several workers.

use super::{join, member_config, probe, put_probe, wait_until_balanced};
use crate::support::{TestEnv, eventually};

#[tokio::test(flavor = "multi_thread")]
async fn offset_reset_waits_for_task_starting_on_other_worker() {
    let env = TestEnv::without_worker().await;
    let leader = join(member_config(&env)).await;
    put_probe(&leader, "starting", 2).await;
    wait_until_balanced(&[&leader], "starting", 2).await;
    let mut config = member_config(&env);
    config.plugins = env.worker_config().plugins;
    config.plugins.add([probe::SLOW_PLUGIN]);
    let follower = join(config).await;
    eventually("a task starts on the follower", || async {
        let runs = probe::runs("starting");
        if runs.iter().any(|runs| runs.starts > 1) { Ok(()) } else { Err(format!("{runs:?}")) }
    })
    .await;
    leader.herder().stop("starting").await.unwrap();
    leader.herder().reset_offsets("starting").await.unwrap();
    let runs = probe::runs("starting");
    assert!(runs.iter().all(|runs| runs.now == 0), "{runs:?}");
    follower.shutdown().await;
    leader.shutdown().await;
}
