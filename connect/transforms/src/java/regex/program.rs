//! The instructions that a pattern becomes.

use std::sync::Arc;

use super::PatternError;
use super::class::Class;
use super::parse::Node;

/// Most parts of a pattern, with counted repeats written out.
const MAX_NODES: usize = 50_000;

/// A place between characters.
#[derive(Clone, Copy, Debug)]
pub(super) enum Anchor {
    Start,
    End,
    /// The end, or before a line's ending that is the last of the text.
    LastLineEnd,
    /// Whether a word begins or ends here.
    Boundary(bool),
}

/// A part that is matched by itself: once it has matched, no other way through it is tried.
#[derive(Clone, Copy, Debug)]
pub(super) enum Inner {
    Atomic,
    /// Whether it must match, or must not.
    Ahead(bool),
    Behind(bool),
}

impl Inner {
    pub(super) const OPENINGS: [(&str, Inner); 5] = [
        ("?>", Inner::Atomic),
        ("?=", Inner::Ahead(true)),
        ("?!", Inner::Ahead(false)),
        ("?<=", Inner::Behind(true)),
        ("?<!", Inner::Behind(false)),
    ];
}

#[derive(Clone, Debug)]
pub(super) enum Step {
    One(Arc<Class>),
    Anchor(Anchor),
    Backreference {
        group: usize,
        ignores_case: bool,
    },
    /// Goes on at `first`, and at `second` if that fails.
    Fork {
        first: usize,
        second: usize,
    },
    Jump(usize),
    /// Notes the place in a slot.
    Mark(usize),
    /// Ends a group that began at the place in a slot.
    Capture {
        group: usize,
        slot: usize,
    },
    /// Repeats from `to`, unless nothing was matched since the place in a slot.
    Again {
        slot: usize,
        to: usize,
    },
    /// The steps that follow, up to their `Done`; then goes on at `after`.
    Inner {
        inner: Inner,
        after: usize,
    },
    Done,
}

#[derive(Clone, Debug)]
pub(super) struct Program {
    pub steps: Vec<Step>,
    pub groups: usize,
    /// Places in the text that are noted: the start and end of each group, and then those of `Mark`.
    pub slots: usize,
    nodes: usize,
}

impl Program {
    pub(super) fn new(tree: &Node, groups: usize) -> Result<Program, PatternError> {
        let mut program = Program { steps: Vec::new(), groups, slots: 2 * groups, nodes: 0 };
        program.add(tree)?;
        program.steps.push(Step::Done);
        Ok(program)
    }

    /// Keeps the place of a step whose target is not known yet.
    fn gap(&mut self) -> usize {
        self.steps.push(Step::Done);
        self.steps.len() - 1
    }

    /// Adds a node whose start is noted; returns the slot of that.
    fn marked(&mut self, node: &Node) -> Result<usize, PatternError> {
        let slot = self.slots;
        self.slots += 1;
        self.steps.push(Step::Mark(slot));
        self.add(node).map(|()| slot)
    }

    fn add(&mut self, node: &Node) -> Result<(), PatternError> {
        self.nodes += 1;
        if self.nodes > MAX_NODES {
            return Err(PatternError::TooLarge);
        }
        match node {
            Node::One(class) => self.steps.push(Step::One(Arc::clone(class))),
            Node::Anchor(anchor) => self.steps.push(Step::Anchor(*anchor)),
            &Node::Backreference { group, ignores_case } => {
                self.steps.push(Step::Backreference { group, ignores_case });
            }
            Node::Sequence(nodes) => nodes.iter().try_for_each(|node| self.add(node))?,
            Node::Either(branches) => self.either(branches)?,
            Node::Group(group, node) => {
                let slot = self.marked(node)?;
                self.steps.push(Step::Capture { group: *group, slot });
            }
            Node::Inner(inner, node) => {
                let start = self.gap();
                self.add(node)?;
                self.steps.push(Step::Done);
                self.steps[start] = Step::Inner { inner: *inner, after: self.steps.len() };
            }
            Node::Repeat { node, min, max, is_lazy } => {
                (0..*min).try_for_each(|_| self.add(node))?;
                self.optional(node, max.map(|max| max - min), *is_lazy)?;
            }
        }
        Ok(())
    }

    fn either(&mut self, branches: &[Node]) -> Result<(), PatternError> {
        let Some((last, others)) = branches.split_last() else { return Ok(()) };
        let mut jumps = Vec::new();
        for branch in others {
            let fork = self.gap();
            self.add(branch)?;
            jumps.push(self.gap());
            self.steps[fork] = Step::Fork { first: fork + 1, second: self.steps.len() };
        }
        self.add(last)?;
        for jump in jumps {
            self.steps[jump] = Step::Jump(self.steps.len());
        }
        Ok(())
    }

    /// A node up to `most` times, or any number of times.
    fn optional(
        &mut self,
        node: &Node,
        most: Option<usize>,
        is_lazy: bool,
    ) -> Result<(), PatternError> {
        let mut forks = Vec::new();
        for _ in 0..most.unwrap_or(1) {
            let fork = self.gap();
            forks.push(fork);
            let slot = self.marked(node)?;
            if most.is_none() {
                self.steps.push(Step::Again { slot, to: fork });
            }
        }
        for fork in forks {
            let (more, enough) = (fork + 1, self.steps.len());
            let (first, second) = if is_lazy { (enough, more) } else { (more, enough) };
            self.steps[fork] = Step::Fork { first, second };
        }
        Ok(())
    }
}
