//! Connector files in the three forms that Kafka's standalone worker accepts: properties, a JSON
//! object, or the body of `POST /connectors`.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Map, Value as Json};

use super::connector::NAME;
use super::file::{self, ConfigFile, FileError};
use super::{Config, ConfigProblem, properties};
use crate::herder::{Herder, HerderError, PutMode, TargetState};

const INITIAL_STATE: &str = "initial_state";

/// A connector definition read from a file.
#[derive(Clone, Debug)]
pub struct ConnectorFile {
    name: String,
    initial_state: Option<TargetState>,
    file: ConfigFile,
}

impl ConnectorFile {
    /// # Errors
    /// If the file is unreadable, is in none of the three forms, or lacks a connector name.
    pub fn read(path: &Path) -> Result<ConnectorFile, FileError> {
        ConnectorFile::parse(path, file::content(path)?)
    }

    fn parse(path: &Path, content: Vec<u8>) -> Result<ConnectorFile, FileError> {
        let text = properties::decode(content)
            .map_err(|error| FileError::Properties { path: path.to_owned(), error })?;
        let is_json = text.trim_start().starts_with(['{', '['])
            || path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("json"));
        let (mut file, initial_state) = if is_json {
            from_json(path, &text)?
        } else {
            (ConfigFile::parse(path, text.into())?, None)
        };
        let name = file.config.get(NAME).map_or("", |name| name.trim()).to_owned();
        if name.is_empty() {
            return Err(file.error(vec![ConfigProblem::invalid(NAME, "a connector needs a name")]));
        }
        file.config.insert(NAME.to_owned(), name.clone());
        Ok(ConnectorFile { name, initial_state, file })
    }

    /// Validates the configuration. Does not require a connection to Kafka.
    ///
    /// # Errors
    /// If any key is invalid.
    pub fn check(&self, herder: &Herder) -> Result<(), FileError> {
        let problems = herder.check(&self.file.config);
        if problems.is_empty() { Ok(()) } else { Err(self.file.error(problems)) }
    }

    /// Creates the connector in a worker that is ready.
    ///
    /// # Errors
    /// If the configuration is invalid or the connector already exists.
    pub async fn create(&self, herder: &Herder) -> Result<(), FileError> {
        let config = self.file.config.clone();
        let created = herder.put_config(&self.name, config, PutMode::Create, self.initial_state);
        created.await.map(drop).map_err(|error| match error {
            HerderError::InvalidConfig(problems) => self.file.error(problems),
            other => {
                let message = other.to_string();
                self.file.error(vec![ConfigProblem { key: NAME.to_owned(), message }])
            }
        })
    }
}

fn from_json(path: &Path, text: &str) -> Result<(ConfigFile, Option<TargetState>), FileError> {
    let mut object: Map<String, Json> = serde_json::from_str(text)
        .map_err(|error| FileError::Json { path: path.to_owned(), error })?;
    let mut file =
        ConfigFile { config: Config::new(), path: path.to_owned(), lines: key_lines(text) };
    let mut problems = Vec::new();
    let mut initial_state = None;
    if let Some(Json::Object(config)) = object.get_mut("config") {
        let config = std::mem::take(config);
        let mut request = std::mem::replace(&mut object, config);
        request.retain(|_, value| !value.is_null());
        if let Some(name) = request.remove(NAME)
            && *object.entry(NAME).or_insert(name.clone()) != name
        {
            problems.push(ConfigProblem::invalid(NAME, "it differs from the name in \"config\""));
        }
        if let Some(state) = request.get(INITIAL_STATE) {
            initial_state = state.as_str().and_then(TargetState::parse_initial);
            if initial_state.is_none() {
                problems.push(ConfigProblem::invalid(
                    INITIAL_STATE,
                    "it must be RUNNING, PAUSED or STOPPED",
                ));
            }
        }
    }
    for (key, value) in object {
        match value {
            Json::String(text) => drop(file.config.insert(key, text)),
            Json::Number(_) | Json::Bool(_) => drop(file.config.insert(key, value.to_string())),
            _ => problems.push(ConfigProblem::invalid(&key, "it must be a string")),
        }
    }
    if problems.is_empty() { Ok((file, initial_state)) } else { Err(file.error(problems)) }
}

/// Returns the line number of each `"key":` in JSON text.
fn key_lines(text: &str) -> BTreeMap<String, usize> {
    let mut lines = BTreeMap::new();
    for (number, line) in (1..).zip(text.lines()) {
        let parts = line.split('"');
        let keys = parts
            .clone()
            .zip(parts.skip(1))
            .filter(|(_, after)| after.trim_start().starts_with(':'));
        lines.extend(keys.map(|(key, _)| (key.to_owned(), number)));
    }
    lines
}

#[cfg(test)]
mod tests;
