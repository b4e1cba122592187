//! Splits lowercase text into the tokens of dates, times and intervals.

use super::Invalid;

const MAX_TOKENS: usize = 25;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// `12` or `1.5`.
    Number,
    /// Digits with colons: `04:05:06.7`.
    Clock,
    /// Parts with separators: `1999-01-08`, `jan/8/1999`, `1-2` or `europe/prague`.
    Compound,
    /// A sign and digits: `+02:00` or `-1.5`. Spaces may follow the sign.
    Signed,
    /// Letters, possibly after a sign: `monday` or `-infinity`.
    Word,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Token<'a> {
    pub(super) kind: Kind,
    pub(super) text: &'a str,
}

/// A word of a date or a time other than a time zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Keyword {
    Month(i32),
    Weekday,
    Meridiem {
        is_pm: bool,
    },
    Era {
        is_bc: bool,
    },
    /// The `T` of ISO 8601.
    TimeFollows,
    Epoch,
    Infinity,
    NegInfinity,
    Midnight,
    /// A value that depends on the current time.
    Relative,
    /// The label of the next number, as in `y2001m02d04` or `J2451187`.
    Label,
    DaylightSaving,
    Noise,
}

impl Keyword {
    pub(super) fn parse(word: &str) -> Option<Self> {
        Some(match word {
            "jan" | "january" => Self::Month(1),
            "feb" | "february" => Self::Month(2),
            "mar" | "march" => Self::Month(3),
            "apr" | "april" => Self::Month(4),
            "may" => Self::Month(5),
            "jun" | "june" => Self::Month(6),
            "jul" | "july" => Self::Month(7),
            "aug" | "august" => Self::Month(8),
            "sep" | "sept" | "september" => Self::Month(9),
            "oct" | "october" => Self::Month(10),
            "nov" | "november" => Self::Month(11),
            "dec" | "december" => Self::Month(12),
            "mon" | "monday" | "tue" | "tues" | "tuesday" | "wed" | "weds" | "wednesday"
            | "thu" | "thur" | "thurs" | "thursday" | "fri" | "friday" | "sat" | "saturday"
            | "sun" | "sunday" => Self::Weekday,
            "am" | "pm" => Self::Meridiem { is_pm: word == "pm" },
            "ad" | "bc" => Self::Era { is_bc: word == "bc" },
            "t" => Self::TimeFollows,
            "epoch" => Self::Epoch,
            "infinity" => Self::Infinity,
            "-infinity" => Self::NegInfinity,
            "allballs" => Self::Midnight,
            "now" | "today" | "tomorrow" | "yesterday" => Self::Relative,
            "y" | "m" | "d" | "h" | "mm" | "s" | "j" | "jd" | "julian" | "dow" | "doy"
            | "isodow" | "isoyear" => Self::Label,
            "dst" => Self::DaylightSaving,
            "at" | "on" => Self::Noise,
            _ => return None,
        })
    }
}

/// Returns the tokens, which may have `max_bytes` in all, counting one more for each.
pub(super) fn tokenize(text: &str, max_bytes: usize) -> Result<Vec<Token<'_>>, Invalid> {
    let mut lexer = Lexer { text, position: 0 };
    let mut tokens = Vec::new();
    let mut bytes = 0;
    while let Some(first) = lexer.peek() {
        let start = lexer.position;
        let kind = match first {
            b'0'..=b'9' => lexer.after_digit(),
            b'a'..=b'z' => lexer.after_letter(),
            b'+' | b'-' => lexer.after_sign()?,
            b'.' => {
                lexer.position += 1;
                lexer.skip(u8::is_ascii_digit, b"");
                Kind::Number
            }
            _ if is_space(&first) || first.is_ascii_punctuation() => {
                lexer.position += 1;
                continue;
            }
            _ => return Err(Invalid::Format),
        };
        bytes += lexer.position - start + 1;
        if tokens.len() == MAX_TOKENS || bytes > max_bytes {
            return Err(Invalid::Format);
        }
        tokens.push(Token { kind, text: &text[start..lexer.position] });
    }
    Ok(tokens)
}

fn is_space(byte: &u8) -> bool {
    matches!(byte, b' ' | b'\t'..=b'\r')
}

struct Lexer<'a> {
    text: &'a str,
    /// Only ASCII is consumed, so this is always a character boundary.
    position: usize,
}

impl Lexer<'_> {
    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.position).copied()
    }

    /// Consumes the bytes that are in `class` or `others`, and returns whether there were any.
    fn skip(&mut self, class: fn(&u8) -> bool, others: &[u8]) -> bool {
        let start = self.position;
        while self.peek().is_some_and(|byte| class(&byte) || others.contains(&byte)) {
            self.position += 1;
        }
        self.position > start
    }

    fn after_digit(&mut self) -> Kind {
        self.skip(u8::is_ascii_digit, b"");
        let separator = match self.peek() {
            Some(b':') => {
                self.skip(u8::is_ascii_digit, b":.");
                return Kind::Clock;
            }
            Some(separator @ (b'-' | b'/' | b'.')) => separator,
            _ => return Kind::Number,
        };
        self.position += 1;
        if !self.skip(u8::is_ascii_digit, b"") {
            self.skip(u8::is_ascii_alphanumeric, &[separator]);
        } else if self.peek() == Some(separator) {
            self.skip(u8::is_ascii_digit, &[separator]);
        } else if separator == b'.' {
            return Kind::Number;
        }
        Kind::Compound
    }

    fn after_letter(&mut self) -> Kind {
        let start = self.position;
        self.skip(u8::is_ascii_alphabetic, b"");
        let is_compound = match self.peek() {
            Some(b'-' | b'/' | b'.') => true,
            // `t04:05` is two tokens, whereas `utc+3` is one.
            Some(b'+' | b'0'..=b'9') => Keyword::parse(&self.text[start..self.position]).is_none(),
            _ => false,
        };
        if !is_compound {
            return Kind::Word;
        }
        self.skip(u8::is_ascii_alphanumeric, b"+-/_.:");
        Kind::Compound
    }

    fn after_sign(&mut self) -> Result<Kind, Invalid> {
        self.position += 1;
        self.skip(is_space, b"");
        if self.skip(u8::is_ascii_digit, b"") {
            self.skip(u8::is_ascii_digit, b":.-");
            return Ok(Kind::Signed);
        }
        if self.skip(u8::is_ascii_alphabetic, b"") { Ok(Kind::Word) } else { Err(Invalid::Format) }
    }
}
