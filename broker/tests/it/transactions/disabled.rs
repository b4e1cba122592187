//! Disabling transactions before a downgrade.

use protocol::messages::UpdateFeaturesRequest;
use protocol::messages::update_features_request::FeatureUpdateKey;

use super::*;

const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;
const UNSAFE_DOWNGRADE: i8 = 3;

/// Sets the level of `transaction.version`. Returns the message if it is rejected.
async fn set_level(conn: &mut Conn, level: i16, kind: i8) -> Result<(), String> {
    let update = FeatureUpdateKey {
        feature: "transaction.version".into(),
        max_version_level: level,
        upgrade_type: kind,
        ..Default::default()
    };
    let request = UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() };
    let response = conn.call(&request, 2).await;
    match ErrorCode(response.error_code) {
        ErrorCode::NONE => Ok(()),
        code => {
            assert_eq!(code, ErrorCode::INVALID_UPDATE_VERSION);
            Err(response.error_message.unwrap().to_string())
        }
    }
}

/// An earlier version would treat open transactions, even if aborted later, as committed.
#[tokio::test]
async fn disabling_requires_unsafe_downgrade_and_no_open_transaction() {
    let (broker, mut conn) = start(&[]).await;
    let producer = init(&mut conn, "a").await;
    assert_eq!(add(&mut conn, ("a", producer), &[0], false, 3).await, [ErrorCode::NONE]);
    let error = set_level(&mut conn, 0, SAFE_DOWNGRADE).await.unwrap_err();
    assert!(error.contains("--unsafe"), "{error}");
    assert!(set_level(&mut conn, 0, 0).await.is_err(), "an unknown type is none");
    let error = set_level(&mut conn, 0, UNSAFE_DOWNGRADE).await.unwrap_err();
    assert!(error.contains("transactions are open") && error.contains(": a;"), "{error}");
    assert_eq!(end(&mut conn, ("a", producer), true, 4).await, Ok((-1, -1)));
    wait_for_state(&mut conn, "a", "CompleteCommit").await;
    assert_eq!(set_level(&mut conn, 0, UNSAFE_DOWNGRADE).await, Ok(()));
    assert!(set_level(&mut conn, 1, UNSAFE_DOWNGRADE).await.is_err(), "that is an upgrade");

    let mut conn = find(&broker).await;
    let another = conn.call(&init_request("b", (-1, -1)), 5).await;
    assert_eq!(ErrorCode(another.error_code), ErrorCode::COORDINATOR_NOT_AVAILABLE);
    assert_eq!(end(&mut conn, ("a", producer), true, 4).await, Ok((-1, -1)), "as before");
    assert_eq!(set_level(&mut conn, 2, UPGRADE).await, Ok(()));
    init(&mut conn, "b").await;
}

#[tokio::test]
async fn safe_downgrade_succeeds_if_transactions_were_never_used() {
    let broker = TestBroker::start(&[]).await;
    let mut conn = broker.connect().await;
    assert_eq!(set_level(&mut conn, 0, SAFE_DOWNGRADE).await, Ok(()));
    let request = FindCoordinatorRequest { key: "a".into(), key_type: 1, ..Default::default() };
    let found = conn.call(&request, 3).await;
    assert_eq!(ErrorCode(found.error_code), ErrorCode::COORDINATOR_NOT_AVAILABLE);
    assert!(found.error_message.unwrap().contains("transactions are off"));
}
