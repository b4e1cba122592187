//! Whether a cluster serves transactions.

use protocol::ErrorCode;

use super::Admin;
use crate::cluster::{Coordinated, Retry};
use crate::{ApiError, ClientError};

impl Admin {
    /// Why the brokers serve no transactions with this id, if they say so: they have none, their feature `transaction.version` was never
    /// raised, or the id is not allowed. A coordinator that is only away is waited for.
    pub async fn refusal_of_transactions(
        &self,
        transactional_id: &str,
    ) -> Result<Option<ApiError>, ClientError> {
        let mut retry = Retry::new(&self.client);
        loop {
            match self.client.find_coordinator(Coordinated::Transactions, transactional_id).await {
                Ok(_) => return Ok(None),
                Err(ClientError::Api(error)) if is_refusal(&error) => return Ok(Some(error)),
                Err(error) => retry.again(error).await?,
            }
        }
    }
}

fn is_refusal(error: &ApiError) -> bool {
    match error.code {
        // Release 0.1 answers with the first.
        ErrorCode::INVALID_REQUEST | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => true,
        ErrorCode::COORDINATOR_NOT_AVAILABLE => {
            error.message.as_ref().is_some_and(|text| text.contains("transaction.version"))
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_coordinator_that_is_away_is_no_refusal() {
        assert!(!is_refusal(&ApiError::new(ErrorCode::COORDINATOR_NOT_AVAILABLE)));
        assert!(is_refusal(&ApiError::new(ErrorCode::INVALID_REQUEST)));
    }
}
