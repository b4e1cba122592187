//! The dead-letter topic of a sink: the records that it could not handle, as they were.

use client::{Delivery, ProduceError, Producer};
use parking_lot::Mutex;
use protocol::Str;

use super::letter::{Header, context_headers, whole, without_record};
use super::tolerance::Incident;
use crate::api::ConnectError;
use connect_group::TaskId;

/// Dead letters that may wait to be acknowledged; the next one waits for the first of them.
const MAX_PENDING: usize = 10_000;

/// Writes dead letters.
#[derive(Debug)]
pub struct DeadLetters {
    producer: Producer,
    topic: Str,
    context_headers: bool,
    pending: Mutex<Vec<Pending>>,
}

/// A letter that may not be written yet.
#[derive(Debug)]
struct Pending {
    delivery: Delivery,
    /// For the letter that replaces it if the topic refuses it; none for a letter without a record.
    about: Option<About>,
}

/// What a letter without its record says.
#[derive(Debug)]
struct About {
    /// The record's topic, partition and offset.
    place: String,
    timestamp_ms: Option<i64>,
    context: Vec<Header>,
}

impl DeadLetters {
    pub fn new(producer: Producer, topic: &str, context_headers: bool) -> DeadLetters {
        let (topic, pending) = (Str::copy(topic), Mutex::new(Vec::new()));
        DeadLetters { producer, topic, context_headers, pending }
    }

    /// Sends a record on; it is written when [`DeadLetters::flush`] says so. A record that the topic never takes, such as one
    /// that is too large, is left out of its letter.
    ///
    /// # Errors
    /// When it cannot be sent: the record would be lost.
    pub async fn send(
        &self,
        id: &TaskId,
        concerned: impl Into<Incident<'_>>,
        error: &ConnectError,
    ) -> Result<(), ConnectError> {
        let concerned = concerned.into();
        let Some((partition, offset, raw)) = concerned.consumed else { return Ok(()) };
        if self.pending.lock().len() >= MAX_PENDING {
            self.flush().await?;
        }
        let context = context_headers(id, concerned, error);
        let added = if self.context_headers { &context[..] } else { &[] };
        let timestamp_ms = concerned.timestamp_ms;
        let letter = whole(&self.topic, (raw, timestamp_ms), added);
        let place = format!("{partition}@{offset}");
        let about = Some(About { place, timestamp_ms, context });
        match self.producer.send(letter).await {
            Ok(delivery) => {
                self.pending.lock().push(Pending { delivery, about });
                Ok(())
            }
            Err(refusal) => self.send_without_record(about, &refusal).await,
        }
    }

    /// Sends a letter again after an error, if that was about the record in it.
    async fn send_without_record(
        &self,
        about: Option<About>,
        error: &ProduceError,
    ) -> Result<(), ConnectError> {
        let Some(About { place, timestamp_ms, context }) =
            about.filter(|_| error.is_about_record())
        else {
            return Err(self.lost(error));
        };
        tracing::warn!(topic = %self.topic, %error,
            "the dead letter topic does not take a record; its letter only says where it is");
        let letter = without_record(&self.topic, place, timestamp_ms, context, error);
        let delivery = self.producer.send(letter).await.map_err(|e| self.lost(&e))?;
        self.pending.lock().push(Pending { delivery, about: None });
        Ok(())
    }

    /// Waits until every dead letter is acknowledged; only then may the offsets of their records be committed.
    ///
    /// # Errors
    /// When one of them was not written.
    pub async fn flush(&self) -> Result<(), ConnectError> {
        loop {
            let pending = std::mem::take(&mut *self.pending.lock());
            if pending.is_empty() {
                return Ok(());
            }
            for Pending { delivery, about } in pending {
                if let Err(error) = delivery.await {
                    self.send_without_record(about, &error).await?;
                }
            }
        }
    }

    fn lost(&self, error: &ProduceError) -> ConnectError {
        ConnectError::fatal(format!(
            "Could not write to the dead letter topic {}: {error}",
            self.topic
        ))
    }
}
