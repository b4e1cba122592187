//! A sink's configuration, read and checked.

use std::time::Duration;

use connect_api::config::{Config, ConfigProblem, Parsed};
use connect_file_formats::FileFormat;
use connect_file_layout::{Layout, escape};
use object_store::path::Path;
use object_stores::{Cloud, StoreSettings};

use super::keys;

/// S3 allows ten, and three are the sink's own.
const MAX_TAGS: usize = 7;
/// Google Cloud Storage allows one write per second to an object name.
const GCS_WRITE_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone, Debug)]
pub(super) enum Nulls {
    Report,
    Ignore,
    /// Its key and headers are written to this directory.
    Write(String),
}

#[derive(Clone, Debug)]
pub(super) struct Settings {
    pub(super) store: StoreSettings,
    pub(super) layout: Layout,
    /// Of values, keys and headers, as far as they are stored.
    pub(super) formats: [Option<FileFormat>; 3],
    pub(super) nulls: Nulls,
    pub(super) is_conditional: bool,
    pub(super) is_azure: bool,
    /// The minimum time between two writes of a ledger.
    pub(super) ledger_interval: Option<Duration>,
    pub(super) state_dir: Path,
    pub(super) memory: usize,
    /// `None`: files get no tags at all.
    pub(super) tags: Option<Vec<(String, String)>>,
}

impl Settings {
    pub(super) fn new(cloud: Cloud, config: &Config) -> Result<Settings, Vec<ConfigProblem>> {
        let (parsed, mut problems) = keys::def(cloud).parse(config);
        for (key, no_op_value) in keys::REJECTED {
            let value = config.get(key).map_or_default(|value| value.trim());
            if !value.is_empty() && !value.eq_ignore_ascii_case(no_op_value) {
                problems
                    .push(ConfigProblem::invalid(key, format!("only {no_op_value} is supported")));
            }
        }
        if !problems.is_empty() {
            return Err(problems);
        }
        let store = cloud.parse(config)?;
        let layout = Layout::parse(config)?;
        let companion = |key, class| {
            parsed.is_true(key).then(|| FileFormat::parse_class(config, class)).transpose()
        };
        let formats = [
            Some(FileFormat::parse(config)?),
            companion(keys::STORE_KEYS, keys::KEYS_FORMAT)?,
            companion(keys::STORE_HEADERS, keys::HEADERS_FORMAT)?,
        ];
        Ok(Settings {
            store,
            formats,
            nulls: nulls(config, &parsed).map_err(|problem| vec![problem])?,
            is_conditional: parsed.is_true(keys::CONDITIONAL),
            is_azure: cloud == Cloud::Azure,
            ledger_interval: (cloud == Cloud::Gcs).then_some(GCS_WRITE_INTERVAL),
            state_dir: state_dir(&parsed, &layout).map_err(|problem| vec![problem])?,
            memory: parsed.int(keys::MEMORY).unwrap_or_default() as usize,
            tags: tags(&parsed).map_err(|problem| vec![problem])?,
            layout,
        })
    }
}

fn nulls(config: &Config, parsed: &Parsed) -> Result<Nulls, ConfigProblem> {
    let worker_setting = |key: &str| config.get(key).map_or_default(|value| value.trim());
    let has_dead_letters = worker_setting("errors.tolerance").eq_ignore_ascii_case("all")
        && !worker_setting("errors.deadletterqueue.topic.name").is_empty();
    let text = |key| parsed.text(key).unwrap_or_default();
    match text(keys::NULLS).to_ascii_lowercase().as_str() {
        "fail" => Ok(Nulls::Report),
        "ignore" if has_dead_letters && parsed.is_true(keys::REPORT_NULLS) => Ok(Nulls::Report),
        "ignore" => Ok(Nulls::Ignore),
        "write" if parsed.is_true(keys::STORE_KEYS) => {
            let parts = text(keys::TOMBSTONE_DIR).splitn(2, '=').map(escape);
            Ok(Nulls::Write(parts.collect::<Vec<_>>().join("=")))
        }
        "write" => Err(ConfigProblem::invalid(
            keys::NULLS,
            format!("write needs {}=true", keys::STORE_KEYS),
        )),
        _ => Err(ConfigProblem::invalid(keys::NULLS, "it must be fail, ignore or write")),
    }
}

fn state_dir(parsed: &Parsed, layout: &Layout) -> Result<Path, ConfigProblem> {
    let default = format!("{}/_vltava", layout.topics_dir());
    let dir = parsed.text(keys::STATE_DIR).filter(|dir| !dir.is_empty()).unwrap_or(&default);
    Path::parse(dir).map_err(|error| ConfigProblem::invalid(keys::STATE_DIR, error))
}

fn tags(parsed: &Parsed) -> Result<Option<Vec<(String, String)>>, ConfigProblem> {
    let is_allowed = |c: char| c.is_alphanumeric() || " +-=._:/@".contains(c);
    let tag = |pair: &String| {
        if !pair.chars().all(is_allowed) {
            return None;
        }
        let (key, value) = pair.split_once(':')?;
        let is_valid = (1..=128).contains(&key.trim().len()) && value.len() <= 256;
        is_valid.then(|| (key.trim().to_owned(), value.trim().to_owned()))
    };
    let tags: Option<Vec<_>> = parsed.list(keys::TAGS).iter().map(tag).collect();
    let reason = format!(
        "it must be at most {MAX_TAGS} of key:value, in letters, digits, blanks and +-=._:/@"
    );
    let tags = tags
        .filter(|tags| tags.len() <= MAX_TAGS)
        .ok_or_else(|| ConfigProblem::invalid(keys::TAGS, reason))?;
    Ok(parsed.is_true(keys::TAGGING).then_some(tags))
}
