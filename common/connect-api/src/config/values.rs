//! [`Values`].

use std::fmt;
use std::time::Duration;

use super::{Config, ConfigDef, ConfigProblem, Parsed};

/// Values of a valid configuration. `Debug` hides them because a URL may contain a password.
pub struct Values(Parsed);

impl fmt::Debug for Values {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Values")
    }
}

impl Values {
    /// Parses `config` and fails on the first problem.
    pub fn read(def: &ConfigDef, config: &Config) -> Result<Values, ConfigProblem> {
        let (parsed, problems) = def.parse(config);
        problems.into_iter().next().map_or(Ok(Values(parsed)), Err)
    }

    /// Returns a string, or `None` if it is unset or empty.
    pub fn text(&self, key: &str) -> Option<&str> {
        self.text_or_empty(key).filter(|text| !text.is_empty())
    }

    pub fn text_or_empty(&self, key: &str) -> Option<&str> {
        self.0.text(key)
    }

    /// Returns the non-empty items of a list.
    pub fn list(&self, key: &str) -> Vec<String> {
        self.0.list(key).iter().filter(|item| !item.is_empty()).cloned().collect()
    }

    pub fn is_true(&self, key: &str) -> bool {
        self.0.is_true(key)
    }

    pub fn int(&self, key: &str) -> Option<i64> {
        self.0.int(key)
    }

    /// Returns a limit, or `None` if it is negative (unlimited).
    pub fn limit(&self, key: &str) -> Option<usize> {
        usize::try_from(self.int(key)?).ok()
    }

    /// Returns a count, clamping negative values to 0.
    pub fn count(&self, key: &str) -> usize {
        self.limit(key).unwrap_or_default()
    }

    /// Returns a value in milliseconds as a duration.
    pub fn duration(&self, key: &str) -> Duration {
        Duration::from_millis(self.count(key) as u64)
    }

    /// Looks up the key's value in `words`, ignoring case.
    pub fn choice<T: Copy>(&self, key: &str, words: &[(&str, T)]) -> Result<T, ConfigProblem> {
        choose(key, self.text(key).unwrap_or_default(), words)
    }
}

/// Looks up `given` in `words`, ignoring case.
pub fn choose<T: Copy>(key: &str, given: &str, words: &[(&str, T)]) -> Result<T, ConfigProblem> {
    let found = words.iter().find(|(word, _)| word.eq_ignore_ascii_case(given));
    found.map(|(_, value)| *value).ok_or_else(|| {
        let words: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
        ConfigProblem::invalid(key, format!("\"{given}\" is not one of: {}", words.join(", ")))
    })
}
