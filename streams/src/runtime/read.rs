//! What a poll may give beside records that can be processed.

use super::error::SessionError;
use super::plan::Plan;
use super::polled::is_same_partition;
use super::session::Session;
use super::thread::StreamThread;
use crate::task::{Failure, Input};
use client::{ConsumeError, Consumer, ConsumerRecord};
use protocol::Str;

impl StreamThread {
    /// Records that were read, or the failure if it is not one to live with.
    pub(super) fn readable(
        &self,
        session: &mut Session,
        polled: Result<Vec<ConsumerRecord>, ConsumeError>,
    ) -> Result<Vec<ConsumerRecord>, SessionError> {
        match polled {
            Ok(records) => {
                check_topics(&session.consumer, &session.plan, &records).map(|()| records)
            }
            Err(ConsumeError::Corrupt { partition, offset, error }) => {
                let again = session.unreadable.replace((partition.clone(), offset));
                let failed_before = again.is_some_and(|again| again == (partition.clone(), offset));
                if failed_before {
                    let (topic, number) = (partition.topic.clone(), partition.partition);
                    let input = Input { topic, partition: number, offset, ..Input::default() };
                    let message = format!("it cannot be read: {error}");
                    let step = Str::from_static("reading");
                    let failures = vec![Failure { step, message, input }];
                    let handler = self.workshop.topology.error_handlers().deserialization;
                    let handled = self.handle(session, handler, failures);
                    session.unless_lost(handled)?;
                }
                session.consumer.seek(&partition, offset + i64::from(failed_before))?;
                Ok(Vec::new())
            }
            Err(ConsumeError::Client(error)) if error.is_retriable() => {
                tracing::warn!(%error, "reading");
                Ok(Vec::new())
            }
            Err(error) => Err(error.into()),
        }
    }
}

/// Looks at what a poll gave beside a rebalance. Its records may be from before the positions were set, and other errors come
/// again; but that the group refuses the member is said only once.
pub(super) fn check_member(
    polled: Result<Vec<ConsumerRecord>, ConsumeError>,
) -> Result<(), SessionError> {
    match polled {
        Err(error @ ConsumeError::Group(_)) => Err(error.into()),
        _ => Ok(()),
    }
}

/// Records of a topic that was made anew must not be taken for those of the old one.
pub(super) fn check_topics(
    consumer: &Consumer,
    plan: &Plan,
    records: &[ConsumerRecord],
) -> Result<(), SessionError> {
    for record in records.chunk_by(is_same_partition).filter_map(<[_]>::first) {
        let found = consumer.topic_id(&record.topic_partition());
        let expected = plan.topic_ids.get(&record.topic);
        if found.is_some() && found.as_ref() != expected {
            return Err(SessionError::TopicReplaced(record.topic.clone()));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use client::{ApiError, GroupError};
    use protocol::ErrorCode;

    #[test]
    fn a_refused_join_ends_the_session_also_when_partitions_were_lost() {
        let error = ApiError::new(ErrorCode::GROUP_AUTHORIZATION_FAILED);
        let refused = GroupError::Refused { group: "app".to_owned(), error };
        assert!(check_member(Err(refused.into())).is_err());
        assert!(check_member(Ok(Vec::new())).is_ok());
    }
}
