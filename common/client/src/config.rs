//! [`ClientConfig`]: bootstrap addresses, timeouts and retries.

use std::time::Duration;

use backoff::{Backoff, jitter};

/// Error for an invalid list of bootstrap addresses.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    /// Not `host:port`.
    #[error("{0:?} is not host:port")]
    Address(String),
    /// No address at all.
    #[error("no bootstrap address is given")]
    NoAddress,
}

/// Settings shared by everything made from one [`crate::Client`]. Defaults are those of Kafka's
/// Java clients.
#[derive(Debug, Clone)]
pub struct ClientConfig {
    /// Bootstrap addresses (`host:port`). At least one must be reachable.
    pub bootstrap: Vec<String>,
    /// Client id used in broker logs and quotas.
    pub client_id: String,
    /// Response timeout, after which the connection is closed. Default 30 000.
    pub request_timeout_ms: u32,
    /// Maximum time to retry an operation before returning its last error. Default 60 000.
    pub retry_timeout_ms: u32,
    /// Timeout for the TCP connection and its first response. Default 10 000.
    pub connect_timeout_ms: u32,
    /// Initial retry backoff. Doubles up to `retry_backoff_max_ms`, with jitter. Default 100.
    pub retry_backoff_ms: u32,
    /// Maximum retry backoff. Default 1 000.
    pub retry_backoff_max_ms: u32,
    /// Age at which metadata is refreshed even without errors. Default 300 000.
    pub metadata_max_age_ms: u32,
    /// Maximum response size in bytes. A larger one closes the connection. Default 100 MiB.
    pub max_response_bytes: usize,
}

impl ClientConfig {
    /// Creates a default config from comma-separated bootstrap addresses.
    pub fn new(bootstrap: &str) -> Self {
        let addresses = bootstrap.split(',').map(str::trim).filter(|a| !a.is_empty());
        Self {
            bootstrap: addresses.map(str::to_owned).collect(),
            client_id: "vltava".to_owned(),
            request_timeout_ms: 30_000,
            retry_timeout_ms: 60_000,
            connect_timeout_ms: 10_000,
            retry_backoff_ms: 100,
            retry_backoff_max_ms: 1_000,
            metadata_max_age_ms: 300_000,
            max_response_bytes: protocol::frame::DEFAULT_MAX_FRAME_BYTES,
        }
    }

    /// Sets the client id.
    pub fn with_client_id(mut self, client_id: impl Into<String>) -> Self {
        self.client_id = client_id.into();
        self
    }

    /// Validates the bootstrap addresses without connecting.
    pub fn validate(&self) -> Result<(), ConfigError> {
        if self.bootstrap.is_empty() {
            return Err(ConfigError::NoAddress);
        }
        for address in &self.bootstrap {
            let port = address.rsplit_once(':').map(|(host, port)| (host, port.parse::<u16>()));
            if !matches!(port, Some((host, Ok(_))) if !host.is_empty()) {
                return Err(ConfigError::Address(address.clone()));
            }
        }
        Ok(())
    }

    pub(crate) fn request_timeout(&self) -> Duration {
        Duration::from_millis(self.request_timeout_ms.into())
    }

    pub(crate) fn retry_timeout(&self) -> Duration {
        Duration::from_millis(self.retry_timeout_ms.into())
    }

    pub(crate) fn metadata_max_age(&self) -> Duration {
        Duration::from_millis(self.metadata_max_age_ms.into())
    }

    /// Returns the exponential backoff for retry `attempt` (from 0), with ±20% jitter.
    pub(crate) fn backoff(&self, attempt: u32) -> Duration {
        let max = self.retry_backoff_max_ms.max(self.retry_backoff_ms);
        let backoff = Backoff::from_millis(self.retry_backoff_ms.into(), max.into());
        jitter(backoff.delay(attempt), 0.8..1.2)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_checked() {
        assert_eq!(ClientConfig::new("a:1, b:2").validate(), Ok(()));
        assert_eq!(ClientConfig::new("[::1]:9092").validate(), Ok(()));
        assert_eq!(ClientConfig::new(" ,").validate(), Err(ConfigError::NoAddress));
        assert_eq!(ClientConfig::new("a").validate(), Err(ConfigError::Address("a".to_owned())));
        assert!(ClientConfig::new("a:70000").validate().is_err());
        assert!(ClientConfig::new(":9092").validate().is_err());
    }

    #[test]
    fn backoff_doubles_up_to_its_limit() {
        let config = ClientConfig::new("a:1");
        assert!(config.backoff(0) <= Duration::from_millis(120));
        assert!(config.backoff(2) >= Duration::from_millis(320));
        assert!(config.backoff(1000) <= Duration::from_millis(1200));
    }
}
