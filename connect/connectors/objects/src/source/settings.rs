//! Validated source configuration.

use std::time::Duration;

use connect_api::config::{Config, ConfigProblem, Parsed};
use connect_file_formats::FileFormat;
use object_stores::Cloud;

use super::keys;
use super::selection::Selection;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OnError {
    Fail,
    Log,
    Ignore,
}

#[derive(Debug)]
pub(super) struct Settings {
    pub(super) selection: Selection,
    pub(super) values: FileFormat,
    pub(super) keys: Option<FileFormat>,
    pub(super) headers: Option<FileFormat>,
    pub(super) poll_interval: Duration,
    pub(super) delay: Duration,
    pub(super) max_upload_ms: i64,
    pub(super) starting_ms: i64,
    pub(super) batch_size: usize,
    pub(super) on_error: OnError,
}

impl Settings {
    pub(super) fn new(cloud: Cloud, config: &Config) -> Result<Settings, Vec<ConfigProblem>> {
        let (parsed, mut problems) = keys::def(cloud).parse(config);
        for (key, no_op_value, reason) in keys::UNSUPPORTED {
            if config.get(key).is_some_and(|value| !value.trim().eq_ignore_ascii_case(no_op_value))
            {
                problems.push(ConfigProblem::invalid(key, reason));
            }
        }
        if !problems.is_empty() {
            return Err(problems);
        }
        let is_generic =
            choose(&parsed, keys::MODE, [("RESTORE_BACKUP", false), ("GENERIC", true)])?;
        let companion = |enabled_key: &str, class: &str| match parsed.is_true(enabled_key) {
            true if is_generic => {
                Err(vec![ConfigProblem::invalid(enabled_key, "it needs mode=RESTORE_BACKUP")])
            }
            true => FileFormat::parse_class(config, class).map(Some),
            false => Ok(None),
        };
        let number = |key| parsed.int(key).unwrap_or_default();
        let on_error =
            [("fail", OnError::Fail), ("log", OnError::Log), ("ignore", OnError::Ignore)];
        Ok(Settings {
            selection: Selection::new(config, &parsed, is_generic)?,
            values: FileFormat::parse(config)?,
            keys: companion(keys::WITH_KEYS, keys::KEYS_FORMAT)?,
            headers: companion(keys::WITH_HEADERS, keys::HEADERS_FORMAT)?,
            poll_interval: Duration::from_millis(number(keys::poll_interval(cloud)).unsigned_abs()),
            delay: Duration::from_millis(number(keys::DELAY).unsigned_abs()),
            max_upload_ms: number(keys::MAX_UPLOAD),
            starting_ms: number(keys::STARTING_TIME),
            batch_size: number(keys::BATCH_SIZE) as usize,
            on_error: choose(&parsed, keys::ON_ERROR, on_error)?,
        })
    }
}

/// Parses an enumerated value, ignoring case.
fn choose<T: Copy, const N: usize>(
    parsed: &Parsed,
    key: &str,
    choices: [(&str, T); N],
) -> Result<T, Vec<ConfigProblem>> {
    let provided = parsed.text(key).unwrap_or_default();
    connect_api::config::choose(key, provided, &choices).map_err(|problem| vec![problem])
}
