//! Splits buffered bytes into lines.

use bytes::Bytes;
use protocol::Str;

use super::super::look::lines_before;
use super::{Line, ReadError, TextReader};

/// Maximum bytes scanned to find a line number for a warning. Later lines are reported by position.
const MOST_COUNTED_BYTES: u64 = 1 << 30;

impl TextReader {
    /// The next complete line in the buffer.
    pub(super) fn take_line(&mut self) -> Result<Option<Line>, ReadError> {
        loop {
            match self.format.line_end(&self.buffer, self.searched) {
                Err(searched) => {
                    self.searched = searched;
                    return Ok(None);
                }
                Ok(end) => {
                    if let Some(line) = self.take(end.text, end.next)? {
                        return Ok(Some(line));
                    }
                }
            }
        }
    }

    /// Returns the unterminated last line of a finished file.
    ///
    /// # Errors
    /// As [`TextReader::read`].
    pub fn take_rest(&mut self) -> Result<Option<Line>, ReadError> {
        while self.fill()? {}
        if self.buffer.len() == self.mark() || self.format.line_end(&self.buffer, 0).is_ok() {
            return Ok(None);
        }
        let last = self.buffer.len().saturating_sub(self.format.unit());
        let ends = self.format.ending_at(&self.buffer, last).is_some();
        self.take(if ends { last } else { self.buffer.len() }, self.buffer.len())
    }

    /// Consumes bytes up to `next` as a line whose text ends at `text`. Returns `None` if they only
    /// terminate an already delivered line.
    fn take(&mut self, text: usize, next: usize) -> Result<Option<Line>, ReadError> {
        let is_ending = text == 0 && self.ends_last_line(next);
        let mark = self.mark().min(text);
        let bytes = self.buffer.split_to(next).freeze();
        self.searched = 0;
        let decoded = self.decode(bytes.slice(mark..text))?;
        self.identity.remember(self.position, &bytes);
        self.position += bytes.len() as u64;
        let line = Line { text: decoded, end: self.position, checksum: self.checksum() };
        Ok((!is_ending).then_some(line))
    }

    /// The text of the line that begins at the position.
    fn decode(&mut self, bytes: Bytes) -> Result<Str, ReadError> {
        if let Some(text) = self.format.decode(bytes.clone()) {
            return Ok(text);
        }
        let encoding = self.format.name();
        if self.encoding.is_some() {
            let line = self.line_number()?;
            return Err(ReadError::OtherEncoding { path: self.path.clone(), line, encoding });
        }
        if self.garbled.is_none() {
            let garbled = format!("{} is not {encoding} text", self.place()?);
            tracing::warn!(
                file = %self.path.display(),
                "{garbled}; U+FFFD takes the place of wrong bytes, also in later lines"
            );
            self.garbled = Some(garbled);
        }
        Ok(self.format.decode_with_replacement(&bytes))
    }

    /// Whether an ending of this length at the position belongs to the line before it.
    fn ends_last_line(&self, length: usize) -> bool {
        let before = self.identity.before();
        let Some(last) = before.len().checked_sub(self.format.unit()) else { return false };
        match self.format.ending_at(before, last) {
            None => true,
            Some(b'\r') => {
                length == self.format.unit()
                    && self.format.ending_at(&self.buffer, 0) == Some(b'\n')
            }
            Some(_) => false,
        }
    }

    /// Returns the length of any byte order mark before the next line.
    pub(super) fn mark(&self) -> usize {
        if self.position == 0 { self.format.mark().min(self.buffer.len()) } else { 0 }
    }

    /// Describes the current line's location.
    fn place(&self) -> Result<String, ReadError> {
        if self.position > MOST_COUNTED_BYTES {
            return Ok(format!("the line at byte {}", self.position));
        }
        Ok(format!("line {}", self.line_number()?))
    }

    /// The number of the line that begins at the position.
    pub(super) fn line_number(&self) -> Result<u64, ReadError> {
        let Some(file) = &self.file else { return Ok(1) };
        let before = lines_before(file, self.format, self.position).map_err(|e| self.io(e))?;
        Ok(before + 1)
    }
}
