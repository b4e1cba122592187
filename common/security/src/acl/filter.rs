//! [`AclFilter`]: which ACLs are described or deleted.

use super::{Acl, Operation, PatternType, Permission, ResourceType, WILDCARD};
use crate::Principal;

/// Filter code that matches any resource type, pattern type, operation or permission.
pub const ANY: i8 = 1;
/// The protocol's number of [`PatternFilter::Match`].
const MATCH: i8 = 2;

/// How a filter's resource name is compared.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum PatternFilter {
    /// ACLs of both pattern types that have this name.
    #[default]
    Any,
    /// All ACLs that apply to the named resource: literal, prefixed or wildcard.
    Match,
    /// ACLs of one pattern type that have this name.
    Only(PatternType),
}

impl PatternFilter {
    /// Returns the protocol code.
    pub fn code(self) -> i8 {
        match self {
            Self::Any => ANY,
            Self::Match => MATCH,
            Self::Only(pattern) => pattern.code(),
        }
    }

    /// Returns the variant for `code`.
    pub fn of(code: i8) -> Option<Self> {
        match code {
            ANY => Some(Self::Any),
            MATCH => Some(Self::Match),
            _ => PatternType::of(code).map(Self::Only),
        }
    }
}

/// Filter that matches ACLs on all specified fields.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct AclFilter {
    /// The type of the resources.
    pub resource_type: Option<ResourceType>,
    /// The resource name.
    pub resource_name: Option<String>,
    /// How that name is compared.
    pub pattern: PatternFilter,
    /// Compared literally, so `User:*` matches only wildcard ACLs.
    pub principal: Option<String>,
    /// Compared as text.
    pub host: Option<String>,
    /// Compared literally, so [`Operation::All`] is not a wildcard.
    pub operation: Option<Operation>,
    /// Whether they allow or deny.
    pub permission: Option<Permission>,
}

impl AclFilter {
    /// Creates a filter that matches every ACL.
    pub fn any() -> Self {
        Self::default()
    }

    /// Creates a filter for the ACLs of `principal`.
    pub fn of_principal(principal: &Principal) -> Self {
        Self { principal: Some(principal.to_string()), ..Self::any() }
    }

    /// Creates a filter that matches only `acl`.
    pub fn exactly(acl: &Acl) -> Self {
        Self {
            resource_type: Some(acl.resource_type),
            resource_name: Some(acl.resource_name.clone()),
            pattern: PatternFilter::Only(acl.pattern_type),
            principal: Some(acl.principal.to_string()),
            host: Some(acl.host.clone()),
            operation: Some(acl.operation),
            permission: Some(acl.permission),
        }
    }

    /// Returns the only ACL that can match, if all fields are specified.
    pub fn as_acl(&self) -> Option<Acl> {
        let PatternFilter::Only(pattern_type) = self.pattern else { return None };
        Some(Acl {
            resource_type: self.resource_type?,
            resource_name: self.resource_name.clone()?,
            pattern_type,
            principal: self.principal.as_ref()?.parse().ok()?,
            host: self.host.clone()?,
            operation: self.operation?,
            permission: self.permission?,
        })
    }

    /// Returns whether `acl` matches the filter.
    pub fn matches(&self, acl: &Acl) -> bool {
        self.resource_type.is_none_or(|expected| expected == acl.resource_type)
            && self.operation.is_none_or(|expected| expected == acl.operation)
            && self.permission.is_none_or(|expected| expected == acl.permission)
            && self.principal.as_ref().is_none_or(|expected| expected == acl.principal.as_str())
            && self.host.as_ref().is_none_or(|expected| *expected == acl.host)
            && self.matches_pattern(acl.pattern_type, &acl.resource_name)
    }

    fn matches_pattern(&self, pattern: PatternType, name: &str) -> bool {
        let expected = self.resource_name.as_deref();
        let is_named = expected.is_none_or(|expected| expected == name);
        match (self.pattern, pattern) {
            (PatternFilter::Any, _) => is_named,
            (PatternFilter::Only(only), _) => only == pattern && is_named,
            (PatternFilter::Match, PatternType::Literal) => is_named || name == WILDCARD,
            (PatternFilter::Match, PatternType::Prefixed) => {
                expected.is_none_or(|expected| expected.starts_with(name))
            }
        }
    }
}
