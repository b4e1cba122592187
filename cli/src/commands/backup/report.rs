//! Prints the result of a command as text or JSON.

use std::fmt;
use std::io::{self, Write};

use archive_api::PointId;
use clap::ValueEnum;
use serde::Serialize;

use super::time;
use crate::output;

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    Text,
    Json,
}

pub(crate) trait Report: Serialize {
    fn write_text(&self, out: &mut impl Write) -> io::Result<()>;

    fn print(&self, format: Format) -> io::Result<()> {
        let mut out = output::stdout();
        match format {
            Format::Text => self.write_text(&mut out)?,
            Format::Json => writeln!(out, "{}", serde_json::to_string_pretty(self)?)?,
        }
        out.flush()
    }
}

/// A restore point in a report.
#[derive(Debug, Serialize)]
pub(crate) struct PointView {
    pub(crate) sequence: u64,
    pub(crate) time: String,
    age_seconds: i64,
}

impl PointView {
    pub(crate) fn age(&self) -> String {
        time::duration(self.age_seconds)
    }
}

impl From<PointId> for PointView {
    fn from(id: PointId) -> Self {
        let age_seconds = time::age_seconds(id.time_ms);
        Self { sequence: id.sequence, time: time::format(id.time_ms), age_seconds }
    }
}

impl fmt::Display for PointView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "point {} of {} ({} ago)", self.sequence, self.time, self.age())
    }
}
