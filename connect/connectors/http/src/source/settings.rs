//! The source's validated configuration.

use std::collections::BTreeMap;
use std::time::Duration;

use connect_api::config::{Config, ConfigProblem, Values};
use reqwest::header::{ACCEPT, CONTENT_TYPE, HeaderMap, HeaderValue};
use url_template::UrlTemplate;

use super::keys::{self, ENTITY_VARIABLE, OFFSET_VARIABLE};
use super::paging::{Mode, Paging};
use super::request::RequestTemplate;
use crate::client::keys::{reject_unused, required};
use crate::client::{ClientSettings, Retries, headers};
use crate::unsupported;

const DEFAULT_POLL_INTERVAL: Duration = Duration::from_secs(60);

pub(super) struct Settings {
    pub(super) client: ClientSettings,
    pub(super) retries: Retries,
    pub(super) api: Api,
    pub(super) initial_offset: String,
}

/// How to read the API's pages.
pub(super) struct Api {
    pub(super) template: RequestTemplate,
    pub(super) paging: Paging,
    pub(super) max_response_bytes: usize,
    pub(super) page_interval: Duration,
    pub(super) poll_interval: Duration,
}

impl Settings {
    pub(super) fn read(config: &Config) -> Result<Self, ConfigProblem> {
        let def = keys::def();
        unsupported::check(&def, config)?;
        let values = Values::read(&def, config)?;
        let mut paging = Paging::read(&values)?;
        let mut initial_offset = initial_offset(&values, paging.mode)?;
        let mut url = required(&values, keys::URL)?.to_owned();
        // In `${offset}` and `https://host${offset}`, the cursor is a link.
        if paging.mode == Mode::Cursor
            && UrlTemplate::parse(&url, "${").is_err()
            && let Some(base) = url.strip_suffix(OFFSET_VARIABLE)
        {
            url = base.to_owned() + &std::mem::take(&mut initial_offset);
            paging.mode = Mode::Link;
        }
        let template = RequestTemplate::read(&values, url, paging.mode)?;
        check_variables(&values, &template, paging.mode)?;
        for entity in topics_by_entity(config).keys() {
            template
                .request(entity, &initial_offset)
                .map_err(|error| ConfigProblem::invalid(keys::URL, error))?;
        }
        let headers = read_headers(&values, &template)?;
        let page_interval = values.duration(keys::REQUEST_INTERVAL);
        let poll_interval = [keys::POLL_INTERVAL, keys::REQUEST_INTERVAL]
            .into_iter()
            .find(|key| values.int(key).is_some())
            .map_or(DEFAULT_POLL_INTERVAL, |key| values.duration(key));
        let max_response_bytes = values.count(keys::MAX_BYTES);
        Ok(Self {
            client: ClientSettings::read(
                &values,
                template.url.origin(),
                &template.method,
                headers,
            )?,
            retries: Retries::read(&values)?,
            api: Api { template, paging, max_response_bytes, page_interval, poll_interval },
            initial_offset,
        })
    }
}

/// Returns each entity's topic. Without `entity.names`, there is one entity with an empty name.
pub(super) fn topics_by_entity(config: &Config) -> BTreeMap<String, String> {
    let text = |key: &str| config.get(key).map_or("", |text| text.trim());
    let mut names: Vec<_> = text(keys::ENTITIES).split(',').map(str::trim).collect();
    names.retain(|name| !name.is_empty());
    if names.is_empty() {
        names.push("");
    }
    let entry = |name: &str| (name.to_owned(), text(keys::TOPIC).replace(ENTITY_VARIABLE, name));
    names.into_iter().map(entry).collect()
}

fn initial_offset(values: &Values, mode: Mode) -> Result<String, ConfigProblem> {
    let offset = values.text(keys::INITIAL_OFFSET);
    match mode {
        Mode::Incrementing => match offset.unwrap_or("0").parse::<i64>() {
            Ok(number) => Ok(number.to_string()),
            Err(_) => Err(ConfigProblem::invalid(keys::INITIAL_OFFSET, "give an integer")),
        },
        Mode::Link => reject_unused(values, &[keys::INITIAL_OFFSET], "another http.offset.mode")
            .map(|()| String::new()),
        Mode::Chaining | Mode::Cursor => Ok(offset.unwrap_or_default().to_owned()),
    }
}

fn check_variables(
    values: &Values,
    template: &RequestTemplate,
    mode: Mode,
) -> Result<(), ConfigProblem> {
    let uses_entity = required(values, keys::TOPIC)?.contains(ENTITY_VARIABLE)
        || template.has_variable("entityName");
    if uses_entity && values.list(keys::ENTITIES).is_empty() {
        return Err(ConfigProblem::invalid(keys::ENTITIES, "list the values of ${entityName}"));
    }
    let reason = match (mode, template.has_variable("offset")) {
        (Mode::Chaining | Mode::Cursor, false) => "use ${offset} in the URL, parameters or body",
        (Mode::Link, true) => "a request that follows links cannot use ${offset}",
        _ => return Ok(()),
    };
    Err(ConfigProblem::invalid(keys::MODE, reason))
}

fn read_headers(values: &Values, template: &RequestTemplate) -> Result<HeaderMap, ConfigProblem> {
    let mut headers =
        headers::read(values, &[keys::HEADERS, keys::SENSITIVE_HEADERS], keys::HEADER_SEPARATOR)?;
    headers.entry(ACCEPT).or_insert(HeaderValue::from_static("application/json"));
    if let Some(content_type) = template.content_type() {
        headers.entry(CONTENT_TYPE).or_insert(HeaderValue::from_static(content_type));
    }
    Ok(headers)
}
