//! DescribeTransactions (KIP-664).

use protocol::messages::{DescribeTransactionsRequest, DescribeTransactionsResponse};

use crate::session::RequestContext;
use crate::transactions::TransactionCoordinator;

pub(crate) async fn handle(
    transactions: &TransactionCoordinator,
    _ctx: &RequestContext,
    request: DescribeTransactionsRequest,
    _version: i16,
) -> DescribeTransactionsResponse {
    let states = request.transactional_ids.iter().map(|id| transactions.describe(id));
    DescribeTransactionsResponse { transaction_states: states.collect(), ..Default::default() }
}
