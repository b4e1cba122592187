//! Client-side throttling: the broker responds immediately with a time to back off (KIP-219).

use std::any::Any;
use std::time::Duration;

use parking_lot::Mutex;
use protocol::messages;
use tokio::time::Instant;

/// Maximum throttle time honoured.
const MAX_THROTTLE_TIME: Duration = Duration::from_mins(5);

/// End time of the connection's latest throttle.
#[derive(Debug, Default)]
pub(super) struct Throttle(Mutex<Option<Instant>>);

impl Throttle {
    /// Applies the throttle time of a response, if any.
    pub(super) fn update(&self, response: &dyn Any) {
        if let Ok(ms @ 1..) = u64::try_from(throttle_time_ms(response)) {
            let mut end = self.0.lock();
            *end =
                (*end).max(Some(Instant::now() + Duration::from_millis(ms).min(MAX_THROTTLE_TIME)));
        }
    }

    pub(super) fn is_throttled(&self) -> bool {
        self.end_after(Duration::ZERO).is_some()
    }

    pub(super) async fn wait(&self) {
        while let Some(end) = self.end_after(Duration::ZERO) {
            tokio::time::sleep_until(end).await;
        }
    }

    /// Like `tokio::time::timeout`, but restarts after a throttle.
    pub(super) async fn timeout<T>(
        &self,
        limit: Duration,
        work: impl Future<Output = T>,
    ) -> Option<T> {
        let mut work = std::pin::pin!(work);
        let mut remaining = limit;
        loop {
            match tokio::time::timeout(remaining, &mut work).await {
                Ok(outcome) => return Some(outcome),
                Err(_) => remaining = self.end_after(limit)? - Instant::now(),
            }
        }
    }

    /// Returns the throttle's end plus `time`, if that is in the future.
    fn end_after(&self, time: Duration) -> Option<Instant> {
        self.0.lock().and_then(|end| end.checked_add(time)).filter(|at| *at > Instant::now())
    }
}

/// Returns the throttle time of producer, consumer and topic mutation responses.
fn throttle_time_ms(response: &dyn Any) -> i32 {
    macro_rules! return_throttle_time_of {
        ($($name:ident)*) => {$(
            if let Some(response) = response.downcast_ref::<messages::$name>() {
                return response.throttle_time_ms;
            }
        )*};
    }
    return_throttle_time_of! {
        ProduceResponse FetchResponse MetadataResponse ListOffsetsResponse OffsetForLeaderEpochResponse
        FindCoordinatorResponse JoinGroupResponse SyncGroupResponse HeartbeatResponse
        ConsumerGroupHeartbeatResponse StreamsGroupHeartbeatResponse OffsetCommitResponse OffsetFetchResponse
        InitProducerIdResponse AddPartitionsToTxnResponse AddOffsetsToTxnResponse TxnOffsetCommitResponse EndTxnResponse
        CreateTopicsResponse CreatePartitionsResponse DeleteTopicsResponse DescribeConfigsResponse
        IncrementalAlterConfigsResponse
    }
    0
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn throttle_delays_requests_without_timing_them_out() {
        let throttle = Throttle::default();
        let response =
            |throttle_time_ms| messages::ProduceResponse { throttle_time_ms, ..Default::default() };
        throttle.update(&response(0));
        assert!(throttle.wait().now_or_never().is_some());
        assert_eq!(throttle.timeout(Duration::ZERO, std::future::pending::<()>()).await, None);
        throttle.update(&response(200_000));
        throttle.update(&response(1));
        let slow = tokio::time::sleep(Duration::from_millis(20));
        assert_eq!(throttle.timeout(Duration::ZERO, slow).await, Some(()));
        assert!(throttle.wait().now_or_never().is_none());
    }
}
