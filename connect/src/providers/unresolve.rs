//! Restores references in generated task configurations.

use super::reference::has_reference;
use super::resolve::Resolved;
use crate::api::ConnectError;
use crate::config::Config;

impl Resolved {
    /// Replaces resolved values in `task` with the references from the connector's `written`
    /// config. Fails if part of a secret would remain.
    pub(crate) fn unresolve(&self, written: &Config, task: Config) -> Result<Config, ConnectError> {
        let plain = written.values().filter(|text| !has_reference(text));
        let plain: std::collections::HashSet<&str> =
            plain.flat_map(|text| text.split(',').chain([text.as_str()])).map(str::trim).collect();
        let as_written = |(key, value): (String, String)| {
            if let Some(same) = written.get(&key).filter(|_| self.config.get(&key) == Some(&value))
            {
                return Ok((key, same.clone()));
            }
            // A literal from the user matches a secret only by coincidence.
            if value.split(',').all(|item| plain.contains(item.trim())) {
                return Ok((key, value));
            }
            match self.hidden.in_config(&value) {
                Some(value) => Ok((key, value)),
                None => Err(ConnectError::fatal(format!(
                    "the key {key} of a task would store a part of a config provider's value; write a reference for each item of the list"
                ))),
            }
        };
        task.into_iter().map(as_written).collect()
    }
}
