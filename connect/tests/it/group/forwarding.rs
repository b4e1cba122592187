//! Requests to a worker that is not the leader.

use connect::herder::{PutMode, TaskId};
use connect::{HerderError, Idle, WorkerHandle};
use reqwest::Method;
use serde_json::json;

use super::{join, member_config, probe, put_probe, until_shared};
use crate::support::{Platform, append, eventually};

/// The platform's own worker is a follower.
async fn three_workers() -> (Platform, [WorkerHandle; 2]) {
    let mut platform = Platform::without_worker().await;
    let others = [join(member_config(&platform)).await, join(member_config(&platform)).await];
    platform.start_worker_with(member_config(&platform)).await;
    (platform, others)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_creates_pauses_rewinds_and_deletes_a_connector() {
    let (platform, others) = three_workers().await;
    append(&platform.file("in.txt"), "one\ntwo\n");
    let config = json!({ "connector.class": "FileStreamSource", "file": "in.txt", "topic": "t" });
    let create = Some(json!({ "name": "a b", "config": config }));
    let (code, info) = platform.request(Method::POST, "/connectors", create.clone()).await;
    assert_eq!((code, &info["config"]["topic"]), (201, &json!("t")), "{info}");
    assert_eq!(platform.request(Method::POST, "/connectors", create).await.0, 409);
    for herder in [platform.herder(), others[0].herder(), others[1].herder()] {
        eventually("idle on every worker", || async {
            let idle = herder.idle("a b").await;
            if matches!(idle, Ok(Idle::Idle)) { Ok(()) } else { Err(format!("{idle:?}")) }
        })
        .await;
    }
    assert_eq!(platform.put("/connectors/a b/pause?forward=false", None).await.0, 409);
    assert_eq!(platform.put("/connectors/none/pause", None).await.0, 404);
    assert_eq!(platform.put("/connectors/a b/pause", None).await.0, 202);
    platform.until_state("a b", Some(0), "PAUSED").await;
    let offsets = "/connectors/a b/offsets";
    assert_eq!(platform.get(offsets).await.1["offsets"][0]["offset"]["position"], 8);
    assert_eq!(platform.request(Method::DELETE, offsets, None).await.0, 400);
    assert_eq!(platform.put("/connectors/a b/stop", None).await.0, 204);
    let rewound = json!({ "offsets": [{ "partition": { "filename": "in.txt" }, "offset": { "position": 4 } }] });
    let (code, answer) = platform.request(Method::PATCH, offsets, Some(rewound)).await;
    assert_eq!(code, 200, "{answer}");
    let patch = Some(json!({ "topic": "u" }));
    let (_, info) = platform.request(Method::PATCH, "/connectors/a b/config", patch).await;
    assert_eq!(info["config"]["topic"], "u", "{info}");
    assert_eq!(platform.put("/connectors/a b/resume", None).await.0, 202);
    assert_eq!(platform.records("u", 1).await[0].value.as_deref(), Some(&b"two"[..]));
    assert_eq!(platform.request(Method::DELETE, "/connectors/a b", None).await.0, 204);
    assert_eq!(platform.get("/connectors").await.1, json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_reaches_the_worker_that_runs_the_task() {
    let platform = Platform::without_worker().await;
    let (leader, follower) =
        (join(member_config(&platform)).await, join(member_config(&platform)).await);
    put_probe(&follower, "restarted", 2).await;
    until_shared(&[&leader, &follower], "restarted", 1).await;
    let starts = || probe::runs("restarted").iter().map(|runs| runs.starts).collect::<Vec<_>>();
    let mut expected = starts();
    for task in [Some(0), Some(1), None] {
        match task {
            Some(task) => {
                follower.herder().restart_task(&TaskId::new("restarted", task)).await.unwrap();
                expected[task as usize] += 1;
            }
            None => {
                follower.herder().restart("restarted", true, false).await.unwrap();
                expected.iter_mut().for_each(|starts| *starts += 1);
            }
        }
        eventually("the restart", || async {
            if starts() == expected { Ok(()) } else { Err(format!("{:?}", starts())) }
        })
        .await;
    }
    let unknown = follower.herder().restart_task(&TaskId::new("restarted", 2)).await;
    assert!(matches!(unknown, Err(HerderError::NotFound(_))), "{unknown:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_workers_may_submit_task_configs_and_outside_files() {
    let (platform, _others) = three_workers().await;
    let outside = platform.file("../outside.txt");
    let config = json!({ "connector.class": "FileStreamSource", "file": outside, "topic": "t" });
    assert_eq!(platform.put("/connectors/a/config", Some(config.clone())).await.0, 400);
    let (herder, config) = (platform.herder(), serde_json::from_value(config).unwrap());
    let put = herder.put_config("a", config, PutMode::CreateOrUpdate, None).await.unwrap();
    assert!(put.created && put.changed);
    platform.until_state("a", Some(0), "RUNNING").await;
    let (code, answer) =
        platform.request(Method::POST, "/connectors/a/tasks", Some(json!([]))).await;
    assert_eq!(code, 400, "{answer}");
    assert!(answer["message"].as_str().unwrap().contains("no signature"), "{answer}");
}
