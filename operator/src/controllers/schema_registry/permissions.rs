//! The ACLs that a registry needs on a secured cluster. No I/O.

use crds::SchemaRegistryConfig;
use crds::user::AclOperation::{Create, DescribeConfigs, Read, Write};
use crds::user::AclResourceType::{Group, Topic, TransactionalId};

use crate::controllers::user::Rights;

pub(super) fn of(config: &SchemaRegistryConfig) -> Rights {
    let mut rights = Rights::of_workers();
    rights.allow(Topic, &config.topic, &[Read, Write, Create, DescribeConfigs]);
    rights.allow(Group, &config.group_id, &[Read]);
    rights.allow(TransactionalId, &format!("schema-registry-{}", config.topic), &[Write]);
    rights
}
