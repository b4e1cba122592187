//! [`Acl`]: one rule, and its parts as the protocol numbers them.

use serde::{Deserialize, Serialize};

use crate::Principal;

/// The name of the one resource of type [`ResourceType::Cluster`].
pub const CLUSTER: &str = "kafka-cluster";
/// As a literal name: every resource of a type. As a host: every host.
pub const WILDCARD: &str = "*";

/// Defines an enum whose discriminants are Kafka protocol codes.
macro_rules! numbered {
    ($(#[$doc:meta])* $name:ident { $($variant:ident = $code:literal),+ $(,)? }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[non_exhaustive]
        pub enum $name { $($variant = $code),+ }

        impl $name {
            /// All variants, ordered by code.
            pub const ALL: &[Self] = &[$(Self::$variant),+];

            /// Returns the protocol code.
            pub fn code(self) -> i8 {
                self as i8
            }

            /// Returns the variant for `code`, or `None` for filter-only codes such as `ANY`.
            pub fn of(code: i8) -> Option<Self> {
                Self::ALL.iter().copied().find(|known| known.code() == code)
            }
        }
    };
}

numbered! {
    /// Type of resource to which an ACL applies.
    ResourceType { Topic = 2, Group = 3, Cluster = 4, TransactionalId = 5, DelegationToken = 6, User = 7 }
}

numbered! {
    /// How a rule's name is compared with that of a resource.
    PatternType { Literal = 3, Prefixed = 4 }
}

numbered! {
    /// Whether a rule allows or denies.
    Permission { Deny = 2, Allow = 3 }
}

numbered! {
    /// An operation on a resource.
    Operation {
        All = 2, Read = 3, Write = 4, Create = 5, Delete = 6, Alter = 7, Describe = 8, ClusterAction = 9, DescribeConfigs = 10,
        AlterConfigs = 11, IdempotentWrite = 12, CreateTokens = 13, DescribeTokens = 14, TwoPhaseCommit = 15,
    }
}

/// One rule: a principal, from a host, is allowed or denied an operation on resources.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Acl {
    /// The type of the resources.
    pub resource_type: ResourceType,
    /// Resource name or prefix.
    pub resource_name: String,
    /// Whether `resource_name` is a literal or a prefix.
    pub pattern_type: PatternType,
    /// The principal. `User:*` matches all.
    pub principal: Principal,
    /// An IP address, a CIDR range, or [`WILDCARD`].
    pub host: String,
    /// The operation allowed or denied.
    pub operation: Operation,
    /// Allow or deny. Deny takes precedence.
    pub permission: Permission,
}

impl Acl {
    /// Allows an operation on the resource of this name, from every host.
    pub fn allow(
        principal: &Principal,
        operation: Operation,
        resource_type: ResourceType,
        name: &str,
    ) -> Self {
        Self {
            resource_type,
            resource_name: name.to_owned(),
            pattern_type: PatternType::Literal,
            principal: principal.clone(),
            host: WILDCARD.to_owned(),
            operation,
            permission: Permission::Allow,
        }
    }

    /// Makes the resource name a prefix pattern.
    #[must_use]
    pub fn prefixed(self) -> Self {
        Self { pattern_type: PatternType::Prefixed, ..self }
    }

    /// Returns whether the host is meant as a CIDR range, but is not one.
    pub fn has_malformed_range(&self) -> bool {
        self.host.contains('/') && super::host::parse_range(&self.host).is_none()
    }
}
