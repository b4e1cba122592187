//! `to_char` for numbers.

use std::iter;

use sql_types::{Datum, Error, Result};

use super::number_template::{AnchoredSign, Item, Template};
use super::ordinal_suffix;

/// Fills the positions of a number that has too many digits for its template.
const OVERFLOW: char = '#';

pub(super) fn format(value: &Datum, template: &str) -> Result<String> {
    if template.is_empty() {
        return Ok(String::new());
    }
    let template = Template::parse(template)?;
    let text = decimal_text(value, template.fraction_digits)?;
    let is_negative = text.starts_with('-');
    let digits = text.trim_start_matches('-');
    let layout = Layout::new(digits, &template);
    let (prefix, suffix) = signs(&template, is_negative);
    let padding = if template.is_fill_mode { "" } else { " " };

    let mut out = String::new();
    let mut position = 0;
    let mut follows_digit = false;
    for item in &template.items {
        match *item {
            Item::Position => {
                if position == layout.sign_position {
                    out.push_str(prefix);
                }
                let cell = layout.cells.get(position).copied().unwrap_or(layout.exhausted);
                match cell {
                    Cell::Blank => out.push_str(padding),
                    Cell::Digit(c) | Cell::Symbol(c) => out.push(c),
                    Cell::End => break,
                }
                follows_digit = matches!(cell, Cell::Digit(_));
                position += 1;
                if position == layout.end {
                    out.push_str(suffix);
                }
            }
            Item::GroupSeparator => out.push_str(if follows_digit { "," } else { padding }),
            Item::Minus => out.push_str(if is_negative { "-" } else { padding }),
            Item::Plus => out.push_str(if is_negative { padding } else { "+" }),
            Item::Sign => out.push(if is_negative { '-' } else { '+' }),
            Item::Ordinal(_) if is_negative || template.has_point || layout.overflows => {}
            Item::Ordinal(case) => case.write(ordinal_suffix(digits), &mut out),
            Item::Literal(c) => out.push(c),
        }
    }
    Ok(out)
}

/// Returns the value with `scale` decimals, or with fewer if a float is not that precise.
fn decimal_text(value: &Datum, scale: usize) -> Result<String> {
    let (float, precision) = match value {
        Datum::Float4(value) if value.is_finite() => (f64::from(*value), f32::DIGITS),
        Datum::Float8(value) if value.is_finite() => (*value, f64::DIGITS),
        Datum::Numeric(value) if value.is_finite() => {
            return Ok(value.round(scale as i32)?.to_string());
        }
        Datum::Int4(_) | Datum::Int8(_) => {
            let point = if scale > 0 { "." } else { "" };
            return Ok(format!("{}{point}{}", value.as_integer()?, "0".repeat(scale)));
        }
        _ => return Err(Error::unsupported("to_char of NaN or infinity", "cast it to text")),
    };
    let integer_digits = format!("{:.0}", float.abs()).len();
    let scale = scale.min((precision as usize).saturating_sub(integer_digits));
    Ok(format!("{float:.scale$}"))
}

/// Returns the text before and after the digits.
fn signs(template: &Template, is_negative: bool) -> (&'static str, &'static str) {
    let sign = if is_negative { "-" } else { "+" };
    let padding = if template.is_fill_mode { "" } else { " " };
    match template.sign {
        AnchoredSign::Default => (if is_negative { sign } else { padding }, ""),
        AnchoredSign::Leading => (sign, ""),
        AnchoredSign::Trailing => ("", sign),
        AnchoredSign::Brackets if is_negative => ("<", ">"),
        AnchoredSign::Brackets => (padding, padding),
        AnchoredSign::None => ("", ""),
    }
}

/// The content of one position of the template.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Cell {
    /// A space, which fill mode omits.
    Blank,
    Digit(char),
    /// A character after which a group separator is blank.
    Symbol(char),
    /// PostgreSQL ends the result at a position for which the number has no character.
    End,
}

/// The digits of a number, aligned to the positions of a template.
struct Layout {
    cells: Vec<Cell>,
    /// The content of the positions after `cells`.
    exhausted: Cell,
    /// The position before which a leading sign is written.
    sign_position: usize,
    /// The number of positions after which a trailing sign is written.
    end: usize,
    overflows: bool,
}

impl Layout {
    fn new(digits: &str, template: &Template) -> Self {
        let (integer, fraction) = digits.split_once('.').unwrap_or((digits, ""));
        let end = template.integer_digits + usize::from(template.has_point) + fraction.len();
        let Some(unused) = template.integer_digits.checked_sub(integer.len()) else {
            let mut cells = vec![Cell::Digit(OVERFLOW); template.integer_digits];
            cells.push(Cell::Symbol('.'));
            cells.extend(iter::repeat_n(Cell::Digit(OVERFLOW), fraction.len()));
            return Self { cells, exhausted: Cell::End, sign_position: 0, end, overflows: true };
        };

        let mut sign_position = template.first_zero.map_or(unused, |first| first.min(unused));
        let mut cells = vec![Cell::Blank; sign_position];
        cells.resize(unused, Cell::Digit('0'));
        if fraction.is_empty() {
            cells.extend(integer.chars().map(Cell::Digit));
            return Self { cells, exhausted: Cell::End, sign_position, end, overflows: false };
        }

        let mut kept = fraction.len();
        if template.is_fill_mode {
            kept = fraction.trim_end_matches('0').len().max(template.min_fraction_digits).min(kept);
        }
        if integer != "0" || template.first_zero.is_some() {
            cells.extend(integer.chars().map(Cell::Digit));
        } else if kept == 0 {
            cells.push(Cell::Symbol('0'));
        } else {
            // 0.5 is written as `.5`.
            cells.push(Cell::Blank);
            sign_position += 1;
        }
        cells.push(Cell::Symbol('.'));
        cells.extend(fraction.chars().take(kept).map(Cell::Digit));
        let is_trimmed = template.is_fill_mode && template.min_fraction_digits <= fraction.len();
        let exhausted = if is_trimmed { Cell::Blank } else { Cell::End };
        Self { cells, exhausted, sign_position, end, overflows: false }
    }
}
