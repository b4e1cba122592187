//! The retry loop of transaction verification.

use std::collections::HashMap;
use std::time::Duration;

use protocol::ErrorCode;
use tokio::time::Instant;
use transactions::TopicPartition;

pub(crate) type Codes = HashMap<TopicPartition, ErrorCode>;

/// Retry timing if the coordinator does not wait for the previous transaction to complete.
#[derive(Debug, Clone, Copy)]
pub(super) struct Retry {
    pub(super) backoff: Duration,
    pub(super) max_wait: Duration,
}

/// Starts a verification, queries the coordinator and returns both results. Retries if the previous
/// transaction's marker has invalidated the verification. The coordinator confirms only once all
/// partitions have that marker, so the next response is valid.
pub(super) async fn verify_with_retry<V: PartialEq, A>(
    retry: Retry,
    begin: impl Fn() -> (V, Vec<TopicPartition>),
    send: impl Fn(Vec<TopicPartition>) -> A,
) -> (V, Codes)
where
    A: Future<Output = Result<Codes, ErrorCode>>,
{
    let until = Instant::now() + retry.max_wait;
    loop {
        let (verification, partitions) = begin();
        if partitions.is_empty() {
            return (verification, Codes::new());
        }
        let codes = match send(partitions.clone()).await {
            Ok(codes) => codes,
            Err(code) => {
                return (
                    verification,
                    partitions.into_iter().map(|partition| (partition, code)).collect(),
                );
            }
        };
        if codes.values().any(|code| *code == ErrorCode::CONCURRENT_TRANSACTIONS) {
            // Retry here to spare the producer a round trip for a short-lived condition.
            if Instant::now() + retry.backoff >= until {
                return (verification, codes);
            }
            tokio::time::sleep(retry.backoff).await;
        } else if begin().0 == verification {
            return (verification, codes);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::future::ready;

    use super::*;

    const NO_RETRY: Retry = Retry { backoff: Duration::ZERO, max_wait: Duration::ZERO };

    fn partition() -> TopicPartition {
        ("t".into(), 0)
    }

    fn all(partitions: Vec<TopicPartition>, code: ErrorCode) -> Codes {
        partitions.into_iter().map(|partition| (partition, code)).collect()
    }

    #[tokio::test]
    async fn marker_before_response_invalidates_verification() {
        let valid = Cell::new(1);
        let begin = || (valid.get(), vec![partition()]);
        let send = |partitions| {
            valid.set(2);
            ready(Ok(all(partitions, ErrorCode::NONE)))
        };
        let (verification, codes) = verify_with_retry(NO_RETRY, begin, send).await;
        assert_eq!((verification, codes[&partition()]), (2, ErrorCode::NONE));
    }

    #[tokio::test]
    async fn waits_for_previous_transaction() {
        let retry = Retry { max_wait: Duration::from_secs(3_600), ..NO_RETRY };
        for (retry, expected) in
            [(NO_RETRY, ErrorCode::CONCURRENT_TRANSACTIONS), (retry, ErrorCode::NONE)]
        {
            let ending = Cell::new(3);
            let send = |partitions| {
                let code = match ending.replace(ending.get() - 1) {
                    1.. => ErrorCode::CONCURRENT_TRANSACTIONS,
                    _ => ErrorCode::NONE,
                };
                ready(Ok(all(partitions, code)))
            };
            let (_, codes) = verify_with_retry(retry, || ((), vec![partition()]), send).await;
            assert_eq!(codes[&partition()], expected);
        }
    }
}
