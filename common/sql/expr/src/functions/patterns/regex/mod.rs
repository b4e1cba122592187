//! PostgreSQL's advanced regular expressions, without back-references and lookaround.
//!
//! The `regex` crate and PostgreSQL agree on whether and where a match starts, but not on where it
//! ends. The crate takes the first alternative that matches. PostgreSQL takes the longest match, or
//! the shortest if the first quantifier is non-greedy, and then divides it among the groups. So
//! `a|ab` matches all of `ab`. Matching therefore has three stages:
//!
//! 1. The `regex` crate finds the start. A test such as `~` needs nothing more.
//! 2. An [`Automaton`] lists the possible ends, of which the last or the first is taken.
//! 3. If the function returns groups, a [`Splitter`] divides the match.

mod automaton;
mod class;
mod flags;
mod parse;
mod splitter;
mod tree;

use std::cell::{RefCell, RefMut};
use std::ops::Range;

use regex::{Regex, RegexBuilder};
use sql_types::{Error, Result, SqlState};

use self::automaton::Automaton;
pub(super) use self::flags::Flags;
use self::splitter::Splitter;
use self::tree::{Node, Preference};
use super::budget::Budget;

const MAX_CACHED_PATTERNS: usize = 32;
/// The size limit of a compiled pattern, and separately of all the automata of its parts.
const MAX_COMPILED_BYTES: usize = 16 << 20;

/// The most recently used patterns, in ascending order of their last use.
#[derive(Debug, Default)]
pub(crate) struct RegexCache(RefCell<Vec<Pattern>>);

impl RegexCache {
    pub(super) fn get(&self, source: &str, flags: Flags) -> Result<RefMut<'_, Pattern>> {
        let mut patterns = self.0.try_borrow_mut().map_err(Error::internal)?;
        match patterns.iter().rposition(|known| known.flags == flags && known.source == source) {
            Some(index) => patterns[index..].rotate_left(1),
            None => {
                let pattern = Pattern::new(source, flags)?;
                if patterns.len() == MAX_CACHED_PATTERNS {
                    patterns.remove(0);
                }
                patterns.push(pattern);
            }
        }
        let last = patterns.len() - 1;
        Ok(RefMut::map(patterns, |patterns| &mut patterns[last]))
    }
}

/// A compiled regular expression. The later stages are compiled on first use.
#[derive(Debug)]
pub(super) struct Pattern {
    source: String,
    flags: Flags,
    root: Node,
    group_count: usize,
    finder: Regex,
    automaton: Option<Automaton>,
    splitter: Option<Splitter>,
}

/// The byte ranges of a match and of its groups. A group that did not take part has none.
pub(super) type Groups = Vec<Option<Range<usize>>>;

impl Pattern {
    fn new(source: &str, flags: Flags) -> Result<Self> {
        let (root, group_count) =
            parse::parse(source, flags).map_err(|error| error.with_value(source))?;
        let finder = RegexBuilder::new(&root.regex).size_limit(MAX_COMPILED_BYTES).build();
        Ok(Self {
            source: source.to_owned(),
            flags,
            root,
            group_count,
            finder: finder.map_err(|_| too_complex())?,
            automaton: None,
            splitter: None,
        })
    }

    pub(super) fn group_count(&self) -> usize {
        self.group_count
    }

    pub(super) fn is_match(&self, text: &str) -> bool {
        self.finder.is_match(text)
    }

    /// Starts a search at the byte offset `start`. Anchors still see the text before it.
    pub(super) fn search<'a>(&'a mut self, text: &'a str, start: usize) -> Search<'a> {
        Search { pattern: self, text, start, budget: Budget::default() }
    }
}

/// The successive matches of a pattern in one text.
#[derive(Debug)]
pub(super) struct Search<'a> {
    pattern: &'a mut Pattern,
    text: &'a str,
    /// The offset at which the next match can start. It exceeds the text after the last match.
    start: usize,
    budget: Budget,
}

impl Search<'_> {
    /// Returns the byte range of the next match. An empty match can follow one that is not empty.
    pub(super) fn next_match(&mut self) -> Result<Option<Range<usize>>> {
        if self.start > self.text.len() {
            return Ok(None);
        }
        let Some(found) = self.pattern.finder.find_at(self.text, self.start) else {
            return Ok(None);
        };
        self.budget.spend(found.len())?;
        let end = match self.pattern.root.preference {
            None => found.end(),
            Some(preference) => self.preferred_end(found.start(), preference)?,
        };
        self.start = end;
        if end == found.start() {
            self.start += self.text[end..].chars().next().map_or(1, char::len_utf8);
        }
        Ok(Some(found.start()..end))
    }

    fn preferred_end(&mut self, start: usize, preference: Preference) -> Result<usize> {
        let automaton = match &mut self.pattern.automaton {
            Some(automaton) => automaton,
            unset @ None => unset.insert(Automaton::new(&self.pattern.root.regex)?),
        };
        let mut preferred = None;
        automaton.scan(self.text, start..self.text.len(), &mut self.budget, &mut |end| {
            preferred = Some(end);
            preference == Preference::Longest
        })?;
        preferred.ok_or_else(inconsistent_match)
    }

    /// Returns the match with this number, counted from 1, among the remaining ones.
    pub(super) fn nth_match(&mut self, number: usize) -> Result<Option<Range<usize>>> {
        for _ in 1..number {
            if self.next_match()?.is_none() {
                return Ok(None);
            }
        }
        self.next_match()
    }

    /// Counts work that the caller does for each match against the limit of the search.
    pub(super) fn spend(&mut self, steps: usize) -> Result<()> {
        self.budget.spend(steps)
    }

    /// Divides a match among the groups. Group 0 is the whole match.
    pub(super) fn groups(&mut self, found: Range<usize>) -> Result<Groups> {
        let splitter = match &mut self.pattern.splitter {
            Some(splitter) => splitter,
            unset @ None => unset.insert(Splitter::new(&self.pattern.root)?),
        };
        let mut groups = vec![Some(found.clone())];
        groups.resize(self.pattern.group_count + 1, None);
        splitter.split(self.text, found, &mut self.budget, &mut groups)?;
        Ok(groups)
    }
}

fn invalid(reason: &str) -> Error {
    Error::new(SqlState::InvalidRegularExpression, format!("invalid regular expression: {reason}"))
}

fn too_complex() -> Error {
    Error::new(SqlState::ProgramLimitExceeded, "regular expression is too complex")
        .with_hint("use fewer groups, or smaller repetition counts")
}

fn inconsistent_match() -> Error {
    Error::internal("the stages of a regular expression disagree about a match")
}
