//! A sink that reads from another cluster than its worker's.

use serde_json::json;

use crate::support::TestEnv;

#[tokio::test(flavor = "multi_thread")]
async fn reads_records_and_manages_offsets_on_the_named_cluster() {
    let (mut local, remote) = tokio::join!(TestEnv::start(), TestEnv::without_worker());
    local.produce("t", &[Some("local")]).await;
    remote.produce("t", &[Some("a"), Some("b")]).await;
    let config = json!({
        "connector.class": "FileStreamSink", "file": "out", "topics": "t",
        "consumer.override.bootstrap.servers": remote.bootstrap(),
        "consumer.override.client.dns.lookup": "use_all_dns_ips",
    });
    local.create("s", config).await;
    local.wait_until_idle("s").await;
    local.wait_for_lines("out", &["a", "b"]).await;
    let offsets = local.get("/connectors/s/offsets").await.1;
    assert_eq!(offsets["offsets"][0]["offset"]["kafka_offset"], 2);
    local.put("/connectors/s/stop", None).await;
    local.herder().reset_offsets("s").await.unwrap();
    assert_eq!(local.herder().offsets("s").await.unwrap(), []);
    local.stop_worker().await;
}
