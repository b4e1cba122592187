//! [`Fetch`]: acquires records from a session's partitions, and waits if there are none.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use protocol::ErrorCode;
use protocol::messages::share_fetch_response::AcquiredRecords;
use replica::ReadRange;
use share::sessions::{PartitionId, SessionId};
use share::window::FetchLimits;
use storage::log::LogSlice;
use tokio::time::{Instant, timeout_at};

use super::log_reader::{read, read_batches};
use super::manager::Shares;
use super::share_partition::{Closed, Next, SharePartition};
use super::state_client::key;
use crate::partition::{FetchWait, PartitionEvent};

/// The time for which a fetch may exceed its maximum wait, to wait for the coordinator or to
/// skip offsets without records.
const GRACE_PERIOD: Duration = Duration::from_secs(1);

/// The records that a fetch has acquired from one partition.
#[derive(Debug)]
pub(crate) struct Delivery {
    pub(crate) acquired: Vec<AcquiredRecords>,
    /// Whole batches, which may include other records.
    pub(crate) records: LogSlice,
}

/// The partitions with records or errors.
type Results = Vec<(PartitionId, Result<Delivery, ErrorCode>)>;

#[derive(Debug)]
pub(crate) struct Fetch<'a> {
    pub(crate) shares: &'a Arc<Shares>,
    pub(crate) session: &'a SessionId,
    pub(crate) limits: FetchLimits,
    pub(crate) min_bytes: usize,
    pub(crate) max_bytes: usize,
    pub(crate) max_wait: Duration,
}

struct Source {
    id: PartitionId,
    partition: Result<Arc<SharePartition>, ErrorCode>,
    /// The version that this fetch has asked the coordinator to confirm.
    pending_version: Option<u64>,
}

impl Source {
    async fn await_confirmation(&self, deadline: Instant) {
        if let (Ok(partition), Some(version)) = (&self.partition, self.pending_version) {
            timeout_at(deadline, partition.stored(version)).await.ok();
        }
    }
}

/// The outcome of one pass over the partitions.
#[derive(Default)]
struct Pass {
    results: Results,
    records: i64,
    bytes: usize,
    /// Whether it has a record's last attempt, whose failure must not affect other records.
    is_isolated: bool,
    /// Whether another pass may find records without waiting.
    should_repeat: bool,
    /// Whether a partition waits for the coordinator.
    is_unconfirmed: bool,
}

impl Fetch<'_> {
    pub(crate) async fn run(&self, partitions: Vec<PartitionId>) -> Results {
        let deadline = Instant::now() + self.max_wait;
        let mut sources: Vec<_> = partitions.into_iter().map(|id| self.source(id)).collect();
        // Otherwise a slow consumer would only get the partitions whose coordinator responds first.
        let confirmation_deadline = Instant::now() + GRACE_PERIOD;
        for source in &sources {
            source.await_confirmation(confirmation_deadline).await;
        }
        let wait = FetchWait::new();
        let is_unserved = sources.iter().all(|source| source.partition.is_err());
        while self.shares.sessions.lock().is_open(self.session) {
            let is_due = Instant::now() >= deadline;
            let mut pass = Pass::default();
            if is_due || is_unserved || self.has_min_bytes(&sources, &wait).await {
                for source in &mut sources {
                    let result = self.visit(source, &wait, &mut pass).await.transpose();
                    pass.results.extend(result.map(|result| (source.id, result)));
                }
            }
            let is_extended = pass.should_repeat || pass.is_unconfirmed;
            let until = if is_extended { deadline + GRACE_PERIOD } else { deadline };
            // Other errors wait for the deadline, because clients repeat the fetch immediately.
            let moved = pass.results.iter().filter(|(_, result)| {
                matches!(
                    result,
                    Err(ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::FENCED_LEADER_EPOCH)
                )
            });
            let have_all_moved = moved.count() == sources.len();
            if pass.records > 0 || have_all_moved || (is_due && Instant::now() >= until) {
                return pass.results;
            }
            if pass.should_repeat {
                tokio::task::yield_now().await;
            } else {
                timeout_at(until, wait.woken()).await.ok();
            }
        }
        Results::new()
    }

    fn source(&self, id: PartitionId) -> Source {
        let partition = self.shares.get_or_load(&key(&self.session.member.group_id, id));
        let pending_version = partition.as_ref().ok().and_then(|partition| partition.begin_fetch());
        Source { id, partition, pending_version }
    }

    /// Returns whether enough bytes are available, or a partition needs a visit for another reason.
    async fn has_min_bytes(&self, sources: &[Source], wait: &Arc<FetchWait>) -> bool {
        let mut missing = self.min_bytes.min(self.max_bytes);
        if missing <= 1 {
            return true;
        }
        for source in sources {
            let Ok(partition) = &source.partition else { continue };
            partition.log.watch(wait, PartitionEvent::Committed);
            let offset = match partition.next(1, wait) {
                Next::Read(offsets) => offsets.start,
                Next::Full | Next::Unconfirmed => continue,
                Next::Closed(_) => return true,
            };
            let range = ReadRange { offset, max_bytes: missing, min_one: true };
            match read(partition, range, partition.settings().is_read_committed).await {
                Ok(found) if !found.has_more && found.slice.len < missing => {
                    missing -= found.slice.len;
                }
                _ => return true,
            }
        }
        false
    }

    async fn visit(
        &self,
        source: &mut Source,
        wait: &Arc<FetchWait>,
        pass: &mut Pass,
    ) -> Result<Option<Delivery>, ErrorCode> {
        let partition = source.partition.as_ref().map_err(|code| *code)?;
        let max_records = self.limits.max_records - pass.records;
        if max_records <= 0 || pass.is_isolated {
            return Ok(None);
        }
        match partition.next(max_records, wait) {
            Next::Read(offsets) => {
                // Register before reading, so that no wakeup is lost.
                partition.log.watch(wait, PartitionEvent::Committed);
                let limits =
                    FetchLimits { max_records, has_other_records: pass.records > 0, ..self.limits };
                return self.acquire(partition, offsets, limits, pass).await;
            }
            Next::Full => {}
            Next::Unconfirmed => pass.is_unconfirmed = true,
            Next::Closed(Closed::Failed(code)) => return Err(code),
            Next::Closed(Closed::Unloaded) => {
                *source = self.source(source.id);
                pass.should_repeat = true;
            }
        }
        Ok(None)
    }

    async fn acquire(
        &self,
        partition: &SharePartition,
        offsets: Range<i64>,
        limits: FetchLimits,
        pass: &mut Pass,
    ) -> Result<Option<Delivery>, ErrorCode> {
        let max_bytes = self.max_bytes.saturating_sub(pass.bytes);
        let range = ReadRange { offset: offsets.start, max_bytes, min_one: pass.bytes == 0 };
        let batches = match read_batches(partition, range, offsets.end).await {
            Ok(batches) if batches.list.is_empty() => return Ok(None),
            Ok(batches) => batches,
            Err(ErrorCode::OFFSET_OUT_OF_RANGE) => {
                let log_start_offset = partition.log.start_offset();
                partition.update(|window, _| window.follow_log_start(log_start_offset));
                pass.should_repeat |= log_start_offset > offsets.start;
                return Ok(None);
            }
            Err(code) => return Err(code),
        };
        let member_id = &self.session.member.member_id;
        let acquired = partition.update(|window, now_ms| {
            window.acquire(member_id, limits, offsets.start, &batches.list, now_ms)
        });
        let acquired = acquired.unwrap_or_default();
        let Some((first, last)) = acquired.first().zip(acquired.last()) else {
            // The batches had nothing to deliver, or another fetch has acquired them.
            pass.should_repeat = true;
            return Ok(None);
        };
        let records = batches.covering(first.first_offset..last.last_offset + 1);
        pass.records += acquired.iter().map(|it| it.last_offset - it.first_offset + 1).sum::<i64>();
        pass.bytes += records.len;
        pass.is_isolated = partition.settings().window.is_isolated(first.delivery_count);
        partition.log.traffic.fetched(records.len);
        Ok(Some(Delivery { acquired, records }))
    }
}
