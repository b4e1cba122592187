//! `poll`: rebalances, errors, records.

use std::time::{Duration, Instant};

use super::partitions::push_limited;
use super::polled::{EncodedPartition, Polled};
use super::rebalance::{Step, split};
use super::{ConsumeError, Consumer, ConsumerRecord, RebalanceEvent, Shared, State};
use crate::TopicPartition;

/// Recheck interval while `poll` waits for the coordinator to confirm membership.
const MEMBERSHIP_CHECK_INTERVAL: Duration = Duration::from_millis(50);

impl State {
    /// Returns the next error for `poll`. A rejected join is then retried, as in Kafka's consumer.
    fn next_error(&mut self) -> Option<ConsumeError> {
        let error = self.errors.pop_front()?;
        if should_rejoin(&error)
            && let Some(member) = &self.member
        {
            member.rejoin();
        }
        Some(error)
    }
}

/// Returns whether to rejoin after `error`. Two members with one `group.instance.id` would keep
/// fencing each other.
fn should_rejoin(error: &ConsumeError) -> bool {
    match error {
        ConsumeError::Group(error) => !error.is_replaced(),
        _ => false,
    }
}

/// Marks the consumer as polling, which keeps it in its group.
struct PollGuard<'a>(&'a Shared);

impl<'a> PollGuard<'a> {
    fn begin(shared: &'a Shared) -> Self {
        shared.state.lock().in_poll = true;
        Self(shared)
    }
}

impl Drop for PollGuard<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.in_poll = false;
        state.last_poll = Instant::now();
    }
}

impl Consumer {
    /// Returns fetched records, waiting up to `timeout` for the first. The result is empty on
    /// timeout or when a rebalance needs handling ([`Consumer::take_rebalance_events`]).
    pub async fn poll(&self, timeout: Duration) -> Result<Vec<ConsumerRecord>, ConsumeError> {
        self.poll_as(timeout).await
    }

    /// Like [`Consumer::poll`], but leaves the records encoded, for [`crate::Producer::forward`].
    /// To keep batches whole, it can return up to twice `max_poll_records`.
    pub async fn poll_encoded(
        &self,
        timeout: Duration,
    ) -> Result<Vec<EncodedPartition>, ConsumeError> {
        self.poll_as(timeout).await
    }

    async fn poll_as<T: Polled>(&self, timeout: Duration) -> Result<Vec<T>, ConsumeError> {
        let shared = &*self.shared;
        let _guard = shared.polling.lock().await;
        let _in_poll = PollGuard::begin(shared);
        let deadline = tokio::time::Instant::now() + timeout;
        loop {
            if shared.closing.is_cancelled() {
                return Err(ConsumeError::Closed);
            }
            shared.auto_commit().await;
            if shared.rebalance().await {
                return Ok(Vec::new());
            }
            let is_member = shared.is_member();
            let (records, has_freed_space) = {
                let mut state = shared.state.lock();
                if let Some(error) = state.next_error() {
                    return Err(error);
                }
                let buffered = state.partitions.buffered_bytes();
                let records = if is_member {
                    let max_records = shared.config.max_poll_records.max(1);
                    state.partitions.take_records(max_records, &shared.config)?
                } else {
                    Vec::new()
                };
                (records, state.partitions.buffered_bytes() < buffered)
            };
            // Space is freed a whole response at a time, so most polls need not wake the fetcher.
            if has_freed_space || records.is_empty() {
                shared.fetch.notify_one();
            }
            if !records.is_empty() {
                return Ok(records);
            }
            tokio::select! {
                () = shared.poll_wakeup.notified() => {}
                () = shared.closing.cancelled() => {}
                // A heartbeat may have confirmed the membership.
                () = tokio::time::sleep(MEMBERSHIP_CHECK_INTERVAL), if !is_member => {}
                () = tokio::time::sleep_until(deadline) => return Ok(Vec::new()),
            }
        }
    }
}

impl Shared {
    async fn auto_commit(&self) {
        let Some(interval) = self.config.auto_commit_interval_ms else { return };
        if self.coordinator.is_none() {
            return;
        }
        let is_due = {
            let mut state = self.state.lock();
            let is_due = state.last_auto_commit.elapsed() >= Duration::from_millis(interval.into());
            if is_due {
                state.last_auto_commit = Instant::now();
            }
            is_due
        };
        if is_due {
            // Do not block on a rebalance. The next commit covers these offsets.
            self.commit_positions(Duration::ZERO).await;
        }
    }

    /// Runs pending rebalance steps. Returns `true` if the caller must act first.
    ///
    /// Cancel safe: a step stays pending until it completes, so the next poll repeats it and may
    /// notify a listener twice.
    async fn rebalance(&self) -> bool {
        loop {
            let (step, listener) = {
                let mut state = self.state.lock();
                if state.report_revocation() {
                    return true;
                }
                (state.rebalance.step(), state.listener.clone())
            };
            let mut has_event = false;
            match &step {
                Step::None => return false,
                Step::Revoke(retained) => self.revoke(retained).await,
                Step::Lose => has_event = self.handle_lost_partitions().await,
                Step::Take(ids) => {
                    let mut added = ids.clone();
                    {
                        let mut state = self.state.lock();
                        if state.rebalance.step() != step {
                            // The assignment was revoked in the meantime.
                            continue;
                        }
                        state.partitions.set(ids, true);
                        added.retain(|id| !state.announced.contains(id));
                    }
                    if let Some(listener) = listener {
                        listener.assigned(&added).await;
                        // Record this even if a newer assignment arrived, so that only its
                        // additions are announced.
                        self.state.lock().announced.clone_from(ids);
                    }
                    self.fetch.notify_one();
                }
            }
            {
                let mut state = self.state.lock();
                if state.complete_step(&step)
                    && let Some(member) = &state.member
                {
                    member.rejoin();
                }
            }
            if has_event {
                return true;
            }
        }
    }

    /// Revokes all partitions except `retained`.
    pub(super) async fn revoke(&self, retained: &[TopicPartition]) {
        let (ids, listener) = {
            let state = self.state.lock();
            (state.partitions.ids(), state.listener.clone())
        };
        let (_, revoked) = split(ids, retained);
        if let Some(listener) = listener
            && !revoked.is_empty()
        {
            listener.revoked(&revoked).await;
        }
        if self.config.auto_commit_interval_ms.is_some() {
            self.commit_positions(self.client.config().retry_timeout()).await;
        }
        self.state.lock().revoke_except(retained);
    }

    /// Drops lost partitions without committing. Returns `true` if it queued an event for the
    /// caller.
    pub(super) async fn handle_lost_partitions(&self) -> bool {
        let (ids, listener) = {
            let mut state = self.state.lock();
            let ids = state.partitions.ids();
            state.partitions.set(&[], false);
            state.announced.clear();
            (ids, state.listener.clone())
        };
        if ids.is_empty() {
            return false;
        }
        match listener {
            Some(listener) => {
                listener.lost(&ids).await;
                false
            }
            None => {
                push_limited(&mut self.state.lock().events, RebalanceEvent::Lost(ids));
                true
            }
        }
    }
}

#[cfg(test)]
#[path = "poll_tests.rs"]
mod tests;
