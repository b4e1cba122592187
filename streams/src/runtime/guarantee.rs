//! When a worker whose app has chosen no guarantee changes to transactions.
//!
//! State needs them: brokers compact by the records of an unfinished commit, or of a worker that was replaced, unless those are in a
//! transaction. So the worker changes before it opens its first task, and does without only while the group or the brokers rule them out.

use super::error::SessionError;
use super::sender::Writer;
use super::session::Session;
use super::thread::StreamThread;
use super::transactions::Transactions;
use crate::topology::Guarantee;
use std::time::{Duration, Instant};

/// Brokers may get transactions without a rebalance.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);

impl StreamThread {
    /// Called at each assignment, before tasks are opened. Brokers that gave no transactions before are not waited for again.
    pub(super) fn choose_guarantee(&self, session: &mut Session) -> Result<(), SessionError> {
        if self.workshop.topology.guarantee().is_none()
            && !self.workshop.topology.stores().is_empty()
            && session.sender.guarantee() == Guarantee::ExactlyOnceV2
        {
            return self.show_first_release();
        }
        if let Some(name) = self.try_transactions(session)? {
            self.warn_without(&format!(
                "`{name}` is of release 0.1, which reads aborted records as state"
            ));
        }
        if self.carried.lock().got_no_transactions {
            return Ok(());
        }
        let outcome = self.workshop.wait(session.attempt.finish())?;
        self.end_attempt(session, outcome)
    }

    /// Called between rounds of processing.
    pub(super) fn check_guarantee(&self, session: &mut Session) -> Result<(), SessionError> {
        if session.attempt.is_running() {
            let outcome = session.attempt.outcome();
            let ended = self.end_attempt(session, outcome);
            return session.unless_lost(ended);
        }
        if session.guarantee_checked.elapsed() >= CHECK_INTERVAL && session.consumer.is_member() {
            match self.try_transactions(session) {
                Ok(_) => {}
                Err(SessionError::Client(error)) => {
                    tracing::debug!(%error, "the group is described at the next check");
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Asks the brokers for transactions if the state needs them. Returns the worker of release 0.1 that rules them out.
    fn try_transactions(&self, session: &mut Session) -> Result<Option<String>, SessionError> {
        session.guarantee_checked = Instant::now();
        if session.sender.guarantee() == Guarantee::ExactlyOnceV2
            || self.workshop.topology.guarantee().is_some()
            || self.workshop.topology.stores().is_empty()
        {
            return Ok(None);
        }
        let old = self.workshop.wait(self.member_of_first_release())??;
        if old.is_some() {
            session.attempt.cancel();
        } else if !session.attempt.is_running() {
            let config = super::producers::config(&session.plan);
            session.attempt.start(self.workshop.client.clone(), config, self.transaction_config());
        }
        Ok(old)
    }

    fn end_attempt(
        &self,
        session: &mut Session,
        outcome: Option<Result<Transactions, String>>,
    ) -> Result<(), SessionError> {
        match outcome {
            Some(Ok(transactions)) => {
                self.commit_before_change(session, "the app has state")?;
                self.workshop.board.set_guarantee(Guarantee::ExactlyOnceV2);
                session.sender =
                    self.sender_with(&session.plan, Writer::Transactional(transactions));
            }
            Some(Err(reason)) => {
                self.carried.lock().got_no_transactions = true;
                self.warn_without(&reason);
            }
            None => {}
        }
        Ok(())
    }

    /// For a task that cannot run without them.
    pub(super) fn change_to_transactions(
        &self,
        session: &mut Session,
        reason: &str,
    ) -> Result<(), SessionError> {
        session.attempt.cancel();
        self.workshop.board.set_guarantee(Guarantee::ExactlyOnceV2);
        self.commit_before_change(session, reason)?;
        session.sender = self.new_sender(&session.plan, session.consumer.lease())?;
        Ok(())
    }

    /// Commits what was done so far. The tasks go on as they are.
    fn commit_before_change(
        &self,
        session: &mut Session,
        reason: &str,
    ) -> Result<(), SessionError> {
        let (app, guarantee) = (&self.workshop.application_id, Guarantee::ExactlyOnceV2);
        tracing::info!(%app, %guarantee, reason, "the worker changes to transactions");
        self.workshop.wait(session.sender.flush())??;
        self.handle_refused(session)?;
        self.commit(session)
    }

    fn warn_without(&self, reason: &str) {
        tracing::warn!(app = %self.workshop.application_id, reason, "the worker does without transactions for now: \
            state can become wrong if a changelog is compacted after a crash");
    }
}
