//! Writes JSON text.

use std::fmt::{self, Write};

use super::{Jsonb, Value, too_large};
use crate::{MAX_VALUE_BYTES, Result};

const INDENT: &str = "    ";

#[derive(Clone, Copy)]
enum Layout {
    OneLine,
    /// Each item is on a separate line. The number is the indentation of the enclosing brackets.
    Indented(usize),
}

impl fmt::Display for Jsonb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_value(self, Layout::OneLine, f)
    }
}

impl Jsonb {
    /// Returns the indented text of `jsonb_pretty`.
    ///
    /// # Errors
    /// If the text exceeds [`MAX_VALUE_BYTES`].
    pub fn pretty(&self) -> Result<String> {
        let mut out = LimitedString(String::new());
        write_value(self, Layout::Indented(0), &mut out).map_err(|fmt::Error| too_large())?;
        Ok(out.0)
    }
}

struct LimitedString(String);

impl Write for LimitedString {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        if self.0.len() + text.len() > MAX_VALUE_BYTES {
            return Err(fmt::Error);
        }
        self.0.write_str(text)
    }
}

impl Layout {
    fn nested(self) -> Self {
        match self {
            Self::OneLine => Self::OneLine,
            Self::Indented(level) => Self::Indented(level + 1),
        }
    }

    fn start_line(self, out: &mut dyn Write) -> fmt::Result {
        let Self::Indented(level) = self else { return Ok(()) };
        out.write_char('\n')?;
        (0..level).try_for_each(|_| out.write_str(INDENT))
    }

    fn start_item(self, index: usize, out: &mut dyn Write) -> fmt::Result {
        if index > 0 {
            out.write_str(if matches!(self, Self::OneLine) { ", " } else { "," })?;
        }
        self.nested().start_line(out)
    }
}

fn write_value(value: &Jsonb, layout: Layout, out: &mut dyn Write) -> fmt::Result {
    match value.value() {
        Value::Null => out.write_str("null"),
        Value::Bool(value) => write!(out, "{value}"),
        Value::Number(number) => write!(out, "{number}"),
        Value::String(text) => write_string(text, out),
        Value::Array(elements) => {
            out.write_char('[')?;
            for (index, element) in elements.iter().enumerate() {
                layout.start_item(index, out)?;
                write_value(element, layout.nested(), out)?;
            }
            layout.start_line(out)?;
            out.write_char(']')
        }
        Value::Object(members) => {
            out.write_char('{')?;
            for (index, (key, value)) in members.iter().enumerate() {
                layout.start_item(index, out)?;
                write_string(key, out)?;
                out.write_str(": ")?;
                write_value(value, layout.nested(), out)?;
            }
            layout.start_line(out)?;
            out.write_char('}')
        }
    }
}

fn write_string(text: &str, out: &mut dyn Write) -> fmt::Result {
    out.write_char('"')?;
    let mut rest = text;
    while let Some(end) = rest.bytes().position(|byte| matches!(byte, ..b' ' | b'"' | b'\\')) {
        out.write_str(&rest[..end])?;
        match rest.as_bytes()[end] {
            b'"' => out.write_str("\\\""),
            b'\\' => out.write_str("\\\\"),
            0x08 => out.write_str("\\b"),
            0x0c => out.write_str("\\f"),
            b'\n' => out.write_str("\\n"),
            b'\r' => out.write_str("\\r"),
            b'\t' => out.write_str("\\t"),
            control => write!(out, "\\u{control:04x}"),
        }?;
        rest = &rest[end + 1..];
    }
    out.write_str(rest)?;
    out.write_char('"')
}
