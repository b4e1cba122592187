//! Division of a match among the groups of its expression.

use std::collections::HashSet;
use std::ops::Range;

use sql_types::Result;

use super::automaton::Automaton;
use super::tree::{Kind, Node, Preference};
use super::{Groups, MAX_COMPILED_BYTES, inconsistent_match, too_complex};
use crate::functions::patterns::budget::{Budget, MAX_STEPS};

/// The limit on the automata for the parts of one pattern. A group needs about four.
const MAX_AUTOMATA: usize = 256;
/// The cost of storing a candidate. It makes the limit on steps also limit memory.
const STORED_END_STEPS: usize = 32;

/// The compiled form of a [`Node`], which divides a text that the node is known to match.
#[derive(Debug)]
pub(super) enum Splitter {
    Opaque,
    Group(usize, Box<Splitter>),
    /// The parts up to the last one with groups. Each has an automaton for all that follows it.
    Sequence(Vec<(Part, Automaton)>),
    Alternation(Vec<Part>),
    Repetition {
        part: Box<Part>,
        max: Option<u8>,
    },
}

#[derive(Debug)]
pub(super) struct Part {
    automaton: Automaton,
    preference: Option<Preference>,
    splitter: Splitter,
}

impl Splitter {
    pub(super) fn new(root: &Node) -> Result<Self> {
        Compiler::default().splitter(root)
    }

    pub(super) fn split(
        &mut self,
        text: &str,
        mut span: Range<usize>,
        budget: &mut Budget,
        groups: &mut Groups,
    ) -> Result<()> {
        match self {
            Self::Opaque => {}
            Self::Group(number, content) => {
                groups[*number] = Some(span.clone());
                content.split(text, span, budget, groups)?;
            }
            Self::Sequence(parts) => {
                for (part, rest) in parts {
                    let end = part.end_before(rest, text, span.clone(), budget)?;
                    part.splitter.split(text, span.start..end, budget, groups)?;
                    span.start = end;
                }
            }
            Self::Alternation(branches) => {
                for branch in branches {
                    if branch.automaton.covers(text, span.clone(), budget)? {
                        return branch.splitter.split(text, span, budget, groups);
                    }
                }
                return Err(inconsistent_match());
            }
            Self::Repetition { part, max } => {
                if let Some(start) = part.last_repetition(*max, text, span.clone(), budget)? {
                    part.splitter.split(text, start..span.end, budget, groups)?;
                }
            }
        }
        Ok(())
    }
}

impl Part {
    /// Returns the ends of the part's matches at the start of `span`, the most preferred one last.
    fn ends(&mut self, text: &str, span: Range<usize>, budget: &mut Budget) -> Result<Vec<usize>> {
        let mut ends = Vec::new();
        self.automaton.scan(text, span, budget, &mut |end| {
            ends.push(end);
            ends.len() <= MAX_STEPS / STORED_END_STEPS
        })?;
        budget.spend(ends.len() * STORED_END_STEPS)?;
        if self.preference == Some(Preference::Shortest) {
            ends.reverse();
        }
        Ok(ends)
    }

    /// Returns the most preferred end after which `rest` matches the remainder of `span`.
    fn end_before(
        &mut self,
        rest: &mut Automaton,
        text: &str,
        span: Range<usize>,
        budget: &mut Budget,
    ) -> Result<usize> {
        for end in self.ends(text, span.clone(), budget)?.into_iter().rev() {
            if rest.covers(text, end..span.end, budget)? {
                return Ok(end);
            }
        }
        Err(inconsistent_match())
    }

    /// Divides `span` into repetitions of the part, and returns the start of the last one.
    fn last_repetition(
        &mut self,
        max: Option<u8>,
        text: &str,
        span: Range<usize>,
        budget: &mut Budget,
    ) -> Result<Option<usize>> {
        if span.is_empty() {
            // A greedy part matches once if it can, so that its groups are empty instead of null.
            let is_greedy = self.preference != Some(Preference::Shortest);
            let is_match = is_greedy && self.automaton.covers(text, span.clone(), budget)?;
            return Ok(is_match.then_some(span.start));
        }

        // A depth-first search over candidate repetitions, in order of preference. Without a
        // maximum they are not counted, so that each offset is visited once.
        let mut visited = HashSet::new();
        let mut candidates = vec![(span.start..span.start, 0_u8)];
        while let Some((repetition, count)) = candidates.pop() {
            let start = repetition.end;
            if start == span.end {
                return Ok(Some(repetition.start));
            }
            if Some(count) == max || !visited.insert((start, count)) {
                continue;
            }
            let next_count = if max.is_some() { count + 1 } else { 0 };
            let ends = self.ends(text, start..span.end, budget)?;
            let ends = ends.into_iter().filter(|&end| end > start);
            candidates.extend(ends.map(|end| (start..end, next_count)));
        }
        Err(inconsistent_match())
    }
}

/// Compiles the parts of one pattern within common limits.
#[derive(Default)]
struct Compiler {
    automata: usize,
    bytes: usize,
}

impl Compiler {
    fn splitter(&mut self, node: &Node) -> Result<Splitter> {
        Ok(match &node.kind {
            _ if !node.has_groups => Splitter::Opaque,
            Kind::Opaque => Splitter::Opaque,
            Kind::Group(number, content) => {
                Splitter::Group(*number, Box::new(self.splitter(content)?))
            }
            Kind::Sequence(nodes) => self.sequence(nodes)?,
            Kind::Alternation(nodes) => {
                let branches = nodes.iter().map(|node| self.part(node));
                Splitter::Alternation(branches.collect::<Result<_>>()?)
            }
            Kind::Repetition { part, max } => {
                Splitter::Repetition { part: Box::new(self.part(part)?), max: *max }
            }
        })
    }

    fn sequence(&mut self, mut nodes: &[Node]) -> Result<Splitter> {
        if let [only] = nodes {
            return self.splitter(only);
        }
        let mut parts = Vec::new();
        while let [node, rest @ ..] = nodes
            && nodes.iter().any(|node| node.has_groups)
        {
            let regex: String = rest.iter().map(|node| node.regex.as_str()).collect();
            parts.push((self.part(node)?, self.automaton(&regex)?));
            nodes = rest;
        }
        Ok(Splitter::Sequence(parts))
    }

    fn part(&mut self, node: &Node) -> Result<Part> {
        Ok(Part {
            automaton: self.automaton(&node.regex)?,
            preference: node.preference,
            splitter: self.splitter(node)?,
        })
    }

    fn automaton(&mut self, regex: &str) -> Result<Automaton> {
        let automaton = Automaton::new(regex)?;
        self.automata += 1;
        self.bytes += automaton.size();
        if self.automata > MAX_AUTOMATA || self.bytes > MAX_COMPILED_BYTES {
            return Err(too_complex());
        }
        Ok(automaton)
    }
}
