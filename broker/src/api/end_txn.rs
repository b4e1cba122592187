//! EndTxn, versions 0 to 5: commits or aborts a transaction. Version 5 returns the next epoch
//! (KIP-890).

use protocol::messages::{EndTxnRequest, EndTxnResponse};
use transactions::coordinator::End;
use transactions::{Producer, TransactionVersion};

use super::as_fenced;
use crate::session::RequestContext;
use crate::transactions::TransactionCoordinator;

pub(crate) async fn handle(
    transactions: &TransactionCoordinator,
    _ctx: &RequestContext,
    request: EndTxnRequest,
    version: i16,
) -> EndTxnResponse {
    let end = End {
        producer: Producer { id: request.producer_id, epoch: request.producer_epoch },
        commit: request.committed,
        version: TransactionVersion::of_end_txn(version),
    };
    match transactions.end(&request.transactional_id, end).await {
        Ok(Some(next)) => EndTxnResponse {
            producer_id: next.id,
            producer_epoch: next.epoch,
            ..Default::default()
        },
        Ok(None) => EndTxnResponse::default(),
        Err(error) => {
            let error_code = as_fenced(error, version >= 2).0;
            EndTxnResponse { error_code, ..Default::default() }
        }
    }
}
