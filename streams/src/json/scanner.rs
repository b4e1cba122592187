//! Reads JSON tokens as names and values.

use super::{MAX_DEPTH, Numbers};
use crate::Value;
use crate::value::{SmallDecimal, integer, names};
use bytes::Bytes;
use json_tokens::Tokenizer;
use protocol::{Str, TextKind};

/// Smaller doubles may be written with an exponent.
const MIN_PLAIN_DOUBLE: f64 = 0.001;

/// A position in a text. Methods return `None` where the text is not JSON.
#[derive(Clone, Copy)]
pub(super) struct Scanner<'t> {
    text: &'t Bytes,
    pub tokens: Tokenizer<'t>,
    numbers: Numbers,
}

impl<'t> Scanner<'t> {
    #[inline]
    pub(super) fn new(text: &'t Bytes, numbers: Numbers) -> Scanner<'t> {
        Scanner { text, tokens: Tokenizer { rest: text }, numbers }
    }

    /// Consumes the text before an element, or the closing bracket `end`. Returns whether an element
    /// follows. The first one follows the opening bracket.
    #[inline]
    pub(super) fn has_element(&mut self, is_first: bool, end: u8) -> Option<bool> {
        self.tokens.advance(usize::from(is_first))?;
        self.tokens.peek_token()?;
        self.tokens.has_item(end, is_first)
    }

    /// Parses a field's name and colon.
    #[inline]
    pub(super) fn name(&mut self) -> Option<Str> {
        self.tokens.peek_token().filter(|next| *next == b'"')?;
        let name = match self.tokens.plain_string::<false>() {
            Some(name) => names::intern(name).or_else(|| self.view(name))?,
            None => self.escaped_string()?,
        };
        self.colon().map(|()| name)
    }

    #[inline]
    fn colon(&mut self) -> Option<()> {
        self.tokens.peek_token().filter(|next| *next == b':')?;
        self.tokens.advance(1)
    }

    /// Validates a value inside `depth` lists and maps, without building it.
    #[inline]
    pub(super) fn skip_value(&mut self, depth: u32) -> Option<()> {
        match self.tokens.peek_token()? {
            b'"' => self.skip_string(),
            b'1'..=b'9' if self.tokens.short_integer().is_some() => Some(()),
            b'{' => self.skip_nested(b'}', depth),
            b'[' => self.skip_nested(b']', depth),
            _ => self.literal().map(drop),
        }
    }

    fn skip_nested(&mut self, end: u8, depth: u32) -> Option<()> {
        if depth >= MAX_DEPTH {
            return None;
        }
        let mut is_first = true;
        while self.has_element(std::mem::take(&mut is_first), end)? {
            if end == b'}' {
                self.tokens.peek_token().filter(|next| *next == b'"')?;
                self.skip_string()?;
                self.colon()?;
            }
            self.skip_value(depth + 1)?;
        }
        Some(())
    }

    #[inline]
    fn skip_string(&mut self) -> Option<()> {
        self.tokens.plain_string::<true>().map(drop).or_else(|| self.string().map(drop))
    }

    /// Parses a string, starting at its opening quote.
    #[inline]
    pub(super) fn string(&mut self) -> Option<Str> {
        match self.tokens.plain_string::<false>() {
            Some(text) => self.view(text),
            None => self.escaped_string(),
        }
    }

    #[inline]
    fn view(&self, part: &[u8]) -> Option<Str> {
        Str::from_utf8(self.text.slice_ref(part)).ok()
    }

    fn escaped_string(&mut self) -> Option<Str> {
        let start = self.tokens.rest;
        self.tokens.skip_quoted()?;
        serde_json::from_slice::<String>(self.tokens.since(start)).ok().map(Str::from)
    }

    /// Parses a number, a boolean or null.
    pub(super) fn literal(&mut self) -> Option<Value> {
        match self.tokens.rest.first()? {
            b't' | b'f' => self.tokens.boolean().map(Value::Bool),
            b'n' => self.tokens.eat(b"null").then_some(Value::Null),
            _ => self.number(),
        }
    }

    fn number(&mut self) -> Option<Value> {
        let start = self.tokens.rest;
        let has_fraction = self.tokens.number_parts()?.fraction.is_some();
        let text = self.tokens.since(start);
        if has_fraction
            && let Some(double) = SmallDecimal::parse(text).and_then(SmallDecimal::to_f64)
            && double.abs() >= MIN_PLAIN_DOUBLE
        {
            // The double preserves these digits, except for trailing zeros.
            let loses_zeros = text.ends_with(b"0") && !text.ends_with(b".0");
            if self.numbers == Numbers::Exact && loses_zeros {
                return Some(number_text(str::from_utf8(text).ok()?));
            }
            return Some(Value::Double(double));
        }
        any_number(str::from_utf8(text).ok()?, self.numbers)
    }
}

/// Parses a valid JSON number. Returns `None` if it must be a double and is out of range.
pub(super) fn any_number(text: &str, numbers: Numbers) -> Option<Value> {
    if integer::is_integer(text) {
        return Some(integer::read(text));
    }
    let double: f64 = text.parse().ok()?;
    if numbers == Numbers::Exact && !is_written_as(double, text) {
        return Some(number_text(text));
    }
    double.is_finite().then_some(Value::Double(double))
}

fn number_text(text: &str) -> Value {
    Value::String(Str::copy(text).with_kind(TextKind::Number))
}

fn is_written_as(double: f64, text: &str) -> bool {
    let mut buffer = std::io::Cursor::new([0; 32]);
    serde_json::to_writer(&mut buffer, &double).is_ok()
        && buffer.get_ref().get(..buffer.position() as usize) == Some(text.as_bytes())
}
