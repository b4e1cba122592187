//! Java's regular expressions, for short texts such as the names of topics.
//!
//! Existing configurations use lookaround, possessive quantifiers and Java escapes, which
//! non-backtracking engines lack. This engine backtracks like Java's, with a step limit.
//!
//! * `parse`, `escape`, `class`: the parser and character classes.
//! * `program`, `matcher`: the compiler and interpreter.
//! * `replacement`: replacement strings.

mod class;
mod escape;
mod matcher;
mod parse;
mod program;
mod replacement;
#[cfg(test)]
mod tests;

use connect_api::DataError;

use self::matcher::{MAX_STEPS, Matcher};
use self::program::Program;
pub(crate) use self::replacement::Replacement;

/// An invalid or unsupported pattern or replacement.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PatternError {
    #[error("invalid regular expression at character {at}: {why}")]
    Syntax { at: usize, why: &'static str },
    #[error("this worker's regular expressions do not support {what} (at character {at})")]
    Unsupported { at: usize, what: &'static str },
    #[error(
        "the regular expression is too long, is nested too deeply, or has too many repetitions"
    )]
    TooLarge,
    #[error("{0}")]
    Replacement(&'static str),
}

/// Matching exceeded the step limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the regular expression needs more than {MAX_STEPS} steps; avoid nested quantifiers such as (a+)+"
)]
pub struct TooManySteps;

impl From<TooManySteps> for DataError {
    fn from(error: TooManySteps) -> DataError {
        DataError::new(error.to_string())
    }
}

/// A pattern of `java.util.regex.Pattern`.
#[derive(Clone, Debug)]
pub struct Regex {
    program: Program,
    /// The name of each group that has one; the group 0 is the whole match.
    groups: Vec<Option<String>>,
}

impl Regex {
    /// # Errors
    /// If the pattern is invalid in Java or uses an unsupported feature.
    pub fn new(pattern: &str) -> Result<Regex, PatternError> {
        let (tree, groups) = parse::parse(pattern)?;
        Ok(Regex { program: Program::new(&tree, groups.len())?, groups })
    }

    /// Returns whether the whole text matches.
    ///
    /// # Errors
    /// If matching exceeds the step limit.
    pub fn matches(&self, text: &str) -> Result<bool, TooManySteps> {
        let text: Vec<char> = text.chars().collect();
        Ok(Matcher::new(&self.program, &text).match_at(0, 0, Some(text.len()))?.is_some())
    }

    pub(crate) fn replace_first(
        &self,
        text: &str,
        replacement: &Replacement,
    ) -> Result<String, TooManySteps> {
        let text: Vec<char> = text.chars().collect();
        let mut matcher = Matcher::new(&self.program, &text);
        for start in 0..=text.len() {
            if let Some(end) = matcher.match_at(0, start, None)? {
                let mut out = String::from_iter(&text[..start]);
                replacement.append(&mut out, |group| matcher.group(group).unwrap_or_default());
                out.extend(&text[end..]);
                return Ok(out);
            }
        }
        Ok(String::from_iter(&text))
    }
}
