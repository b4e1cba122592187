//! The SCRAM credentials of users.

use std::collections::BTreeMap;

use protocol::messages::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use protocol::messages::describe_user_scram_credentials_request::UserName;
use protocol::messages::{AlterUserScramCredentialsRequest, DescribeUserScramCredentialsRequest};
use protocol::{ErrorCode, Str};
use security::sasl::scram::{Hash, salted_password};

use super::Admin;
use crate::{ApiError, ClientError};

impl Admin {
    /// The iterations of each credential of these users, by user; of all users if `users` is empty. A user without credentials is left out.
    pub async fn describe_scram_credentials(
        &self,
        users: &[&str],
    ) -> Result<BTreeMap<String, BTreeMap<Hash, u32>>, ClientError> {
        let users = users.iter().map(|user| UserName { name: Str::copy(user) }).collect();
        let response =
            self.call(&DescribeUserScramCredentialsRequest { users: Some(users) }).await?;
        ApiError::check_with(response.error_code, response.error_message.as_ref())?;
        let mut described = BTreeMap::new();
        for result in response.results {
            if ErrorCode(result.error_code) == ErrorCode::RESOURCE_NOT_FOUND {
                continue;
            }
            ApiError::check_with(result.error_code, result.error_message.as_ref())?;
            let known = result.credential_infos.iter().filter_map(|info| {
                Some((Hash::of(info.mechanism)?, u32::try_from(info.iterations).ok()?))
            });
            described.insert(result.user.to_string(), known.collect());
        }
        Ok(described)
    }

    /// Sets a user's password for one mechanism. The password itself is not sent.
    pub async fn upsert_scram_credential(
        &self,
        user: &str,
        hash: Hash,
        iterations: u32,
        salt: &[u8],
        password: &str,
    ) -> Result<(), ClientError> {
        let upsertions = vec![ScramCredentialUpsertion {
            name: Str::copy(user),
            mechanism: hash.code(),
            iterations: i32::try_from(iterations).unwrap_or(i32::MAX),
            salt: salt.to_vec().into(),
            salted_password: salted_password(hash, password, salt, iterations).into(),
        }];
        self.alter_credential(AlterUserScramCredentialsRequest {
            upsertions,
            deletions: Vec::new(),
        })
        .await
    }

    /// Removes a user's credential for one mechanism. It is no error if the user has none.
    pub async fn delete_scram_credential(&self, user: &str, hash: Hash) -> Result<(), ClientError> {
        let deletions =
            vec![ScramCredentialDeletion { name: Str::copy(user), mechanism: hash.code() }];
        let request = AlterUserScramCredentialsRequest { deletions, upsertions: Vec::new() };
        match self.alter_credential(request).await {
            Err(error) if error.code() == Some(ErrorCode::RESOURCE_NOT_FOUND) => Ok(()),
            outcome => outcome,
        }
    }

    async fn alter_credential(
        &self,
        request: AlterUserScramCredentialsRequest,
    ) -> Result<(), ClientError> {
        let response = self.call(&request).await?;
        let result = response.results.first().ok_or(ClientError::Incomplete("the user"))?;
        Ok(ApiError::check_with(result.error_code, result.error_message.as_ref())?)
    }
}
