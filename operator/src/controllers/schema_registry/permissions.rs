//! The ACLs that a registry needs on a secured cluster. No I/O.

use crds::SchemaRegistryConfig;
use crds::user::AclOperation::{Create, DescribeConfigs, Read, Write};
use crds::user::AclResourceType::{Group, Topic, TransactionalId};

use crate::controllers::user::Permissions;

pub(super) fn of(config: &SchemaRegistryConfig) -> Permissions {
    let mut permissions = Permissions::of_workers();
    permissions.allow(Topic, &config.topic, &[Read, Write, Create, DescribeConfigs]);
    permissions.allow(Group, &config.group_id, &[Read]);
    permissions.allow(TransactionalId, &format!("schema-registry-{}", config.topic), &[Write]);
    permissions
}
