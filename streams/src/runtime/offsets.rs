//! Input offsets: where each partition begins, and up to where it is processed.

use super::error::SessionError;
use super::session::Session;
use super::thread::StreamThread;
use client::{OffsetSpec, TopicPartition};

/// Who says where a partition is read from.
enum Start {
    /// The state: from this offset, behind a record of this leader epoch.
    State(i64, i32),
    /// The group; if it says nothing, the partition is read from its beginning.
    Group,
    /// Nobody: its topic was made anew.
    Beginning,
}

impl StreamThread {
    /// Input goes on where the state says; else where the group says; else, and in a topic that was made anew, at the
    /// beginning.
    pub(super) fn set_positions(
        &self,
        session: &mut Session,
        assigned: &[TopicPartition],
    ) -> Result<(), SessionError> {
        let (mut of_group, mut new) = (Vec::new(), Vec::new());
        for id in assigned.iter().cloned() {
            match self.start_of(session, &id) {
                Start::State(next, epoch) => {
                    session.consumer.seek_behind(&id, next, epoch)?;
                    self.begin_at(session, &id, next);
                    // The commit that wrote the state may have been its writer's last act.
                    session.uncommitted.insert(id, next);
                }
                Start::Group => of_group.push(id),
                Start::Beginning => new.push(id),
            }
        }
        if let Some(id) = new.first() {
            let notice = SessionError::TopicReplaced(id.topic.clone()).to_string();
            self.workshop.board.set_notice(notice);
        }
        if !of_group.is_empty() {
            let committed = self.workshop.wait(session.consumer.committed(&of_group))??;
            of_group.retain(|id| !committed.iter().any(|(known, _)| known == id));
            for (id, offset) in committed {
                // With the leader epoch that was committed, which says whether the log is still the same.
                session.consumer.seek_to_committed(&id)?;
                self.begin_at(session, &id, offset);
            }
        }
        let unknown: Vec<(TopicPartition, OffsetSpec)> =
            of_group.iter().chain(&new).map(|id| (id.clone(), OffsetSpec::Earliest)).collect();
        for (id, listed) in self.workshop.wait(self.workshop.admin.list_offsets(&unknown))? {
            let offset = listed?.offset;
            session.consumer.seek(&id, offset)?;
            self.begin_at(session, &id, offset);
            if new.contains(&id) {
                // It replaces what the group may have of the old topic, before another worker gets the partition.
                session.uncommitted.insert(id, offset);
            }
        }
        Ok(())
    }

    fn begin_at(&self, session: &mut Session, id: &TopicPartition, offset: i64) {
        self.workshop.board.set_position(&id.topic, id.partition, offset);
        session.processed.insert(id.clone(), offset);
    }

    fn start_of(&self, session: &Session, id: &TopicPartition) -> Start {
        let Some(task) = session.tasks.of_input(id) else { return Start::Group };
        let is_new = self.carried.lock().new_topics.begin(id, session.plan.topic_id(&id.topic))
            || task.was_replaced(&id.topic, id.partition);
        match task.position(&id.topic, id.partition) {
            Some(next) => Start::State(next, task.epoch(&id.topic, id.partition)),
            None if is_new => Start::Beginning,
            None => Start::Group,
        }
    }

    pub(super) fn show_positions(&self, session: &Session) {
        for (id, next) in &session.uncommitted {
            self.workshop.board.set_position(&id.topic, id.partition, *next);
        }
    }
}

impl Session {
    /// Notes up to where each input is processed: never past a record that is only queued. Behind the last record there may be what no
    /// reader is shown: the marker of a transaction, or records of one that was aborted. It is committed too, as others judge by that
    /// how far the app is.
    pub(super) fn note_positions(&mut self) {
        for (id, processed) in &mut self.processed {
            let of_task = || self.tasks.of_input(id)?.position(&id.topic, id.partition);
            let next = self.tasks.first_queued(id).or_else(|| self.consumer.position(id));
            if let Some(next) = next.or_else(of_task).filter(|next| next != processed) {
                *processed = next;
                self.uncommitted.insert(id.clone(), next);
            }
        }
    }
}
