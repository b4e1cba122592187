//! Finds the ends of JSON objects that follow each other in a stream. It looks at each byte once.

use super::Strings;

/// Something else stands where an object should begin.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct NoObject;

#[derive(Debug, Default)]
pub(crate) struct Splitter {
    strings: Strings,
    depth: usize,
    /// How much of the buffer has been looked at.
    seen: usize,
}

impl Splitter {
    /// The length of the first object in `buffer`, with the blanks before it, once it is complete. The caller then takes that much
    /// off the front, and otherwise only appends.
    pub(crate) fn first(&mut self, buffer: &[u8]) -> Result<Option<usize>, NoObject> {
        while let Some(&byte) = buffer.get(self.seen) {
            if self.depth == 0 && byte != b'{' && !is_blank(byte) {
                return Err(NoObject);
            }
            self.seen += 1;
            match byte {
                _ if !self.strings.is_outside(byte) => {}
                b'{' => self.depth += 1,
                b'}' => {
                    self.depth -= 1;
                    if self.depth == 0 {
                        return Ok(Some(std::mem::take(&mut self.seen)));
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

fn is_blank(byte: u8) -> bool {
    byte.is_ascii_whitespace() || "\u{feff}".as_bytes().contains(&byte)
}
