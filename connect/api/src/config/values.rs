//! [`Values`].

use std::fmt;
use std::time::Duration;

use super::{Config, ConfigDef, ConfigProblem, Parsed};

/// The values of a configuration that has no problem. `Debug` shows none, because a URL may have a password in it.
pub struct Values(Parsed);

impl fmt::Debug for Values {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Values")
    }
}

impl Values {
    /// Fails with the first problem.
    pub fn read(def: &ConfigDef, config: &Config) -> Result<Values, ConfigProblem> {
        let (parsed, problems) = def.parse(config);
        problems.into_iter().next().map_or(Ok(Values(parsed)), Err)
    }

    /// None also for empty text.
    pub fn text(&self, key: &str) -> Option<&str> {
        self.text_or_empty(key).filter(|text| !text.is_empty())
    }

    pub fn text_or_empty(&self, key: &str) -> Option<&str> {
        self.0.text(key)
    }

    /// Without empty items.
    pub fn list(&self, key: &str) -> Vec<String> {
        self.0.list(key).iter().filter(|item| !item.is_empty()).cloned().collect()
    }

    pub fn is_true(&self, key: &str) -> bool {
        self.0.is_true(key)
    }

    pub fn int(&self, key: &str) -> Option<i64> {
        self.0.int(key)
    }

    /// None for a negative number, which stands for no limit.
    pub fn limit(&self, key: &str) -> Option<usize> {
        usize::try_from(self.int(key)?).ok()
    }

    /// 0 for a negative number.
    pub fn count(&self, key: &str) -> usize {
        self.limit(key).unwrap_or_default()
    }

    /// Of a key that counts milliseconds.
    pub fn duration(&self, key: &str) -> Duration {
        Duration::from_millis(self.count(key) as u64)
    }

    /// What the key's word, in any letter case, stands for.
    pub fn choice<T: Copy>(&self, key: &str, words: &[(&str, T)]) -> Result<T, ConfigProblem> {
        choose(key, self.text(key).unwrap_or_default(), words)
    }
}

/// What the word that is given for a key, in any letter case, stands for.
pub fn choose<T: Copy>(key: &str, given: &str, words: &[(&str, T)]) -> Result<T, ConfigProblem> {
    let found = words.iter().find(|(word, _)| word.eq_ignore_ascii_case(given));
    found.map(|(_, meaning)| *meaning).ok_or_else(|| {
        let words: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
        ConfigProblem::invalid(key, format!("\"{given}\" is not one of: {}", words.join(", ")))
    })
}
