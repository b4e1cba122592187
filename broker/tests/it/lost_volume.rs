//! Replacement of a lost volume, using the same requests as the operator.

use std::time::Instant;

use protocol::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use protocol::messages::elect_leaders_request::TopicPartitions;
use protocol::messages::{
    AddRaftVoterRequest, CreateTopicsRequest, ElectLeadersRequest, RemoveRaftVoterRequest,
};
use protocol::{ErrorCode, Uuid};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use crate::cluster_protocol::{SOON, ask, connect, quorum, topic};
use crate::three::Cluster;

/// Polls the replica report for broker 2 until it contains `part`.
async fn until_told(cluster: &Cluster, part: &str) {
    until_answered(cluster, ("GET", "/safety/replicas?brokers=2"), part).await;
}

/// Repeats a request until the response contains `part`.
pub(crate) async fn until_answered(cluster: &Cluster, (method, path): (&str, &str), part: &str) {
    let begun = Instant::now();
    loop {
        let (_, body) = ask(cluster, method, path).await;
        if body.contains(part) {
            return;
        }
        assert!(begun.elapsed() < SOON, "{part} is not in {body}");
    }
}

async fn remove_voter(cluster: &Cluster, directory: Uuid) {
    let begun = Instant::now();
    let request =
        RemoveRaftVoterRequest { cluster_id: None, voter_id: 2, voter_directory_id: directory };
    loop {
        let code = connect(cluster, 0).await.call(&request, 0).await.error_code;
        if code == 0 || ErrorCode(code) == ErrorCode::VOTER_NOT_FOUND {
            return;
        }
        assert!(begun.elapsed() < SOON, "{:?}", ErrorCode(code));
    }
}

async fn add_voter(cluster: &Cluster, directory: Uuid) {
    let begun = Instant::now();
    let request = AddRaftVoterRequest {
        voter_id: 2,
        cluster_id: None,
        voter_directory_id: directory,
        ..Default::default()
    };
    loop {
        let code = connect(cluster, 0).await.call(&request, 0).await.error_code;
        if code == 0 || ErrorCode(code) == ErrorCode::DUPLICATE_VOTER {
            return;
        }
        assert!(begun.elapsed() < SOON, "{:?}", ErrorCode(code));
    }
}

/// Returns the directory id of broker 2.
async fn folder(cluster: &Cluster) -> Uuid {
    let (replicas, _) = quorum(cluster, 0).await;
    replicas.iter().find(|(id, _)| *id == 2).unwrap().1
}

/// Restarts the stopped broker 2 with an empty disk and makes it a voter again.
async fn come_back_empty(cluster: &mut Cluster, old: Uuid) {
    remove_voter(cluster, old).await;
    cluster.lose_disk(2);
    cluster.come_back(2).await;
    let begun = Instant::now();
    let new = loop {
        let (replicas, _) = quorum(cluster, 0).await;
        // The old directory stays listed for a few minutes.
        if let Some(found) = replicas.iter().find(|(id, folder)| *id == 2 && *folder != old) {
            break found.1;
        }
        assert!(begun.elapsed() < SOON, "{replicas:?}");
    };
    add_voter(cluster, new).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn voter_with_empty_disk_rejoins_and_catches_up() {
    let mut cluster = Cluster::start(3).await;
    topic(&cluster).await;
    let old = folder(&cluster).await;
    cluster.kill(2).await;
    until_told(&cluster, r#""behind":1,"sole":0"#).await;
    // Losing the other two brokers would leave no copy.
    let (_, body) = ask(&cluster, "GET", "/safety/replicas?brokers=0,1").await;
    assert!(body.contains(r#""sole":1"#) && body.contains(r#""soleTopics":["t"]"#), "{body}");

    come_back_empty(&mut cluster, old).await;
    until_told(&cluster, r#""behind":0,"sole":0"#).await;
    let (_, body) = ask(&cluster, "GET", "/safety/restart?brokers=0").await;
    assert!(body.contains(r#""safe":true"#), "{body}");
    cluster.end().await;
}

/// Creates a topic whose only replica is on broker 2.
async fn lonely_topic(cluster: &Cluster) {
    let assignment = CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![2] };
    let lonely = CreatableTopic {
        name: "lonely".into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: vec![assignment],
        ..Default::default()
    };
    let request =
        CreateTopicsRequest { topics: vec![lonely], timeout_ms: 10_000, ..Default::default() };
    let answer = connect(cluster, 0).await.call(&request, 7).await;
    assert_eq!(ErrorCode(answer.topics[0].error_code), ErrorCode::NONE);
}

/// The data is lost: no other replica can restore it.
#[tokio::test(flavor = "multi_thread")]
async fn does_not_wait_for_partition_whose_only_replica_was_lost() {
    let mut cluster = Cluster::start(3).await;
    topic(&cluster).await;
    lonely_topic(&cluster).await;
    let old = folder(&cluster).await;
    cluster.kill(2).await;
    until_told(&cluster, r#""behind":2,"sole":1"#).await;
    come_back_empty(&mut cluster, old).await;
    until_told(&cluster, r#""behind":0,"sole":1,"unelectable":1"#).await;
    until_told(&cluster, r#""unelectableTopics":["lonely"]"#).await;
    // Its reassignment completes only after the election and does not block others.
    let (_, body) = ask(&cluster, "POST", "/safety/evacuate?brokers=2").await;
    assert!(body.contains(r#""planned":1"#), "{body}");
    until_answered(&cluster, ("POST", "/safety/spread"), r#""planned":0,"moving":0"#).await;

    let topics = vec![TopicPartitions { topic: "lonely".into(), partitions: vec![0] }];
    let unclean = ElectLeadersRequest {
        election_type: 1,
        topic_partitions: Some(topics),
        timeout_ms: 10_000,
    };
    let answer = connect(&cluster, 0).await.call(&unclean, 2).await;
    let code = answer.replica_election_results[0].partition_result[0].error_code;
    assert_eq!(ErrorCode(code), ErrorCode::NONE);
    until_told(&cluster, r#""behind":0,"sole":0,"unelectable":0"#).await;
    cluster.end().await;
}

/// Returns the cluster id and metadata log end offset from a broker's unforwarded response.
async fn origin(cluster: &Cluster, id: usize) -> (String, u64) {
    let admin = cluster.brokers[id].as_ref().unwrap().admin_addr().unwrap();
    let mut stream = TcpStream::connect(admin).await.unwrap();
    let request = b"GET /safety/quorum HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
    stream.write_all(request).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    let header = |name: &str| {
        let value = answer.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
        value.unwrap_or_else(|| panic!("no {name}: {answer}")).to_owned()
    };
    (header("vltava-cluster-id"), header("vltava-metadata-offset").parse().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn responses_include_cluster_id_and_metadata_offset() {
    let cluster = Cluster::start(3).await;
    let (id, before) = origin(&cluster, 0).await;
    assert_eq!(id, "three");
    topic(&cluster).await;
    let begun = Instant::now();
    while origin(&cluster, 0).await.1 <= before {
        assert!(begun.elapsed() < SOON, "a new topic is not in its metadata");
    }
    cluster.end().await;
}
