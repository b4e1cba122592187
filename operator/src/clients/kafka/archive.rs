//! Requests to a cluster's archive.

use archive_api::Status;
use archive_api::admin::{self, AdminError};
use protocol::ErrorCode;
use protocol::messages::IncrementalAlterConfigsRequest;

use super::{KafkaClients, KafkaError, with_timeout};

impl From<AdminError> for KafkaError {
    fn from(error: AdminError) -> Self {
        match &error {
            AdminError::Rejected { code, .. } if !code.is_retriable() => {
                Self::Rejected(error.to_string())
            }
            _ => Self::Retriable(error.to_string()),
        }
    }
}

impl KafkaClients {
    /// Returns the archive's status, or `None` if the responding broker has neither an archive nor
    /// a source to recover from.
    pub(crate) async fn archive(&self, address: &str) -> Result<Option<Status>, KafkaError> {
        let response = with_timeout(self.admin(address).request(None, &admin::describe())).await?;
        match admin::status(&response) {
            Ok(status) if status.is_known => Ok(Some(status)),
            Ok(_) => {
                Err(KafkaError::Retriable("the active controller has not reported".to_owned()))
            }
            Err(AdminError::Rejected { code: ErrorCode::INVALID_REQUEST, .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Creates or deletes a backup or a restore. Idempotent.
    pub(crate) async fn change_archive(
        &self,
        address: &str,
        request: &IncrementalAlterConfigsRequest,
    ) -> Result<(), KafkaError> {
        let response = with_timeout(self.admin(address).request(None, request)).await?;
        Ok(admin::check(&response)?)
    }
}
