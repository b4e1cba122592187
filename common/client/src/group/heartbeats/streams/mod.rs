//! Membership of a streams group (KIP-1071), whose coordinator assigns tasks.
//!
//! Tasks are reconciled like partitions (`assignment`), and the consumer is assigned the inputs of
//! active tasks. `tasks` converts between the two, `answers` interprets responses, `beat` sends
//! heartbeats, and this file is the member task.

mod answers;
mod beat;
mod tasks;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use futures_util::future::{BoxFuture, OptionFuture};
use protocol::Str;
use protocol::messages::streams_group_heartbeat_request::Topology;

use super::assignment::{Member, Step};
use super::{AssignedConsumer, End, NAME_LIMIT, NAME_PAUSE, SESSION_MAX_AGE, Shared, session};
use beat::Beat;
pub(crate) use beat::remove;
use tasks::{Counts, Tasks};

const SESSION_TIMEOUT: &str = "streams.session.timeout.ms";

/// Identity and topology of a streams group member. See [`crate::Consumer::join_streams_group`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct StreamsMember {
    /// Unique random member id.
    pub member_id: Str,
    /// Id common to members that share state. A process gets at most one copy of a task.
    pub process_id: Str,
    /// The application's topology, identical for all members.
    pub topology: Topology,
    /// A member to remove first, because its process may have exited without leaving.
    pub previous_member_id: Option<Str>,
    /// `group.instance.id` of a classic static member to remove first.
    pub previous_instance_id: Option<Str>,
}

impl StreamsMember {
    /// Creates a member without a predecessor.
    pub fn new(member_id: Str, process_id: Str, topology: Topology) -> Self {
        Self {
            member_id,
            process_id,
            topology,
            previous_member_id: None,
            previous_instance_id: None,
        }
    }
}

/// Runs the member until it leaves.
pub(in crate::group) async fn run(
    shared: Arc<Shared>,
    consumer: Arc<dyn AssignedConsumer>,
    who: StreamsMember,
) {
    let members = async {
        beat::remove_previous(&shared, &who).await;
        loop {
            // A leave request is needed only from this point.
            shared.set_identity(who.member_id.clone(), -1);
            match live(&shared, &*consumer, &who).await {
                End::Lost(reason) => super::lose(&shared, reason, beat::leave(&shared)).await,
                End::Refused(error) => super::refuse(&shared, error, beat::leave(&shared)).await,
                End::Stopped | End::Classic => break,
            }
        }
    };
    shared.stop.run_until_cancelled(members).await;
    if !shared.stays.load(Ordering::Relaxed) {
        beat::leave(&shared).await;
    }
    shared.ended.cancel();
}

/// Runs one membership from join to end.
async fn live(shared: &Arc<Shared>, consumer: &dyn AssignedConsumer, who: &StreamsMember) -> End {
    let (mut member, mut beat) = (Member::default(), Beat::new(shared, who));
    let mut giving_up: Option<BoxFuture<'_, ()>> = None;
    let (mut next, mut asked) = (Instant::now(), None::<Instant>);
    // Input partition counts are cached per epoch, since a new epoch may mean that a topic grew.
    let (mut counts, mut counted_in) = (Counts::new(), beat.epoch());
    let mut may_count = true;
    loop {
        let now = Instant::now();
        let step = member.step(&[], true, now);
        let must_show = match member.target().is_empty() {
            true => step == Step::Show && !beat.is_delayed(),
            false => step == Step::Show || (step == Step::Wait && counted_in != beat.epoch()),
        };
        if next <= now || (step == Step::Report && !beat.has_failed()) {
            if let Some(end) = beat.send(&mut member, consumer).await {
                return end;
            }
            if !beat.has_failed() && asked.is_none_or(|at| at.elapsed() > SESSION_MAX_AGE) {
                asked = Some(now);
                tokio::spawn(session::learn(Arc::clone(shared), SESSION_TIMEOUT));
            }
            (next, may_count) = (Instant::now() + beat.pause(&member), true);
        } else if step == Step::GiveUp && giving_up.is_none() {
            let staying = tasks::partitions(member.give_up(true), &who.topology, &counts);
            giving_up = Some(consumer.give_up(staying));
        } else if must_show && may_count && giving_up.is_none() {
            let Some(found) = count(shared, &who.topology, member.target()).await else {
                (next, may_count) = (next.min(Instant::now() + NAME_PAUSE), false);
                continue;
            };
            (counts, counted_in) = (found, beat.epoch());
            let shown = member.show();
            *shared.standby_tasks.lock() = tasks::standby(shown);
            consumer.take(tasks::partitions(shown, &who.topology, &counts));
        } else {
            tokio::select! {
                Some(()) = OptionFuture::from(giving_up.as_mut()) => {
                    giving_up = None;
                    member.given_up();
                }
                () = tokio::time::sleep_until(next.into()) => {}
            }
        }
    }
}

/// Returns the input partition counts, or `None` while the metadata has fewer than the tasks need.
async fn count(shared: &Shared, topology: &Topology, tasks: &Tasks) -> Option<Counts> {
    let topics: Vec<Str> = topology.subtopologies.iter().flat_map(tasks::inputs).cloned().collect();
    let fetched = shared.coordinator.client.fetch_metadata(Some(&topics), false);
    // The lookup must not block heartbeats.
    let found = tokio::time::timeout(NAME_LIMIT, fetched).await.ok()?.ok()?;
    let counted = found
        .into_iter()
        .map(|(name, topic)| Some((name, i32::try_from(topic.ok()?.partitions.len()).ok()?)));
    let counts = counted.collect::<Option<Counts>>()?;
    tasks::all_have_input(tasks, topology, &counts).then_some(counts)
}
