//! Puts references back into the configurations that a connector makes for its tasks.

use super::reference::has_reference;
use super::resolve::Resolved;
use crate::api::ConnectError;
use crate::config::Config;

impl Resolved {
    /// A task's configuration as it is stored: with the references of `written`, the connector's, for what was resolved.
    /// It is refused if it holds a part of a value, for which no reference stands.
    pub(crate) fn unresolve(&self, written: &Config, task: Config) -> Result<Config, ConnectError> {
        let plain = written.values().filter(|text| !has_reference(text));
        let plain: std::collections::HashSet<&str> =
            plain.flat_map(|text| text.split(',').chain([text.as_str()])).map(str::trim).collect();
        let as_written = |(key, value): (String, String)| {
            if let Some(same) = written.get(&key).filter(|_| self.config.get(&key) == Some(&value))
            {
                return Ok((key, same.clone()));
            }
            // What a person wrote out is like a secret only by chance.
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
