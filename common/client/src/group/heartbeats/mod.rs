//! Group membership with server-side assignment (KIP-848, `group.protocol=consumer`).
//!
//! The heartbeat is the only request. `assignment` is the state machine, `beat` sends heartbeats,
//! and this file is the member task. `streams` is the equivalent for streams groups.

mod assignment;
mod beat;
mod session;
pub(crate) mod streams;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, OptionFuture};
use protocol::{ApiKey, ErrorCode, Str, Uuid};
use tokio::time::Instant;

use super::{GroupProtocol, Identity, LostReason, Shared, lost, member};
use crate::{ClientError, TopicPartition};
use assignment::{Assignment, Member, Step};
use beat::Beat;

/// Backoff before retrying the lookup of an unknown topic.
const NAME_PAUSE: Duration = Duration::from_millis(200);
/// Timeout for resolving topic names.
const NAME_LIMIT: Duration = Duration::from_secs(2);

const SESSION_TIMEOUT: &str = "consumer.session.timeout.ms";
/// Refresh interval of the group's session timeout, which is a dynamic config.
const SESSION_MAX_AGE: Duration = Duration::from_secs(300);

/// A consumer whose group's coordinator assigns the partitions.
pub(crate) trait AssignedConsumer: GroupProtocol {
    fn topics(&self) -> Vec<Str>;

    /// Returns the requested server-side assignor.
    fn assignor(&self) -> Str;

    /// Returns whether the consumer rebalances incrementally.
    fn keeps(&self) -> bool;

    /// Revokes all partitions except `staying`. Heartbeats continue meanwhile.
    fn give_up(&self, staying: Vec<TopicPartition>) -> BoxFuture<'_, ()>;

    /// Delivers the complete new assignment.
    fn take(&self, partitions: Vec<TopicPartition>);
}

/// Reason that a membership ended.
enum End {
    Stopped,
    Lost(LostReason),
    /// The group or the consumer's settings require the classic protocol.
    Classic,
    /// The coordinator rejected the member with a fatal error.
    Refused(ClientError),
}

/// Runs the member until it leaves, using a protocol that the cluster and group support.
pub(super) async fn run(shared: Arc<Shared>, consumer: Arc<dyn AssignedConsumer>) {
    // The member keeps its id for life, so that the coordinator recognises it.
    let member_id = Str::from(Uuid::from_random(fastrand::u128(..)).to_string());
    let stop = shared.stop.clone();
    let mut was_member = false;
    while !stop.is_cancelled() {
        let is_offered = tokio::select! {
            () = stop.cancelled() => break,
            is_offered = is_offered(&shared) => is_offered,
        };
        let end = if is_offered {
            // A leave request is needed only from this point.
            shared.set_identity(member_id.clone(), -1);
            live(&shared, &*consumer, &member_id, was_member).await
        } else {
            End::Classic
        };
        was_member |= shared.identity.lock().generation >= 0;
        match end {
            End::Stopped => break,
            End::Classic => {
                *shared.session.lock() =
                    Duration::from_millis(shared.config.session_timeout_ms.into());
                *shared.identity.lock() = Identity::NOBODY;
                return member::run(shared).await;
            }
            End::Lost(reason) => tokio::select! {
                () = stop.cancelled() => {}
                () = lose(&shared, reason, beat::leave(&shared)) => {}
            },
            End::Refused(error) => refuse(&shared, error, beat::leave(&shared)).await,
        }
    }
    beat::leave(&shared).await;
    shared.ended.cancel();
}

/// Returns whether the cluster has enabled server-side assignment.
async fn is_offered(shared: &Shared) -> bool {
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
async fn live(
    shared: &Arc<Shared>,
    consumer: &dyn AssignedConsumer,
    member_id: &Str,
    comes_back: bool,
) -> End {
    let mut member = Member::default();
    let mut beat = Beat::new(shared, member_id, comes_back);
    let mut next = Instant::now();
    let mut giving_up: Option<BoxFuture<'_, ()>> = None;
    let mut names = Names::new();
    let mut asked: Option<Instant> = None;
    // Some of the topics have no known name yet.
    let mut unnamed = false;
    loop {
        let topics = consumer.topics();
        let is_due = next <= Instant::now();
        match member.step(&topics, consumer.keeps(), std::time::Instant::now()) {
            step if is_due || step == Step::Report && !beat.has_failed() => {
                let answer = tokio::select! {
                    () = shared.stop.cancelled() => return End::Stopped,
                    answer = beat.send(&mut member, topics, consumer) => answer,
                };
                if let Some(end) = answer {
                    return end;
                }
                if !beat.has_failed() && asked.is_none_or(|at| at.elapsed() > SESSION_MAX_AGE) {
                    asked = Some(Instant::now());
                    tokio::spawn(session::learn(Arc::clone(shared), SESSION_TIMEOUT));
                }
                next = Instant::now() + beat.pause(&member);
                unnamed = false;
                continue;
            }
            Step::GiveUp if giving_up.is_none() => {
                let staying = with_names(member.give_up(consumer.keeps()), &names);
                giving_up = Some(consumer.give_up(staying));
            }
            Step::Show if !unnamed => {
                let names_of = names_of(shared, member.target(), &topics);
                let found = tokio::select! {
                    () = shared.stop.cancelled() => return End::Stopped,
                    // The lookup must not block heartbeats.
                    found = tokio::time::timeout(NAME_LIMIT, names_of) => found.ok().flatten(),
                };
                match found {
                    Some(found) => {
                        names = found;
                        consumer.take(with_names(member.show(), &names));
                    }
                    None => {
                        unnamed = true;
                        next = next.min(Instant::now() + NAME_PAUSE);
                    }
                }
                continue;
            }
            _ => {}
        }
        tokio::select! {
            () = shared.stop.cancelled() => return End::Stopped,
            () = shared.rejoin.notified() => {}
            Some(()) = OptionFuture::from(giving_up.as_mut()) => {
                giving_up = None;
                member.given_up();
            }
            () = tokio::time::sleep_until(next) => {}
        }
    }
}

type Names = HashMap<Uuid, Str>;

/// Resolves an assignment's topic names. Returns `None` if any is unknown.
async fn names_of(shared: &Shared, assignment: &Assignment, topics: &[Str]) -> Option<Names> {
    let client = &shared.coordinator.client;
    let find = || {
        let snapshot = client.snapshot();
        let known = snapshot.topics.values().map(|topic| (topic.id, topic.name.clone()));
        let names: Names = known.filter(|(id, _)| assignment.contains_key(id)).collect();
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
async fn refuse(shared: &Shared, error: ClientError, leave: impl Future<Output = ()>) {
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
    *shared.identity.lock() = Identity::NOBODY;
    shared.protocol.lost(reason.clone());
    match reason {
        LostReason::NotAlive => lost::wait_for_life(shared).await,
        LostReason::Expelled(ErrorCode::FENCED_INSTANCE_ID) => lost::wait_as_replaced(shared).await,
        _ => {}
    }
}
