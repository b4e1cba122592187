//! Background initialization of a transactional producer.

use super::transactions::Transactions;
use crate::platform::{Admin, Client, JoinError, JoinSet, timeout};
use client::{ApiError, ClientError, ProducerConfig, TransactionConfig, TransactionError};
use std::time::Duration;

/// Created by the brokers on the first transaction coordinator lookup.
const STATE_TOPIC: &str = "__transaction_state";
const CREATION_TIMEOUT: Duration = Duration::from_secs(10);

/// The reason why transactions are unavailable.
#[derive(Debug, thiserror::Error)]
pub(super) enum InitError {
    #[error(
        "the brokers do not create {STATE_TOPIC}: see their transaction.state.log.replication.factor"
    )]
    NoStateTopic,
    #[error("the brokers reject them: {0}")]
    Rejected(ApiError),
    #[error("cannot find the coordinator: {0}")]
    NoCoordinator(ClientError),
    #[error("cannot get a producer id: {0}")]
    NoProducerId(TransactionError),
    #[error(transparent)]
    Join(#[from] JoinError),
}

/// At most one running attempt, which yields a producer or an error.
#[derive(Debug, Default)]
pub(super) struct PendingInit(JoinSet<Result<Transactions, InitError>>);

impl PendingInit {
    pub(super) fn start(
        &mut self,
        client: Client,
        config: ProducerConfig,
        transaction_config: TransactionConfig,
    ) {
        self.0.spawn(async move {
            find_coordinator(&client.admin(), &transaction_config.transactional_id).await?;
            Transactions::init(&client, config, transaction_config)
                .await
                .map_err(InitError::NoProducerId)
        });
    }

    pub(super) fn is_running(&self) -> bool {
        !self.0.is_empty()
    }

    pub(super) fn cancel(&mut self) {
        *self = PendingInit::default();
    }

    /// Returns the outcome without blocking, if it is ready.
    pub(super) fn outcome(&mut self) -> Option<Result<Transactions, InitError>> {
        self.0.try_join_next().map(|joined| joined?)
    }

    /// Waits for the outcome, if an attempt runs.
    pub(super) async fn finish(&mut self) -> Option<Result<Transactions, InitError>> {
        self.0.join_next().await.map(|joined| joined?)
    }
}

/// If the state topic exists, the coordinator is only unavailable, so wait for the client's full
/// retry timeout.
async fn find_coordinator(admin: &Admin, id: &str) -> Result<(), InitError> {
    let mut lookup = std::pin::pin!(admin.refusal_of_transactions(id));
    let result = match timeout(CREATION_TIMEOUT, &mut lookup).await {
        Ok(result) => result,
        Err(_) if lacks_state_topic(admin).await => return Err(InitError::NoStateTopic),
        Err(_) => lookup.await,
    };
    match result {
        Ok(None) => Ok(()),
        Ok(Some(error)) => Err(InitError::Rejected(error)),
        Err(error) => Err(InitError::NoCoordinator(error)),
    }
}

async fn lacks_state_topic(admin: &Admin) -> bool {
    let described = admin.describe_topics(&[STATE_TOPIC.to_owned()]).await.unwrap_or_default();
    let mut errors = described.iter().filter_map(|topic| topic.error.as_ref());
    errors.any(|error| error.code == protocol::ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
}
