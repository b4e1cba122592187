//! Filters for topics, groups and configs.

use connect_api::config::{ConfigProblem, Parsed};
use connect_transforms::java::Regex;

/// Names, and Java's regular expressions that have to match a whole name.
#[derive(Clone, Debug, Default)]
pub(crate) struct Names {
    pub(crate) exact: Vec<String>,
    patterns: Vec<Regex>,
}

impl Names {
    pub(crate) fn matching<S: AsRef<str>>(
        key: &str,
        patterns: &[S],
    ) -> Result<Names, ConfigProblem> {
        let compile = |pattern: &str| {
            Regex::new(pattern)
                .map_err(|error| ConfigProblem::invalid(key, format!("{pattern}: {error}")))
        };
        let given = patterns.iter().map(AsRef::as_ref).filter(|pattern| !pattern.is_empty());
        Ok(Names { exact: Vec::new(), patterns: given.map(compile).collect::<Result<_, _>>()? })
    }

    /// The patterns of `<subject>.exclude`, or of its older name.
    pub(crate) fn excluded(parsed: &Parsed, subject: &str) -> Result<Names, ConfigProblem> {
        let old = format!("{subject}.blacklist");
        let key = if parsed.list(&old).is_empty() { format!("{subject}.exclude") } else { old };
        Names::matching(&key, parsed.list(&key))
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        let matches = |pattern: &Regex| {
            let warn = |error: &_| tracing::warn!(name, %error, "the name counts as no match");
            pattern.matches(name).inspect_err(warn).unwrap_or(false)
        };
        self.exact.iter().any(|exact| exact == name) || self.patterns.iter().any(matches)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Filter {
    pub(crate) included: Names,
    pub(crate) excluded: Names,
}

impl Filter {
    /// `subject` is `topics` or `groups`.
    pub(crate) fn new(parsed: &Parsed, subject: &str) -> Result<Filter, ConfigProblem> {
        let included = Names::matching(subject, parsed.list(subject))?;
        Ok(Filter { included, excluded: Names::excluded(parsed, subject)? })
    }

    pub(crate) fn accepts(&self, name: &str) -> bool {
        self.included.has(name) && !self.excluded.has(name)
    }
}
