//! Letter case. As in the C library, each character maps to one character, without context.

use std::sync::LazyLock;

use regex::Regex;
use sql_types::{Datum, Result};

use super::Builder;

pub(crate) fn to_lower(character: char) -> char {
    // Only `İ` expands, to `i` and a combining dot.
    character.to_lowercase().next().unwrap_or(character)
}

pub(crate) fn to_upper(character: char) -> char {
    let code = u32::from(character);
    let upper = match code {
        // Greek letters with an iota subscript have a one-character mapping that Rust does not use.
        0x1f80..=0x1f87 | 0x1f90..=0x1f97 | 0x1fa0..=0x1fa7 => char::from_u32(code + 8),
        0x1fb3 | 0x1fc3 | 0x1ff3 => char::from_u32(code + 9),
        _ => {
            let mut expansion = character.to_uppercase();
            if expansion.len() == 1 { expansion.next() } else { None }
        }
    };
    upper.unwrap_or(character)
}

pub(super) fn initcap(text: &str) -> Result<Datum> {
    let mut is_in_word = false;
    Builder::collect(text.chars().map(|next| {
        let mapped = if is_in_word { to_lower(next) } else { to_upper(next) };
        is_in_word = next.is_alphabetic() || is_decimal_digit(next);
        mapped
    }))
}

/// Tests for a digit of any script. `char::is_numeric` also accepts characters such as `½`.
fn is_decimal_digit(character: char) -> bool {
    static DIGIT: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\d").ok());
    if character.is_ascii() || !character.is_numeric() {
        return character.is_ascii_digit();
    }
    DIGIT.as_ref().is_some_and(|digit| digit.is_match(character.encode_utf8(&mut [0; 4])))
}
