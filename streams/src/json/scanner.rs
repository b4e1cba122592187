//! The tokens of JSON text.

use super::{MAX_DEPTH, Numbers, ONES, end_of_plain_text, end_of_run};
use crate::Value;
use crate::value::{SmallDecimal, integer, names};
use bytes::Bytes;
use protocol::{Str, TextKind};

/// Maximum number of digits that always fits in 64 bits.
const SHORT_DIGITS: usize = 18;
/// Smaller doubles may be written with an exponent.
const MIN_PLAIN_DOUBLE: f64 = 0.001;

/// A position in a text. Methods return `None` where the text is not JSON.
#[derive(Clone, Copy)]
pub(super) struct Scanner<'t> {
    text: &'t Bytes,
    pub rest: &'t [u8],
    numbers: Numbers,
}

impl<'t> Scanner<'t> {
    #[inline]
    pub(super) fn new(text: &'t Bytes, numbers: Numbers) -> Scanner<'t> {
        Scanner { text, rest: text, numbers }
    }

    #[inline]
    pub(super) fn advance(&mut self, bytes: usize) -> Option<()> {
        self.rest = self.rest.get(bytes..)?;
        Some(())
    }

    /// Returns the text consumed since `rest` was `earlier`.
    #[inline]
    pub(super) fn since(&self, earlier: &'t [u8]) -> &'t [u8] {
        &earlier[..earlier.len() - self.rest.len()]
    }

    /// Skips whitespace and returns the next byte.
    #[inline]
    pub(super) fn peek(&mut self) -> Option<u8> {
        loop {
            match self.rest.split_first()? {
                (b' ' | b'\n' | b'\t' | b'\r', rest) => self.rest = rest,
                (byte, _) => return Some(*byte),
            }
        }
    }

    /// Consumes the text before an element, or the closing bracket `end`. Returns whether an element
    /// follows. The first one follows the opening bracket.
    #[inline]
    pub(super) fn has_element(&mut self, is_first: bool, end: u8) -> Option<bool> {
        self.advance(usize::from(is_first))?;
        match self.peek()? {
            next if next == end => self.advance(1).map(|()| false),
            _ if is_first => Some(true),
            b',' => self.advance(1).map(|()| true),
            _ => None,
        }
    }

    /// Parses a field's name and colon.
    #[inline]
    pub(super) fn name(&mut self) -> Option<Str> {
        self.peek().filter(|next| *next == b'"')?;
        let name = match self.plain_string::<false>() {
            Some(name) => names::shared(name).or_else(|| self.view(name))?,
            None => self.escaped_string()?,
        };
        self.colon().map(|()| name)
    }

    #[inline]
    fn colon(&mut self) -> Option<()> {
        self.peek().filter(|next| *next == b':')?;
        self.advance(1)
    }

    /// Validates a value inside `depth` lists and maps, without building it.
    #[inline]
    pub(super) fn skip_value(&mut self, depth: u32) -> Option<()> {
        match self.peek()? {
            b'"' => self.skip_string(),
            b'1'..=b'9' if self.short_integer().is_some() => Some(()),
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
                self.peek().filter(|next| *next == b'"')?;
                self.skip_string()?;
                self.colon()?;
            }
            self.skip_value(depth + 1)?;
        }
        Some(())
    }

    #[inline]
    fn skip_string(&mut self) -> Option<()> {
        self.plain_string::<true>().map(drop).or_else(|| self.string().map(drop))
    }

    /// Parses a string, starting at its opening quote.
    #[inline]
    pub(super) fn string(&mut self) -> Option<Str> {
        match self.plain_string::<false>() {
            Some(text) => self.view(text),
            None => self.escaped_string(),
        }
    }

    #[inline]
    fn view(&self, part: &[u8]) -> Option<Str> {
        Str::from_utf8(self.text.slice_ref(part)).ok()
    }

    /// Consumes a string only if it has no escapes, and returns its content.
    #[inline]
    fn plain_string<const ASCII: bool>(&mut self) -> Option<&'t [u8]> {
        let inside = self.rest.get(1..)?;
        let (text, rest) = inside.split_at_checked(end_of_run::<ASCII>(inside)?)?;
        self.rest = rest.strip_prefix(b"\"")?;
        Some(text)
    }

    fn escaped_string(&mut self) -> Option<Str> {
        let start = self.rest;
        self.advance(1)?;
        loop {
            self.advance(end_of_plain_text(self.rest)?)?;
            match self.rest.first()? {
                b'"' => break self.advance(1)?,
                b'\\' => self.advance(2)?,
                _ => return None,
            }
        }
        serde_json::from_slice::<String>(self.since(start)).ok().map(Str::from)
    }

    /// Consumes a number that starts with 1 to 9, only if it is an integer that cannot overflow.
    #[inline(always)]
    pub(super) fn short_integer(&mut self) -> Option<i64> {
        const SCALES: [u64; 9] =
            [1, 10, 100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000, 100_000_000];
        let (mut value, mut rest) = (0_u64, self.rest);
        while let [digit @ b'0'..=b'9', ..] = rest {
            let (part, length) =
                rest.first_chunk().map_or((u64::from(digit - b'0'), 1), leading_digits);
            value = value.wrapping_mul(SCALES[length]).wrapping_add(part);
            rest = rest.get(length..)?;
        }
        if self.rest.len() - rest.len() > SHORT_DIGITS || matches!(rest, [b'.' | b'e' | b'E', ..]) {
            return None;
        }
        self.rest = rest;
        Some(value.cast_signed())
    }

    /// Parses a number, a boolean or null.
    pub(super) fn literal(&mut self) -> Option<Value> {
        let (value, rest) = match self.rest.first()? {
            b't' => (Value::Bool(true), self.rest.strip_prefix(b"true")),
            b'f' => (Value::Bool(false), self.rest.strip_prefix(b"false")),
            b'n' => (Value::Null, self.rest.strip_prefix(b"null")),
            _ => return self.number(),
        };
        self.rest = rest?;
        Some(value)
    }

    fn number(&mut self) -> Option<Value> {
        let start = self.rest;
        self.skip([b'-']);
        if !self.skip([b'0']) {
            self.digits()?;
        }
        let has_fraction = self.skip([b'.']);
        if has_fraction {
            self.digits()?;
        }
        if self.skip([b'e', b'E']) {
            self.skip([b'+', b'-']);
            self.digits()?;
        }
        let text = self.since(start);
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

    /// Consumes one byte if it is in `any`.
    #[inline]
    fn skip<const N: usize>(&mut self, any: [u8; N]) -> bool {
        any.iter().any(|byte| self.rest.first() == Some(byte)) && self.advance(1).is_some()
    }

    /// Consumes one or more digits.
    #[inline]
    fn digits(&mut self) -> Option<()> {
        let count = self.rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
        self.advance(count).filter(|()| count > 0)
    }
}

/// Returns the value and the count of the digits at the start of `bytes`, which has at least one.
#[inline]
fn leading_digits(bytes: &[u8; 8]) -> (u64, usize) {
    let word = u64::from_le_bytes(*bytes) ^ (ONES * u64::from(b'0'));
    let above_nine = (word.wrapping_add(ONES * (0x80 - 10)) | word) & (ONES << 7);
    let count = above_nine.trailing_zeros() / 8;
    // Pad with leading zeros, then combine neighbouring groups of 1, 2 and 4 digits.
    let ones = word << (64 - 8 * count);
    let twos = (ones * 10 + (ones >> 8)) & 0x00ff_00ff_00ff_00ff;
    let fours = (twos * 100 + (twos >> 16)) & 0x0000_ffff_0000_ffff;
    ((fours & 0xffff) * 10_000 + (fours >> 32), count as usize)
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
