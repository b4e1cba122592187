//! Kafka's producer and consumer keys, for programs other than the worker.

use client::{ConsumerConfig, ProducerConfig};

use super::overrides::{self, SettingError};

/// An invalid value of a known key.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct InvalidSetting(SettingError);

/// Applies a producer property. Returns whether the key is known.
///
/// # Errors
/// If the value is invalid.
pub fn set_producer(
    config: &mut ProducerConfig,
    key: &str,
    value: &str,
) -> Result<bool, InvalidSetting> {
    is_known(overrides::set_producer(config, key, value))
}

/// Applies a consumer property. Returns whether the key is known.
///
/// # Errors
/// If the value is invalid.
pub fn set_consumer(
    config: &mut ConsumerConfig,
    key: &str,
    value: &str,
) -> Result<bool, InvalidSetting> {
    is_known(overrides::set_consumer(config, key, value))
}

fn is_known(result: Result<(), SettingError>) -> Result<bool, InvalidSetting> {
    match result {
        Ok(()) => Ok(true),
        Err(SettingError::Unknown { .. }) => Ok(false),
        Err(error) => Err(InvalidSetting(error)),
    }
}
