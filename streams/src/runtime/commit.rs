//! Carries out the steps of a commit.

use super::error::SessionError;
use super::session::Session;
use super::thread::StreamThread;
use crate::task::{Committer, Step};
use crate::topology::Guarantee;
use client::{ClientError, CommitError, TopicPartition};
use protocol::Uuid;
use std::time::Instant;

impl StreamThread {
    pub(super) fn commit(&self, session: &mut Session) -> Result<(), SessionError> {
        let committed = self.flush_caches(session).and_then(|()| self.commit_all(session));
        // However long a commit takes, a whole interval is left for processing.
        session.last_commit = Instant::now();
        session.unless_lost(committed)
    }

    fn commit_all(&self, session: &mut Session) -> Result<(), SessionError> {
        session.note_positions();
        if !session.tasks.is_dirty() && !session.sender.is_in_transaction() {
            self.show_positions(session);
            return self.commit_offsets(session);
        }
        let (workshop, guarantee) = (&self.workshop, session.sender.guarantee());
        let mut committer = Committer::new(guarantee, workshop.application_id.clone());
        let mut written = Vec::new();
        while let Some(step) = committer.next(&mut session.tasks.tasks, &written)? {
            match step {
                Step::FlushResults => {
                    workshop.wait(session.sender.flush())??;
                    self.handle_refused(session)?;
                    if !session.consumer.is_member() {
                        tracing::warn!(
                            "the group may have given this worker's partitions away: nothing is committed"
                        );
                        return Ok(());
                    }
                    let tasks = session.tasks.tasks.values_mut();
                    workshop.note_epochs(tasks.filter(|task| task.is_dirty()).collect())?;
                }
                Step::WriteClaims(claims) => {
                    written = workshop.write_claims(&mut session.sender, claims)?;
                }
                Step::WriteChangelogs(records) => {
                    written = workshop.write_changelogs(&mut session.sender, records, guarantee)?;
                }
                Step::SendOffsets => self.send_offsets(session)?,
                Step::CommitTransaction => {
                    workshop.wait(session.sender.commit(&session.processed))??;
                }
                Step::CommitOffsets => {
                    self.note_commit(session);
                    self.commit_offsets(session)?;
                }
            }
        }
        if guarantee == Guarantee::ExactlyOnceV2 {
            self.note_commit(session);
            self.note_offsets(session);
            session.uncommitted.clear();
        }
        Ok(())
    }

    /// The local stores include all that was processed.
    fn note_commit(&self, session: &mut Session) {
        for task in session.tasks.tasks.values() {
            self.workshop.board.task_running(task.id(), task.counters());
        }
        self.show_positions(session);
        self.workshop.board.committed();
        session.dead_letters.committed();
    }

    /// Offsets that have not moved are sent too if their task has done anything: the group has to confirm that the task is still
    /// this worker's.
    fn send_offsets(&self, session: &mut Session) -> Result<(), SessionError> {
        let mut offsets = session.uncommitted.clone();
        let known = |id| session.processed.get_key_value(id);
        offsets
            .extend(session.tasks.dirty_inputs().filter_map(known).map(|(id, n)| (id.clone(), *n)));
        let mut group = session.consumer.group_metadata()?;
        for id in offsets.keys().filter(|id| session.tasks.first_queued(id).is_some()) {
            let task = session.tasks.of_input(id);
            group.set_leader_epoch(
                id.clone(),
                task.map_or(-1, |t| t.epoch(&id.topic, id.partition)),
            );
        }
        let offsets: Vec<_> = offsets.into_iter().collect();
        self.workshop.wait(session.sender.send_offsets(&offsets, &group))??;
        // A transaction names the topics of its offsets and cannot give their ids. If the names still belong to the topics of the plan
        // after the group has taken the offsets, it has taken them for those topics.
        let topics = offsets.into_iter().map(|(id, _)| id.topic);
        let missing = self.workshop.check_topic_ids(&session.plan, topics)?;
        missing.map_or(Ok(()), |error| Err(ClientError::Api(error).into()))
    }

    /// The group has taken the offsets that were uncommitted.
    fn note_offsets(&self, session: &mut Session) {
        for id in session.uncommitted.keys() {
            self.carried.lock().new_topics.committed(id, session.plan.topic_id(&id.topic));
        }
        session.purge.committed(session.uncommitted.iter());
        session.purge.start(&self.workshop.runtime, &self.workshop.admin);
    }

    /// Commits to the group what the state includes. What fails is tried again, also when no more input comes: others
    /// judge by it how far the app is.
    fn commit_offsets(&self, session: &mut Session) -> Result<(), SessionError> {
        if session.uncommitted.is_empty() || !session.consumer.is_member() {
            return Ok(());
        }
        // The tasks have read the topics of the plan, and not what may have their names by now.
        let offsets: Vec<(TopicPartition, Uuid, i64)> = session
            .uncommitted
            .iter()
            .map(|(id, next)| (id.clone(), session.plan.topic_id(&id.topic), *next))
            .collect();
        match self.workshop.wait(session.consumer.commit_with_topic_ids(&offsets))? {
            // Whoever is assigned the partitions commits where their state is; a new owner of a stateless task sends
            // again what its readers recognise.
            Err(CommitError::Rebalanced(error)) => {
                tracing::info!(%error, "offsets were not committed");
            }
            Err(CommitError::Client(error)) if error.is_retriable() => {
                tracing::warn!(%error, "offsets were not committed; the next commit makes up for it");
                return Ok(());
            }
            other => {
                other?;
                self.note_offsets(session);
            }
        }
        session.uncommitted.clear();
        Ok(())
    }
}
