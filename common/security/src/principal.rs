//! [`Principal`]: the name by which a client is known.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// Principal type of all authenticated clients.
pub const USER: &str = "User";

/// A type and a name, written as in Kafka: `User:alice`. Clones share the text.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Principal(Arc<str>);

/// Error for a principal without a colon.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a principal: expected type:name, such as User:alice")]
pub struct PrincipalError(String);

impl Principal {
    /// Creates a principal. `kind` must not contain a colon.
    pub fn new(kind: &str, name: &str) -> Self {
        Self(format!("{kind}:{name}").into())
    }

    /// Creates a user principal.
    pub fn user(name: &str) -> Self {
        Self::new(USER, name)
    }

    /// Returns the principal of unauthenticated clients.
    pub fn anonymous() -> Self {
        Self::user("ANONYMOUS")
    }

    /// Returns the type, which precedes the first colon.
    pub fn kind(&self) -> &str {
        self.parts().0
    }

    /// Returns the name, which follows the first colon.
    pub fn name(&self) -> &str {
        self.parts().1
    }

    /// Returns the `Type:name` form used in ACLs.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    fn parts(&self) -> (&str, &str) {
        self.0.split_once(':').unwrap_or_default()
    }
}

impl FromStr for Principal {
    type Err = PrincipalError;

    fn from_str(text: &str) -> Result<Self, PrincipalError> {
        if text.contains(':') {
            Ok(Self(text.into()))
        } else {
            Err(PrincipalError(text.to_owned()))
        }
    }
}

impl TryFrom<String> for Principal {
    type Error = PrincipalError;

    fn try_from(text: String) -> Result<Self, PrincipalError> {
        text.parse()
    }
}

impl From<Principal> for String {
    fn from(principal: Principal) -> Self {
        principal.as_str().to_owned()
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_type_at_first_colon() {
        let principal: Principal = "User:vltava:broker".parse().unwrap();
        assert_eq!((principal.kind(), principal.name()), (USER, "vltava:broker"));
        assert!("alice".parse::<Principal>().is_err());
    }
}
