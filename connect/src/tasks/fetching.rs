//! Conversions that must first fetch data, such as a schema from a registry.

use crate::api::{ConnectError, Converter, DataError};

use super::tolerance::ErrorHandler;

/// A schema may name others, which are fetched one by one.
const MAX_FETCHES: u32 = 100;

/// Converts, fetching missing data as needed. Retries retriable errors as configured.
///
/// The inner error goes to the error handler. The outer error fails the task, since a registry
/// outage must not cause records to be skipped.
pub(super) async fn convert<T>(
    errors: &ErrorHandler,
    converter: &dyn Converter,
    mut operation: impl FnMut() -> Result<T, DataError>,
) -> Result<Result<T, ConnectError>, ConnectError> {
    for _ in 0..MAX_FETCHES {
        let what = match errors.retry(&mut operation).await {
            Err(ConnectError::Data(error)) if error.lacks().is_some() => {
                error.lacks().unwrap_or_default().to_owned()
            }
            result => return Ok(result),
        };
        match errors.retry_async(|| converter.fetch(&what)).await {
            Ok(()) => {}
            Err(error) if error.is_retriable() => return Err(error),
            Err(error) => return Ok(Err(error)),
        }
    }
    Ok(Err(ConnectError::fatal(format!("the converter is not done after {MAX_FETCHES} fetches"))))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use bytes::Bytes;
    use futures_util::future::BoxFuture;

    use super::*;
    use crate::api::SchemaAndValue;
    use crate::api::config::Config;
    use crate::definitions::connector::sink_def;
    use crate::tasks::tolerance::ErrorPolicy;
    use connect_group::TaskId;

    /// A converter that needs this many sequential fetches.
    #[derive(Debug)]
    struct FetchingConverter(AtomicU32);

    impl Converter for FetchingConverter {
        fn from_connect(&self, _: &str, _: &SchemaAndValue) -> Result<Option<Bytes>, DataError> {
            match self.0.load(Ordering::Relaxed) {
                0 => Ok(None),
                left => Err(DataError::lacking("no schema", left.to_string())),
            }
        }

        fn to_connect(&self, _: &str, _: Option<&Bytes>) -> Result<SchemaAndValue, DataError> {
            Ok(SchemaAndValue::default())
        }

        fn fetch<'a>(&'a self, what: &'a str) -> BoxFuture<'a, Result<(), DataError>> {
            assert_eq!(what, self.0.fetch_sub(1, Ordering::Relaxed).to_string());
            Box::pin(std::future::ready(Ok(())))
        }
    }

    #[tokio::test]
    async fn waits_for_converter_fetches() {
        let policy = ErrorPolicy::new(&sink_def().parse(&Config::new()).0);
        let errors = ErrorHandler { id: TaskId::new("a", 0), policy, dead_letters: None };
        for (count, works) in [(0, true), (5, true), (1000, false)] {
            let converter = FetchingConverter(AtomicU32::new(count));
            let written = convert(&errors, &converter, || {
                converter.from_connect("t", &SchemaAndValue::default())
            });
            assert_eq!(written.await.unwrap().is_ok(), works, "{count}");
        }
    }
}
