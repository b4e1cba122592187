//! Metrics that clients push (KIP-714).

use bytes::Bytes;
use protocol::messages::{
    ApiVersionsRequest, GetTelemetrySubscriptionsRequest, PushTelemetryRequest,
};
use protocol::{ApiKey, ErrorCode, Uuid};

use crate::admin::alter;
use crate::cluster_protocol::http;
use crate::support::TestBroker;

/// `ConfigResource.Type.CLIENT_METRICS`.
const CLIENT_METRICS: i8 = 16;
const SET: i8 = 0;

/// Encodes a gauge as OpenTelemetry's `MetricsData`.
fn gauge(name: &str, value: f64) -> Vec<u8> {
    let nested = |number: u8, body: &[u8]| [&[(number << 3) | 2, body.len() as u8], body].concat();
    let point = [&[0x21], &value.to_le_bytes()[..]].concat();
    let metric = [nested(1, name.as_bytes()), nested(5, &nested(1, &point))].concat();
    nested(1, &nested(2, &nested(2, &metric)))
}

#[tokio::test]
async fn exports_the_subscribed_metrics_of_matching_clients() {
    let broker = TestBroker::start(&[("telemetry.max.bytes", "200")]).await;
    let mut conn = broker.connect().await;
    let before = conn.call(&ApiVersionsRequest::default(), 0).await;
    for (selector, expected) in
        [("client_id=(", ErrorCode::INVALID_CONFIG), ("client_software_name=sh.p", ErrorCode::NONE)]
    {
        let configs = [("metrics", SET, Some("org.apache.kafka.")), ("match", SET, Some(selector))];
        assert_eq!(alter(&mut conn, CLIENT_METRICS, "shop", &configs).await.0, expected);
    }
    let unmatched = conn.call(&GetTelemetrySubscriptionsRequest::default(), 0).await;
    assert!(unmatched.requested_metrics.is_empty());
    let software = ApiVersionsRequest {
        client_software_name: "shop".into(),
        client_software_version: "1".into(),
    };
    let after = conn.call(&software, 3).await;
    let push_key = i16::from(ApiKey::PushTelemetry);
    let is_advertised =
        [before, after].map(|it| it.api_keys.iter().any(|api| api.api_key == push_key));
    assert_eq!(is_advertised, [false, true]);
    let matched = conn.call(&GetTelemetrySubscriptionsRequest::default(), 0).await;
    assert_eq!(matched.requested_metrics, ["org.apache.kafka."]);

    let push = || PushTelemetryRequest {
        client_instance_id: matched.client_instance_id,
        subscription_id: matched.subscription_id,
        metrics: [gauge("org.apache.kafka.latency.avg", 1.5), gauge("other", 2.0)].concat().into(),
        ..Default::default()
    };
    let subscription_id = unmatched.subscription_id;
    for (request, expected) in [
        (
            PushTelemetryRequest { client_instance_id: Uuid::ZERO, ..push() },
            ErrorCode::INVALID_REQUEST,
        ),
        (PushTelemetryRequest { subscription_id, ..push() }, ErrorCode::UNKNOWN_SUBSCRIPTION_ID),
        (
            PushTelemetryRequest { compression_type: 9, ..push() },
            ErrorCode::UNSUPPORTED_COMPRESSION_TYPE,
        ),
        (
            PushTelemetryRequest { metrics: vec![0; 201].into(), ..push() },
            ErrorCode::TELEMETRY_TOO_LARGE,
        ),
        (
            PushTelemetryRequest { metrics: Bytes::from_static(b"\xff"), ..push() },
            ErrorCode::INVALID_RECORD,
        ),
        (push(), ErrorCode::NONE),
        (push(), ErrorCode::THROTTLING_QUOTA_EXCEEDED),
        (PushTelemetryRequest { terminating: true, ..push() }, ErrorCode::NONE),
    ] {
        assert_eq!(ErrorCode(conn.call(&request, 0).await.error_code), expected);
    }
    let (_, text) = http(broker.handle().admin_addr().unwrap(), "GET", "/metrics").await;
    let series: Vec<_> = text.lines().filter(|line| line.starts_with("vltava_client_")).collect();
    let [latency] = series[..] else { panic!("{series:?}") };
    assert!(latency.starts_with("vltava_client_latency_avg{"), "{latency}");
    assert!(latency.ends_with(r#"principal="User:ANONYMOUS"} 1.5"#), "{latency}");
    assert!(text.contains(r#"telemetry_rejected_pushes_total{code="INVALID_RECORD"} 1"#));
}
