//! Quotas of users, client ids and addresses.

use std::collections::BTreeMap;

use protocol::Str;
use protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use protocol::messages::describe_client_quotas_request::ComponentData;
use protocol::messages::{AlterClientQuotasRequest, DescribeClientQuotasRequest};
use security::quota::{Entity, Filter};

use super::Admin;
use crate::{ApiError, ClientError};

impl Admin {
    /// The quotas of the entities that a filter selects, by Kafka's keys. Entities of types that this client does not know are left out.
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

    /// Changes quotas of one entity, all or none. `None` removes a quota; those that are not named stay.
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

    /// The quotas that are set for a user itself, whatever its client id.
    pub async fn user_quotas(&self, user: &str) -> Result<BTreeMap<String, f64>, ClientError> {
        let entity = Entity::user(user);
        let mut found = self.describe_quotas(&Filter::exactly(&entity)).await?;
        Ok(found.remove(&entity).unwrap_or_default())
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
