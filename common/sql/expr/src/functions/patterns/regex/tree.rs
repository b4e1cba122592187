//! The structure of a regular expression, as far as it decides which text each group captures.
//!
//! The rules are those of "Regular Expression Matching Rules" in PostgreSQL's manual. A part that
//! has no groups and no conflicting preferences is opaque: only its total length matters.

use std::mem;

/// The choice among matches that start at one position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Preference {
    Longest,
    Shortest,
}

/// A part of a regular expression. The default matches the empty text.
#[derive(Debug, Default)]
pub(super) struct Node {
    /// An expression for the `regex` crate that matches the same texts. It captures nothing, and
    /// can be concatenated without parentheses.
    pub(super) regex: String,
    /// `None` if the part has no quantifier or alternative that gives it a choice.
    pub(super) preference: Option<Preference>,
    /// Whether the part contains both preferences.
    is_mixed: bool,
    pub(super) has_groups: bool,
    pub(super) kind: Kind,
}

#[derive(Debug, Default)]
pub(super) enum Kind {
    #[default]
    Opaque,
    Group(usize, Box<Node>),
    /// Each part takes its preferred length, from left to right.
    Sequence(Vec<Node>),
    /// The first branch that matches is taken.
    Alternation(Vec<Node>),
    /// Up to `max` repetitions, each of the part's preferred length. The last one captures.
    Repetition {
        part: Box<Node>,
        max: Option<u8>,
    },
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Quantifier {
    pub(super) min: u8,
    pub(super) max: Option<u8>,
    /// `None` for `{n}`, which keeps the preference of its operand.
    pub(super) preference: Option<Preference>,
}

impl Node {
    pub(super) fn opaque(regex: impl Into<String>) -> Self {
        Self { regex: regex.into(), ..Self::default() }
    }

    /// Wraps the node in the capturing group with this number.
    pub(super) fn captured(self, number: usize) -> Self {
        let mut group = Self { has_groups: true, ..Self::default() };
        group.append(&self);
        group.kind = Kind::Group(number, Box::new(self));
        group
    }

    pub(super) fn sequence(atoms: Vec<Self>) -> Self {
        let mut whole = Self::default();
        let mut parts = Vec::new();
        let mut run = Self::default();
        for atom in atoms {
            whole.append(&atom);
            if atom.has_groups || atom.is_mixed || run.conflicts_with(&atom) {
                parts.push(mem::take(&mut run));
                parts.push(atom);
            } else {
                run.append(&atom);
            }
        }
        parts.push(run);
        parts.retain(|part| part.has_groups || !part.regex.is_empty());
        whole.kind = Kind::Sequence(parts);
        whole
    }

    pub(super) fn alternation(branches: Vec<Self>) -> Self {
        let regexes: Vec<_> = branches.iter().map(|branch| branch.regex.as_str()).collect();
        let mut whole = Self::opaque(format!("(?:{})", regexes.join("|")));
        whole.preference = Some(Preference::Longest);
        for branch in &branches {
            whole.inherit(branch);
        }
        whole.kind = Kind::Alternation(branches);
        whole
    }

    pub(super) fn repeated(self, quantifier: Quantifier) -> Self {
        let Quantifier { min, max, preference } = quantifier;
        if max == Some(0) {
            return Self::default();
        }
        let mut whole = Self { preference, ..Self::default() };
        whole.inherit(&self);
        whole.regex = repetition(&self.regex, min, max, whole.preference);
        if min == 0 {
            whole.kind = Kind::Repetition { part: Box::new(self), max };
        } else {
            // All repetitions but the last form one opaque part.
            let regex = repetition(&self.regex, min - 1, max.map(|max| max - 1), whole.preference);
            let earlier = Self { regex, preference: whole.preference, ..Self::default() };
            whole.kind = Kind::Sequence(vec![earlier, self]);
        }
        whole
    }

    fn append(&mut self, next: &Self) {
        self.regex.push_str(&next.regex);
        self.inherit(next);
    }

    /// Takes the properties of a contained part. The first preference prevails.
    fn inherit(&mut self, part: &Self) {
        self.is_mixed |= part.is_mixed || self.conflicts_with(part);
        self.has_groups |= part.has_groups;
        self.preference = self.preference.or(part.preference);
    }

    fn conflicts_with(&self, other: &Self) -> bool {
        self.preference.zip(other.preference).is_some_and(|(own, other)| own != other)
    }
}

fn repetition(regex: &str, min: u8, max: Option<u8>, preference: Option<Preference>) -> String {
    let max = max.map_or_default(|max| max.to_string());
    // This does not change the matching texts, but lets the search for the start stop early.
    let laziness = if preference == Some(Preference::Shortest) { "?" } else { "" };
    format!("(?:{regex}){{{min},{max}}}{laziness}")
}
