//! When a worker whose app has chosen no guarantee changes to transactions.
//!
//! State needs them: brokers compact by the records of an unfinished commit, or of a worker that was replaced, unless those are in a
//! transaction. So the worker changes before it opens its first task, and does without only while the group or the brokers rule them out.

use super::error::SessionError;
use super::session::Session;
use super::thread::StreamThread;
use crate::topology::Guarantee;
use std::time::{Duration, Instant};

/// Ends a worker's name in its group, by which others tell it from a worker of release 0.1.
pub(super) const NAME_SUFFIX: &str = "-2";
/// Brokers may get transactions without a rebalance.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);

impl StreamThread {
    /// Called at each assignment, before tasks are opened.
    pub(super) fn choose_guarantee(&self, session: &mut Session) -> Result<(), SessionError> {
        if let Some(reason) = self.try_transactions(session)? {
            tracing::warn!(app = %self.workshop.application_id, reason, "the worker does without transactions for now: \
                state can become wrong if a changelog is compacted after a crash");
        }
        Ok(())
    }

    /// Called between rounds of processing.
    pub(super) fn check_guarantee(&self, session: &mut Session) -> Result<(), SessionError> {
        if session.tasks.is_empty() || session.guarantee_checked.elapsed() < CHECK_INTERVAL {
            return Ok(());
        }
        let tried = self.try_transactions(session).map(drop);
        session.unless_lost(tried)
    }

    /// Changes to transactions if the state needs them. Returns why that is not possible.
    fn try_transactions(&self, session: &mut Session) -> Result<Option<String>, SessionError> {
        session.guarantee_checked = Instant::now();
        let (workshop, admin) = (&self.workshop, &self.workshop.admin);
        if session.sender.guarantee() == Guarantee::ExactlyOnceV2
            || workshop.topology.guarantee().is_some()
            || workshop.topology.stores().is_empty()
        {
            return Ok(None);
        }
        let group = workshop.wait(admin.describe_group(&workshop.application_id))??;
        let mut names = group.members.iter().filter_map(|member| member.instance_id.as_deref());
        if let Some(name) = names.find(|name| is_of_first_release(name)) {
            return Ok(Some(format!(
                "`{name}` is of release 0.1, which reads aborted records as state"
            )));
        }
        if let Some(refusal) = workshop.wait(admin.refusal_of_transactions(&self.name()))?? {
            return Ok(Some(format!("the brokers refuse them: {refusal}")));
        }
        self.change_to_transactions(session, "the app has state").map(|()| None)
    }

    /// Commits what was done so far. The tasks go on as they are.
    pub(super) fn change_to_transactions(
        &self,
        session: &mut Session,
        reason: &str,
    ) -> Result<(), SessionError> {
        let (app, guarantee) = (&self.workshop.application_id, Guarantee::ExactlyOnceV2);
        tracing::info!(%app, %guarantee, reason, "the worker changes to transactions");
        self.workshop.board.set_guarantee(guarantee);
        self.workshop.wait(session.sender.flush())??;
        self.handle_refused(session)?;
        self.commit(session)?;
        session.sender = self.new_sender(&session.plan, session.consumer.lease())?;
        Ok(())
    }
}

/// Such a name ends with a checksum of eight digits.
fn is_of_first_release(name: &str) -> bool {
    name.rsplit_once('-').is_some_and(|(_, last)| last.len() == 8)
}
