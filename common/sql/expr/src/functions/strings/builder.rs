//! Construction of text results within the size limit.

use smol_str::SmolStrBuilder;
use sql_types::text::{self, check_size};
use sql_types::{Datum, Result, Zone};

/// A text under construction. It does not allocate while the text is short.
#[derive(Debug, Default)]
pub(crate) struct Builder(SmolStrBuilder);

impl Builder {
    pub(crate) fn concat(parts: &[&str]) -> Result<Datum> {
        let mut out = Self::default();
        for part in parts {
            out.push_str(part)?;
        }
        Ok(out.finish())
    }

    pub(crate) fn collect(chars: impl Iterator<Item = char>) -> Result<Datum> {
        let mut out = Self::default();
        for next in chars {
            out.push(next)?;
        }
        Ok(out.finish())
    }

    pub(crate) fn push(&mut self, character: char) -> Result<()> {
        check_size(self.0.len() + character.len_utf8())?;
        self.0.push(character);
        Ok(())
    }

    pub(crate) fn push_str(&mut self, text: &str) -> Result<()> {
        check_size(self.0.len() + text.len())?;
        self.0.push_str(text);
        Ok(())
    }

    /// Appends the text form of `value`, or nothing if it is null.
    pub(crate) fn push_value(&mut self, value: &Datum, zone: &Zone) -> Result<()> {
        match value {
            Datum::Null => Ok(()),
            Datum::Text(text) => self.push_str(text),
            Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_) => {
                self.push_str(itoa::Buffer::new().format(value.as_integer()?))
            }
            _ => self.push_str(&text::to_string(value, zone)?),
        }
    }

    /// Appends the first `count` characters of the endless repetition of `fill`.
    pub(crate) fn pad(&mut self, fill: &str, count: usize) -> Result<()> {
        if !fill.is_empty() {
            check_size(count)?;
        }
        fill.chars().cycle().take(count).try_for_each(|next| self.push(next))
    }

    pub(crate) fn finish(self) -> Datum {
        Datum::Text(self.0.finish())
    }
}
