//! Streams every match of a search as CSV or JSON Lines.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::extract::Path;
use axum::response::Response;
use client::TopicPartition;
use futures_util::{StreamExt as _, stream};
use protocol::records::Record;
use serde::Deserialize;
use serde_json::{Value, json};

use super::payload::{Format, Payload};
use super::reader::Reader;
use super::search::{Match, Search, UntestedRecord};
use super::selection::Selection;
use crate::topics::metadata::{self, Log};
use crate::{Context, Error, Result};

/// Maximum decoding time per chunk, which bounds the work after a download is cancelled.
const CHUNK_DURATION: Duration = Duration::from_millis(100);
/// Limits on the part that is read before responding, while an error can still become a page.
const HEAD_DURATION: Duration = Duration::from_secs(2);
const HEAD_BYTES: usize = 1 << 20;
/// Starts with a byte order mark, without which Excel does not assume UTF-8.
const CSV_HEADER: &str =
    "\u{feff}partition,offset,timestamp,key_format,key,value_format,value,headers\r\n";

#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum FileFormat {
    Csv,
    Jsonl,
}

pub(super) async fn download(
    cx: Context,
    Path((name, format)): Path<(String, FileFormat)>,
) -> Result<Response> {
    let topic = metadata::topic(cx.client(), &name).await?;
    let search = Search::new(&cx, &name).await?;
    let Selection { logs, offsets, unavailable } =
        Selection::resolve(cx.client(), &topic, cx.query(), search.isolation).await?;
    if let Some(partition) = unavailable.first() {
        return Err(Error::unavailable(format!(
            "Partition {partition} is unavailable, so the export would be incomplete."
        )));
    }
    let (header, line, extension, content_type): (_, Line, _, _) = match format {
        FileFormat::Csv => (CSV_HEADER, csv_line, "csv", "text/csv; charset=utf-8"),
        FileFormat::Jsonl => ("", json_line, "jsonl", "application/jsonl"),
    };
    let reader = |log: &Log| {
        let range = offsets.0.get(&log.id.partition)?.clone();
        Some((log.id.clone(), Reader::new(&search.client, log, range, search.isolation)))
    };
    let export = Export {
        readers: logs.iter().filter_map(reader).collect(),
        search,
        untested: Vec::new(),
        line,
        ignores_errors: cx.query().get("ignore_errors").is_some(),
    };
    let body = export.into_body(header.to_owned()).await?;
    Ok(super::attachment(&format!("{name}.{extension}"), content_type, body))
}

/// Formats a match of a partition.
type Line = fn(i32, Match) -> String;

/// An export, which reads one partition after another.
struct Export {
    search: Arc<Search>,
    readers: VecDeque<(TopicPartition, Reader)>,
    /// Records of the first reader.
    untested: Vec<Record>,
    line: Line,
    /// Whether to continue after a record that cannot be tested against the criteria.
    ignores_errors: bool,
}

impl Export {
    /// Returns an early error, such as a missing permission. A later one aborts the download, so
    /// that an incomplete file does not look complete.
    async fn into_body(mut self, mut head: String) -> Result<Body> {
        let started = Instant::now();
        while let Some((chunk, rest)) = self.next_chunk().await? {
            head.push_str(&chunk);
            if head.len() >= HEAD_BYTES || started.elapsed() >= HEAD_DURATION {
                let rest = stream::try_unfold(rest, Self::next_chunk);
                return Ok(Body::from_stream(stream::iter([Ok(head)]).chain(rest)));
            }
            self = rest;
        }
        Ok(Body::from(head))
    }

    async fn next_chunk(mut self) -> Result<Option<(String, Self)>> {
        while let Some((partition, reader)) = self.readers.front_mut() {
            if !self.untested.is_empty() {
                let deadline = Instant::now() + CHUNK_DURATION;
                let (lines, untested) =
                    self.search.select(partition, self.untested, deadline, self.line).await;
                if !self.ignores_errors
                    && let Some(problem) = self.search.problem.get()
                {
                    return Err(untestable(problem));
                }
                return Ok(Some((lines.concat(), Self { untested, ..self })));
            }
            match reader.next().await? {
                Some(records) => self.untested = records,
                None => drop(self.readers.pop_front()),
            }
        }
        Ok(None)
    }
}

fn untestable(problem: &UntestedRecord) -> Error {
    Error::invalid(format!("The export could be incomplete. Cannot test {problem}")).with_remedy(
        "Correct the search or restore the schema registry, or select \"Ignore errors in exports\" \
         under \"Formats and transactions\" and search again.",
    )
}

fn csv_line(partition: i32, Match { record, key, value }: Match) -> String {
    let cells = |payload: Payload| match payload.format {
        Format::Null | Format::Int | Format::Long => {
            format!("{},{}", json!(payload.format), payload.text)
        }
        format => format!("{},{}", json!(format), csv_cell(&payload.text)),
    };
    let headers = csv_cell(&headers(&record).to_string());
    format!(
        "{partition},{},{},{},{},{headers}\r\n",
        record.offset,
        record.timestamp,
        cells(key),
        cells(value)
    )
}

fn csv_cell(text: &str) -> String {
    let mut cell = String::new();
    spreadsheet::write_text_cell(text, &mut cell);
    cell
}

fn json_line(partition: i32, Match { record, key, value }: Match) -> String {
    let fields = |name: &str, payload: Payload| {
        let json = match payload.format {
            Format::Null => "null".to_owned(),
            // Valid JSON has line breaks only between tokens.
            Format::Json | Format::Schema | Format::Int | Format::Long => {
                payload.text.replace(['\r', '\n'], " ")
            }
            Format::Text | Format::Double | Format::Binary => json!(payload.text).to_string(),
        };
        format!(r#""{name}_format":{},"{name}":{json}"#, json!(payload.format))
    };
    let position = format!(
        r#""partition":{partition},"offset":{},"timestamp":{}"#,
        record.offset, record.timestamp
    );
    format!(
        "{{{position},{},{},\"headers\":{}}}\n",
        fields("key", key),
        fields("value", value),
        headers(&record)
    )
}

fn headers(record: &Record) -> Value {
    let headers = record.headers.iter().map(|(name, value)| {
        let Payload { format, text, .. } = Payload::decode(value.as_deref(), None);
        json!({ "name": &**name, "format": format, "value": value.as_ref().map(|_| text) })
    });
    headers.collect()
}
