//! Finds a response's new records and the position after each. No I/O.
//!
//! Every record but the last keeps the page's offset, with a checksum of the records so far. The
//! last one moves to the next page. A page without a successor is requested again, and the checksum
//! skips what was delivered. If those records have changed, the whole page is delivered again.

use connect_api::config::{ConfigProblem, Values};
use connect_api::{Schema, SchemaAndValue, Value};
use reqwest::header::LINK;
use serde_json::value::RawValue;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::keys::{self, DATA_POINTER, FORMAT, MAX_BYTES, NEXT_POINTER, OFFSET_POINTER};
use super::position::Position;
use super::response::{next_link, offset_at, select, to_value};
use crate::client::Response;
use crate::client::keys::{reject_unused, required};

const MAX_PAGE_RECORDS: usize = 100_000;

#[derive(Debug, thiserror::Error)]
pub(super) enum PageError {
    #[error("the response exceeds {MAX_BYTES}; raise it, or request smaller pages")]
    TooLarge,
    #[error("the response has more than {MAX_PAGE_RECORDS} records; request smaller pages")]
    TooManyRecords,
    #[error("the response is not JSON: {0}")]
    NotJson(#[from] serde_json::Error),
    #[error("the response has nothing at {DATA_POINTER}")]
    MissingData,
    #[error("the page's last record has nothing at {OFFSET_POINTER}")]
    MissingOffset,
    #[error("the offset is not an integer; reset the connector's offsets")]
    NotInteger,
    #[error("the link to the next page does not have the scheme, host and port of the URL")]
    ForeignLink,
    #[error("a record is nested too deeply or has a number beyond 64 bits; set {FORMAT}=string")]
    Unrepresentable,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    Incrementing,
    Chaining,
    Cursor,
    Link,
}

pub(super) struct Paging {
    pub(super) mode: Mode,
    data_pointer: String,
    /// The location of the next offset: in a record for chaining, otherwise in the response.
    next_pointer: String,
    keeps_text: bool,
}

pub(super) struct Page {
    /// The new values, each with the position after it.
    pub(super) records: Vec<(SchemaAndValue, Position)>,
    pub(super) end: Position,
    /// Whether the data pointer selects nothing. Some APIs omit an empty array.
    pub(super) lacks_data: bool,
}

impl Paging {
    pub(super) fn read(values: &Values) -> Result<Self, ConfigProblem> {
        let modes = [
            ("simple_incrementing", Mode::Incrementing),
            ("chaining", Mode::Chaining),
            ("cursor_pagination", Mode::Cursor),
            ("link", Mode::Link),
        ];
        let mode = values.choice(keys::MODE, &modes)?;
        if mode != Mode::Chaining {
            reject_unused(values, &[OFFSET_POINTER], "http.offset.mode=chaining")?;
        }
        if !matches!(mode, Mode::Cursor | Mode::Link) {
            reject_unused(values, &[NEXT_POINTER], "http.offset.mode=cursor_pagination or link")?;
        }
        let next_pointer = match mode {
            Mode::Chaining => required(values, OFFSET_POINTER)?,
            Mode::Cursor => required(values, NEXT_POINTER)?,
            Mode::Incrementing | Mode::Link => values.text(NEXT_POINTER).unwrap_or_default(),
        };
        Ok(Self {
            mode,
            data_pointer: values.text(DATA_POINTER).unwrap_or_default().to_owned(),
            next_pointer: next_pointer.to_owned(),
            keeps_text: values.choice(FORMAT, &[("json", false), ("string", true)])?,
        })
    }

    /// Reads the response to the request for `position`.
    pub(super) fn page(&self, position: &Position, response: &Response) -> Result<Page, PageError> {
        let document = parse(response)?;
        let data = select(document, &self.data_pointer);
        let items = items(data.unwrap_or(RawValue::NULL))?;
        let next = self.next_offset(&position.offset, response, document, &items)?;
        let next = next.filter(|next| *next != position.offset);
        let mut checksum = 0;
        let mut records = Vec::new();
        for item in items {
            checksum = xxh3_64_with_seed(item.get().as_bytes(), checksum);
            let delivered = Some(format!("{checksum:016x}"));
            if delivered == position.delivered {
                records.clear();
            } else {
                let offset = position.offset.clone();
                records.push((self.value(item)?, Position { offset, delivered }));
            }
        }
        let mut end = next.map(Position::start_of);
        if let Some((_, last)) = records.last_mut() {
            *last = end.get_or_insert_with(|| last.clone()).clone();
        }
        let lacks_data = data.is_none() && !response.body.is_empty();
        Ok(Page { records, end: end.unwrap_or_else(|| position.clone()), lacks_data })
    }

    fn next_offset(
        &self,
        offset: &str,
        response: &Response,
        document: &RawValue,
        items: &[&RawValue],
    ) -> Result<Option<String>, PageError> {
        let next_in = |json| offset_at(json, &self.next_pointer);
        match self.mode {
            Mode::Incrementing => {
                let offset: i64 = offset.parse().map_err(|_| PageError::NotInteger)?;
                Ok(Some(offset.saturating_add(items.len() as i64).to_string()))
            }
            Mode::Chaining => {
                items.last().map(|last| next_in(last).ok_or(PageError::MissingOffset)).transpose()
            }
            Mode::Cursor => Ok(next_in(document)),
            Mode::Link => {
                let link = if self.next_pointer.is_empty() {
                    header_link(response)
                } else {
                    next_in(document)
                };
                link.map(|link| link_target(response, &link)).transpose()
            }
        }
    }

    fn value(&self, item: &RawValue) -> Result<SchemaAndValue, PageError> {
        if self.keeps_text {
            return Ok(SchemaAndValue::new(Schema::string(), Value::string(item.get())));
        }
        Ok(SchemaAndValue {
            schema: None,
            value: to_value(item).ok_or(PageError::Unrepresentable)?,
        })
    }
}

fn parse(response: &Response) -> Result<&RawValue, PageError> {
    if response.is_truncated {
        return Err(PageError::TooLarge);
    }
    match response.body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&response.body) {
        [] => Ok(RawValue::NULL),
        body => Ok(serde_json::from_slice(body)?),
    }
}

fn items(data: &RawValue) -> Result<Vec<&RawValue>, PageError> {
    let items = match data.get() {
        "null" => Vec::new(),
        text if text.starts_with('[') => serde_json::from_str(text)?,
        _ => vec![data],
    };
    if items.len() > MAX_PAGE_RECORDS { Err(PageError::TooManyRecords) } else { Ok(items) }
}

fn header_link(response: &Response) -> Option<String> {
    let mut headers = response.headers.get_all(LINK).iter();
    headers.find_map(|it| next_link(&String::from_utf8_lossy(it.as_bytes())).map(str::to_owned))
}

/// Returns the path and query of a link within the response's origin.
fn link_target(response: &Response, link: &str) -> Result<String, PageError> {
    let url = response.url.join(link).ok().filter(|url| url.origin() == response.url.origin());
    let url = url.ok_or(PageError::ForeignLink)?;
    Ok(url[url::Position::BeforePath..url::Position::AfterQuery].to_owned())
}
