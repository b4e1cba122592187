//! Repairs the logs of one directory, one segment at a time, and reports the damage that remains.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use protocol::Uuid;
use storage::log::{Damage, Repair};
use tokio::time::{Instant, sleep, timeout};

use super::DirectoryContext;
use super::sources::Sources;
use crate::partition::{BlockedCommits, Partition, RepairError};

/// The pause between two searches for damaged logs, which also is the first retry delay.
const MIN_BACKOFF: Duration = Duration::from_millis(100);
const MAX_BACKOFF: Duration = Duration::from_secs(10);
/// How long, and how often, an attempt waits for the flush of a segment that it has closed.
const FLUSH_CHECK: Duration = Duration::from_millis(10);
const MAX_FLUSH_CHECKS: usize = 100;
/// Failed attempts after which records count as lost. Another replica may first need its own repair.
const ATTEMPTS_UNTIL_UNREPAIRABLE: u32 = 5;
/// The smallest quorum that keeps its majority when a voter stops.
const MIN_VOTERS: usize = 3;

/// A partition that needs a repair.
struct Pending {
    partition: Arc<Partition>,
    /// The damage that has been logged.
    damage: Vec<Damage>,
    failures: u32,
    retry_at: Instant,
}

enum Outcome {
    /// Some damage was repaired, or a segment is not ready yet.
    Progress,
    /// A copy is unavailable, or the local disk has failed.
    Blocked,
    /// All copies lack the records. `is_final` if there are no others that could be repaired first.
    /// The `unreachable_brokers` may still have them in a stray.
    NoCopy { is_final: bool, unreachable_brokers: BTreeSet<i32> },
}

impl Outcome {
    /// Describes a repair that may still succeed.
    fn pending_state(&self, failures: u32) -> &'static str {
        if matches!(self, Self::Blocked) && failures >= ATTEMPTS_UNTIL_UNREPAIRABLE {
            "The repair has not succeeded yet. Start any replica that is offline, and check this \
             broker's log for disk or archive errors"
        } else {
            "The repair has not succeeded yet"
        }
    }

    /// Returns a sentence that warns against giving up records that a stray may have.
    fn stray_warning(&self) -> Option<String> {
        let Self::NoCopy { unreachable_brokers, .. } = self else { return None };
        let ids = Vec::from_iter(unreachable_brokers.iter().map(i32::to_string)).join(", ");
        (!ids.is_empty()).then(|| {
            format!(
                "The log of a removed replica may have these records. Before you delete any, start \
                 the brokers that cannot be reached: {ids}."
            )
        })
    }

    /// Returns whether a leader stops waiting for the repair of uncommitted records.
    ///
    /// It cannot wait for an unavailable copy: its followers would leave the ISR, and the high watermark
    /// could then pass the damage.
    fn should_resign(&self, failures: u32) -> bool {
        match self {
            Self::Progress => false,
            Self::NoCopy { is_final: true, .. } => true,
            Self::Blocked | Self::NoCopy { is_final: false, .. } => {
                failures >= ATTEMPTS_UNTIL_UNREPAIRABLE
            }
        }
    }
}

pub(super) async fn run(context: DirectoryContext) {
    let mut pending = BTreeMap::new();
    while !context.shutdown.is_cancelled() {
        let damaged = context.blocking(|context| {
            let with_damage = |it: Arc<Partition>| Some((it.damage()?, it));
            Vec::from_iter(context.partitions().into_iter().filter_map(with_damage))
        });
        update(&context, &mut pending, damaged.await.unwrap_or_default());
        for pending in pending.values_mut().filter(|it| it.retry_at <= Instant::now()) {
            let outcome = attempt(&context, &pending.partition).await;
            let outcome = outcome.unwrap_or(Outcome::Blocked);
            let may_stop = matches!(outcome, Outcome::NoCopy { .. }) && may_stop(&context).await;
            pending.record(&context, &outcome, may_stop);
        }
        let retry_at = pending.values().map(|it| it.retry_at).min();
        let wait = async {
            sleep(MIN_BACKOFF).await;
            let requested = context.directory.repair_needed.notified();
            match retry_at {
                Some(at) => {
                    _ = timeout(at.saturating_duration_since(Instant::now()), requested).await;
                }
                None => requested.await,
            }
        };
        context.shutdown.run_until_cancelled(wait).await;
    }
}

/// Makes `pending` and the reports match the partitions that are `damaged` now.
fn update(
    context: &DirectoryContext,
    pending: &mut BTreeMap<(Uuid, i32), Pending>,
    damaged: Vec<(Vec<Damage>, Arc<Partition>)>,
) {
    let metrics = &context.services.metrics;
    let ranges = |all: &BTreeMap<_, Pending>| all.values().map(|it| it.damage.len() as i64).sum();
    let ranges_before: i64 = ranges(pending);
    pending.retain(|_, old| {
        let remains = damaged.iter().any(|(_, partition)| Arc::ptr_eq(partition, &old.partition));
        if !remains {
            old.partition.set_unrepairable(false);
            metrics.damage.set(&old.partition.to_string(), None);
        }
        remains
    });
    for (damage, partition) in damaged {
        let entry = pending.entry((partition.topic_id, partition.index)).or_insert_with(|| {
            Pending { partition, damage: Vec::new(), failures: 0, retry_at: Instant::now() }
        });
        entry.set_damage(damage);
    }
    metrics.integrity.damaged_ranges.inc_by(ranges(pending) - ranges_before);
}

impl Pending {
    /// Logs any new damage, for which a repair is tried immediately.
    fn set_damage(&mut self, all: Vec<Damage>) {
        for damage in &all {
            if self.damage.iter().all(|known| known.offsets != damage.offsets) {
                tracing::error!(
                    topic = %self.partition.topic, partition = self.partition.index,
                    "{} are damaged, at byte {} of {}: {}",
                    describe(&damage.offsets), damage.bytes.start, damage.path.display(), damage.reason
                );
                self.failures = 0;
                self.retry_at = Instant::now();
            }
        }
        self.damage = all;
    }

    fn record(&mut self, context: &DirectoryContext, outcome: &Outcome, may_stop: bool) {
        if let Outcome::Progress = outcome {
            self.failures = 0;
            self.partition.set_unrepairable(false);
            return;
        }
        self.retry_at =
            Instant::now() + Backoff::new(MIN_BACKOFF, MAX_BACKOFF).delay(self.failures);
        self.failures = self.failures.saturating_add(1);
        let has_retried = self.failures >= ATTEMPTS_UNTIL_UNREPAIRABLE;
        let is_unrepairable =
            matches!(outcome, Outcome::NoCopy { is_final, .. } if *is_final || has_retried);
        self.partition.set_unrepairable(is_unrepairable);
        if outcome.should_resign(self.failures) {
            self.partition.resign_if_damage_is_uncommitted();
        }
        let partition = self.partition.to_string();
        let Some(first) = self.damage.first() else {
            let message =
                format!("In {partition}, a file is wrong or missing, and its repair fails.");
            return context.services.metrics.damage.set(&partition, has_retried.then_some(message));
        };
        let state = if !is_unrepairable {
            outcome.pending_state(self.failures).to_owned()
        } else if let Some(blocked) =
            self.partition.blocked_commits(&context.services.cluster.image())
        {
            let remedy = remedy(blocked, may_stop, &self.partition.topic, self.partition.index);
            format!(
                "No other replica has them or can lead, so the partition commits nothing. {remedy}"
            )
        } else {
            "No replica or archive has an intact copy".to_owned()
        };
        let more = match self.damage.len() {
            1 => String::new(),
            count => format!(", as are {} later ranges", count - 1),
        };
        let offsets = describe(&first.offsets);
        let path = first.path.display();
        let mut message = format!("In {partition}, {offsets} are damaged ({path}){more}. {state}.");
        if let Some(warning) = outcome.stray_warning() {
            message = format!("{message} {warning}");
        }
        context.services.metrics.damage.set(&partition, Some(message));
    }
}

/// Returns whether the metadata quorum has enough voters to elect leaders while this node is stopped.
async fn may_stop(context: &DirectoryContext) -> bool {
    let cluster = &context.services.cluster;
    let status = context.shutdown.run_until_cancelled(cluster.quorum.status()).await.flatten();
    status.is_some_and(|status| {
        status.voters.len() >= MIN_VOTERS || status.voters.iter().all(|it| it.id != cluster.node_id)
    })
}

/// Returns the next step for an administrator. It is an election only if that keeps all committed records.
fn remedy(blocked: BlockedCommits, may_stop: bool, topic: &str, index: i32) -> String {
    match blocked {
        BlockedCommits::CommittedDamage { damage_end } => format!(
            "Do not elect another replica, which would lose committed records. Start any replica that \
             is offline. If none has a copy, save the readable records, and delete those before offset \
             {damage_end} with DeleteRecords, which needs `delete` in the topic's cleanup.policy"
        ),
        BlockedCommits::FollowersBehind { damage_start } => format!(
            "Keep this broker running until a follower has reached offset {damage_start}, and start \
             any that is offline. This message then names the next step"
        ),
        BlockedCommits::FollowerReady { damage_start } if may_stop => format!(
            "To continue without the records from offset {damage_start}, which are not known to be \
             committed, stop this broker, run `vltava repair --bootstrap HOST:PORT --topic {topic} \
             --partition {index}`, and start it again"
        ),
        BlockedCommits::FollowerReady { .. } => {
            "The metadata quorum cannot elect another replica without this node. Add voters until \
             there are three, with `kafka-metadata-quorum.sh add-controller`. This message then names \
             the next step"
                .to_owned()
        }
    }
}

fn describe(offsets: &Range<i64>) -> String {
    format!("offsets {} to {}", offsets.start, offsets.end - 1)
}

/// Tries to repair each segment that needs it. Returns `None` after an error, or on shutdown.
async fn attempt(context: &DirectoryContext, partition: &Arc<Partition>) -> Option<Outcome> {
    let mut is_prepared = false;
    for _ in 0..MAX_FLUSH_CHECKS {
        is_prepared = step(context, partition, |it, now_ms, _| it.prepare_repair(now_ms)).await?;
        if is_prepared {
            break;
        }
        context.shutdown.run_until_cancelled(sleep(FLUSH_CHECK)).await?;
    }
    let mut sources = Sources::new(&context.services, partition);
    let mut from = i64::MIN;
    let mut has_repaired = false;
    let mut has_failed = false;
    while let Some(mut repair) =
        step(context, partition, move |it, _, _| Ok(it.plan_repair(from))).await?
    {
        from = repair.offsets().end;
        context.shutdown.run_until_cancelled(sources.fill(repair.patches())).await?;
        match rewrite(context, partition, repair).await {
            Some(is_replaced) => has_repaired |= is_replaced,
            None => has_failed = true,
        }
    }
    Some(if has_repaired {
        Outcome::Progress
    } else if has_failed || !is_prepared || sources.has_unavailable {
        Outcome::Blocked
    } else {
        let is_final = sources.is_empty();
        Outcome::NoCopy { is_final, unreachable_brokers: sources.unreachable_brokers }
    })
}

async fn rewrite(
    context: &DirectoryContext,
    partition: &Arc<Partition>,
    mut repair: Repair,
) -> Option<bool> {
    let path = repair.path().to_owned();
    let defect = repair.defect();
    let copied_bytes: usize = repair.patches().iter().map(|patch| patch.bytes()).sum();
    let work = |it: &Arc<Partition>, now_ms, is_stopped: &dyn Fn() -> bool| {
        it.repair(repair, now_ms, is_stopped)
    };
    let is_replaced = step(context, partition, work).await?;
    if is_replaced {
        context.services.metrics.integrity.repairs.inc();
        let path = path.display();
        match defect {
            Some(defect) => {
                tracing::warn!(%partition, "repaired the damaged segment {path}: {defect}");
            }
            None => tracing::info!(%partition, copied_bytes, "repaired the segment {path}"),
        }
    }
    Some(is_replaced)
}

/// Runs `work` with the time and a shutdown check on a thread that may block, and logs its error.
async fn step<T, F>(context: &DirectoryContext, partition: &Arc<Partition>, work: F) -> Option<T>
where
    T: Send + 'static,
    F: FnOnce(&Arc<Partition>, i64, &dyn Fn() -> bool) -> Result<T, RepairError> + Send + 'static,
{
    let partition = Arc::clone(partition);
    let run = move |context: &DirectoryContext| {
        let now_ms = context.services.cluster.clock.now_ms();
        work(&partition, now_ms, &|| context.shutdown.is_cancelled()).inspect_err(|error| {
            tracing::warn!(%partition, "cannot repair a segment; will retry: {error}");
        })
    };
    context.blocking(run).await?.ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leader_resigns_after_retries_even_if_a_copy_is_unavailable() {
        let no_copy = Outcome::NoCopy { is_final: false, unreachable_brokers: BTreeSet::new() };
        for outcome in [Outcome::Blocked, no_copy] {
            assert!(!outcome.should_resign(ATTEMPTS_UNTIL_UNREPAIRABLE - 1));
            assert!(outcome.should_resign(ATTEMPTS_UNTIL_UNREPAIRABLE));
        }
    }

    #[test]
    fn advises_an_election_only_if_it_is_safe_and_possible() {
        let advice = remedy(BlockedCommits::FollowerReady { damage_start: 7 }, true, "t", 2);
        assert!(advice.contains("--topic t --partition 2`"), "{advice}");
        for (blocked, may_stop) in [
            (BlockedCommits::FollowerReady { damage_start: 7 }, false),
            (BlockedCommits::FollowersBehind { damage_start: 7 }, true),
            (BlockedCommits::CommittedDamage { damage_end: 7 }, true),
        ] {
            let advice = remedy(blocked, may_stop, "t", 2);
            assert!(!advice.contains("stop this broker"), "{advice}");
        }
    }

    #[test]
    fn advises_starting_offline_replicas_if_a_repair_stays_blocked() {
        let state = Outcome::Blocked.pending_state(ATTEMPTS_UNTIL_UNREPAIRABLE);
        assert!(state.contains("Start any replica that is offline"), "{state}");
        assert!(!Outcome::Blocked.pending_state(1).contains("offline"));
    }
}
