//! Parsers for names and time zones. Each returns a number and the remaining text.

fn strip_word<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    let (start, rest) = text.split_at_checked(word.len())?;
    start.eq_ignore_ascii_case(word).then_some(rest)
}

/// The index of the name that a text begins with, whole or by its first three letters.
pub(super) fn one_of<'a>(names: &[&str], text: &'a str) -> Option<(i64, &'a str)> {
    (0..).zip(names).find_map(|(index, name)| {
        let rest = strip_word(text, name).or_else(|| strip_word(text, name.get(..3)?))?;
        Some((index, rest))
    })
}

/// `Z`, or `+01`, `+0100`, `+01:00` for one, two and three letters.
pub(super) fn iso_zone(count: usize, text: &str) -> Option<(i64, &str)> {
    match (text.strip_prefix('Z'), count) {
        (Some(rest), _) => Some((0, rest)),
        (None, 1) => offset(text, None),
        (None, 2) => offset(text, Some("")),
        (None, _) => offset(text, Some(":")),
    }
}

/// `+0100`, `GMT+01:00`, `GMT` or `UTC`.
pub(super) fn zone(text: &str) -> Option<(i64, &str)> {
    match strip_word(text, "GMT") {
        Some(rest) if rest.starts_with(['+', '-']) => offset(rest, Some(":")),
        Some(rest) => Some((0, rest)),
        None => match one_of(&["UTC"], text) {
            Some(utc) => Some(utc),
            None => offset(text, Some("")),
        },
    }
}

/// Parses a UTC offset in minutes: a sign, hours and, if `separator` is set, minutes.
fn offset<'a>(text: &'a str, separator: Option<&str>) -> Option<(i64, &'a str)> {
    let two_digits = |text: &'a str, limit: i64| {
        let (digits, rest) = text.split_at_checked(2)?;
        let number = digits.parse().ok().filter(|number| *number < limit)?;
        digits.bytes().all(|byte| byte.is_ascii_digit()).then_some((number, rest))
    };
    let (hours, rest) = two_digits(text.strip_prefix(['+', '-'])?, 24)?;
    let (minutes, rest) = match separator {
        Some(separator) => two_digits(rest.strip_prefix(separator)?, 60)?,
        None => (0, rest),
    };
    Some(((hours * 60 + minutes) * if text.starts_with('-') { -1 } else { 1 }, rest))
}
