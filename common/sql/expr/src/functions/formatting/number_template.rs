//! Templates for numbers, such as `FM9,999.00`.

use sql_types::{Error, Result, SqlState};

use super::Cursor;
use super::template::Case;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Item {
    /// A digit, or the decimal point.
    Position,
    GroupSeparator,
    /// `MI`.
    Minus,
    /// `PL`.
    Plus,
    /// `SG`.
    Sign,
    Ordinal(Case),
    Literal(char),
}

/// The sign that is written next to the digits, wherever the template has its pattern.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum AnchoredSign {
    /// A leading minus or space.
    #[default]
    Default,
    /// `S` before the last digit of the integer.
    Leading,
    Trailing,
    /// `PR`.
    Brackets,
    /// `MI` or `SG` shows the sign instead.
    None,
}

#[derive(Debug, Default)]
pub(super) struct Template {
    pub(super) items: Vec<Item>,
    pub(super) integer_digits: usize,
    pub(super) fraction_digits: usize,
    pub(super) has_point: bool,
    /// The position in the integer from which leading zeros are written.
    pub(super) first_zero: Option<usize>,
    /// The digits of the fraction up to its last `0`, which fill mode keeps.
    pub(super) min_fraction_digits: usize,
    pub(super) is_fill_mode: bool,
    pub(super) sign: AnchoredSign,
}

impl Template {
    pub(super) fn parse(text: &str) -> Result<Self> {
        let mut template = Self::default();
        let mut cursor = Cursor::new(text);
        loop {
            cursor.skip_quotes();
            if template.pattern(&mut cursor)? {
                continue;
            }
            let Some(literal) = cursor.literal() else {
                return Ok(template);
            };
            template.items.push(Item::Literal(literal));
        }
    }

    /// Consumes the next pattern, and returns whether there was one.
    fn pattern(&mut self, cursor: &mut Cursor<'_>) -> Result<bool> {
        const KEYWORDS: [&str; 19] = [
            "9", "0", ".", "D", ",", "G", "FM", "MI", "PL", "PR", "SG", "SP", "S", "L", "TH", "B",
            "C", "V", "RN",
        ];
        let text = cursor.rest;
        if cursor.accept("EEEE") {
            return Err(unsupported("EEEE"));
        }
        let Some(keyword) = KEYWORDS.into_iter().find(|keyword| cursor.accept(keyword)) else {
            return Ok(false);
        };
        match keyword {
            "9" | "0" => self.digit(keyword == "0")?,
            "." | "D" if self.has_point => return Err(invalid("multiple decimal points")),
            "." | "D" => {
                self.has_point = true;
                self.items.push(Item::Position);
            }
            "," | "G" => self.items.push(Item::GroupSeparator),
            "FM" => self.is_fill_mode = true,
            "MI" => self.positioned_sign(Item::Minus)?,
            "PL" => self.positioned_sign(Item::Plus)?,
            "SG" => self.positioned_sign(Item::Sign)?,
            "PR" => self.anchored_sign(AnchoredSign::Brackets)?,
            "S" => self.anchored_sign(AnchoredSign::Trailing)?,
            // The locale has no currency symbol.
            "L" => self.items.push(Item::Literal(' ')),
            "TH" => self.items.push(Item::Ordinal(Case::of(text, 2))),
            "V" | "RN" => return Err(unsupported(keyword)),
            // The others are reserved, and have no effect.
            _ => {}
        }
        Ok(true)
    }

    fn digit(&mut self, is_zero: bool) -> Result<()> {
        if self.sign == AnchoredSign::Brackets {
            return Err(invalid("digits must be ahead of PR"));
        }
        self.items.push(Item::Position);
        if self.has_point {
            self.fraction_digits += 1;
            if is_zero {
                self.min_fraction_digits = self.fraction_digits;
            }
            return Ok(());
        }
        if is_zero {
            self.first_zero.get_or_insert(self.integer_digits);
        }
        if self.sign == AnchoredSign::Trailing {
            self.sign = AnchoredSign::Leading;
        }
        self.integer_digits += 1;
        Ok(())
    }

    fn anchored_sign(&mut self, sign: AnchoredSign) -> Result<()> {
        let is_repeated_brackets = sign == AnchoredSign::Brackets && self.sign == sign;
        let has_sign = self.sign != AnchoredSign::Default || self.items.contains(&Item::Plus);
        if has_sign && !is_repeated_brackets {
            return Err(conflicting_signs());
        }
        self.sign = sign;
        Ok(())
    }

    fn positioned_sign(&mut self, item: Item) -> Result<()> {
        match self.sign {
            AnchoredSign::Leading | AnchoredSign::Trailing => return Err(conflicting_signs()),
            AnchoredSign::Brackets => return Err(unsupported("MI, PL or SG after PR")),
            AnchoredSign::Default if item != Item::Plus => self.sign = AnchoredSign::None,
            AnchoredSign::Default | AnchoredSign::None => {}
        }
        self.items.push(item);
        Ok(())
    }
}

fn invalid(problem: &str) -> Error {
    Error::new(SqlState::SyntaxError, format!("invalid number template: {problem}"))
}

fn conflicting_signs() -> Error {
    invalid("S and PR cannot be combined with another sign")
}

fn unsupported(pattern: &str) -> Error {
    let alternative = "use the patterns 9, 0, D, G, FM, S, MI, PL, SG, PR, L and TH";
    Error::unsupported(format_args!("the pattern {pattern} in to_char"), alternative)
}
