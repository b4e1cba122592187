//! `controller_mutation_rate`.

use protocol::messages::create_partitions_request::CreatePartitionsTopic;
use protocol::messages::create_topics_request::CreatableTopic;
use protocol::messages::{CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest};
use protocol::{ErrorCode, Str};

use super::{ANONYMOUS, WINDOWS, call, set};
use crate::support::TestBroker;

/// A burst of 0.72 partitions.
const RATE: Option<f64> = Some(0.0001);
const EXCEEDED: i16 = ErrorCode::THROTTLING_QUOTA_EXCEEDED.0;

pub(super) fn create(names: &[&str]) -> CreateTopicsRequest {
    let topics = names.iter().map(|name| CreatableTopic {
        name: Str::copy(name),
        num_partitions: 1,
        replication_factor: -1,
        ..Default::default()
    });
    CreateTopicsRequest { topics: topics.collect(), ..Default::default() }
}

#[tokio::test]
async fn rejects_new_versions_and_delays_old_versions() {
    let broker = TestBroker::start(&WINDOWS).await;
    set(&broker, ANONYMOUS, "controller_mutation_rate", RATE).await;
    let created = call(&broker, &create(&["not valid", "a", "b"]), 6).await;
    let codes: Vec<i16> = created.topics.iter().map(|topic| topic.error_code).collect();
    assert_eq!(codes, [ErrorCode::INVALID_TOPIC_EXCEPTION.0, 0, EXCEEDED]);
    assert_eq!(created.throttle_time_ms, 2_800_000);

    let topic = CreatePartitionsTopic { name: "a".into(), count: 2, assignments: None };
    let grow = CreatePartitionsRequest { topics: vec![topic], ..Default::default() };
    let delete = DeleteTopicsRequest { topic_names: vec!["a".into()], ..Default::default() };
    assert_eq!(call(&broker, &grow, 3).await.results[0].error_code, EXCEEDED);
    assert_eq!(call(&broker, &delete, 5).await.responses[0].error_code, EXCEEDED);

    // Each partition is a further 10,000 seconds of debt.
    let partitions_owed = |throttle_time_ms: i32| throttle_time_ms / 10_000_000;
    let created = call(&broker, &create(&["b"]), 5).await;
    assert_eq!((created.topics[0].error_code, partitions_owed(created.throttle_time_ms)), (0, 1));
    let grown = call(&broker, &grow, 2).await;
    assert_eq!((grown.results[0].error_code, partitions_owed(grown.throttle_time_ms)), (0, 2));
    let deleted = call(&broker, &delete, 4).await;
    assert_eq!(
        (deleted.responses[0].error_code, partitions_owed(deleted.throttle_time_ms)),
        (0, 4)
    );
}
