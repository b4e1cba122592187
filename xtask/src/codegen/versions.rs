//! Version ranges in Kafka's notation: `none`, `3`, `3+`, `3-7`.

use anyhow::Context;

/// An inclusive range of versions; empty when `first > last`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Versions {
    pub(super) first: i16,
    pub(super) last: i16,
}

impl Versions {
    pub(super) const NONE: Self = Self { first: 1, last: 0 };

    pub(super) fn parse(text: &str) -> anyhow::Result<Self> {
        let number = |t: &str| t.trim().parse().with_context(|| format!("versions {text:?}"));
        Ok(match text.trim() {
            "none" => Self::NONE,
            t => match (t.strip_suffix('+'), t.split_once('-')) {
                (Some(first), _) => Self { first: number(first)?, last: i16::MAX },
                (None, Some((first, last))) => Self { first: number(first)?, last: number(last)? },
                (None, None) => Self { first: number(t)?, last: number(t)? },
            },
        })
    }

    pub(super) fn is_empty(self) -> bool {
        self.first > self.last
    }

    pub(super) fn contains(self, version: i16) -> bool {
        self.first <= version && version <= self.last
    }

    pub(super) fn and(self, other: Self) -> Self {
        let overlap = Self { first: self.first.max(other.first), last: self.last.min(other.last) };
        if overlap.is_empty() { Self::NONE } else { overlap }
    }
}

/// The condition under which generated code applies, within a known version range.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Condition {
    Always,
    Never,
    /// A Rust expression over `v`.
    If(String),
}

impl Condition {
    /// `v ∈ wanted`, given `v ∈ known`.
    pub(super) fn new(selected: Versions, valid: Versions) -> Self {
        let overlap = selected.and(valid);
        if overlap.is_empty() {
            return Self::Never;
        }
        match (overlap.first == valid.first, overlap.last == valid.last) {
            (true, true) => Self::Always,
            (true, false) => Self::If(format!("v <= {}", overlap.last)),
            (false, true) => Self::If(format!("v >= {}", overlap.first)),
            (false, false) if overlap.first == overlap.last => {
                Self::If(format!("v == {}", overlap.first))
            }
            (false, false) => {
                Self::If(format!("({}..={}).contains(&v)", overlap.first, overlap.last))
            }
        }
    }

    pub(super) fn expression(&self) -> &str {
        match self {
            Self::Always => "true",
            Self::Never => "false",
            Self::If(condition) => condition,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_kafka_version_ranges() {
        assert_eq!(Versions::parse("0-4").unwrap(), Versions { first: 0, last: 4 });
        assert_eq!(Versions::parse("2+").unwrap(), Versions { first: 2, last: i16::MAX });
        assert_eq!(Versions::parse("3").unwrap(), Versions { first: 3, last: 3 });
        assert!(Versions::parse("none").unwrap().is_empty());
        assert!(Versions::parse("x").is_err());
    }

    #[test]
    fn conditions_omit_redundant_bounds() {
        let valid = Versions { first: 2, last: 9 };
        let condition = |text: &str| Condition::new(Versions::parse(text).unwrap(), valid);
        assert_eq!(condition("0+"), Condition::Always);
        assert_eq!(condition("0-1"), Condition::Never);
        assert_eq!(condition("3+").expression(), "v >= 3");
        assert_eq!(condition("0-3").expression(), "v <= 3");
        assert_eq!(condition("3-7").expression(), "(3..=7).contains(&v)");
    }
}
