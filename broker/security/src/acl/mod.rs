//! Access control lists, with the meaning that Kafka's `StandardAuthorizer` gives them.

mod binding;

pub use binding::{Acl, CLUSTER, Operation, PatternType, Permission, ResourceType, WILDCARD};
