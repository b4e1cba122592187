//! Writes failed records and rejected results to the dead-letter topic, with the reason in headers.
//! Their offsets are committed only afterwards.

use super::dead_letter_record::DeadLetter;
use super::error::SessionError;
use super::sender::Sender;
use crate::platform::Admin;
use crate::task::{Failure, MAX_LOGGED};
use crate::topology::{DEAD_LETTER_SUFFIX, Topology};
use client::{ApiError, ClientError, NewTopic};
use protocol::{ErrorCode, Str};
use std::collections::BTreeMap;

#[derive(Debug)]
pub(super) struct DeadLetters {
    pub(super) topic: Str,
    /// Whether the topic exists. The default topic is created on demand.
    topic_exists: bool,
    logged: usize,
    logs_causes: bool,
    /// See [`Topology::declared_topics`].
    declared_topics: BTreeMap<Str, Str>,
}

impl DeadLetters {
    pub(super) fn new(topology: &Topology, application_id: &str) -> DeadLetters {
        let configured = topology.dead_letter_topic();
        let topic = configured
            .cloned()
            .unwrap_or_else(|| Str::from(format!("{application_id}{DEAD_LETTER_SUFFIX}")));
        DeadLetters {
            topic,
            topic_exists: configured.is_some(),
            logged: 0,
            logs_causes: topology.logs_record_data,
            declared_topics: topology.declared_topics(application_id),
        }
    }

    /// Resets the log limit.
    pub(super) fn on_commit(&mut self) {
        self.logged = 0;
    }

    /// Logs failures that are not dead-lettered.
    pub(super) fn skip(&mut self, failures: Vec<Failure>) {
        failures.into_iter().for_each(|failure| failure.skip(&mut self.logged));
    }

    /// Writes a dead letter for each failure and waits for acknowledgement.
    pub(super) async fn write(
        &mut self,
        admin: &Admin,
        sender: &mut Sender,
        mut failures: Vec<Failure>,
    ) -> Result<(), SessionError> {
        failures.iter_mut().for_each(Failure::shorten);
        for failure in failures.iter().take(MAX_LOGGED.saturating_sub(self.logged)) {
            // An intermediate result has no position.
            let input = Some(&failure.input).filter(|input| input.offset >= 0);
            tracing::warn!(step = %failure.step,
                topic = input.map(|input| tracing::field::display(&input.topic)),
                partition = input.map(|input| input.partition),
                offset = input.map(|input| input.offset),
                error = self.logs_causes.then_some(&*failure.message), dead_letters = %self.topic,
                "a record cannot be processed; it goes to the dead-letter topic with the cause");
        }
        self.logged += failures.len();
        let write_error = |topic: &Str, reason: String| SessionError::DeadLetters {
            topic: topic.to_string(),
            reason,
        };
        if !self.topic_exists {
            self.create_topic(admin)
                .await
                .map_err(|error| write_error(&self.topic, error.to_string()))?;
            self.topic_exists = true;
        }
        let letter = |failure: Failure| {
            let declared = self.declared_topics.get(&failure.input.topic);
            DeadLetter::new(self.topic.clone(), failure, declared)
        };
        let letters = failures.into_iter().map(letter).collect();
        write(sender, letters).await.map_err(|error| match error {
            SessionError::Produce(error) => write_error(&self.topic, error.to_string()),
            error => error,
        })
    }

    async fn create_topic(&self, admin: &Admin) -> Result<(), ClientError> {
        let topic = self.topic.to_string();
        let described = admin.describe_topics(std::slice::from_ref(&topic)).await;
        if described?.iter().all(|topic| topic.error.is_none()) {
            return Ok(());
        }
        let created = admin.create_topics(vec![NewTopic::new(topic)]).await?;
        let exists = |error: &ApiError| error.code == ErrorCode::TOPIC_ALREADY_EXISTS;
        match created.into_iter().find_map(|(_, created)| created.err()) {
            Some(error) if !exists(&error) => Err(ClientError::Api(error)),
            _ => Ok(()),
        }
    }
}

/// Retries rejected dead letters in reduced forms until all are accepted.
async fn write(sender: &mut Sender, mut letters: Vec<DeadLetter>) -> Result<(), SessionError> {
    if let Some(transactions) = sender.transactions() {
        let next_form = |letter: DeadLetter| {
            let errors: Vec<_> =
                transactions.rejections.for_dead_letter(letter.input()).cloned().collect();
            errors
                .into_iter()
                .try_fold(letter, |letter, error| letter.after_rejection(&error).ok_or(error))
        };
        letters = letters.into_iter().map(next_form).collect::<Result<_, _>>()?;
    }
    while !letters.is_empty() {
        let records = letters.iter().map(|letter| (letter.record(), letter.input())).collect();
        let rejections = sender.send_dead_letters(records).await?;
        let mut next = Vec::new();
        for (letter, rejection) in letters.into_iter().zip(rejections) {
            let Some(error) = rejection else { continue };
            next.push(letter.after_rejection(&error).ok_or(error)?);
        }
        letters = next;
    }
    Ok(())
}
