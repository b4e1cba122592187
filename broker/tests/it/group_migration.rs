//! Online migration between group protocols, in both directions as KIP-848 requires.

use bytes::Bytes;
use protocol::messages::consumer_protocol_assignment::TopicPartition;
use protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use protocol::messages::{
    ConsumerProtocolAssignment, HeartbeatRequest, JoinGroupResponse, SyncGroupRequest,
};
use protocol::{Decoder, Encoder, ErrorCode, Message, Str};

use crate::consumer_groups::{GROUP, Member};
use crate::groups::{find, join};
use crate::support::{Conn, TestBroker};

const TOPIC: &str = "t";
const PARTITIONS: i32 = 4;

/// A classic-protocol consumer. As group leader it assigns all partitions to itself.
struct Classic {
    conn: Conn,
    id: Str,
    generation: i32,
    owned: Vec<i32>,
}

impl Classic {
    async fn new(broker: &TestBroker) -> Self {
        let mut conn = find(broker, GROUP).await;
        let id = conn.call(&join(GROUP, "", &[TOPIC]), 9).await.member_id;
        Self { conn, id, generation: -1, owned: Vec::new() }
    }

    /// Sends a heartbeat and rejoins if required.
    async fn beat(&mut self) {
        let request = HeartbeatRequest {
            group_id: GROUP.into(),
            generation_id: self.generation,
            member_id: self.id.clone(),
            ..Default::default()
        };
        match ErrorCode(self.conn.call(&request, 4).await.error_code) {
            ErrorCode::NONE => {}
            ErrorCode::REBALANCE_IN_PROGRESS => self.join().await,
            error => panic!("{}", error.name()),
        }
    }

    async fn join(&mut self) {
        loop {
            let joined = self.conn.call(&join(GROUP, &self.id, &[TOPIC]), 9).await;
            assert_eq!(ErrorCode(joined.error_code), ErrorCode::NONE, "{joined:?}");
            self.generation = joined.generation_id;
            let synced = self.conn.call(&self.sync(&joined), 5).await;
            match ErrorCode(synced.error_code) {
                ErrorCode::NONE => return self.owned = partitions(synced.assignment),
                ErrorCode::REBALANCE_IN_PROGRESS => {}
                error => panic!("{}", error.name()),
            }
        }
    }

    fn sync(&self, joined: &JoinGroupResponse) -> SyncGroupRequest {
        let assignment = |item: &Str| SyncGroupRequestAssignment {
            member_id: item.clone(),
            assignment: full_assignment(),
        };
        SyncGroupRequest {
            group_id: GROUP.into(),
            generation_id: joined.generation_id,
            member_id: self.id.clone(),
            assignments: joined.members.iter().map(|item| assignment(&item.member_id)).collect(),
            ..Default::default()
        }
    }
}

fn full_assignment() -> Bytes {
    let all = TopicPartition { topic: TOPIC.into(), partitions: (0..PARTITIONS).collect() };
    let assignment =
        ConsumerProtocolAssignment { assigned_partitions: vec![all], ..Default::default() };
    let mut e = Encoder::new();
    e.i16(0);
    assignment.encode(&mut e, 0).unwrap();
    e.finish_bytes().unwrap()
}

fn partitions(assignment: Bytes) -> Vec<i32> {
    let mut d = Decoder::new(assignment);
    let version = d.i16().unwrap();
    let assignment = ConsumerProtocolAssignment::decode(&mut d, version).unwrap();
    assignment.assigned_partitions.into_iter().flat_map(|topic| topic.partitions).collect()
}

#[tokio::test]
async fn members_migrate_one_by_one_and_back() {
    migrate_and_revert("bidirectional").await;
}

/// The group keeps its protocol.
#[tokio::test]
async fn members_consume_all_partitions_when_downgrade_is_disabled() {
    migrate_and_revert("upgrade").await;
}

async fn migrate_and_revert(policy: &str) {
    let configs = [
        ("group.consumer.assignment.interval.ms", "0"),
        ("group.consumer.migration.policy", policy),
    ];
    let broker = TestBroker::start(&configs).await;
    broker.create(&[(TOPIC, PARTITIONS)]).await;
    let mut old = Classic::new(&broker).await;
    old.join().await;
    assert_eq!((old.owned.len(), old.generation), (4, 1));

    let mut new = Member::join(&broker, "new", &[TOPIC]).await;
    assert_eq!(new.count(), 0, "the other one still reads all");
    while (old.owned.len(), new.count()) != (2, 2) {
        old.beat().await;
        new.beat().await;
    }
    let theirs: Vec<i32> = new.owned.iter().flat_map(|item| item.partitions.clone()).collect();
    assert!(old.owned.iter().all(|partition| !theirs.contains(partition)));

    new.leave().await;
    while old.owned.len() < 4 {
        old.beat().await;
    }
    let again = Member::join(&broker, "again", &[TOPIC]).await;
    assert!(again.epoch > old.generation);
}

#[tokio::test]
async fn policy_can_disable_migration() {
    let disabled = [("group.consumer.migration.policy", "disabled")];
    let broker = TestBroker::start(&disabled).await;
    broker.create(&[(TOPIC, PARTITIONS)]).await;
    let mut old = Classic::new(&broker).await;
    old.join().await;
    assert_eq!(Member::join_error(&broker, &[TOPIC]).await, ErrorCode::GROUP_ID_NOT_FOUND);
    old.beat().await;
}
