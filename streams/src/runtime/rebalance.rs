//! Tasks come and go: when the group shares out the partitions, and when a transaction has to be made again.

use super::error::SessionError;
use super::session::Session;
use super::status::WorkerState;
use super::thread::StreamThread;
use super::{assignment, group_topology};
use crate::task::store_specs;
use crate::topology::TaskId;
use client::{RebalanceEvent, TopicPartition};
use std::time::Instant;

impl StreamThread {
    pub(super) fn rebalance(
        &self,
        session: &mut Session,
        events: Vec<RebalanceEvent>,
    ) -> Result<(), SessionError> {
        for event in events {
            let message = match event {
                RebalanceEvent::Revoked(gone) => {
                    self.close_tasks(session, |_, inputs| {
                        inputs.iter().any(|id| gone.contains(id))
                    })?;
                    "the group shares out the partitions anew"
                }
                RebalanceEvent::Lost(_) => {
                    tracing::warn!("the group has given this worker's partitions away");
                    self.carried.lock().new_topics.keep(&[]);
                    self.give_up_tasks(session)?;
                    "joining the group again"
                }
                RebalanceEvent::Assigned(assigned) => {
                    self.assign(session, &assigned)?;
                    continue;
                }
            };
            self.workshop.board.set_state(WorkerState::Rebalancing, Some(message.to_owned()));
        }
        Ok(())
    }

    /// Aborts the transaction, and begins again at the last commit.
    pub(super) fn roll_back(&self, session: &mut Session) -> Result<(), SessionError> {
        self.give_up_tasks(session)?;
        let assigned = session.consumer.assignment();
        let wanted = self.tasks_of(session, &assigned)?;
        self.open_tasks(session, wanted)
    }

    /// Commits, and closes the tasks that `is_going` chooses by their ids and inputs. If the commit does not succeed, all tasks are given up:
    /// a transaction cannot be aborted for some of them. The next assignment opens those again that stay.
    fn close_tasks(
        &self,
        session: &mut Session,
        is_going: impl Fn(TaskId, &[TopicPartition]) -> bool,
    ) -> Result<(), SessionError> {
        let mut going = session.tasks.inputs();
        going.retain(|id, inputs| is_going(*id, inputs));
        // A transaction must not time out while threads write their checkpoints and states are opened.
        if !going.is_empty() || session.sender.is_in_transaction() {
            match self.commit(session) {
                Ok(()) | Err(SessionError::RefusedInTransaction) => {}
                Err(error) => return Err(error),
            }
            if session.tasks.is_dirty() || session.sender.is_in_transaction() {
                return self.give_up_tasks(session);
            }
        }
        if session.restoration.tasks.iter().any(|(id, inputs)| is_going(*id, inputs)) {
            session.restoration.stop(&self.workshop.board);
        }
        for (id, inputs) in going {
            for store in store_specs(&self.workshop.topology, id.subtopology) {
                self.workshop.queried.close_store(store.name, id.partition);
            }
            session.tasks.remove(id);
            // Somebody else may have the partitions soon, and be further.
            session.uncommitted.retain(|input, _| !inputs.contains(input));
            session.processed.retain(|input, _| !inputs.contains(input));
            self.workshop.board.remove_task(id);
        }
        Ok(())
    }

    fn give_up_tasks(&self, session: &mut Session) -> Result<(), SessionError> {
        self.workshop.queried.close_tasks();
        session.restoration.stop(&self.workshop.board);
        session.tasks.abandon();
        session.uncommitted.clear();
        session.processed.clear();
        self.workshop.board.remove_tasks();
        self.workshop.wait(session.sender.abort())?
    }

    fn tasks_of(
        &self,
        session: &Session,
        assigned: &[TopicPartition],
    ) -> Result<assignment::Inputs, SessionError> {
        let (topology, application_id) = (&self.workshop.topology, &self.workshop.application_id);
        assignment::tasks(topology, application_id, &session.plan.inputs, assigned)
    }

    /// A state is closed in one role before it is opened in the other.
    fn assign(
        &self,
        session: &mut Session,
        assigned: &[TopicPartition],
    ) -> Result<(), SessionError> {
        self.carried.lock().new_topics.resumed(Instant::now());
        let mut wanted = self.tasks_of(session, assigned)?;
        self.close_tasks(session, |id, inputs| wanted.get(&id).is_none_or(|now| now != inputs))?;
        self.carried.lock().new_topics.keep(assigned);
        session.sender.keep_refusals_of(assigned);
        if session.tasks.is_empty() {
            self.renew_sender(session)?;
        }
        self.choose_guarantee(session)?;
        let standby =
            session.consumer.standby_tasks().into_iter().filter_map(group_topology::task_id);
        let standby = standby.filter(|id| !wanted.contains_key(id)).collect();
        session.standbys.set(&self.workshop, &session.plan, standby)?;
        wanted.retain(|id, _| !session.tasks.tasks.contains_key(id));
        if !wanted.is_empty() {
            let message = Some("restoring state".to_owned());
            self.workshop.board.set_state(WorkerState::Rebalancing, message);
        }
        self.open_tasks(session, wanted)
    }
}
