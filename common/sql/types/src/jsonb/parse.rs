//! Parses JSON text.

use std::str::Chars;

use json_tokens::{Escapes, Tokenizer};

use super::{Jsonb, check_depth, check_size};
use crate::{Error, Numeric, Result, SqlState, Text};

impl Jsonb {
    /// Parses standard JSON.
    ///
    /// # Errors
    /// If the text is invalid, contains `\u0000`, or exceeds a limit.
    pub fn parse(text: &str) -> Result<Self> {
        let mut parser = Parser { text, tokens: Tokenizer { rest: text.as_bytes() }, size: 0 };
        parser.document().map_err(|error| error.with_value(text))
    }
}

struct Parser<'a> {
    text: &'a str,
    tokens: Tokenizer<'a>,
    /// A lower bound of the memory allocated so far. It stops an oversized document early.
    size: usize,
}

impl<'a> Parser<'a> {
    fn document(&mut self) -> Result<Jsonb> {
        let value = self.value(0)?;
        match self.tokens.peek_token() {
            None => Ok(value),
            Some(_) => Err(invalid()),
        }
    }

    fn value(&mut self, depth: usize) -> Result<Jsonb> {
        let size_before = self.size;
        let value = match self.tokens.peek_token().ok_or_else(invalid)? {
            b'[' => self.array(depth + 1)?,
            b'{' => self.object(depth + 1)?,
            b'"' => Jsonb::string(self.string()?),
            b't' | b'f' => Jsonb::boolean(self.tokens.boolean().ok_or_else(invalid)?),
            b'n' if self.tokens.eat(b"null") => Jsonb::null(),
            _ => Jsonb::number(self.number()?),
        };
        self.size = size_before + value.heap_size();
        check_size(self.size)?;
        Ok(value)
    }

    fn array(&mut self, depth: usize) -> Result<Jsonb> {
        check_depth(depth)?;
        self.expect(b'[')?;
        let mut elements = Vec::new();
        while self.has_item(b']', elements.is_empty())? {
            elements.push(self.value(depth)?);
        }
        Jsonb::array(elements)
    }

    fn object(&mut self, depth: usize) -> Result<Jsonb> {
        check_depth(depth)?;
        self.expect(b'{')?;
        let mut members = Vec::new();
        while self.has_item(b'}', members.is_empty())? {
            let key = self.string()?;
            self.expect(b':')?;
            members.push((key, self.value(depth)?));
        }
        Jsonb::object(members)
    }

    fn has_item(&mut self, bracket: u8, is_first: bool) -> Result<bool> {
        self.tokens.peek_token();
        self.tokens.has_item(bracket, is_first).ok_or_else(invalid)
    }

    fn expect(&mut self, token: u8) -> Result<()> {
        self.tokens.peek_token();
        if self.tokens.eat(&[token]) { Ok(()) } else { Err(invalid()) }
    }

    fn number(&mut self) -> Result<Numeric> {
        let start = self.offset();
        self.tokens.number_parts().ok_or_else(invalid)?;
        Numeric::parse(self.slice(start, self.offset())?)
    }

    fn string(&mut self) -> Result<Text> {
        self.tokens.peek_token();
        let start = self.offset();
        let escapes = self.tokens.skip_quoted().ok_or_else(invalid)?;
        let content = self.slice(start + 1, self.offset() - 1)?;
        if escapes == Escapes::None { Ok(content.into()) } else { unescape(content) }
    }

    fn offset(&self) -> usize {
        self.text.len() - self.tokens.rest.len()
    }

    fn slice(&self, start: usize, end: usize) -> Result<&'a str> {
        self.text.get(start..end).ok_or_else(invalid)
    }
}

fn unescape(content: &str) -> Result<Text> {
    let mut text = String::with_capacity(content.len());
    let mut chars = content.chars();
    while let Some(c) = chars.next() {
        let c = if c == '\\' { escape(&mut chars).ok_or_else(invalid)? } else { c };
        if c == '\0' {
            let message =
                "unsupported Unicode escape sequence: \\u0000 cannot be converted to text";
            return Err(Error::new(SqlState::UntranslatableCharacter, message));
        }
        text.push(c);
    }
    Ok(text.into())
}

/// Reads the sequence after a backslash.
fn escape(chars: &mut Chars<'_>) -> Option<char> {
    match chars.next()? {
        'b' => Some('\u{8}'),
        'f' => Some('\u{c}'),
        'n' => Some('\n'),
        'r' => Some('\r'),
        't' => Some('\t'),
        'u' => {
            let first = code_unit(chars)?;
            char::from_u32(first.into()).or_else(|| {
                *chars = chars.as_str().strip_prefix("\\u")?.chars();
                char::decode_utf16([first, code_unit(chars)?]).next()?.ok()
            })
        }
        // The tokenizer has rejected all but quotes, slashes and backslashes.
        other => Some(other),
    }
}

fn code_unit(chars: &mut Chars<'_>) -> Option<u16> {
    (0..4).try_fold(0, |unit, _| Some((unit << 4) | chars.next()?.to_digit(16)? as u16))
}

fn invalid() -> Error {
    Error::new(SqlState::InvalidTextRepresentation, "invalid input syntax for type json")
}
