//! Requests the pages of a task's entities, one at a time.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Instant;

use connect_api::config::Config;
use connect_api::{ConnectError, ConnectRecord, OffsetMap, SourceRecord, SourceTaskContext};
use jiff::Timestamp;
use protocol::Str;

use super::paging::{Page, PageError};
use super::position::{self, Position};
use super::settings::{Api, Settings, topics_by_entity};
use crate::client::{Client, Failure, Retries};

/// Consecutive empty pages that count as the end. A filtered listing has some before its end,
/// whereas a change feed returns a new cursor with each, indefinitely.
const MAX_EMPTY_PAGES: usize = 10;

/// The state that the task reports to the worker.
#[derive(Default)]
pub(super) struct Status {
    pub(super) is_at_end: bool,
    pub(super) is_failing: bool,
    pub(super) note: Option<String>,
}

pub(super) struct Poller {
    client: Client,
    retries: Retries,
    api: Api,
    entities: Vec<Entity>,
    /// The time of the next attempt, and the previous one's error. All entities wait for it,
    /// because they share the server's rate limit.
    retry: Option<(Instant, String)>,
}

impl Poller {
    pub(super) fn new(config: &Config, context: &SourceTaskContext) -> Result<Self, ConnectError> {
        let Settings { client, retries, api, initial_offset } = Settings::read(config)?;
        let mut entities = Vec::new();
        for (name, topic) in topics_by_entity(config) {
            let partition = Arc::new(position::partition(&name));
            let stored = context.offsets.offset(&partition);
            let position = match &stored {
                Some(stored) => Position::parse(stored)?,
                None => Position::start_of(initial_offset.clone()),
            };
            entities.push(Entity {
                name,
                topic: topic.into(),
                partition,
                position,
                due: Instant::now(),
                is_at_end: false,
                lacks_data: false,
                has_had_data: stored.is_some(),
                empty_pages: 0,
            });
        }
        let client = Client::new(client, &context.connector)?;
        Ok(Self { client, retries, api, entities, retry: None })
    }

    pub(super) fn status(&self) -> Status {
        if let Some((_, error)) = &self.retry {
            let note = Some(format!("{error}; trying again"));
            return Status { is_at_end: false, is_failing: true, note };
        }
        let without_data = self.entities.iter().find(|entity| entity.lacks_data);
        Status {
            is_at_end: self.entities.iter().all(|entity| entity.is_at_end),
            is_failing: false,
            note: without_data.map(|entity| entity.describe(PageError::MissingData)),
        }
    }

    /// Waits until a request is due, makes one attempt, and returns its records.
    pub(super) async fn fetch(&mut self) -> Result<Vec<SourceRecord>, ConnectError> {
        let Some(entity) = self.entities.iter_mut().min_by_key(|entity| entity.due) else {
            return Ok(Vec::new());
        };
        let due = self.retry.take().map_or(entity.due, |(retry_at, _)| retry_at);
        tokio::time::sleep_until(due.into()).await;
        let request = self.api.template.request(&entity.name, &entity.position.offset);
        let request = request.map_err(|error| entity.fatal(error))?;
        let response = self.client.send(&request, self.api.max_response_bytes).await;
        let failure = match response.map(|it| self.api.paging.page(&entity.position, &it)) {
            Ok(Ok(page)) => {
                self.retries.reset();
                return entity.advance(page, &self.api);
            }
            // Gateways serve maintenance pages with a successful status.
            Ok(Err(PageError::NotJson(error))) => Failure::NotJson(error),
            Ok(Err(error)) => return Err(entity.fatal(error)),
            Err(failure) => failure,
        };
        let delay = self.retries.next_delay(&failure, Timestamp::now());
        let delay = backoff::jitter(delay.ok_or_else(|| entity.fatal(&failure))?, 1.0..1.2);
        self.retry = Some((Instant::now() + delay, entity.describe(failure)));
        Ok(Vec::new())
    }
}

struct Entity {
    name: String,
    topic: Str,
    partition: Arc<OffsetMap>,
    position: Position,
    due: Instant,
    is_at_end: bool,
    lacks_data: bool,
    /// Whether the data pointer has ever matched.
    has_had_data: bool,
    empty_pages: usize,
}

impl Entity {
    fn advance(&mut self, page: Page, api: &Api) -> Result<Vec<SourceRecord>, ConnectError> {
        let has_moved = page.end.offset != self.position.offset;
        // With a wrong pointer, advancing would skip every page.
        if has_moved && page.lacks_data && !self.has_had_data {
            return Err(self.fatal(PageError::MissingData));
        }
        self.has_had_data |= !page.lacks_data;
        self.empty_pages =
            if has_moved && page.records.is_empty() { self.empty_pages + 1 } else { 0 };
        self.is_at_end =
            !has_moved || self.empty_pages >= MAX_EMPTY_PAGES || !api.template.is_paged();
        self.due =
            Instant::now() + if self.is_at_end { api.poll_interval } else { api.page_interval };
        self.lacks_data = page.lacks_data;
        self.position = page.end;
        if page.records.is_empty() && has_moved {
            return Ok(vec![self.record(ConnectRecord::default(), &self.position)]);
        }
        let records = page.records.into_iter().map(|(value, position)| {
            let topic = self.topic.clone();
            self.record(ConnectRecord { topic, value, ..ConnectRecord::default() }, &position)
        });
        Ok(records.collect())
    }

    fn record(&self, record: ConnectRecord, position: &Position) -> SourceRecord {
        let source_partition = Arc::clone(&self.partition);
        SourceRecord { record, source_partition, source_offset: position.to_map() }
    }

    fn describe(&self, error: impl Display) -> String {
        match self.name.as_str() {
            "" => error.to_string(),
            name => format!("entity {name:?}: {error}"),
        }
    }

    fn fatal(&self, error: impl Display) -> ConnectError {
        ConnectError::fatal(self.describe(error))
    }
}
