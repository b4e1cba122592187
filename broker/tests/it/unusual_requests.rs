//! Requests that Kafka serves although its Java clients do not send them.

use protocol::ErrorCode;
use protocol::messages::update_features_request::FeatureUpdateKey;
use protocol::messages::{FetchRequest, ProduceRequest, UpdateFeaturesRequest};

use crate::wire::{Conn, batch, fetch_request, produce_request, start};

#[tokio::test]
async fn produce_timeout_does_not_cover_the_local_flush() {
    let dir = tempfile::tempdir().unwrap();
    let broker = start(dir.path()).await;
    let mut conn = Conn::connect(broker.addr()).await;
    conn.create("t", &[]).await;
    for timeout_ms in [-1, 0, 1] {
        let request = ProduceRequest { timeout_ms, ..produce_request("t", -1, batch(&["a"])) };
        assert_eq!(conn.call(9, &request).await.responses[0].partition_responses[0].error_code, 0);
    }
}

#[tokio::test]
async fn session_epoch_decides_whether_a_fetch_is_full() {
    let dir = tempfile::tempdir().unwrap();
    let broker = start(dir.path()).await;
    let mut conn = Conn::connect(broker.addr()).await;
    for (session_id, session_epoch, error) in [
        (-1, -1, ErrorCode::NONE),
        (7, 0, ErrorCode::NONE),
        (0, 1, ErrorCode::FETCH_SESSION_ID_NOT_FOUND),
    ] {
        let request = FetchRequest { session_id, session_epoch, ..fetch_request("t", 0, 0) };
        assert_eq!(conn.call(12, &request).await.error_code, error.0);
    }
}

#[tokio::test]
async fn lower_share_version_is_skipped_only_in_a_release_upgrade() {
    let dir = tempfile::tempdir().unwrap();
    let broker = start(dir.path()).await;
    let mut conn = Conn::connect(broker.addr()).await;
    let release = [("share.version", 1), ("kraft.version", 1), ("metadata.version", 30)].map(
        |(name, max_version_level)| FeatureUpdateKey {
            feature: name.into(),
            max_version_level,
            ..Default::default()
        },
    );
    for (count, error) in [(1, ErrorCode::INVALID_UPDATE_VERSION), (3, ErrorCode::NONE)] {
        let request = UpdateFeaturesRequest {
            feature_updates: release[..count].into(),
            ..Default::default()
        };
        assert_eq!(conn.call(2, &request).await.error_code, error.0);
    }
}
