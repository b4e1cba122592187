//! Options of admin requests.

use protocol::Str;

/// Options of a request that changes the cluster.
#[derive(Debug, Clone, Copy, Default)]
#[must_use]
pub struct AlterOptions {
    pub(super) broker: Option<i32>,
    pub(super) timeout_ms: Option<i32>,
    pub(super) validate_only: bool,
}

impl AlterOptions {
    /// Sends the request to this broker instead of any.
    pub fn broker(self, broker: Option<i32>) -> Self {
        Self { broker, ..self }
    }

    /// Sets the time that the controller may take, instead of the client's request timeout. Config
    /// changes have no such limit.
    pub fn timeout_ms(self, timeout_ms: i32) -> Self {
        Self { timeout_ms: Some(timeout_ms), ..self }
    }

    /// Validates the change without applying it.
    pub fn validate_only(self, validate_only: bool) -> Self {
        Self { validate_only, ..self }
    }
}

/// Options of [`crate::Admin::describe_configs`].
#[derive(Debug, Clone, Default)]
#[must_use]
pub struct DescribeConfigsOptions {
    pub(super) broker: Option<i32>,
    pub(super) keys: Option<Vec<Str>>,
    pub(super) include_synonyms: bool,
}

impl DescribeConfigsOptions {
    /// Sends the request to this broker instead of any. Only a broker can describe its own configs.
    pub fn broker(self, broker: Option<i32>) -> Self {
        Self { broker, ..self }
    }

    /// Returns only these keys.
    pub fn keys(self, keys: &[&str]) -> Self {
        Self { keys: Some(keys.iter().copied().map(Str::copy).collect()), ..self }
    }

    /// Also returns the values that each config overrides.
    pub fn include_synonyms(self) -> Self {
        Self { include_synonyms: true, ..self }
    }
}
