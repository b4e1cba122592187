//! STOMP 1.2 frames and their encoding.

use bytes::Bytes;

use crate::window::ENTRY_BYTES;

pub(super) const CONTENT_LENGTH: &str = "content-length";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Frame {
    pub(super) command: String,
    /// The headers in wire order. If a name is repeated, the first value applies.
    pub(super) headers: Vec<(String, String)>,
    /// The body. It may contain NUL bytes only if the frame has a `content-length` header.
    pub(super) body: Bytes,
}

/// Returns whether a command's headers are escaped. `CONNECT` and `CONNECTED` are not, for
/// compatibility with STOMP 1.0.
pub(super) fn uses_header_escaping(command: &str) -> bool {
    !matches!(command, "CONNECT" | "CONNECTED")
}

#[derive(Debug, thiserror::Error)]
#[error("STOMP cannot carry the byte {byte} in the header {name:?}")]
pub(super) struct InvalidHeader {
    name: String,
    byte: u8,
}

impl Frame {
    pub(super) fn new(command: &str) -> Frame {
        Frame { command: command.to_owned(), ..Frame::default() }
    }

    pub(super) fn with(mut self, name: &str, value: impl ToString) -> Frame {
        self.headers.push((name.to_owned(), value.to_string()));
        self
    }

    pub(super) fn with_optional(self, name: &str, value: Option<impl ToString>) -> Frame {
        match value {
            Some(value) => self.with(name, value),
            None => self,
        }
    }

    pub(super) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Returns the approximate size of the frame as a record, in bytes.
    pub(super) fn size(&self) -> usize {
        let headers =
            self.headers.iter().map(|(name, value)| ENTRY_BYTES + name.len() + value.len());
        self.body.len() + headers.sum::<usize>()
    }

    /// Encodes the frame. Fails if a header contains NUL, or a line break that cannot be escaped.
    pub(super) fn encode(&self) -> Result<Vec<u8>, InvalidHeader> {
        let mut out = Vec::with_capacity(256 + self.body.len());
        out.extend(self.command.as_bytes());
        out.push(b'\n');
        let should_escape = uses_header_escaping(&self.command);
        for (name, value) in &self.headers {
            for (text, delimiter) in [(name, b':'), (value, b'\n')] {
                for byte in text.bytes() {
                    match byte {
                        b'\n' if should_escape => out.extend(b"\\n"),
                        b'\r' if should_escape => out.extend(b"\\r"),
                        b':' if should_escape => out.extend(b"\\c"),
                        b'\\' if should_escape => out.extend(b"\\\\"),
                        0 | b'\n' | b'\r' => {
                            return Err(InvalidHeader { name: name.to_string(), byte });
                        }
                        _ => out.push(byte),
                    }
                }
                out.push(delimiter);
            }
        }
        out.push(b'\n');
        out.extend_from_slice(&self.body);
        out.push(0);
        Ok(out)
    }
}
