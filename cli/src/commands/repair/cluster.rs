//! Repairs a running cluster: replaces voters whose disks were replaced, and elects leaders.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, ensure};
use client::{Admin, ApiError, ClientError, PartitionInfo, RaftVoter, TopicDescription};
use health::node::Cause;
use health::problem::Kind;
use protocol::messages::ElectLeadersRequest;
use protocol::messages::describe_quorum_response::PartitionData;
use protocol::messages::elect_leaders_request::TopicPartitions;
use protocol::{ErrorCode, Str};

use super::preconditions::Preconditions;
use super::retry::{READ_TIMEOUT, retry};
use super::survey::{BrokerState, NO_QUORUM, Survey, is_online, read_config};
use super::{Item, PROBLEMS_REMAIN, RepairArgs, confirm, print};
use crate::output;

const UNCLEAN: i8 = 1;
const BROKER_RESOURCE: i8 = 4;
/// The smallest quorum that tolerates a failure.
const MIN_VOTERS: usize = 3;
const ABSENT_VOTER_REMEDY: &str = "Start it and repeat this command. If it has left the cluster, \
     unregister it or remove it from controller.quorum.voters. If it is running, check that it does \
     not lead a second quorum.";
const MAX_LISTED_PARTITIONS: usize = 8;
const TIMEOUT_MS: i32 = 30_000;
/// The limit for one step, including its retries.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);
const STEP_FAILED: &str = "the plan may be partly applied; repeat this command";

#[derive(Debug, PartialEq, Eq)]
enum Step {
    RemoveVoter(RaftVoter),
    AddVoter(RaftVoter),
    Elect { topic: String, partitions: Vec<i32> },
}

/// The obstacle to a clean election of a partition's leader.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Obstacle {
    /// These brokers are neither ready nor offline.
    NotReady(Vec<i32>),
    /// All replicas are on these offline brokers.
    NoReplica(Vec<i32>),
    /// The available replicas may lack records, which these offline brokers may have.
    Incomplete(Vec<i32>),
}

impl Obstacle {
    fn of(partition: &PartitionInfo, survey: &Survey) -> Self {
        let mut offline = Vec::new();
        let mut not_ready = Vec::new();
        for id in partition.replicas.iter().copied().collect::<BTreeSet<_>>() {
            // The topics are described after the survey, so the two disagree if a broker has changed.
            let is_listed_offline = partition.offline.contains(&id);
            if is_listed_offline && survey.is_offline(id) {
                offline.push(id);
            } else if is_listed_offline || !survey.is_ready(id) {
                not_ready.push(id);
            }
        }
        if !not_ready.is_empty() {
            Self::NotReady(not_ready)
        } else if offline.len() == partition.replicas.len() {
            Self::NoReplica(offline)
        } else {
            Self::Incomplete(offline)
        }
    }
}

#[derive(Default)]
struct Plan {
    items: Vec<Item>,
    steps: Vec<Step>,
    preconditions: Preconditions,
    /// Whether some problem has no step.
    is_partial: bool,
}

pub(super) async fn run(args: &RepairArgs) -> anyhow::Result<ExitCode> {
    let admin = &args.cluster.client()?.admin();
    // Without further retries, a wrong address is reported quickly.
    admin.describe_cluster().await.context("cannot connect").context(NO_QUORUM)?;
    let mut plan = inspect(admin, args, &BTreeSet::new()).await?;
    if !plan.preconditions.offline_brokers.is_empty() {
        // One of them may be starting, which makes the election unnecessary.
        let probed = plan.preconditions.offline_brokers;
        plan = inspect(admin, args, &probed).await?;
    }
    print(&plan.items)?;
    if !plan.steps.is_empty() {
        confirm(args.yes).await?;
        plan.preconditions.verify(admin).await.context("nothing was changed")?;
        apply_plan(admin, &plan).await.context(STEP_FAILED)?;
        let mut out = output::stdout();
        writeln!(out, "Applied.")?;
        out.flush()?;
    }
    ensure!(!plan.is_partial, PROBLEMS_REMAIN);
    Ok(ExitCode::SUCCESS)
}

async fn inspect(admin: &Admin, args: &RepairArgs, probed: &BTreeSet<i32>) -> anyhow::Result<Plan> {
    let survey = Survey::wait(admin, probed).await?;
    let quorum = &survey.quorum;
    let mut plan = Plan::default();
    // A repair of one partition changes nothing else.
    if args.partition.is_none() {
        plan.add_replaced_voters(quorum);
        if quorum.current_voters.len() < MIN_VOTERS {
            let configured = configured_voters(admin, &survey).await?;
            let registered = survey.brokers.keys().copied().collect();
            plan.add_missing_voters(quorum, &expected_voters(quorum, configured, registered));
        }
    }
    let topics = retry(READ_TIMEOUT, || describe_topics(admin, &args.topic)).await;
    let topics = topics.context("cannot describe the topics")?;
    // A standby's partitions have no leader until its promotion.
    if !survey.is_standby(admin).await {
        plan.add_partitions(topics, args.partition, &survey)?;
    }
    plan.add_findings(&survey);
    // An election for a topic is meant to succeed without the brokers that are lost.
    if args.topic.is_empty() {
        plan.add_offline_brokers(&survey);
    }
    Ok(plan)
}

impl Plan {
    /// Finds voters that are offline while their node replicates with another directory.
    fn add_replaced_voters(&mut self, quorum: &PartitionData) {
        let is_online = |replica| is_online(quorum, replica);
        for voter in quorum.current_voters.iter().filter(|it| it.replica_id != quorum.leader_id) {
            let successors = quorum.observers.iter().filter(|it| it.replica_id == voter.replica_id);
            let successor = successors.max_by_key(|it| it.last_fetch_timestamp);
            let Some(new) = successor.filter(|it| is_online(*it) && !is_online(voter)) else {
                if !is_online(voter) {
                    let problem = format!("Voter {} is offline.", voter.replica_id);
                    self.add_manual(problem, "Start it. If its disk is lost, add --join-only.");
                }
                continue;
            };
            self.items.push(Item {
                problem: format!("Node {} has a new disk, which does not vote.", voter.replica_id),
                remedy: format!(
                    "Replace the voter's directory {} with {}.",
                    voter.replica_directory_id, new.replica_directory_id
                ),
                loss: None,
            });
            self.preconditions.offline_voters.push(voter.clone().into());
            self.steps.push(Step::RemoveVoter(voter.clone().into()));
            self.steps.push(Step::AddVoter(new.clone().into()));
        }
    }

    /// Finds the nodes that are `configured` as voters, but have no vote.
    fn add_missing_voters(&mut self, quorum: &PartitionData, configured: &BTreeSet<i32>) {
        for &id in configured {
            if quorum.current_voters.iter().any(|voter| voter.replica_id == id) {
                continue;
            }
            let problem = format!("Node {id} does not vote, so the quorum tolerates no failure.");
            let mut observers = quorum.observers.iter().filter(|it| it.replica_id == id);
            let Some(observer) = observers.find(|it| is_online(quorum, it)) else {
                self.add_manual(problem, ABSENT_VOTER_REMEDY);
                continue;
            };
            self.items.push(Item { problem, remedy: "Add it as a voter.".to_owned(), loss: None });
            self.steps.push(Step::AddVoter(observer.clone().into()));
        }
    }

    fn add_partitions(
        &mut self,
        topics: Vec<TopicDescription>,
        only_partition: Option<i32>,
        survey: &Survey,
    ) -> anyhow::Result<()> {
        for mut topic in topics {
            if let Some(error) = topic.error {
                return Err(error)
                    .with_context(|| format!("cannot describe topic {:?}", topic.name));
            }
            if let Some(id) = only_partition {
                topic.partitions.retain(|partition| partition.id == id);
                ensure!(
                    !topic.partitions.is_empty(),
                    "topic {:?} has no partition {id}",
                    topic.name
                );
            }
            let mut by_obstacle: BTreeMap<Obstacle, Vec<PartitionInfo>> = BTreeMap::new();
            for partition in topic.partitions.into_iter().filter(|it| it.leader < 0) {
                by_obstacle.entry(Obstacle::of(&partition, survey)).or_default().push(partition);
            }
            for (obstacle, partitions) in by_obstacle {
                self.add_leaderless(&topic.name, &partitions, obstacle);
            }
        }
        Ok(())
    }

    fn add_leaderless(&mut self, topic: &str, partitions: &[PartitionInfo], obstacle: Obstacle) {
        let ids: Vec<i32> = partitions.iter().map(|partition| partition.id).collect();
        let problem = if ids.len() > MAX_LISTED_PARTITIONS {
            format!("{} partitions of {topic} have no leader.", ids.len())
        } else {
            format!("Partitions {ids:?} of {topic} have no leader.")
        };
        match obstacle {
            Obstacle::NotReady(brokers) => {
                let remedy = format!(
                    "Wait until brokers {brokers:?} are ready, or stop them: an election could \
                     discard their records. If another process accepts connections at the address \
                     of a broker that you know to be lost, connect through an internal listener, or \
                     run an unclean election with `kafka-leader-election`."
                );
                self.add_manual(problem, &remedy);
            }
            Obstacle::NoReplica(offline) => {
                self.add_manual(problem, &format!("Start one of brokers {offline:?}."));
            }
            Obstacle::Incomplete(offline) => {
                let loss = match offline.as_slice() {
                    [] => "Records that only a lost or damaged disk had.".to_owned(),
                    _ => format!(
                        "Records that only brokers {offline:?} have. Start them instead, if you can."
                    ),
                };
                let remedy = "Elect the available replica with the most recent log.".to_owned();
                self.items.push(Item { problem, remedy, loss: Some(loss) });
                self.steps.push(Step::Elect { topic: topic.to_owned(), partitions: ids });
                let replicas = partitions.iter().flat_map(|partition| &partition.replicas);
                self.preconditions
                    .ready_brokers
                    .extend(replicas.filter(|id| !offline.contains(id)));
                self.preconditions.offline_brokers.extend(offline);
            }
        }
    }

    /// Adds the problems with stored data that the running brokers report, or that they cannot tell.
    fn add_findings(&mut self, survey: &Survey) {
        for (id, state) in &survey.brokers {
            let remedy = match state {
                BrokerState::Checked(findings) => {
                    for finding in findings.iter().filter(|it| concerns_data(it.cause)) {
                        let problem = format!("Broker {}: {}", finding.broker, finding.message);
                        self.add_manual(problem, Kind::from(finding.cause).next_step());
                    }
                    continue;
                }
                BrokerState::Offline => continue,
                BrokerState::NotReady => "Repeat this command when it is ready, or see its log.",
                BrokerState::Unreachable => "Check that it runs and is reachable.",
                BrokerState::NoReport => "Check that you may describe its configs.",
            };
            self.add_manual(format!("The state of the disks of broker {id} is unknown."), remedy);
        }
    }

    /// Adds the offline brokers, except voters, which [`Plan::add_replaced_voters`] reports.
    fn add_offline_brokers(&mut self, survey: &Survey) {
        for (id, state) in &survey.brokers {
            let is_voter = survey.quorum.current_voters.iter().any(|it| it.replica_id == *id);
            if *state == BrokerState::Offline && !is_voter {
                let problem = format!("Broker {id} is offline.");
                self.add_manual(problem, "Start it. If it has left the cluster, unregister it.");
            }
        }
    }

    fn add_manual(&mut self, problem: String, remedy: &str) {
        self.items.push(Item { problem, remedy: remedy.to_owned(), loss: None });
        self.is_partial = true;
    }
}

fn concerns_data(cause: Cause) -> bool {
    if cause.concerns_group() {
        return false;
    }
    !matches!(
        cause,
        Cause::SlowDisk
            | Cause::SlowFollower
            | Cause::HotPartition
            | Cause::ThrottledClient
            | Cause::CertificateExpiring
            | Cause::StandbyFailing
            | Cause::StandbyBehind
    )
}

/// Returns the nodes that should vote. The configuration keeps the initial voters after a scale-down,
/// but a removed broker is unregistered, whereas a lost one stays registered.
fn expected_voters(
    quorum: &PartitionData,
    configured: BTreeSet<i32>,
    registered: BTreeSet<i32>,
) -> BTreeSet<i32> {
    if !registered.contains(&quorum.leader_id) {
        // Dedicated controllers never register, so a removed one looks like a lost one.
        return configured;
    }
    let mut members = registered;
    let running = quorum.observers.iter().filter(|it| is_online(quorum, it));
    members.extend(running.map(|it| it.replica_id));
    if members.len() < MIN_VOTERS && !configured.is_subset(&members) {
        // The cluster has shrunk to a size at which no quorum tolerates a failure.
        return BTreeSet::new();
    }
    configured.intersection(&members).copied().collect()
}

/// Returns the node ids in any checked broker's `controller.quorum.voters`.
async fn configured_voters(admin: &Admin, survey: &Survey) -> anyhow::Result<BTreeSet<i32>> {
    let mut ids = BTreeSet::new();
    for (&id, state) in &survey.brokers {
        if !matches!(state, BrokerState::Checked(_)) {
            continue;
        }
        let read = || async move {
            anyhow::Ok(read_config(admin, id, BROKER_RESOURCE, "controller.quorum.voters").await?)
        };
        let voters = retry(READ_TIMEOUT, read).await;
        let voters = voters.with_context(|| format!("cannot read the configs of broker {id}"))?;
        let entries = voters.iter().flat_map(|voters| voters.split(','));
        ids.extend(entries.filter_map(|entry| entry.split_once('@')?.0.trim().parse::<i32>().ok()));
    }
    Ok(ids)
}

/// Describes the named topics, or all if there are no names.
async fn describe_topics(admin: &Admin, only: &[String]) -> anyhow::Result<Vec<TopicDescription>> {
    let names = match only {
        [] => admin.list_topics().await?.into_iter().map(|topic| topic.name).collect(),
        only => only.to_vec(),
    };
    Ok(admin.describe_topics(&names).await?)
}

/// Treats the error `done` as success, because an earlier attempt may have lost only its response.
fn accept(result: Result<(), ClientError>, done: ErrorCode) -> Result<(), ClientError> {
    match result {
        Err(error) if error.code() == Some(done) => Ok(()),
        other => other,
    }
}

/// Only elections are cancelled if a precondition stops holding. A voter that was removed must be
/// added again, because a later run may not notice that it is missing.
async fn apply_plan(admin: &Admin, plan: &Plan) -> anyhow::Result<()> {
    let (elections, voter_changes): (Vec<&Step>, Vec<&Step>) =
        plan.steps.iter().partition(|step| matches!(step, Step::Elect { .. }));
    apply_all(admin, &voter_changes).await?;
    if elections.is_empty() {
        return Ok(());
    }
    if !voter_changes.is_empty() {
        // The brokers were not observed during those steps.
        plan.preconditions.verify(admin).await?;
    }
    tokio::select! {
        biased;
        applied = apply_all(admin, &elections) => applied,
        violated = plan.preconditions.watch(admin) => violated,
    }
}

async fn apply_all(admin: &Admin, steps: &[&Step]) -> anyhow::Result<()> {
    for step in steps {
        retry(STEP_TIMEOUT, || apply(admin, step)).await?;
    }
    Ok(())
}

/// Applies a step. It can be repeated.
async fn apply(admin: &Admin, step: &Step) -> anyhow::Result<()> {
    match step {
        Step::RemoveVoter(voter) => {
            let removed = admin.remove_raft_voter(voter).await;
            accept(removed, ErrorCode::VOTER_NOT_FOUND)
                .with_context(|| format!("cannot remove the old directory of voter {}", voter.id))
        }
        Step::AddVoter(voter) => {
            // The quorum knows the node's address from its fetches.
            let added = admin.add_raft_voter_with_listeners(voter, Vec::new(), TIMEOUT_MS).await;
            accept(added, ErrorCode::DUPLICATE_VOTER).with_context(|| {
                format!(
                    "cannot add voter {}; add it with `kafka-metadata-quorum add-controller`",
                    voter.id
                )
            })
        }
        Step::Elect { topic, partitions } => {
            let listed =
                TopicPartitions { topic: Str::copy(topic), partitions: partitions.clone() };
            let request = ElectLeadersRequest {
                election_type: UNCLEAN,
                topic_partitions: Some(vec![listed]),
                timeout_ms: TIMEOUT_MS,
            };
            let response = admin.request(None, &request).await?;
            ApiError::check(response.error_code)?;
            let results =
                response.replica_election_results.iter().flat_map(|it| &it.partition_result);
            for result in results.filter(|it| it.error_code != ErrorCode::ELECTION_NOT_NEEDED.0) {
                ApiError::check_with(result.error_code, result.error_message.as_ref())
                    .with_context(|| {
                        format!("cannot elect a leader for {topic}-{}", result.partition_id)
                    })?;
            }
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use protocol::Uuid;
    use protocol::messages::describe_quorum_response::ReplicaState;

    use super::*;
    use crate::commands::repair::survey::SILENCE_MS;

    const NOW_MS: i64 = 100_000;

    fn replica(replica_id: i32, last_fetch_timestamp: i64) -> ReplicaState {
        ReplicaState { replica_id, last_fetch_timestamp, ..ReplicaState::default() }
    }

    /// Plans for leaderless partitions on the ready broker 0 and the fenced broker 2.
    fn plan_leaderless(count: i32, fenced_state: BrokerState) -> Plan {
        let partition = |id| PartitionInfo {
            id,
            leader: -1,
            leader_epoch: 1,
            replicas: vec![2, 0],
            isr: Vec::new(),
            offline: vec![2],
        };
        let topic = TopicDescription {
            name: "t".to_owned(),
            topic_id: Uuid::ZERO,
            is_internal: false,
            partitions: (0..count).map(partition).collect(),
            error: None,
        };
        let brokers = [(0, BrokerState::Checked(Vec::new())), (2, fenced_state)].into();
        let survey = Survey { quorum: PartitionData::default(), brokers };
        let mut plan = Plan::default();
        plan.add_partitions(vec![topic], None, &survey).unwrap();
        plan
    }

    #[test]
    fn elects_only_if_each_replica_is_ready_or_offline() {
        let plan = plan_leaderless(1, BrokerState::Offline);
        assert_eq!(plan.steps, [Step::Elect { topic: "t".to_owned(), partitions: vec![0] }]);
        assert_eq!(plan.preconditions.ready_brokers, BTreeSet::from([0]));
        assert_eq!(plan.preconditions.offline_brokers, BTreeSet::from([2]));

        for state in [BrokerState::NotReady, BrokerState::Unreachable] {
            let plan = plan_leaderless(1, state);
            assert!(plan.steps.is_empty() && plan.is_partial);
            assert!(plan.items[0].remedy.contains("Wait until brokers [2] are ready"));
            assert!(plan.items[0].remedy.contains("kafka-leader-election"));
        }
    }

    #[test]
    fn counts_many_leaderless_partitions_instead_of_listing_them() {
        let plan = plan_leaderless(50, BrokerState::Offline);
        assert_eq!(plan.items[0].problem, "50 partitions of t have no leader.");
    }

    #[test]
    fn succeeds_only_if_every_broker_was_checked() {
        for (state, is_partial) in [
            (BrokerState::Checked(Vec::new()), false),
            (BrokerState::NotReady, true),
            (BrokerState::Unreachable, true),
            (BrokerState::NoReport, true),
            (BrokerState::Offline, true),
        ] {
            let survey = Survey { quorum: PartitionData::default(), brokers: [(1, state)].into() };
            let mut plan = Plan::default();
            plan.add_findings(&survey);
            plan.add_offline_brokers(&survey);
            assert_eq!(plan.is_partial, is_partial, "{:?}", survey.brokers);
        }
    }

    #[test]
    fn expects_lost_voters_but_not_removed_ones() {
        let quorum = PartitionData {
            leader_id: 0,
            current_voters: vec![replica(0, NOW_MS)],
            ..PartitionData::default()
        };
        let expected = |registered: &[i32]| {
            let registered = registered.iter().copied().collect();
            Vec::from_iter(expected_voters(&quorum, BTreeSet::from([0, 1, 2]), registered))
        };
        assert!(expected(&[0]).is_empty(), "scaled down to one broker");
        assert!(expected(&[0, 1]).is_empty(), "scaled down to two brokers");
        assert_eq!(expected(&[0, 1, 2]), [0, 1, 2], "two voters are lost");
        assert_eq!(expected(&[0, 1, 3]), [0, 1], "broker 3 has replaced broker 2");
        assert_eq!(expected(&[10]), [0, 1, 2], "the voters are dedicated controllers");
    }

    #[test]
    fn adds_running_voters_and_fails_while_one_is_absent() {
        let running = replica(1, NOW_MS);
        let silent = replica(2, NOW_MS - SILENCE_MS);
        let quorum = PartitionData {
            current_voters: vec![replica(0, NOW_MS)],
            observers: vec![running.clone(), silent],
            ..PartitionData::default()
        };
        for (configured, is_partial) in
            [(&[0, 1][..], false), (&[0, 1, 2], true), (&[0, 1, 3], true)]
        {
            let mut plan = Plan::default();
            plan.add_missing_voters(&quorum, &configured.iter().copied().collect());
            assert_eq!(plan.steps, [Step::AddVoter(running.clone().into())]);
            assert_eq!(plan.is_partial, is_partial, "{configured:?}");
        }
    }
}
