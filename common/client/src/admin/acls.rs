//! Access control lists.

use protocol::Str;
use protocol::messages::create_acls_request::AclCreation;
use protocol::messages::delete_acls_request::DeleteAclsFilter;
use protocol::messages::describe_acls_response::{AclDescription, DescribeAclsResource};
use protocol::messages::{
    CreateAclsRequest, DeleteAclsRequest, DescribeAclsRequest, DescribeAclsResponse,
};
use security::acl::{ANY, Acl, AclFilter, Operation, PatternType, Permission, ResourceType};

use super::Admin;
use crate::cluster::Lane;
use crate::{ApiError, ClientError};

impl Admin {
    /// The ACLs that a filter selects, as one of the brokers knows them. It may not know the latest change yet.
    pub async fn describe_acls(&self, filter: &AclFilter) -> Result<Vec<Acl>, ClientError> {
        decode_all(&self.call(&describe(filter)).await?)
    }

    /// The same as this broker knows them, in one try.
    pub async fn describe_acls_at(
        &self,
        broker: i32,
        filter: &AclFilter,
    ) -> Result<Vec<Acl>, ClientError> {
        if self.client.snapshot().node_address(broker).is_none() {
            self.client.fetch_metadata(Some(&[]), false).await?;
        }
        decode_all(&self.client.call_node(broker, Lane::SHARED, &describe(filter), i16::MAX).await?)
    }

    /// Creates ACLs; one that exists is no error. Where one is refused, the others may have been created.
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
}

fn describe(filter: &AclFilter) -> DescribeAclsRequest {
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
    let acls = response.resources.iter().flat_map(|of| of.acls.iter().map(|acl| decode(of, acl)));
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
