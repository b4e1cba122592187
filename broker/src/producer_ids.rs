//! Ids for idempotent producers, from blocks that the controller gives to this broker
//! (AllocateProducerIds, KIP-730).
//!
//! The controller counts from 0, as Kafka's does. Brokers add a base that depends on the cluster
//! id. A producer that is redirected from another cluster keeps its id, and if a producer of this
//! cluster had the same id, the records of one would be dropped as duplicates of the other's.

use std::ops::Range;
use std::time::Duration;

use planted_bugs::planted;
use protocol::ErrorCode;
use protocol::messages::AllocateProducerIdsRequest;
use ring::digest::{SHA256, digest};
use thiserror::Error;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::cluster::Cluster;
use crate::cluster::to_controller::{self, NoController};

/// How long a producer waits for its id when there is no active controller.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The lowest base. No Kafka cluster assigns this many ids.
const MIN_BASE: i64 = 1 << 40;
/// Number of bases, and the distance between them. The highest is far below the imported ids.
const BASES: u32 = 1 << 19;
const BASE_DISTANCE: i64 = 1 << 32;

#[derive(Debug, Error)]
enum ProducerIdsError {
    #[error(transparent)]
    NoController(#[from] NoController),
    #[error("the controller did not allocate producer ids: {0}")]
    Rejected(&'static str),
    /// A concurrent request for a block just failed.
    #[error("a recent allocation request to the controller failed")]
    RecentlyFailed,
}

/// This broker's pool of producer ids.
#[derive(Debug, Default)]
pub(crate) struct ProducerIds {
    block: Mutex<Block>,
}

#[derive(Debug, Default)]
struct Block {
    /// The unused part of the current block.
    ids: Range<i64>,
    /// When an allocation last failed.
    failed_at: Option<Instant>,
}

impl ProducerIds {
    /// Returns a unique producer id. Concurrent callers share one block request and its result.
    ///
    /// # Errors
    /// COORDINATOR_LOAD_IN_PROGRESS, which all producers retry. COORDINATOR_NOT_AVAILABLE would
    /// make a non-transactional one look for a coordinator.
    pub(crate) async fn next(&self, cluster: &Cluster) -> Result<i64, ErrorCode> {
        let image = cluster.image();
        if image.is_read_only() {
            return Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
        }
        // Leaders abort the transactions of producer ids from before the last promotion.
        let first = image.first_producer_id().unwrap_or(0);
        planted!(ProducerIdBlockKept, first => 0);
        self.take(first, allocate(cluster)).await.map_err(|error| {
            tracing::error!("cannot allocate producer ids: {error}");
            ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
        })
    }

    /// Returns the next id from `first` on, from a new block if necessary.
    async fn take(
        &self,
        first: i64,
        allocate: impl Future<Output = Result<Range<i64>, ProducerIdsError>>,
    ) -> Result<i64, ProducerIdsError> {
        let requested_at = Instant::now();
        let mut block = self.block.lock().await;
        if let Some(id) = block.ids.next().filter(|id| *id >= first) {
            return Ok(id);
        }
        if block.failed_at.is_some_and(|at| at >= requested_at) {
            return Err(ProducerIdsError::RecentlyFailed);
        }
        block.ids = allocate.await.inspect_err(|_| block.failed_at = Some(Instant::now()))?;
        block.ids.next().ok_or(ProducerIdsError::Rejected("the block is empty"))
    }
}

async fn allocate(cluster: &Cluster) -> Result<Range<i64>, ProducerIdsError> {
    let request = AllocateProducerIdsRequest {
        broker_id: cluster.node_id,
        broker_epoch: cluster.broker_epoch.load(),
    };
    let response = to_controller::call(cluster, &request, TIMEOUT).await?;
    match ErrorCode(response.error_code) {
        ErrorCode::NONE => {}
        code => return Err(ProducerIdsError::Rejected(code.message())),
    }
    let first = response.producer_id_start.saturating_add(base(&cluster.id));
    Ok(first..first.saturating_add(i64::from(response.producer_id_len)))
}

/// Returns a cluster's first producer id. It must be the same in every release, or ids could be
/// assigned twice.
pub(crate) fn base(cluster_id: &str) -> i64 {
    let hash = digest(&SHA256, cluster_id.as_bytes());
    let number = hash.as_ref().first_chunk().map_or(0, |bytes| u32::from_be_bytes(*bytes));
    MIN_BASE + i64::from(number % BASES) * BASE_DISTANCE
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use futures_util::future::join_all;
    use tokio::task::yield_now;

    use super::*;

    #[test]
    fn base_is_fixed_and_differs_between_clusters() {
        assert_eq!([base("old"), base("new")], [119120917954560, 135300059758592]);
        let highest = MIN_BASE + i64::from(BASES) * BASE_DISTANCE;
        assert!(highest < protocol::records::FIRST_IMPORTED_PRODUCER_ID);
    }

    #[tokio::test]
    async fn concurrent_callers_share_one_request() {
        let pool = &ProducerIds::default();
        let requests = &Cell::new(0);
        let take = |response: Option<Range<i64>>| async move {
            let allocate = async {
                requests.set(requests.get() + 1);
                yield_now().await;
                response.ok_or(ProducerIdsError::Rejected("none"))
            };
            pool.take(0, allocate).await.ok()
        };
        assert_eq!(join_all([None, None, None].map(take)).await, [None; 3]);
        assert_eq!(requests.take(), 1, "a minute without controller is not a minute for each");
        let both = join_all([Some(5..7), None].map(take)).await;
        assert_eq!((both, requests.take()), (vec![Some(5), Some(6)], 1));
    }
}
