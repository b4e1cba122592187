//! Exports every row of a query. The page saves the file only after the event `done`.

use axum::response::Response;
use serde::Deserialize;
use serde_json::json;
use sql_export::{CsvWriter, JsonWriter};
use sql_session::Outcome;
use sql_types::{Datum, Field, Zone};

use super::events::{self, Events};
use super::failure::Failure;
use super::script::Script;
use crate::records::blocking;
use crate::{Context, Error, Params, Result};

/// Excel does not assume UTF-8 without it.
const BYTE_ORDER_MARK: char = '\u{feff}';

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Format {
    Csv,
    Json,
}

pub(super) async fn download(cx: Context, form: Params) -> Result<Response> {
    let format = form.choice("format")?.unwrap_or(Format::Csv);
    let script = Script::new(&cx, &form)?;
    Ok(events::respond(cx, |cx, events| export(cx, events, script, format)))
}

async fn export(
    cx: Context,
    events: Events,
    mut script: Script,
    format: Format,
) -> Result<String, Failure> {
    let Outcome::Rows(mut rows) = script.execute().await? else {
        return Err(Error::invalid("The last statement returns no rows to export.").into());
    };
    events.track(rows.progress());
    let mut writer = Writer::new(format, rows.columns(), &script.session.zone());
    events.send_chunk(writer.start()).await;
    while let Some(batch) = rows.next().await.map_err(|error| script.failure(&error))? {
        let chunk;
        (chunk, writer) = blocking(move || (writer.write(&batch), writer)).await;
        events.send_chunk(chunk.map_err(|error| script.failure(&error))?).await;
    }
    events.send_chunk(writer.end()).await;
    Ok(cx.render_fragment("sql/warnings.html", &json!({ "warnings": rows.warnings() }))?)
}

enum Writer {
    Csv(CsvWriter),
    Json(JsonWriter),
}

impl Writer {
    fn new(format: Format, columns: &[Field], zone: &Zone) -> Self {
        match format {
            Format::Csv => Self::Csv(CsvWriter::new(columns, zone)),
            Format::Json => Self::Json(JsonWriter::array(columns, zone)),
        }
    }

    fn start(&self) -> String {
        let mut text = String::new();
        if let Self::Csv(writer) = self {
            text.push(BYTE_ORDER_MARK);
            writer.write_header(&mut text);
        }
        text
    }

    fn write(&mut self, rows: &[Vec<Datum>]) -> sql_types::Result<String> {
        let mut text = String::new();
        for row in rows {
            match self {
                Self::Csv(writer) => writer.write_row(row, &mut text)?,
                Self::Json(writer) => writer.write_row(row, &mut text)?,
            }
        }
        Ok(text)
    }

    fn end(&self) -> String {
        let mut text = String::new();
        if let Self::Json(writer) = self {
            writer.finish(&mut text);
        }
        text
    }
}
