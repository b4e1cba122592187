//! The syntax of JSON.

use json_tokens::{Escapes, Tokenizer};
use sql_types::jsonb::MAX_DEPTH;
use sql_types::{Error, Result, SqlState, text};

use super::write::write_label;

/// A position in a document. Every method validates what it consumes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cursor<'a> {
    text: &'a str,
    tokens: Tokenizer<'a>,
    /// The number of open arrays and objects.
    depth: usize,
}

impl<'a> Cursor<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        Self { text, tokens: Tokenizer { rest: text.as_bytes() }, depth: 0 }
    }

    #[inline]
    pub(super) fn offset(&self) -> usize {
        self.text.len() - self.tokens.rest.len()
    }

    /// Moves to an offset at which a token starts.
    #[inline]
    pub(super) fn seek(&mut self, offset: usize) {
        self.tokens.rest = self.text.as_bytes().get(offset..).unwrap_or_default();
    }

    /// Returns the text that has not been consumed.
    pub(super) fn rest(&self) -> &'a str {
        self.text.get(self.offset()..).unwrap_or_default()
    }

    /// Skips whitespace, and returns the first byte of the next token.
    #[inline]
    pub(super) fn peek(&mut self) -> Result<u8> {
        self.tokens.peek_token().ok_or_else(|| self.invalid())
    }

    /// Checks that only whitespace remains.
    pub(super) fn finish(&mut self) -> Result<()> {
        match self.tokens.peek_token() {
            None => Ok(()),
            Some(_) => Err(self.invalid()),
        }
    }

    /// Consumes the opening bracket that [`Cursor::peek`] returned.
    #[inline]
    pub(super) fn open(&mut self) -> Result<()> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            let message = format!("the JSON is nested deeper than {MAX_DEPTH} levels");
            return Err(Error::new(SqlState::ProgramLimitExceeded, message));
        }
        self.tokens.advance(1).ok_or_else(|| self.invalid())
    }

    /// Consumes a separator or the closing `bracket`, and returns whether an item follows.
    #[inline]
    pub(super) fn has_item(&mut self, bracket: u8, is_first: bool) -> Result<bool> {
        self.tokens.peek_token();
        let has_item = self.tokens.has_item(bracket, is_first).ok_or_else(|| self.invalid())?;
        if !has_item {
            self.depth -= 1;
        }
        Ok(has_item)
    }

    /// Consumes the name of a member and its colon.
    #[inline]
    pub(super) fn name<'b>(&mut self, buffer: &'b mut String) -> Result<&'b str>
    where
        'a: 'b,
    {
        self.tokens.peek_token();
        let name = self.string(buffer)?;
        self.colon()?;
        Ok(name)
    }

    /// Consumes `label` if it is next.
    #[inline]
    pub(super) fn eat(&mut self, label: &Label) -> bool {
        label.is_prefix_of(self.tokens.rest) && self.tokens.advance(label.text.len()).is_some()
    }

    #[inline]
    fn colon(&mut self) -> Result<()> {
        self.tokens.peek_token();
        if self.tokens.eat(b":") { Ok(()) } else { Err(self.invalid()) }
    }

    /// Consumes a string, which has no NUL. Only one with escapes is copied to `buffer`.
    #[inline(always)]
    pub(super) fn string<'b>(&mut self, buffer: &'b mut String) -> Result<&'b str>
    where
        'a: 'b,
    {
        let (content, escapes) = self.quoted()?;
        if escapes == Escapes::None {
            return Ok(content);
        }
        buffer.clear();
        unescape(content, buffer).ok_or_else(|| self.invalid())?;
        text::reject_nul(buffer)
    }

    #[inline(always)]
    fn quoted(&mut self) -> Result<(&'a str, Escapes)> {
        let start = self.offset();
        let escapes = self.tokens.skip_quoted().ok_or_else(|| self.invalid())?;
        Ok((self.slice(start + 1, self.offset() - 1)?, escapes))
    }

    /// Consumes a number that starts with 1 to 9, only if it is an integer of at most 18 digits.
    #[inline]
    pub(super) fn short_integer(&mut self) -> Option<i64> {
        self.tokens.short_integer()
    }

    /// Consumes a value, and returns its text.
    #[inline]
    pub(super) fn value(&mut self) -> Result<&'a str> {
        self.tokens.peek_token();
        let start = self.offset();
        self.skip()?;
        self.slice(start, self.offset())
    }

    pub(super) fn skip(&mut self) -> Result<()> {
        let is_valid = match self.peek()? {
            b'"' => return self.skip_string(),
            b'[' => return self.skip_items(b']'),
            b'{' => return self.skip_items(b'}'),
            b't' | b'f' => self.tokens.boolean().is_some(),
            b'n' => self.tokens.eat(b"null"),
            _ => self.tokens.number_parts().is_some(),
        };
        if is_valid { Ok(()) } else { Err(self.invalid()) }
    }

    fn skip_items(&mut self, bracket: u8) -> Result<()> {
        self.open()?;
        let mut is_first = true;
        while self.has_item(bracket, is_first)? {
            is_first = false;
            if bracket == b'}' {
                self.tokens.peek_token();
                self.skip_string()?;
                self.colon()?;
            }
            self.skip()?;
        }
        Ok(())
    }

    #[inline]
    fn skip_string(&mut self) -> Result<()> {
        match self.quoted()? {
            (content, Escapes::Other) => check_escapes(content).ok_or_else(|| self.invalid()),
            _ => Ok(()),
        }
    }

    #[inline]
    fn slice(&self, start: usize, end: usize) -> Result<&'a str> {
        self.text.get(start..end).ok_or_else(|| self.invalid())
    }

    #[cold]
    fn invalid(&self) -> Error {
        let message = format!("invalid JSON at byte {}", self.offset() + 1);
        Error::new(SqlState::InvalidTextRepresentation, message).with_value(self.text)
    }
}

/// A quoted name and its colon, as compact JSON has them.
#[derive(Clone, Debug)]
pub(super) struct Label {
    text: String,
    /// The first bytes of the text, which compare faster as one number, and a mask of their bits.
    head: u128,
    mask: u128,
}

impl Label {
    const HEAD_BYTES: usize = size_of::<u128>();

    pub(super) fn new(name: &str) -> Self {
        let mut text = String::new();
        write_label(name, &mut text);
        let bytes = text.bytes().take(Self::HEAD_BYTES).rev();
        let (head, mask) = bytes
            .fold((0, 0), |(head, mask), byte| (head << 8 | u128::from(byte), mask << 8 | 0xff));
        Self { text, head, mask }
    }

    #[inline]
    fn is_prefix_of(&self, bytes: &[u8]) -> bool {
        match bytes.first_chunk() {
            Some(head) if self.text.len() <= Self::HEAD_BYTES => {
                u128::from_le_bytes(*head) & self.mask == self.head
            }
            _ => bytes.starts_with(self.text.as_bytes()),
        }
    }
}

/// Checks that `text` is one JSON value.
pub(crate) fn validate(text: &str) -> Result<()> {
    let mut cursor = Cursor::new(text);
    cursor.skip()?;
    cursor.finish()
}

/// Validates `text`, and returns the texts of the members with these names, if it is an object.
pub(crate) fn members<'a, const N: usize>(
    text: &'a str,
    names: [&str; N],
) -> Result<[Option<&'a str>; N]> {
    let mut found = [None; N];
    let mut cursor = Cursor::new(text);
    if cursor.peek()? != b'{' {
        return validate(text).map(|()| found);
    }
    cursor.open()?;
    let mut buffer = String::new();
    let mut is_first = true;
    while cursor.has_item(b'}', is_first)? {
        is_first = false;
        let name = cursor.name(&mut buffer)?;
        let value = cursor.value()?;
        if let Some(index) = names.iter().position(|wanted| *wanted == name) {
            found[index] = Some(value);
        }
    }
    cursor.finish()?;
    Ok(found)
}

/// Returns the names of the first `limit` members of `text`, if it is an object.
pub(crate) fn member_names(text: &str, limit: usize) -> Result<Vec<String>> {
    let mut names = Vec::new();
    let mut cursor = Cursor::new(text);
    if cursor.peek()? != b'{' {
        return Ok(names);
    }
    cursor.open()?;
    let mut buffer = String::new();
    while names.len() < limit && cursor.has_item(b'}', names.is_empty())? {
        names.push(cursor.name(&mut buffer)?.to_owned());
        cursor.skip()?;
    }
    Ok(names)
}

/// Checks the digits of the `\u` escapes, which the tokenizer does not.
fn check_escapes(mut content: &str) -> Option<()> {
    while let Some((_, escape)) = content.split_once('\\') {
        content = match escape.split_at_checked(1)? {
            ("u", rest) => code_unit(rest)?.1,
            (_, rest) => rest,
        };
    }
    Some(())
}

fn unescape(mut content: &str, out: &mut String) -> Option<()> {
    while let Some((plain, escape)) = content.split_once('\\') {
        let (character, rest) = match escape.split_at_checked(1)? {
            ("b", rest) => ('\u{8}', rest),
            ("f", rest) => ('\u{c}', rest),
            ("n", rest) => ('\n', rest),
            ("r", rest) => ('\r', rest),
            ("t", rest) => ('\t', rest),
            ("u", rest) => code_point(rest)?,
            (literal, rest) => (literal.chars().next()?, rest),
        };
        out.push_str(plain);
        out.push(character);
        content = rest;
    }
    out.push_str(content);
    Some(())
}

/// Splits off the digits of a `\u` escape, and the second half of a surrogate pair.
fn code_point(text: &str) -> Option<(char, &str)> {
    let (first, rest) = code_unit(text)?;
    if let Some(character) = char::from_u32(first.into()) {
        return Some((character, rest));
    }
    let (second, rest) = code_unit(rest.strip_prefix("\\u")?)?;
    Some((char::decode_utf16([first, second]).next()?.ok()?, rest))
}

fn code_unit(text: &str) -> Option<(u16, &str)> {
    let (digits, rest) = text.split_at_checked(4)?;
    let unit =
        digits.chars().try_fold(0_u32, |unit, digit| Some((unit << 4) | digit.to_digit(16)?))?;
    Some((u16::try_from(unit).ok()?, rest))
}
