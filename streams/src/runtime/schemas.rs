//! Fetches schemas before the records that need them are read or written, so that no record fails because a registry does not answer.

use super::error::SessionError;
use super::session::Session;
use super::workshop::Workshop;
use crate::{Fetch, Input};
use client::ConsumerRecord;
use std::collections::BTreeMap;
use std::time::Duration;

/// Before a registry is asked again.
const PAUSE: Duration = Duration::from_millis(500);
/// A wait for an answer that people should know of.
const SLOW: Duration = Duration::from_secs(1);

impl Workshop {
    /// Waits until everything can be written.
    pub(super) fn await_written_schemas(&self) -> Result<(), SessionError> {
        // The registry may refuse one for the other, and a sink without a schema would wait for the one that comes after it.
        if let Some(subject) = self.registry_formats.subject_with_two_schemas() {
            return Err(SessionError::TwoSchemas(subject.to_owned()));
        }
        while !self.fetch_all(self.registry_formats.for_writing())? {}
        Ok(())
    }

    /// Waits until `input` can be read. A bounded cache may have lost its schema since it was polled.
    pub(super) fn await_schemas(&self, input: &Input) -> Result<(), SessionError> {
        while self.registry_formats.are_read() && !self.fetch_all(self.schemas_of(input))? {}
        Ok(())
    }

    /// What has to be fetched before `input` is read.
    pub(super) fn schemas_of<'a>(&'a self, input: &'a Input) -> impl Iterator<Item = Fetch<'a>> {
        self.registry_formats.for_reading(&input.topic, input.key.as_ref(), input.value.as_ref())
    }

    /// The records of a poll, once their schemas are there. If one is not, there are none, and a later poll gives them again; the worker
    /// goes on to commit, and stays in its group.
    pub(super) fn with_schemas(
        &self,
        session: &Session,
        records: Vec<ConsumerRecord>,
    ) -> Result<Vec<ConsumerRecord>, SessionError> {
        let formats = &self.registry_formats;
        if !formats.are_read() || records.is_empty() {
            return Ok(records);
        }
        let fetches = records
            .iter()
            .flat_map(|r| formats.for_reading(&r.topic, r.key.as_ref(), r.value.as_ref()));
        // A worker that is to stop commits what it has processed.
        if self.fetch_all(fetches).unwrap_or(false) {
            self.board.set_registry_wait(None);
            return Ok(records);
        }
        let firsts: BTreeMap<_, _> =
            records.iter().rev().map(|r| (r.topic_partition(), r.offset)).collect();
        let assigned = session.consumer.assignment();
        for (partition, offset) in firsts.into_iter().filter(|(id, _)| assigned.contains(id)) {
            session.consumer.seek(&partition, offset)?;
        }
        Ok(Vec::new())
    }

    /// Whether all went well. After a failure, which the status shows, it pauses.
    fn fetch_all<'a>(
        &self,
        fetches: impl Iterator<Item = Fetch<'a>>,
    ) -> Result<bool, SessionError> {
        for fetch in fetches {
            let fetched = self.runtime.block_on(self.stop.run_until_cancelled(self.shown(fetch)));
            if !fetched.ok_or(SessionError::Stopped)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn shown(&self, mut fetch: Fetch<'_>) -> bool {
        let fetched = match tokio::time::timeout(SLOW, &mut fetch).await {
            Ok(fetched) => fetched,
            Err(_) => {
                if self.board.registry_wait().is_none() {
                    self.board.set_registry_wait(Some("it has not answered yet"));
                }
                fetch.await
            }
        };
        self.board.set_registry_wait(fetched.as_ref().err().map(String::as_str));
        if fetched.is_err() {
            tokio::time::sleep(PAUSE).await;
        }
        fetched.is_ok()
    }
}
