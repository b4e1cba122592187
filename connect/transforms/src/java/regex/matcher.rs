//! The backtracking interpreter.

use super::TooManySteps;
use super::class::{is_line_terminator, is_word};
use super::program::{Anchor, Inner, Instruction, Program};

/// Step limit per text. Also bounds memory, since a step saves at most two entries.
pub(super) const MAX_STEPS: u32 = 1_000_000;

pub(super) struct Matcher<'a> {
    program: &'a Program,
    text: &'a [char],
    slots: Vec<Option<usize>>,
    /// Undo log of slot changes.
    changes: Vec<(usize, Option<usize>)>,
    steps: u32,
}

/// The next step and text position.
type Next = (usize, usize);

impl<'a> Matcher<'a> {
    pub(super) fn new(program: &'a Program, text: &'a [char]) -> Matcher<'a> {
        Matcher { program, text, slots: vec![None; program.slots], changes: Vec::new(), steps: 0 }
    }

    pub(super) fn group(&self, group: usize) -> Option<&'a [char]> {
        if group >= self.program.groups {
            return None;
        }
        self.text.get(self.slots[2 * group]?..self.slots[2 * group + 1]?)
    }

    /// Matches from `step` at position `at`, up to `end` if given. Returns the end of the match, or
    /// restores the slots on failure.
    pub(super) fn match_at(
        &mut self,
        step: usize,
        at: usize,
        end: Option<usize>,
    ) -> Result<Option<usize>, TooManySteps> {
        let before = self.changes.len();
        let mut backtrack_stack = vec![((step, at), before)];
        while let Some((start, changes)) = backtrack_stack.pop() {
            self.undo(changes);
            let mut next = Some(start);
            while let Some((step, at)) = next {
                self.steps += 1;
                if self.steps > MAX_STEPS {
                    return Err(TooManySteps);
                }
                next = match self.program.steps[step] {
                    Instruction::Match if end.is_none_or(|end| end == at) => return Ok(Some(at)),
                    Instruction::Split { first, second } => {
                        backtrack_stack.push(((second, at), self.changes.len()));
                        Some((first, at))
                    }
                    Instruction::Inner { inner, after } => {
                        self.inner(inner, step + 1, at)?.map(|at| (after, at))
                    }
                    _ => self.execute_simple(step, at),
                };
            }
        }
        self.undo(before);
        Ok(None)
    }

    /// Executes a non-branching step.
    fn execute_simple(&mut self, step: usize, at: usize) -> Option<Next> {
        let length = match self.program.steps[step] {
            Instruction::Class(ref class) => class.contains(*self.text.get(at)?).then_some(1)?,
            Instruction::Anchor(anchor) => self.is_at(anchor, at).then_some(0)?,
            Instruction::Backreference { group, ignores_case } => {
                let group = self.group(group)?;
                let is_equal =
                    |(a, b): (&char, &char)| a == b || ignores_case && a.eq_ignore_ascii_case(b);
                let candidate = self.text.get(at..at + group.len())?;
                group.iter().zip(candidate).all(is_equal).then_some(group.len())?
            }
            Instruction::Jump(to) => return Some((to, at)),
            Instruction::Loop { slot, to } if self.slots[slot] != Some(at) => {
                return Some((to, at));
            }
            Instruction::Loop { .. } => 0,
            Instruction::Save(slot) => {
                self.set(slot, Some(at));
                0
            }
            Instruction::Capture { group, slot } => {
                self.set(2 * group, self.slots[slot]);
                self.set(2 * group + 1, Some(at));
                0
            }
            Instruction::Split { .. } | Instruction::Inner { .. } | Instruction::Match => {
                return None;
            }
        };
        Some((step + 1, at + length))
    }

    /// Matches an atomic subpattern and returns the position to continue from.
    fn inner(
        &mut self,
        inner: Inner,
        step: usize,
        at: usize,
    ) -> Result<Option<usize>, TooManySteps> {
        let (found, expected) = match inner {
            Inner::Atomic => return self.match_at(step, at, None),
            Inner::Ahead(expected) => (self.match_at(step, at, None)?, expected),
            Inner::Behind(expected) => {
                let mut attempts = (0..=at).rev().map(|start| self.match_at(step, start, Some(at)));
                (attempts.find_map(Result::transpose).transpose()?, expected)
            }
        };
        Ok((found.is_some() == expected).then_some(at))
    }

    fn is_at(&self, anchor: Anchor, at: usize) -> bool {
        let (before, after) = self.text.split_at(at);
        match (anchor, after) {
            (Anchor::Start, _) => before.is_empty(),
            (Anchor::End | Anchor::LastLineEnd, []) | (Anchor::LastLineEnd, ['\r', '\n']) => true,
            (Anchor::LastLineEnd, ['\n']) => before.last() != Some(&'\r'),
            (Anchor::LastLineEnd, [last]) => is_line_terminator(*last),
            (Anchor::End | Anchor::LastLineEnd, _) => false,
            (Anchor::Boundary(expected), _) => {
                let in_word = |c: Option<&char>| c.is_some_and(|c| is_word(*c));
                (in_word(before.last()) != in_word(after.first())) == expected
            }
        }
    }

    fn set(&mut self, slot: usize, position: Option<usize>) {
        self.changes.push((slot, std::mem::replace(&mut self.slots[slot], position)));
    }

    fn undo(&mut self, keep: usize) {
        for (slot, position) in self.changes.drain(keep..).rev() {
            self.slots[slot] = position;
        }
    }
}
