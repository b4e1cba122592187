//! Administration of ACLs, SCRAM credentials and client quotas.

use std::collections::BTreeMap;

use protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use protocol::messages::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use protocol::messages::create_acls_request::AclCreation;
use protocol::messages::delete_acls_request::DeleteAclsFilter;
use protocol::messages::describe_acls_response::{AclDescription, DescribeAclsResource};
use protocol::messages::describe_client_quotas_request::ComponentData;
use protocol::messages::describe_user_scram_credentials_request::UserName;
use protocol::messages::{
    AlterClientQuotasRequest, AlterUserScramCredentialsRequest, CreateAclsRequest,
    DeleteAclsRequest, DescribeAclsRequest, DescribeAclsResponse, DescribeClientQuotasRequest,
    DescribeUserScramCredentialsRequest,
};
use protocol::{ErrorCode, Str};
use security::acl::{ANY, Acl, AclFilter, Operation, PatternType, Permission, ResourceType};
use security::quota::{Entity, Filter};
use security::sasl::scram::{Hash, salted_password};

use super::Admin;
use crate::cluster::Lane;
use crate::{ApiError, ClientError};

fn describe_request(filter: &AclFilter) -> DescribeAclsRequest {
    let filter = encode_filter(filter);
    DescribeAclsRequest {
        resource_type_filter: filter.resource_type_filter,
        resource_name_filter: filter.resource_name_filter,
        pattern_type_filter: filter.pattern_type_filter,
        principal_filter: filter.principal_filter,
        host_filter: filter.host_filter,
        operation: filter.operation,
        permission_type: filter.permission_type,
    }
}

fn decode_all(response: &DescribeAclsResponse) -> Result<Vec<Acl>, ClientError> {
    ApiError::check_with(response.error_code, response.error_message.as_ref())?;
    let acls = response
        .resources
        .iter()
        .flat_map(|resource| resource.acls.iter().map(|acl| decode(resource, acl)));
    acls.collect::<Option<_>>().ok_or(ClientError::Incomplete("ACLs that this client can read"))
}

fn encode(acl: &Acl) -> AclCreation {
    AclCreation {
        resource_type: acl.resource_type.code(),
        resource_name: Str::copy(&acl.resource_name),
        resource_pattern_type: acl.pattern_type.code(),
        principal: Str::copy(acl.principal.as_str()),
        host: Str::copy(&acl.host),
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
    }
}

fn encode_filter(filter: &AclFilter) -> DeleteAclsFilter {
    DeleteAclsFilter {
        resource_type_filter: filter.resource_type.map_or(ANY, ResourceType::code),
        resource_name_filter: filter.resource_name.as_deref().map(Str::copy),
        pattern_type_filter: filter.pattern.code(),
        principal_filter: filter.principal.as_deref().map(Str::copy),
        host_filter: filter.host.as_deref().map(Str::copy),
        operation: filter.operation.map_or(ANY, Operation::code),
        permission_type: filter.permission.map_or(ANY, Permission::code),
    }
}

fn decode(resource: &DescribeAclsResource, acl: &AclDescription) -> Option<Acl> {
    Some(Acl {
        resource_type: ResourceType::of(resource.resource_type)?,
        resource_name: resource.resource_name.to_string(),
        pattern_type: PatternType::of(resource.pattern_type)?,
        principal: acl.principal.parse().ok()?,
        host: acl.host.to_string(),
        operation: Operation::of(acl.operation)?,
        permission: Permission::of(acl.permission_type)?,
    })
}

impl Admin {
    /// Returns the ACLs that match `filter` from any broker. The result may be stale.
    pub async fn describe_acls(&self, filter: &AclFilter) -> Result<Vec<Acl>, ClientError> {
        decode_all(&self.call(&describe_request(filter)).await?)
    }

    /// Returns the matching ACLs from a specific broker, without retrying.
    pub async fn describe_acls_at(
        &self,
        broker: i32,
        filter: &AclFilter,
    ) -> Result<Vec<Acl>, ClientError> {
        if self.client.snapshot().node_address(broker).is_none() {
            self.client.fetch_metadata(Some(&[]), false).await?;
        }
        decode_all(
            &self
                .client
                .call_node(broker, Lane::SHARED, &describe_request(filter), i16::MAX)
                .await?,
        )
    }

    /// Creates ACLs, ignoring existing ones. If one is rejected, others may still be created.
    pub async fn create_acls(&self, acls: &[Acl]) -> Result<(), ClientError> {
        let request = CreateAclsRequest { creations: acls.iter().map(encode).collect() };
        let results = self.call(&request).await?.results;
        if results.len() != acls.len() {
            return Err(ClientError::Incomplete("a result for each ACL"));
        }
        for result in results {
            ApiError::check_with(result.error_code, result.error_message.as_ref())?;
        }
        Ok(())
    }

    /// Deletes the ACLs that any of the filters selects.
    pub async fn delete_acls(&self, filters: &[AclFilter]) -> Result<(), ClientError> {
        let request = DeleteAclsRequest { filters: filters.iter().map(encode_filter).collect() };
        let results = self.call(&request).await?.filter_results;
        if results.len() != filters.len() {
            return Err(ClientError::Incomplete("a result for each filter"));
        }
        for result in results {
            ApiError::check_with(result.error_code, result.error_message.as_ref())?;
            for acl in result.matching_acls {
                ApiError::check_with(acl.error_code, acl.error_message.as_ref())?;
            }
        }
        Ok(())
    }

    /// Returns the iteration count of each credential by user, for all users if `users` is empty.
    /// Omits users without credentials.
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
            let credentials = result.credential_infos.iter().filter_map(|info| {
                Some((Hash::of(info.mechanism)?, u32::try_from(info.iterations).ok()?))
            });
            described.insert(result.user.to_string(), credentials.collect());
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

    /// Deletes a user's credential for one mechanism. Succeeds if there is none.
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

    /// Returns the quotas of matching entities by Kafka key. Omits unknown entity types.
    pub async fn describe_quotas(
        &self,
        filter: &Filter,
    ) -> Result<BTreeMap<Entity, BTreeMap<String, f64>>, ClientError> {
        let components = filter.components().map(|(entity_type, match_type, name)| ComponentData {
            entity_type: Str::copy(entity_type),
            match_type,
            match_: name.map(Str::copy),
        });
        let request = DescribeClientQuotasRequest {
            components: components.collect(),
            strict: filter.is_strict(),
        };
        let response = self.call(&request).await?;
        ApiError::check_with(response.error_code, response.error_message.as_ref())?;
        let entries = response.entries.iter().flatten().filter_map(|entry| {
            let parts = entry.entity.iter().map(|p| (&*p.entity_type, p.entity_name.as_deref()));
            let values = entry.values.iter().map(|quota| (quota.key.to_string(), quota.value));
            Some((Entity::from_parts(parts).ok()?, values.collect()))
        });
        Ok(entries.collect())
    }

    /// Atomically alters an entity's quotas. `None` removes a quota. Unlisted quotas are unchanged.
    pub async fn alter_quotas(
        &self,
        entity: &Entity,
        changes: &BTreeMap<String, Option<f64>>,
    ) -> Result<(), ClientError> {
        let parts = entity.parts().map(|(entity_type, name)| EntityData {
            entity_type: Str::copy(entity_type),
            entity_name: name.map(Str::copy),
        });
        let ops = changes.iter().map(|(key, value)| OpData {
            key: Str::copy(key),
            value: value.unwrap_or_default(),
            remove: value.is_none(),
        });
        let entries = vec![EntryData { entity: parts.collect(), ops: ops.collect() }];
        let response =
            self.call(&AlterClientQuotasRequest { entries, validate_only: false }).await?;
        let result = response.entries.first().ok_or(ClientError::Incomplete("the quotas"))?;
        Ok(ApiError::check_with(result.error_code, result.error_message.as_ref())?)
    }

    /// Returns the user-level quotas, which apply to any client id.
    pub async fn user_quotas(&self, user: &str) -> Result<BTreeMap<String, f64>, ClientError> {
        let entity = Entity::user(user);
        let mut quotas = self.describe_quotas(&Filter::exactly(&entity)).await?;
        Ok(quotas.remove(&entity).unwrap_or_default())
    }

    /// Changes quotas of a user, as [`Admin::alter_quotas`] does.
    pub async fn set_user_quotas(
        &self,
        user: &str,
        changes: &BTreeMap<String, Option<f64>>,
    ) -> Result<(), ClientError> {
        self.alter_quotas(&Entity::user(user), changes).await
    }
}
