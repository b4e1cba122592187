//! Replacement strings, with `$1` and `${name}` for groups and `\` for escaping.

use std::iter::Peekable;
use std::str::Chars;

use super::{PatternError, Regex};

#[derive(Debug)]
enum Part {
    Text(char),
    Group(usize),
}

#[derive(Debug)]
pub(crate) struct Replacement(Vec<Part>);

impl Replacement {
    pub(crate) fn new(text: &str, regex: &Regex) -> Result<Replacement, PatternError> {
        let mut parts = Vec::new();
        let mut chars = text.chars().peekable();
        while let Some(c) = chars.next() {
            let part = match c {
                '\\' => chars.next().map(Part::Text).ok_or("trailing backslash"),
                '$' => group(&mut chars, regex)
                    .map(Part::Group)
                    .ok_or("invalid group reference; write \\$ for a literal $"),
                c => Ok(Part::Text(c)),
            };
            parts.push(part.map_err(PatternError::Replacement)?);
        }
        Ok(Replacement(parts))
    }

    pub(super) fn append<'a>(&self, out: &mut String, group: impl Fn(usize) -> &'a [char]) {
        for part in &self.0 {
            match part {
                Part::Text(c) => out.push(*c),
                Part::Group(number) => out.extend(group(*number)),
            }
        }
    }
}

/// Parses the group after `$`, using the longest valid group number.
fn group(chars: &mut Peekable<Chars>, regex: &Regex) -> Option<usize> {
    if chars.next_if_eq(&'{').is_some() {
        let name: String = std::iter::from_fn(|| chars.next_if(|c| *c != '}')).collect();
        chars.next()?;
        return regex.groups.iter().position(|group_name| group_name.as_ref() == Some(&name));
    }
    let append_digit = |group: usize, digit: &char| {
        Some(group * 10 + digit.to_digit(10)? as usize).filter(|group| *group < regex.groups.len())
    };
    let mut group = append_digit(0, &chars.next()?)?;
    while let Some(number) = chars.peek().and_then(|digit| append_digit(group, digit)) {
        group = number;
        chars.next();
    }
    Some(group)
}
