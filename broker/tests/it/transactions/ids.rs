use protocol::messages::update_features_request::FeatureUpdateKey;
use protocol::messages::{ListTransactionsRequest, UpdateFeaturesRequest};

use super::*;

#[tokio::test]
async fn every_version_assigns_transactional_id_to_latest_producer() {
    let (_broker, mut conn) = start(&[]).await;
    let first = init(&mut conn, "a").await;
    for version in 0..=6 {
        let response = conn.call(&init_request("a", (-1, -1)), version).await;
        let expected = (ErrorCode::NONE, first.0, first.1 + 1 + version);
        let got = (ErrorCode(response.error_code), response.producer_id, response.producer_epoch);
        assert_eq!(got, expected, "v{version}");
    }
}

/// KIP-360.
#[tokio::test]
async fn producer_recovers_from_error_unless_fenced() {
    let (_broker, mut conn) = start(&[]).await;
    let first = init(&mut conn, "a").await;
    let next = init_as(&mut conn, &init_request("a", first)).await;
    assert_eq!((next.producer_id, next.producer_epoch), (first.0, first.1 + 1));
    init(&mut conn, "a").await;
    for (version, fenced) in
        [(3, ErrorCode::INVALID_PRODUCER_EPOCH), (4, ErrorCode::PRODUCER_FENCED)]
    {
        let response = conn.call(&init_request("a", first), version).await;
        assert_eq!(ErrorCode(response.error_code), fenced, "v{version}");
    }
    let half = init_as(&mut conn, &init_request("a", (first.0, -1))).await;
    assert_eq!(ErrorCode(half.error_code), ErrorCode::INVALID_REQUEST);
}

#[tokio::test]
async fn two_phase_commit_needs_the_config() {
    for (enabled, expected) in
        [("false", ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED), ("true", ErrorCode::NONE)]
    {
        let (_broker, mut conn) = start(&[("transaction.two.phase.commit.enable", enabled)]).await;
        init(&mut conn, "a").await;
        let request = InitProducerIdRequest {
            enable2_pc: true,
            transaction_timeout_ms: 0,
            ..init_request("a", (-1, -1))
        };
        assert_eq!(ErrorCode(conn.call(&request, 6).await.error_code), expected);
    }
}

#[tokio::test]
async fn ids_are_listed_by_state_producer_duration_and_pattern() {
    let (_broker, mut conn) = start(&[]).await;
    let first = init(&mut conn, "first").await;
    let second = init(&mut conn, "second").await;
    assert_eq!(add(&mut conn, ("second", second), &[0], false, 3).await, [ErrorCode::NONE]);
    let all = ListTransactionsRequest { duration_filter: -1, ..Default::default() };
    let table = [
        (all.clone(), vec!["first", "second"]),
        (
            ListTransactionsRequest { state_filters: vec!["Ongoing".into()], ..all.clone() },
            vec!["second"],
        ),
        (
            ListTransactionsRequest { producer_id_filters: vec![first.0], ..all.clone() },
            vec!["first"],
        ),
        (ListTransactionsRequest { duration_filter: 3_600_000, ..all.clone() }, vec!["first"]),
        (
            ListTransactionsRequest {
                transactional_id_pattern: Some("s.*d".into()),
                ..all.clone()
            },
            vec!["second"],
        ),
        (
            ListTransactionsRequest { transactional_id_pattern: Some("s".into()), ..all.clone() },
            vec![],
        ),
    ];
    for (request, expected) in table {
        let response = conn.call(&request, 2).await;
        let ids: Vec<&str> =
            response.transaction_states.iter().map(|item| &*item.transactional_id).collect();
        assert_eq!((response.error_code, ids), (0, expected), "{request:?}");
    }
    let request = ListTransactionsRequest {
        state_filters: vec!["Ongoing".into(), "Wild".into()],
        transactional_id_pattern: Some("(".into()),
        ..all
    };
    let response = conn.call(&request, 2).await;
    assert_eq!(ErrorCode(response.error_code), ErrorCode::INVALID_REGULAR_EXPRESSION);
    assert_eq!(response.unknown_state_filters, ["Wild"]);
}

/// A client keeps using the API versions negotiated when it connected.
#[tokio::test]
async fn transactions_end_in_each_version_after_the_level_is_lowered() {
    let (_broker, mut conn) = start(&[]).await;
    let producer = init(&mut conn, "a").await;
    assert_eq!(add(&mut conn, ("a", producer), &[0], false, 3).await, [ErrorCode::NONE]);
    let lower = FeatureUpdateKey {
        feature: "transaction.version".into(),
        max_version_level: 1,
        upgrade_type: 2,
        ..Default::default()
    };
    let request = UpdateFeaturesRequest {
        timeout_ms: 10_000,
        feature_updates: vec![lower],
        ..Default::default()
    };
    assert_eq!(ErrorCode(conn.call(&request, 2).await.error_code), ErrorCode::NONE);
    let next = (producer.0, producer.1 + 1);
    assert_eq!(end(&mut conn, ("a", producer), true, 5).await, Ok(next));
    wait_for_state(&mut conn, "a", "CompleteCommit").await;
    assert_eq!(add(&mut conn, ("a", next), &[0], false, 3).await, [ErrorCode::NONE]);
    assert_eq!(end(&mut conn, ("a", next), true, 4).await, Ok((-1, -1)));
    wait_for_state(&mut conn, "a", "CompleteCommit").await;
    assert_eq!(add(&mut conn, ("a", next), &[0], false, 3).await, [ErrorCode::NONE]);
}
