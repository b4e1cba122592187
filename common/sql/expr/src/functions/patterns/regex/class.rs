//! Sets of characters in the syntax of the `regex` crate, as the locale `C.UTF-8` defines them.

use std::ops::RangeInclusive;
use std::sync::LazyLock;

use crate::functions::strings::{to_lower, to_upper};

pub(super) const DIGIT: &str = "[0-9]";
pub(super) const SPACE: &str = r"[\s--[\x85\xa0\u2007\u202f]]";
pub(super) const WORD: &str = r"[\p{Alphabetic}\d_]";
const ALPHA: &str = r"[\p{Alphabetic}\d--[0-9]]";

/// No later character has a case mapping.
const LAST_CASED: char = '\u{1ffff}';

/// Returns the class `[:name:]`.
pub(super) fn named(name: &str, ignores_case: bool) -> Option<&'static str> {
    Some(match name {
        "lower" | "upper" if ignores_case => ALPHA,
        "alnum" => r"[\p{Alphabetic}\d]",
        "alpha" => ALPHA,
        "ascii" => r"[\x00-\x7f]",
        "blank" => r"[ \t]",
        "cntrl" => r"\p{Cc}",
        "digit" => DIGIT,
        "graph" => r"[[^\p{Cc}\p{Cn}\s]\xa0\u2007\u202f]",
        "lower" => r"[\p{Lowercase}\u01c5\u01c8\u01cb\u01f2]",
        "print" => r"[^\p{Cc}\p{Cn}\u2028\u2029]",
        "punct" => r"[[^\p{Cc}\p{Cn}\s\p{Alphabetic}\d]\xa0\u2007\u202f]",
        "space" => SPACE,
        "upper" => r"[\p{Uppercase}\p{Lt}]",
        "word" => WORD,
        "xdigit" => "[0-9A-Fa-f]",
        _ => return None,
    })
}

/// Returns an expression for one character. It is also valid as a member of a class.
pub(super) fn literal(character: char, ignores_case: bool) -> String {
    let lower = to_lower(character);
    let upper = to_upper(character);
    if ignores_case && lower != upper {
        format!("[{}{}]", escape(lower), escape(upper))
    } else {
        escape(character)
    }
}

pub(super) fn range(range: RangeInclusive<char>, ignores_case: bool) -> String {
    static CASED: LazyLock<Vec<char>> = LazyLock::new(|| {
        ('A'..=LAST_CASED).filter(|&letter| to_lower(letter) != to_upper(letter)).collect()
    });
    let mut class = format!("[{}-{}", escape(*range.start()), escape(*range.end()));
    if ignores_case {
        let letters = CASED.iter().filter(|&letter| range.contains(letter));
        let variants = letters.flat_map(|&letter| [to_lower(letter), to_upper(letter)]);
        class.extend(variants.filter(|variant| !range.contains(variant)));
    }
    class + "]"
}

fn escape(character: char) -> String {
    regex::escape(character.encode_utf8(&mut [0; 4]))
}
