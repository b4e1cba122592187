//! Runs a converter on a part of a record. Retries, fetched schemas and dead letters cost nothing
//! until a converter fails.

use super::Classes;
use crate::api::{ConnectError, DataError, RawRecord, TopicPartition};
use crate::tasks::converters::Converters;
use crate::tasks::fetching;
use crate::tasks::tolerance::{Concerned, ErrorHandler, Stage};

/// One record's conversion and its error context.
pub(super) struct Stages<'a> {
    pub(super) converters: &'a Converters,
    pub(super) errors: &'a ErrorHandler,
    pub(super) classes: &'a Classes,
    pub(super) topic: &'a str,
    /// The Kafka partition, offset and bytes. `None` for source records.
    pub(super) consumed: Option<(&'a TopicPartition, i64, &'a RawRecord)>,
    pub(super) timestamp_ms: Option<i64>,
}

impl Stages<'_> {
    /// Returns `None` if the record was skipped.
    pub(super) async fn run<T>(
        &self,
        stage: Stage,
        mut convert: impl FnMut() -> Result<T, DataError>,
    ) -> Result<Option<T>, ConnectError> {
        match convert() {
            Ok(converted) => Ok(Some(converted)),
            Err(error) => Box::pin(self.recover(stage, error, convert)).await,
        }
    }

    async fn recover<T>(
        &self,
        stage: Stage,
        error: DataError,
        mut convert: impl FnMut() -> Result<T, DataError>,
    ) -> Result<Option<T>, ConnectError> {
        let Stages { converters, errors, classes, topic, consumed, timestamp_ms } = *self;
        // The attempt that has failed counts as the first one.
        let mut first = Some(error);
        let attempt = move || first.take().map_or_else(&mut convert, Err);
        let converted = match stage {
            Stage::KeyConverter => fetching::convert(errors, &*converters.key, attempt).await?,
            Stage::ValueConverter => fetching::convert(errors, &*converters.value, attempt).await?,
            _ => errors.retry(attempt).await,
        };
        match converted {
            Ok(converted) => Ok(Some(converted)),
            Err(error) => {
                let concerned = Concerned { stage, class: classes.of(stage), topic, consumed };
                errors.give_up(concerned.with_timestamp(timestamp_ms), error).await.map(|()| None)
            }
        }
    }
}
