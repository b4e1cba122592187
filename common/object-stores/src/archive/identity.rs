//! Keeps the errors of credential services apart from those of the store.

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use object_store::CredentialProvider;

use super::failure::Failure;

/// The credentials of the process or the machine.
#[derive(Debug)]
pub(super) struct Identity<T>(pub(super) Arc<dyn CredentialProvider<Credential = T>>);

#[derive(Debug, thiserror::Error)]
#[error("no secret.key is set, and the environment provides no credentials: {0}")]
pub(super) struct IdentityError(String);

#[async_trait]
impl<T: Debug + Send + Sync> CredentialProvider for Identity<T> {
    type Credential = T;

    async fn get_credential(&self) -> object_store::Result<Arc<T>> {
        self.0.get_credential().await.map_err(|error| {
            let source = Box::new(IdentityError(Failure::from(&error).to_string()));
            object_store::Error::Generic { store: "identity", source }
        })
    }
}
