//! Topic recreation while an instance is consuming.

use std::time::Duration;

use broker_testing::TestBroker;
use broker_testing::certificates::properties;
use serde_json::{Value, json};

use crate::support::{column, records, start};

#[tokio::test]
async fn unsent_records_do_not_cause_skips_after_topic_recreation() {
    let broker = TestBroker::start(&[("auto.create.topics.enable", "false")]).await;
    let (_proxy, api) = start(&broker.bootstrap(), properties(&[])).await;
    let topic = api.create_topic("t", 1).await;
    api.ok("POST /topics/t json", records([0, 1, 2])).await;
    let config = json!({ "name": "a", "format": "json", "auto.offset.reset": "earliest", "auto.commit.enable": false });
    api.ok("POST /consumers/g", config).await;
    let a = "/consumers/g/instances/a";
    let partitions = json!({ "partitions": [{ "topic": "t", "partition": 0 }] });
    api.ok(&format!("POST {a}/assignments"), partitions.clone()).await;
    api.until(&format!("{a}/records?max_bytes=1"), |it| it[0]["offset"] == 0).await;

    api.ok(&format!("DELETE {topic}"), Value::Null).await;
    api.until(&topic, |it| it["error_code"] == 40403).await;
    api.create_topic("t", 1).await;
    api.ok("POST /topics/t json", records([10, 11, 12])).await;
    // Time for the consumer to find the new topic. The result must be the same if it has not.
    tokio::time::sleep(Duration::from_secs(2)).await;
    // This rewinds to the unsent records, as a pause of a few seconds would.
    api.ok(&format!("POST {a}/assignments"), partitions).await;
    assert_eq!(column(&api.read(a, 1).await, "value")[0], 10);
}
