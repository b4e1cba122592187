//! The administrator: creates topics, repairs the quorum, and changes the cluster as a fault.

use std::rc::Rc;

use protocol::messages::{
    AddRaftVoterRequest, AlterPartitionReassignmentsRequest, AlterPartitionRequest,
    CreatePartitionsRequest, CreateTopicsRequest, DeleteRecordsRequest, DeleteTopicsRequest,
    ElectLeadersRequest, FindCoordinatorRequest, IncrementalAlterConfigsRequest,
    RemoveRaftVoterRequest, UnregisterBrokerRequest, UpdateFeaturesRequest,
    alter_partition_reassignments_request as reassignments, alter_partition_request as isr,
    create_partitions_request as growth, create_topics_request as creation,
    delete_records_request as trimming, delete_topics_request as deletion,
    elect_leaders_request as elections, incremental_alter_configs_request as configs,
    update_features_request as features,
};
use protocol::records::IMPORT_CONFIG;
use protocol::{Request, Str, Uuid};
use quorum::raft::Voter;
use quorum::record::ConfigResource;
use transactions::TRANSACTIONS_TOPIC;

use super::archiving::{QUEUE_TOPIC, TABLE_TOPIC};
use super::checks::progress::voters_are_healthy;
use super::checks::queues::{self, DEAD_LETTER_TOPIC};
use super::clients::Client;
use super::fault::Fault;
use super::plan::VOTERS;
use super::world::{Phase, World};
use super::{
    CHURN_PARTITIONS, CHURN_TOPIC, DATA_TOPIC, OFFSETS_TOPIC, Scenario, one_in, pick, sleep_ms,
};

pub(super) const TIMEOUT_MS: i32 = 700;
const TOPIC_RESOURCE: i8 = 2;
const BROKER_RESOURCE: i8 = 4;
const GROUP_RESOURCE: i8 = 32;
const PREFERRED_ELECTION: i8 = 0;
const UNCLEAN_ELECTION: i8 = 1;

/// Sends a request to the controller, or sometimes to a broker that must forward it.
pub(super) fn send<R: Request>(world: &World, version: i16, request: &R) -> Option<R::Response> {
    let controller = world.controller().filter(|_| !one_in(4));
    let machine = controller.unwrap_or_else(|| fastrand::usize(..world.machines.len()));
    Client::default().call(machine, version, request)
}

/// Keeps creating missing topics, repairing the voters and replacing lost replicas.
pub(super) fn reconcile(world: &Rc<World>) {
    let mut is_throttled = false;
    for round in 0.. {
        sleep_ms(fastrand::u64(50..250));
        if world.phase.get() == Phase::Destroyed {
            return;
        }
        reconcile_voters(world);
        if world.phase.get() == Phase::Starting
            && !world.machines.iter().all(|m| m.is_serving.get())
        {
            continue;
        }
        create_topics(world);
        if world.plan.throttle.is_some() && is_throttled == world.is_healed() {
            is_throttled ^= set_throttle(world, world.plan.throttle.filter(|_| !is_throttled));
        }
        match world.phase.get() {
            Phase::Starting => {}
            Phase::Healed => repair_partitions(world),
            _ if world.plan.trims && !world.races.is_idle() && one_in(4) => trim(world),
            _ if one_in(3) => write_metadata(world, round),
            _ => {}
        }
    }
}

fn reconcile_voters(world: &World) {
    let image = world.image();
    let desired = world.desired_voters.borrow().clone();
    let Some(voters) = world.checker.borrow().voters.clone() else { return };
    let registered = |id: usize| {
        let broker = image.broker(id as i32).filter(|_| world.machines[id].is_serving.get())?;
        Some(Voter { id: broker.id, directory_id: broker.directory_id })
    };
    let has_new_disk = |voter: &Voter| {
        let current = registered(voter.id as usize).filter(|_| !voter.directory_id.is_zero());
        current.is_some_and(|current| current != *voter)
    };
    let mut missing = desired.iter().filter(|id| voters.directory(**id as i32).is_none());
    let replaced = voters.iter().find(has_new_disk);
    let surplus = voters.iter().find(|voter| !desired.contains(&(voter.id as usize)));
    if let (None, Some(voter)) = (replaced, missing.find_map(|id| registered(*id))) {
        let request = AddRaftVoterRequest {
            cluster_id: None,
            timeout_ms: TIMEOUT_MS,
            voter_id: voter.id,
            voter_directory_id: voter.directory_id,
            ..Default::default()
        };
        send(world, 0, &request);
    } else if let Some(Voter { id: voter_id, directory_id }) = replaced.or(surplus) {
        let voter_directory_id = directory_id;
        send(world, 0, &RemoveRaftVoterRequest { cluster_id: None, voter_id, voter_directory_id });
    }
}

/// Replaces a voter with the spare controller.
pub(super) fn change_voters(world: &World) {
    if world.plan.controllers > VOTERS && voters_are_healthy(world) {
        world.count("voter changes");
        let spare = fastrand::usize(..world.plan.controllers);
        world.desired_voters.replace((0..=VOTERS).filter(|id| *id != spare).collect());
    }
}

fn create_topics(world: &World) {
    let plan = &world.plan;
    let image = world.image();
    for (name, partitions) in plan.all_topics().filter(|(name, _)| image.topic(name).is_none()) {
        let config = |name: &str, value: String| creation::CreatableTopicConfig {
            name: Str::copy(name),
            value: Some(value.into()),
        };
        let is_unclean = plan.scenario == Scenario::AnyLeader;
        let is_retained = [QUEUE_TOPIC, TABLE_TOPIC].contains(&name);
        let retention_bytes = if is_retained { -1 } else { plan.retention_bytes };
        let mut configs = vec![
            config("retention.bytes", retention_bytes.to_string()),
            config("unclean.leader.election.enable", is_unclean.to_string()),
            config("leader.replication.throttled.replicas", "*".to_owned()),
            config("follower.replication.throttled.replicas", "*".to_owned()),
        ];
        let archived = plan.archive.iter().flat_map(|archive| archive.topic_configs(name));
        configs.extend(archived.map(|(name, value)| config(name, value)));
        if name == DEAD_LETTER_TOPIC {
            configs.push(config("errors.deadletterqueue.group.enable", true.to_string()));
        }
        if plan.imports() {
            configs.push(config(IMPORT_CONFIG, "source".to_owned()));
        }
        // Otherwise the topic inherits the brokers' static config.
        if fastrand::bool() {
            configs.push(config("min.insync.replicas", plan.min_isr.to_string()));
        }
        let topic = creation::CreatableTopic {
            name: Str::copy(name),
            num_partitions: if name == CHURN_TOPIC { fastrand::i32(1..3) } else { partitions },
            replication_factor: plan.replication_factor as i16,
            assignments: Vec::new(),
            configs,
        };
        let topics = vec![topic];
        send(
            world,
            7,
            &CreateTopicsRequest { topics, timeout_ms: TIMEOUT_MS, validate_only: false },
        );
    }
    // Looking for a coordinator creates its topic.
    for (key_type, topic) in (0..).zip(internal_topics(world)) {
        if image.topic(topic).is_none() {
            let key = Str::copy("any");
            send(world, 3, &FindCoordinatorRequest { key, key_type, ..Default::default() });
        }
    }
}

pub(super) fn internal_topics(world: &World) -> impl Iterator<Item = &'static str> + use<> {
    let transactions = (world.plan.transactional_ids > 0).then_some(TRANSACTIONS_TOPIC);
    [OFFSETS_TOPIC].into_iter().chain(transactions)
}

/// Returns whether the change was acknowledged.
fn set_configs(world: &World, resource: (i8, &str), values: &[(&str, impl ToString)]) -> bool {
    let values = values.iter().map(|(name, value)| (*name, Some(value.to_string())));
    alter_configs(world, resource, values)
}

/// Like [`set_configs`], and removes the configs without a value.
fn alter_configs<'a>(
    world: &World,
    resource: (i8, &str),
    values: impl IntoIterator<Item = (&'a str, Option<String>)>,
) -> bool {
    let configs = values.into_iter().map(|(name, value)| configs::AlterableConfig {
        name: Str::copy(name),
        config_operation: value.is_none().into(),
        value: value.map(Str::from),
    });
    let resources = vec![configs::AlterConfigsResource {
        resource_type: resource.0,
        resource_name: Str::copy(resource.1),
        configs: configs.collect(),
    }];
    let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
    send(world, 1, &request).is_some_and(|response| response.responses[0].error_code == 0)
}

/// Configures the share group, and waits until the brokers have applied that.
pub(super) fn configure_queue(world: &World) {
    let configs = [
        ("errors.deadletterqueue.copy.record.enable", "true"),
        ("errors.deadletterqueue.topic.name", DEAD_LETTER_TOPIC),
        ("share.auto.offset.reset", "earliest"),
        ("share.delivery.count.limit", pick(&["2", "5"])),
        ("share.isolation.level", "read_committed"),
        ("share.partition.max.record.locks", pick(&["100", "2000"])),
        ("share.redelivery.backoff.ms", pick(&["0", "20"])),
    ];
    world.converge(|world| {
        let is_set = set_configs(world, (GROUP_RESOURCE, queues::GROUP), &configs);
        (!is_set).then(|| "the share group is not configured".to_owned())
    });
    sleep_ms(TIMEOUT_MS as u64);
}

/// Checks that an acknowledged change of the metadata is committed.
fn write_metadata(world: &World, round: u32) {
    let group = format!("config-{round}");
    if set_configs(world, (GROUP_RESOURCE, &group), &[("consumer.session.timeout.ms", 2_000)]) {
        world.count("metadata writes");
        let resource = ConfigResource::Group(group.clone());
        let is_committed = || world.image().configs(&resource).is_some();
        // If the controller's disk fails just after a commit, only its successor publishes it.
        let retries = if world.plan.scenario.has(&[Fault::FailedSync]) { 200 } else { 0 };
        (0..retries).take_while(|_| !is_committed()).for_each(|_| sleep_ms(100));
        assert!(is_committed(), "the config of {group} is acknowledged, but not committed");
    }
}

fn set_throttle(world: &World, bytes_per_second: Option<u64>) -> bool {
    let rate = bytes_per_second.unwrap_or(1 << 40);
    let rates = [
        ("leader.replication.throttled.rate", rate),
        ("follower.replication.throttled.rate", rate),
    ];
    set_configs(world, (BROKER_RESOURCE, ""), &rates)
}

pub(super) fn set_min_isr(world: &World, min_isr: usize) {
    set_configs(world, (TOPIC_RESOURCE, DATA_TOPIC), &[("min.insync.replicas", min_isr as u64)]);
}

pub(super) fn change_min_isr(world: &World) {
    world.count("min ISR changes");
    let min_isr = fastrand::usize(world.plan.lowest_min_isr..=3) as u64;
    let resource = pick(&[(TOPIC_RESOURCE, DATA_TOPIC), (BROKER_RESOURCE, "")]);
    set_configs(world, resource, &[("min.insync.replicas", min_isr)]);
}

/// Sets a config that has no effect on the workload, or removes it.
pub(super) fn change_topic_config(world: &World) {
    let value = fastrand::bool().then(|| fastrand::u32(100_000..200_000).to_string());
    alter_configs(world, (TOPIC_RESOURCE, DATA_TOPIC), [("max.message.bytes", value)]);
}

pub(super) fn change_transaction_version(world: &World) {
    let level = fastrand::i16(1..=2);
    let feature_updates = vec![features::FeatureUpdateKey {
        feature: Str::copy("transaction.version"),
        max_version_level: level,
        upgrade_type: if level == 1 { 2 } else { 1 },
        ..Default::default()
    }];
    let request =
        UpdateFeaturesRequest { timeout_ms: TIMEOUT_MS, feature_updates, validate_only: false };
    send(world, 1, &request);
}

pub(super) fn set_replicas(
    world: &World,
    topic: &str,
    partition_index: i32,
    replicas: Option<Vec<i32>>,
) {
    let partitions = vec![reassignments::ReassignablePartition { partition_index, replicas }];
    let topics = vec![reassignments::ReassignableTopic { name: Str::copy(topic), partitions }];
    let request =
        AlterPartitionReassignmentsRequest { timeout_ms: TIMEOUT_MS, topics, ..Default::default() };
    send(world, 0, &request);
}

fn random_partition(world: &World) -> Option<(Str, i32)> {
    let image = world.image();
    let topics = image.topics().iter();
    let partitions =
        topics.flat_map(|topic| topic.iter().map(|(index, _)| (topic.name.clone(), index)));
    fastrand::choice(partitions.collect::<Vec<_>>())
}

/// Starts, changes or cancels a reassignment.
pub(super) fn reassign(world: &World) {
    let Some((topic, index)) = random_partition(world) else { return };
    let mut replicas: Vec<i32> = (0..world.machines.len() as i32).collect();
    fastrand::shuffle(&mut replicas);
    replicas.truncate(world.plan.replication_factor);
    world.count("reassignments");
    set_replicas(world, &topic, index, (!one_in(6)).then_some(replicas));
}

fn request_election(world: &World, election_type: i8, topic: &str, index: i32) {
    let partitions =
        elections::TopicPartitions { topic: Str::copy(topic), partitions: vec![index] };
    let topic_partitions = Some(vec![partitions]);
    send(
        world,
        2,
        &ElectLeadersRequest { election_type, topic_partitions, timeout_ms: TIMEOUT_MS },
    );
}

/// Makes a replica the preferred leader, and elects it.
pub(super) fn move_leader(world: &World, topic: &str, index: i32, leader: usize) {
    let Some((key, partition)) = world.partition(topic, index) else { return };
    let mut replicas = partition.replicas.to_vec();
    replicas.sort_by_key(|id| *id != leader as i32);
    if !partition.is_reassigning() && !world.resizes.is_active(key) {
        set_replicas(world, topic, index, Some(replicas));
        request_election(world, PREFERRED_ELECTION, topic, index);
    }
}

pub(super) fn elect(world: &World) {
    if let Some((topic, index)) = random_partition(world) {
        move_leader(world, &topic, index, fastrand::usize(..world.machines.len()));
    }
}

/// Moves the group coordinator, and waits until the members have heard from the new one.
pub(super) fn move_coordinator(world: &World) {
    let Some((_, partition)) = world.partition(OFFSETS_TOPIC, 0) else { return };
    if let Some(next) = partition.isr.iter().find(|id| **id != partition.leader) {
        move_leader(world, OFFSETS_TOPIC, 0, *next as usize);
        sleep_ms(800);
    }
}

pub(super) fn elect_uncleanly(world: &World) {
    let index = fastrand::i32(0..world.plan.data_partitions);
    if world.plan.unclean && world.last(200) {
        request_election(world, UNCLEAN_ELECTION, DATA_TOPIC, index);
    }
}

/// Replaces the replicas of a lost machine, and elects a leader for a partition that has never
/// committed a record and has lost its eligible replicas.
fn repair_partitions(world: &World) {
    let lost = world.lost_machine.get().map(|id| id as i32);
    let image = world.image();
    for topic in image.topics().iter() {
        for (index, partition) in topic.iter() {
            if lost.is_some_and(|lost| partition.replicas.contains(&lost)) {
                let others = (0..world.machines.len() as i32).filter(|id| Some(*id) != lost);
                let replicas = others.take(world.plan.replication_factor).collect();
                set_replicas(world, &topic.name, index, Some(replicas));
            }
            let is_empty = world.checker.borrow().committed_end((topic.id, index)) == 0;
            if partition.leader < 0 && is_empty {
                request_election(world, UNCLEAN_ELECTION, &topic.name, index);
            }
        }
    }
}

/// Deletes the churn topic. Sometimes it is recreated before the brokers notice.
pub(super) fn delete_topic(world: &World) {
    let Some(((topic_id, _), _)) = world.partition(CHURN_TOPIC, 0) else { return };
    world.count("deleted topics");
    let topics = vec![deletion::DeleteTopicState { name: None, topic_id }];
    send(world, 6, &DeleteTopicsRequest { topics, timeout_ms: TIMEOUT_MS, ..Default::default() });
    if fastrand::bool() {
        create_topics(world);
        send_stale_isr_change(world, topic_id);
    }
}

/// Checks that the controller rejects a late ISR change of the deleted churn topic. The request has
/// the leader and the epochs of the recreated topic, which a delayed one rarely has by chance.
fn send_stale_isr_change(world: &World, topic_id: Uuid) -> Option<()> {
    let (_, partition) = world.partition(CHURN_TOPIC, 0).filter(|(key, _)| key.0 != topic_id)?;
    let broker_id = partition.leader;
    let broker_epoch = world.image().broker(broker_id)?.epoch;
    let partitions = vec![isr::PartitionData {
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        new_isr_with_epochs: vec![isr::BrokerState { broker_id, broker_epoch }],
        ..Default::default()
    }];
    let topics = vec![isr::TopicData { topic_id, partitions }];
    let request = AlterPartitionRequest { broker_id, broker_epoch, topics };
    let mut response = Client::default().call(world.controller()?, 3, &request)?;
    let result = response.topics.pop()?.partitions.pop()?;
    assert_ne!(result.error_code, 0, "an ISR change of the deleted topic {topic_id} is accepted");
    Some(())
}

pub(super) fn add_partition(world: &World) {
    let count = world.image().topic(CHURN_TOPIC).map_or(i32::MAX, |t| t.partitions.len() as i32);
    if count < CHURN_PARTITIONS {
        world.count("added partitions");
        let name = Str::copy(CHURN_TOPIC);
        let topics =
            vec![growth::CreatePartitionsTopic { name, count: count + 1, assignments: None }];
        let request =
            CreatePartitionsRequest { topics, timeout_ms: TIMEOUT_MS, validate_only: false };
        send(world, 3, &request);
    }
}

pub(super) fn unregister(world: &World, id: usize) {
    if let Some(controller) = world.controller() {
        world.count("unregistrations");
        Client::default().call(controller, 0, &UnregisterBrokerRequest { broker_id: id as i32 });
    }
}

/// Deletes the oldest records of a partition, or tries to delete uncommitted ones.
fn trim(world: &World) {
    let partition_index = fastrand::i32(0..world.plan.data_partitions);
    let Some((key, _)) = world.partition(DATA_TOPIC, partition_index) else { return };
    let Some(leader) = world.leader(DATA_TOPIC, partition_index) else { return };
    let Some(end) = world.checker.borrow().log_end(leader, key) else { return };
    delete_records(leader, (DATA_TOPIC, partition_index), pick(&[-1, end, (end - 10).max(0)]));
}

/// Deletes the records below `offset` from a partition.
pub(super) fn delete_records(leader: usize, (topic, partition_index): (&str, i32), offset: i64) {
    let partitions = vec![trimming::DeleteRecordsPartition { partition_index, offset }];
    let topics = vec![trimming::DeleteRecordsTopic { name: Str::copy(topic), partitions }];
    Client::default().call(leader, 2, &DeleteRecordsRequest { topics, timeout_ms: 100 });
}
