//! Group membership with server-side assignment (KIP-848, `group.protocol=consumer`).
//!
//! The heartbeat is the only request. `assignment` is the state machine, `heartbeater` sends
//! heartbeats, and this file is the member task. `streams` is the equivalent for streams groups.

mod assignment;
mod heartbeater;
mod session;
pub(crate) mod streams;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, OptionFuture};
use protocol::{ApiKey, ErrorCode, Str, Uuid};
use tokio::time::Instant;

use super::{GroupProtocol, LostReason, MemberGeneration, Shared, lost, member};
use crate::{ClientError, TopicPartition};
use assignment::{Assignment, Member, Step};
use heartbeater::Heartbeater;

/// Backoff before retrying the lookup of an unknown topic.
const NAME_LOOKUP_BACKOFF: Duration = Duration::from_millis(200);
/// Timeout for resolving topic names.
const NAME_LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

const SESSION_TIMEOUT: &str = "consumer.session.timeout.ms";
/// Refresh interval of the group's session timeout, which is a dynamic config.
const SESSION_MAX_AGE: Duration = Duration::from_secs(300);

/// A consumer whose group's coordinator assigns the partitions.
pub(crate) trait AssignedConsumer: GroupProtocol {
    fn topics(&self) -> Vec<Str>;

    /// Returns the requested server-side assignor.
    fn assignor(&self) -> Str;

    /// Returns whether the consumer rebalances incrementally.
    fn is_incremental(&self) -> bool;

    /// Revokes all partitions except `retained`. Heartbeats continue meanwhile.
    fn revoke_except(&self, retained: Vec<TopicPartition>) -> BoxFuture<'_, ()>;

    /// Delivers the complete new assignment.
    fn assign_partitions(&self, partitions: Vec<TopicPartition>);
}

/// Reason that a membership ended.
enum ExitReason {
    Stopped,
    Lost(LostReason),
    /// The group or the consumer's settings require the classic protocol.
    Classic,
    /// The coordinator rejected the member with a fatal error.
    Rejected(ClientError),
}

/// Runs the member until it leaves, using a protocol that the cluster and group support.
pub(super) async fn run(shared: Arc<Shared>, consumer: Arc<dyn AssignedConsumer>) {
    // The member keeps its id for life, so that the coordinator recognises it.
    let member_id = Str::from(Uuid::from_random(fastrand::u128(..)).to_string());
    let stop = shared.stop.clone();
    let mut was_member = false;
    while !stop.is_cancelled() {
        let is_enabled = tokio::select! {
            () = stop.cancelled() => break,
            is_enabled = is_enabled(&shared) => is_enabled,
        };
        let end = if is_enabled {
            // A leave request is needed only from this point.
            shared.set_identity(member_id.clone(), -1);
            run_membership(&shared, &*consumer, &member_id, was_member).await
        } else {
            ExitReason::Classic
        };
        was_member |= shared.identity.lock().generation >= 0;
        match end {
            ExitReason::Stopped => break,
            ExitReason::Classic => {
                *shared.session.lock() =
                    Duration::from_millis(shared.config.session_timeout_ms.into());
                *shared.identity.lock() = MemberGeneration::NON_MEMBER;
                return member::run(shared).await;
            }
            ExitReason::Lost(reason) => tokio::select! {
                () = stop.cancelled() => {}
                () = lose(&shared, reason, heartbeater::leave(&shared)) => {}
            },
            ExitReason::Rejected(error) => {
                report_rejection(&shared, error, heartbeater::leave(&shared)).await;
            }
        }
    }
    heartbeater::leave(&shared).await;
    shared.ended.cancel();
}

/// Returns whether the cluster has enabled server-side assignment.
async fn is_enabled(shared: &Shared) -> bool {
    let coordinator = &shared.coordinator;
    let mut attempt = 0;
    loop {
        match coordinator.connection().await {
            Ok(connection) => {
                return connection.version(ApiKey::ConsumerGroupHeartbeat).is_some()
                    && connection.feature_level("group.version") >= 1;
            }
            // The classic protocol fails for the same reason, and reports it.
            Err(error) if !error.is_retriable() => return false,
            Err(error) => {
                tracing::debug!(group = shared.config.group_id, %error, "looking for the coordinator");
            }
        }
        tokio::time::sleep(coordinator.client.config().backoff(attempt)).await;
        attempt += 1;
    }
}

/// Runs one membership from join to end.
async fn run_membership(
    shared: &Arc<Shared>,
    consumer: &dyn AssignedConsumer,
    member_id: &Str,
    is_returning: bool,
) -> ExitReason {
    let mut member = Member::default();
    let mut heartbeater = Heartbeater::new(shared, member_id, is_returning);
    let mut next_heartbeat = Instant::now();
    let mut revocation: Option<BoxFuture<'_, ()>> = None;
    let mut names = Names::new();
    let mut requested_at: Option<Instant> = None;
    // Some of the topics have no known name yet.
    let mut has_unresolved_topics = false;
    loop {
        let topics = consumer.topics();
        let is_due = next_heartbeat <= Instant::now();
        match member.step(&topics, consumer.is_incremental(), std::time::Instant::now()) {
            step if is_due || step == Step::SendHeartbeat && !heartbeater.has_failed() => {
                let result = tokio::select! {
                    () = shared.stop.cancelled() => return ExitReason::Stopped,
                    result = heartbeater.send(&mut member, topics, consumer) => result,
                };
                if let Some(end) = result {
                    return end;
                }
                if !heartbeater.has_failed()
                    && requested_at.is_none_or(|at| at.elapsed() > SESSION_MAX_AGE)
                {
                    requested_at = Some(Instant::now());
                    tokio::spawn(session::discover(Arc::clone(shared), SESSION_TIMEOUT));
                }
                next_heartbeat = Instant::now() + heartbeater.next_delay(&member);
                has_unresolved_topics = false;
                continue;
            }
            Step::Revoke if revocation.is_none() => {
                let retained = with_names(member.revoke_except(consumer.is_incremental()), &names);
                revocation = Some(consumer.revoke_except(retained));
            }
            Step::Deliver if !has_unresolved_topics => {
                let names_of = names_of(shared, member.target(), &topics);
                let resolved = tokio::select! {
                    () = shared.stop.cancelled() => return ExitReason::Stopped,
                    // The lookup must not block heartbeats.
                    result = tokio::time::timeout(NAME_LOOKUP_TIMEOUT, names_of) => {
                        result.ok().flatten()
                    }
                };
                match resolved {
                    Some(resolved) => {
                        names = resolved;
                        consumer.assign_partitions(with_names(member.deliver(), &names));
                    }
                    None => {
                        has_unresolved_topics = true;
                        next_heartbeat = next_heartbeat.min(Instant::now() + NAME_LOOKUP_BACKOFF);
                    }
                }
                continue;
            }
            _ => {}
        }
        tokio::select! {
            () = shared.stop.cancelled() => return ExitReason::Stopped,
            () = shared.rejoin.notified() => {}
            Some(()) = OptionFuture::from(revocation.as_mut()) => {
                revocation = None;
                member.complete_revocation();
            }
            () = tokio::time::sleep_until(next_heartbeat) => {}
        }
    }
}

type Names = HashMap<Uuid, Str>;

/// Resolves an assignment's topic names. Returns `None` if any is unknown.
async fn names_of(shared: &Shared, assignment: &Assignment, topics: &[Str]) -> Option<Names> {
    let client = &shared.coordinator.client;
    let find = || {
        let snapshot = client.snapshot();
        let cached = snapshot.topics.values().map(|topic| (topic.id, topic.name.clone()));
        let names: Names = cached.filter(|(id, _)| assignment.contains_key(id)).collect();
        (names.len() == assignment.len()).then_some(names)
    };
    if let Some(names) = find() {
        return Some(names);
    }
    client.refresh_topics(topics).await;
    find()
}

fn with_names(assignment: &Assignment, names: &Names) -> Vec<TopicPartition> {
    let topics = assignment.iter().filter_map(|(id, numbers)| Some((names.get(id)?, numbers)));
    let mut partitions: Vec<TopicPartition> = topics
        .flat_map(|(name, numbers)| numbers.iter().map(|n| TopicPartition::new(name.clone(), *n)))
        .collect();
    partitions.sort();
    partitions
}

/// Reports a rejection and waits for the retry. `leave` sends the leave heartbeat.
async fn report_rejection(shared: &Shared, error: ClientError, leave: impl Future<Output = ()>) {
    let was_member = shared.identity.lock().generation >= 0;
    if was_member {
        leave.await;
        let code = error.code().unwrap_or(ErrorCode::UNKNOWN_SERVER_ERROR);
        shared.protocol.lost(LostReason::Expelled(code));
    }
    tracing::warn!(group = shared.config.group_id, %error, "cannot join");
    shared.protocol.failed(member::group_error(shared, error));
    shared.stop.run_until_cancelled(shared.rejoin.notified()).await;
}

/// Gives up the membership, and waits until the member may join again.
async fn lose(shared: &Shared, reason: LostReason, leave: impl Future<Output = ()>) {
    tracing::warn!(group = shared.config.group_id, ?reason, "out of the group");
    match reason {
        LostReason::NotAlive => leave.await,
        // The coordinator still knows the member but accepts only classic requests.
        LostReason::Expelled(ErrorCode::UNSUPPORTED_VERSION) => {
            member::leave(shared, &shared.coordinator).await;
        }
        _ => {}
    }
    *shared.identity.lock() = MemberGeneration::NON_MEMBER;
    shared.protocol.lost(reason.clone());
    match reason {
        LostReason::NotAlive => lost::wait_until_alive(shared).await,
        LostReason::Expelled(ErrorCode::FENCED_INSTANCE_ID) => {
            lost::wait_while_fenced(shared).await;
        }
        _ => {}
    }
}
