//! Splits a stream of concatenated JSON objects in a single pass.

use super::StringScanner;

/// The input does not start with an object.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct NoObject;

#[derive(Debug, Default)]
pub(crate) struct Splitter {
    strings: StringScanner,
    depth: usize,
    /// Number of bytes already scanned.
    scanned: usize,
}

impl Splitter {
    /// Returns the length of the first complete object, including leading whitespace. The caller
    /// must then remove that prefix from `buffer`, and otherwise only append.
    pub(crate) fn first(&mut self, buffer: &[u8]) -> Result<Option<usize>, NoObject> {
        while let Some(&byte) = buffer.get(self.scanned) {
            if self.depth == 0 && byte != b'{' && !is_whitespace(byte) {
                return Err(NoObject);
            }
            self.scanned += 1;
            match byte {
                _ if !self.strings.is_outside(byte) => {}
                b'{' => self.depth += 1,
                b'}' => {
                    self.depth -= 1;
                    if self.depth == 0 {
                        return Ok(Some(std::mem::take(&mut self.scanned)));
                    }
                }
                _ => {}
            }
        }
        Ok(None)
    }

    pub(crate) fn is_inside_object(&self) -> bool {
        self.depth > 0
    }
}

fn is_whitespace(byte: u8) -> bool {
    byte.is_ascii_whitespace() || "\u{feff}".as_bytes().contains(&byte)
}
