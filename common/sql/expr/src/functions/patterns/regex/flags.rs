//! The options of a regular expression.

use sql_types::{Error, Result, SqlState};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Flags {
    pub(super) ignores_case: bool,
    /// Whether `.` and `[^...]` do not match a newline.
    pub(super) stops_at_newline: bool,
    /// Whether `^` and `$` also match at a newline.
    pub(super) anchors_at_newline: bool,
    /// Whether white space and `#` comments in the pattern are ignored.
    pub(super) is_expanded: bool,
    /// Whether the pattern is plain text.
    pub(super) is_literal: bool,
}

impl Flags {
    /// Parses the `flags` argument of a function. It skips `g`, which the function interprets.
    pub(crate) fn parse(letters: &str) -> Result<Self> {
        let mut flags = Self::default();
        for letter in letters.chars().filter(|&letter| letter != 'g') {
            if !flags.set(letter)? {
                let message = "invalid regular expression option";
                return Err(
                    Error::new(SqlState::InvalidParameterValue, message).with_value(letters)
                );
            }
        }
        Ok(flags)
    }

    /// Applies one option, and returns whether it exists.
    pub(super) fn set(&mut self, letter: char) -> Result<bool> {
        match letter {
            'b' | 'e' => {
                let feature = "the basic or extended syntax of regular expressions";
                return Err(Error::unsupported(feature, "omit the options b and e"));
            }
            'c' | 'i' => self.ignores_case = letter == 'i',
            't' | 'x' => self.is_expanded = letter == 'x',
            'q' => self.is_literal = true,
            'm' | 'n' | 'p' | 's' | 'w' => {
                self.stops_at_newline = matches!(letter, 'm' | 'n' | 'p');
                self.anchors_at_newline = matches!(letter, 'm' | 'n' | 'w');
            }
            _ => return Ok(false),
        }
        Ok(true)
    }
}
