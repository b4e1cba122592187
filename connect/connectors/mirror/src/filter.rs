//! Filters for topics, groups and configs.

use connect_api::config::{ConfigProblem, Parsed};
use connect_transforms::java::Regex;

/// A set of exact names and Java regular expressions. An expression must match the whole name.
#[derive(Clone, Debug, Default)]
pub(crate) struct NameSet {
    pub(crate) exact: Vec<String>,
    patterns: Vec<Regex>,
}

impl NameSet {
    pub(crate) fn from_patterns<S: AsRef<str>>(
        key: &str,
        patterns: &[S],
    ) -> Result<NameSet, ConfigProblem> {
        let compile = |pattern: &str| {
            Regex::new(pattern)
                .map_err(|error| ConfigProblem::invalid(key, format!("{pattern}: {error}")))
        };
        let non_empty = patterns.iter().map(AsRef::as_ref).filter(|pattern| !pattern.is_empty());
        Ok(NameSet {
            exact: Vec::new(),
            patterns: non_empty.map(compile).collect::<Result<_, _>>()?,
        })
    }

    /// Compiles the patterns of `<subject>.exclude`, or those of the legacy `<subject>.blacklist`
    /// if it is set.
    pub(crate) fn from_exclude_key(
        parsed: &Parsed,
        subject: &str,
    ) -> Result<NameSet, ConfigProblem> {
        let legacy_key = format!("{subject}.blacklist");
        let key = if parsed.list(&legacy_key).is_empty() {
            format!("{subject}.exclude")
        } else {
            legacy_key
        };
        NameSet::from_patterns(&key, parsed.list(&key))
    }

    pub(crate) fn matches(&self, name: &str) -> bool {
        let matches = |pattern: &Regex| {
            let warn = |error: &_| tracing::warn!(name, %error, "the name counts as no match");
            pattern.matches(name).inspect_err(warn).unwrap_or(false)
        };
        self.exact.iter().any(|exact| exact == name) || self.patterns.iter().any(matches)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Filter {
    pub(crate) included: NameSet,
    pub(crate) excluded: NameSet,
}

impl Filter {
    /// Builds the filter from the keys of `subject`, which is `topics` or `groups`.
    pub(crate) fn new(parsed: &Parsed, subject: &str) -> Result<Filter, ConfigProblem> {
        let included = NameSet::from_patterns(subject, parsed.list(subject))?;
        Ok(Filter { included, excluded: NameSet::from_exclude_key(parsed, subject)? })
    }

    pub(crate) fn accepts(&self, name: &str) -> bool {
        self.included.matches(name) && !self.excluded.matches(name)
    }
}
