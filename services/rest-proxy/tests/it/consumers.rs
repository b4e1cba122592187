//! Consumer instances.

use broker_testing::TestBroker;
use broker_testing::certificates::properties;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::support::{Api, TIMEOUT, column, records, start};

fn first_partition() -> Value {
    json!({ "partitions": [{ "topic": "t", "partition": 0 }] })
}

/// Commits what the instance has been sent, and returns the group's offset.
async fn commit(api: &Api, instance: &str) -> Value {
    api.ok(&format!("POST {instance}/offsets"), Value::Null).await;
    api.ok(&format!("GET {instance}/offsets"), first_partition()).await["offsets"][0]["offset"]
        .clone()
}

#[tokio::test]
async fn unsent_records_are_not_committed() {
    let broker = TestBroker::start(&[("message.max.bytes", "20000000")]).await;
    let (proxy, api) =
        start(&broker.bootstrap(), properties(&[("max.request.size", "20000000")])).await;
    api.create_topic("t", 1).await;
    api.ok("POST /topics/t json", records([0, 1, 2])).await;
    let instance = api.subscribe("g", "json", "t").await;
    let one = api.until(&format!("{instance}/records?max_bytes=1"), |it| *it != json!([])).await;
    api.ok(&format!("POST {instance}/offsets"), json!({ "offsets": null })).await;
    assert_eq!(
        api.ok(&format!("GET {instance}/offsets"), first_partition()).await["offsets"],
        json!([])
    );
    assert_eq!((one.as_array().unwrap().len(), commit(&api, &instance).await), (1, json!(1)));
    assert_eq!(api.send(&format!("HEAD {instance}/records"), Value::Null).await.0, 405);
    assert_eq!(column(&api.read(&instance, 2).await, "value"), json!([1, 2]));

    // Exceed the socket buffers so that the client disconnects mid-response.
    api.ok("POST /topics/t json", records(["a".repeat(10_000_000)])).await;
    let mut socket = TcpStream::connect(proxy.addr()).await.unwrap();
    let request =
        format!("GET {instance}/records?timeout=60000 HTTP/1.1\r\nHost: localhost\r\n\r\n");
    socket.write_all(request.as_bytes()).await.unwrap();
    timeout(TIMEOUT, socket.read_u8()).await.unwrap().unwrap();
    drop(socket);
    assert_eq!(commit(&api, &instance).await, 3);
    assert_eq!(column(&api.read(&instance, 1).await, "offset"), json!([3]));
    assert_eq!(commit(&api, &instance).await, 4);
}

#[tokio::test]
async fn assigned_instance_can_seek_past_undecodable_records() {
    let broker = TestBroker::start(&[]).await;
    let (_proxy, api) = start(&broker.bootstrap(), properties(&[])).await;
    api.create_topic("t", 1).await;
    api.ok("POST /topics/t binary", records(["MA==", "Pw==", "Mg=="])).await;
    api.ok("POST /consumers/g", json!({ "name": "a", "format": "JSON" })).await;
    api.expect_error("POST /consumers/g", json!({ "name": "a" }), 40902).await;
    api.expect_error("POST /consumers/g", json!({ "format": "xml" }), 42204).await;
    let a = "/consumers/g/instances/a";
    api.expect_error(&format!("GET {a}/records"), Value::Null, 40903).await;
    api.expect_error(&format!("POST {a}/positions/end"), first_partition(), 40903).await;
    api.ok(&format!("POST {a}/assignments"), first_partition()).await;
    assert_eq!(api.get(&format!("{a}/assignments")).await, first_partition());
    api.expect_error(&format!("POST {a}/subscription"), json!({ "topics": ["t"] }), 40903).await;
    api.expect_error(&format!("GET {a}/records avro"), Value::Null, 40601).await;

    api.ok(&format!("POST {a}/positions/beginning"), first_partition()).await;
    assert_eq!(column(&api.read(a, 1).await, "value"), json!([0]));
    let rejection = api.until(&format!("{a}/records"), |it| *it != json!([])).await;
    assert_eq!(rejection["error_code"], 50002);
    let message = rejection["message"].as_str().unwrap();
    assert!(message.starts_with("the value at offset 1 of t-0"), "{message}");
    api.ok(
        &format!("POST {a}/positions"),
        json!({ "offsets": [{ "topic": "t", "partition": 0, "offset": 2 }] }),
    )
    .await;
    assert_eq!(column(&api.read(a, 1).await, "value"), json!([2]));
    for (time, offset) in [("2001-01-01T00:00:00Z", 0), ("2999-01-01T00:00:00Z", 3)] {
        let times = json!({ "timestamps": [{ "topic": "t", "partition": 0, "timestamp": time }] });
        api.ok(&format!("POST {a}/positions"), times).await;
        assert_eq!(commit(&api, a).await, offset);
    }
    api.ok(&format!("DELETE {a}"), Value::Null).await;
    api.expect_error(&format!("GET {a}/records"), Value::Null, 40403).await;
}
