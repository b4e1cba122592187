//! A stream of records.

use broker_testing::TestBroker;
use broker_testing::certificates::properties;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::support::{TIMEOUT, start};

#[tokio::test]
async fn stream_responds_incrementally_and_ends_on_shutdown() {
    let broker = TestBroker::start(&[]).await;
    let (proxy, api) = start(&broker.bootstrap(), properties(&[])).await;
    let topic = api.create_topic("t", 1).await;
    let (reader, mut writer) = TcpStream::connect(proxy.addr()).await.unwrap().into_split();
    let mut lines = BufReader::new(reader).lines();
    let mut next = async || loop {
        let line = timeout(TIMEOUT, lines.next_line()).await.unwrap().unwrap().unwrap();
        if line.starts_with('{') {
            return serde_json::from_str::<Value>(&line).unwrap();
        }
    };
    let head = format!(
        "POST {topic}/records HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n"
    );
    writer.write_all(head.as_bytes()).await.unwrap();
    let mut send = async |text: &str| {
        writer.write_all(format!("{:x}\r\n{text}\r\n", text.len()).as_bytes()).await.unwrap();
    };
    send(r#"{"value": {"type": "STRING", "data": "}"}} {"val"#).await;
    assert_eq!(next().await["offset"], 0);
    send(&format!("ue\": 1}}\n{}", "{}".repeat(1200))).await;
    assert_eq!(next().await["error_code"], 400);
    for offset in 1..=1200 {
        assert_eq!(next().await["offset"], offset);
    }
    timeout(TIMEOUT, proxy.shutdown()).await.unwrap();
    assert_eq!(next().await["error_code"], 503);
}
