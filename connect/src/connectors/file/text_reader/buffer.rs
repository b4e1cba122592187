//! Reads bytes of the file into the buffer.

use encoding_rs::UTF_8;

use super::super::look::read_at;
use super::super::text::{DECISIVE_BYTES, TextFormat};
use super::{CHUNK_BYTES, MAX_LINE_BYTES, ReadError, TextReader};

impl TextReader {
    /// Reads more into the buffer. Returns `false` at EOF.
    pub(super) fn fill(&mut self) -> Result<bool, ReadError> {
        if self.buffer.len() > MAX_LINE_BYTES {
            let line = self.line_number()?;
            return Err(ReadError::LineTooLong { path: self.path.clone(), line });
        }
        let Some(file) = &self.file else { return Ok(false) };
        let old = self.buffer.len();
        self.buffer.resize(old + CHUNK_BYTES, 0);
        let read = read_at(file, &mut self.buffer[old..], self.position + old as u64);
        self.buffer.truncate(old + read.as_ref().copied().unwrap_or(0));
        let read = read.map_err(|e| self.io(e))?;
        if old == 0 && read > 0 {
            // Check after reading, since the file may have been empty until now.
            let mut first = [0; DECISIVE_BYTES];
            let length = read_at(file, &mut first, 0).map_err(|e| self.io(e))?;
            self.format = TextFormat::of(&first[..length], self.encoding.unwrap_or(UTF_8));
            self.align();
        }
        Ok(read > 0)
    }

    /// Advances to a character boundary. Older versions stored positions inside a UTF-16 line feed.
    fn align(&mut self) {
        if !self.position.is_multiple_of(self.format.unit() as u64) {
            let half = self.buffer.split_to(1);
            self.identity.remember(self.position, &half);
            self.position += 1;
        }
    }

    pub(super) fn forget_buffer(&mut self) {
        self.buffer.clear();
        self.searched = 0;
    }
}
