//! [`Output`]: the messages that wait to be written to a client.

use std::fmt::{self, Write as _};

use bytes::{BufMut as _, BytesMut};
use pgwire::messages::Message;
use pgwire::messages::data::{FieldDescription, RowDescription};
use pgwire::messages::response::{ErrorResponse, NoticeResponse};
use sql_types::{Datum, Error, Field, Location, Result, SqlState, Zone, text};

use crate::values::{self, Formats};

/// The size from which the buffer is written although the client is not waiting for it.
const FULL_BYTES: usize = 64 << 10;

/// The consequence of an error for the connection.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Severity {
    Error,
    /// The connection closes.
    Fatal,
}

/// A buffer of complete messages.
#[derive(Debug, Default)]
pub(crate) struct Output {
    buffer: BytesMut,
    is_awaited: bool,
}

impl Output {
    pub(crate) fn is_full(&self) -> bool {
        self.buffer.len() >= FULL_BYTES
    }

    /// Notes that the client is waiting for the messages so far.
    pub(crate) fn request_flush(&mut self) {
        self.is_awaited = true;
    }

    /// Returns whether the buffer must be written before more work is done.
    pub(crate) fn needs_flush(&self) -> bool {
        self.is_awaited || self.is_full()
    }

    /// Returns the buffer, from which the caller removes what it has written.
    pub(crate) fn start_flush(&mut self) -> &mut BytesMut {
        self.is_awaited = false;
        &mut self.buffer
    }

    /// Appends the response to a request for encryption, which is a single byte.
    pub(crate) fn encryption_response(&mut self, is_accepted: bool) {
        self.buffer.put_u8(if is_accepted { b'S' } else { b'N' });
    }

    pub(crate) fn send<M: Message>(&mut self, message: M) {
        self.buffer.extend(M::message_type());
        self.buffer.put_u32(message.message_length() as u32);
        message.encode_body(&mut self.buffer).expect("only an invalid cancel key fails to encode");
    }

    /// Appends a message whose body `write` encodes in place, or nothing if that fails.
    pub(crate) fn send_with(
        &mut self,
        tag: u8,
        write: impl FnOnce(&mut BytesMut) -> Result<()>,
    ) -> Result<()> {
        let start = self.buffer.len();
        self.buffer.put_u8(tag);
        let result = values::with_length(&mut self.buffer, size_of::<u32>(), write);
        result.inspect_err(|_| self.buffer.truncate(start))
    }

    pub(crate) fn command_complete(&mut self, tag: fmt::Arguments<'_>) -> Result<()> {
        self.send_with(b'C', |body| write!(body, "{tag}\0").map_err(Error::internal))
    }

    pub(crate) fn row_description(&mut self, columns: &[Field], formats: &Formats) {
        let fields = columns.iter().enumerate().map(|(index, Field { name, ty, modifier })| {
            let typmod = ty.typmod(*modifier);
            let format = formats.get(index) as i16;
            FieldDescription::new(without_nul(name), 0, 0, ty.oid(), ty.length(), typmod, format)
        });
        self.send(RowDescription::new(fields.collect()));
    }

    /// Appends a row. `scratch` only saves allocations.
    pub(crate) fn data_row(
        &mut self,
        row: &[Datum],
        columns: &[Field],
        formats: &Formats,
        zone: &Zone,
        scratch: &mut String,
    ) -> Result<()> {
        self.send_with(b'D', |body| {
            let start = body.len();
            body.put_u16(row.len() as u16);
            for (index, (value, column)) in row.iter().zip(columns).enumerate() {
                values::with_null(body, value, |body| match formats.get(index) {
                    values::Format::Binary => values::encode(value, &column.ty, body),
                    values::Format::Text => {
                        scratch.clear();
                        text::write(value, zone, scratch)?;
                        body.put_slice(scratch.as_bytes());
                        Ok(())
                    }
                })?;
                values::check_row_size(body.len() - start)?;
            }
            Ok(())
        })
    }

    /// Appends an error whose location, if it has one, refers to `source`.
    pub(crate) fn error(&mut self, severity: Severity, error: &Error, source: &str) {
        let severity = match severity {
            Severity::Error => "ERROR",
            Severity::Fatal => "FATAL",
        };
        let mut fields = fields(severity, error.state().code(), error.message());
        let position = error.location().and_then(|location| position(source, location));
        fields.extend(error.value().map(|it| (b'D', format!("Value: \"{}\"", without_nul(it)))));
        fields.extend(error.hint().map(|hint| (b'H', without_nul(hint))));
        fields.extend(position.map(|position| (b'P', position.to_string())));
        if *error == Self::stale_statement() {
            // pgJDBC and asyncpg recognize the error by this name, and prepare the statement again.
            fields.push((b'R', "RevalidateCachedQuery".to_owned()));
        }
        self.send(ErrorResponse::new(fields));
        self.request_flush();
    }

    /// Returns the error for a prepared statement whose columns have changed.
    pub(crate) fn stale_statement() -> Error {
        Error::new(SqlState::FeatureNotSupported, "cached plan must not change result type")
    }

    pub(crate) fn warning(&mut self, message: &str) {
        self.send(NoticeResponse::new(fields("WARNING", "01000", message)));
    }
}

fn fields(severity: &str, code: &str, message: &str) -> Vec<(u8, String)> {
    let fields = [(b'S', severity), (b'V', severity), (b'C', code), (b'M', message)];
    fields.map(|(tag, text)| (tag, without_nul(text))).into()
}

/// Replaces NUL, which would end a string early. Names and errors can get one from a schema.
fn without_nul(text: &str) -> String {
    text.replace('\0', "\u{fffd}")
}

/// Returns the index of the character at `location`, starting at 1.
fn position(source: &str, location: Location) -> Option<usize> {
    let lines = source.split_inclusive('\n').take((location.line as usize).checked_sub(1)?);
    Some(lines.map(|line| line.chars().count()).sum::<usize>() + location.column as usize)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_positions_in_characters() {
        assert_eq!(position("a", Location { line: 1, column: 1 }), Some(1));
        assert_eq!(position("žluť\r\n\n  x", Location { line: 3, column: 3 }), Some(10));
    }

    #[test]
    fn leaves_no_partial_message_after_an_error() {
        let mut out = Output::default();
        out.command_complete(format_args!("SELECT {}", 1)).unwrap();
        let result = out.send_with(b'D', |body| {
            body.put_u16(1);
            Err(Error::division_by_zero())
        });
        assert_eq!(result, Err(Error::division_by_zero()));
        assert_eq!(out.start_flush(), &b"C\0\0\0\x0dSELECT 1\0"[..]);
    }
}
