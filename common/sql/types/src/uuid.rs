//! The type `uuid`.

use std::fmt;

use crate::text::{hex_byte, invalid_syntax};
use crate::{Result, Type};

/// A UUID of any version. UUIDs are ordered by their bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Uuid(pub [u8; 16]);

impl Uuid {
    /// Parses 32 hexadecimal digits, optionally in braces. A hyphen may follow any group of four.
    pub fn parse(text: &str) -> Result<Self> {
        Self::read(text).ok_or_else(|| invalid_syntax(&Type::Uuid, text))
    }

    fn read(text: &str) -> Option<Self> {
        let digits = text.strip_prefix('{').map_or(Some(text), |rest| rest.strip_suffix('}'))?;
        let mut rest = digits.as_bytes();
        let mut bytes = [0; 16];
        for (index, byte) in bytes.iter_mut().enumerate() {
            if index > 0 && index % 2 == 0 {
                rest = rest.strip_prefix(b"-").unwrap_or(rest);
            }
            let (&[high, low], tail) = rest.split_first_chunk::<2>()?;
            *byte = hex_byte(high, low)?;
            rest = tail;
        }
        rest.is_empty().then_some(Self(bytes))
    }
}

impl fmt::Display for Uuid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, byte) in self.0.iter().enumerate() {
            if matches!(index, 4 | 6 | 8 | 10) {
                f.write_str("-")?;
            }
            write!(f, "{byte:02x}")?;
        }
        Ok(())
    }
}
