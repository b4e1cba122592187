//! Enumeration of all matches that start at one position.

use std::collections::HashSet;
use std::ops::Range;

use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::{NFA, State, WhichCaptures};
use regex_automata::{Anchored, Input, MatchKind};
use sql_types::{Error, Result};

use super::{MAX_COMPILED_BYTES, too_complex};
use crate::functions::patterns::budget::Budget;

/// The memory for the states that one automaton computes on demand.
const STATE_CACHE_BYTES: usize = 256 << 10;
/// The cost of visiting one state of an NFA, relative to one transition of a DFA.
const NFA_STATE_STEPS: usize = 4;

/// Receives the end of a match, and returns whether to look for a longer one.
type Visit<'a> = &'a mut dyn FnMut(usize) -> bool;

#[derive(Debug)]
pub(super) enum Automaton {
    Deterministic(Box<(DFA, Cache)>),
    /// For expressions with word boundaries, which a DFA supports only in ASCII text.
    Nondeterministic(NFA),
}

impl Automaton {
    pub(super) fn new(regex: &str) -> Result<Self> {
        let config = NFA::config()
            .which_captures(WhichCaptures::None)
            .nfa_size_limit(Some(MAX_COMPILED_BYTES));
        let nfa = NFA::compiler().configure(config).build(regex).map_err(|_| too_complex())?;
        if nfa.look_set_any().contains_word_unicode() {
            return Ok(Self::Nondeterministic(nfa));
        }
        let config = DFA::config()
            .match_kind(MatchKind::All)
            .cache_capacity(STATE_CACHE_BYTES)
            .skip_cache_capacity_check(true);
        let dfa =
            DFA::builder().configure(config).build_from_nfa(nfa).map_err(|_| too_complex())?;
        let cache = dfa.create_cache();
        Ok(Self::Deterministic(Box::new((dfa, cache))))
    }

    /// Returns the memory of the compiled expression, without the states computed on demand.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Deterministic(parts) => parts.0.get_nfa().memory_usage(),
            Self::Nondeterministic(nfa) => nfa.memory_usage(),
        }
    }

    /// Visits the end of each match within `span` that begins at its start, in ascending order.
    pub(super) fn scan(
        &mut self,
        text: &str,
        span: Range<usize>,
        budget: &mut Budget,
        visit: Visit<'_>,
    ) -> Result<()> {
        match self {
            Self::Deterministic(parts) => {
                let (dfa, cache) = &mut **parts;
                scan_dfa(dfa, cache, text.as_bytes(), span, budget, visit)
            }
            Self::Nondeterministic(nfa) => scan_nfa(nfa, text.as_bytes(), span, budget, visit),
        }
    }

    /// Returns whether the expression matches exactly `span`.
    pub(super) fn covers(
        &mut self,
        text: &str,
        span: Range<usize>,
        budget: &mut Budget,
    ) -> Result<bool> {
        let mut last = None;
        self.scan(text, span.clone(), budget, &mut |end| {
            last = Some(end);
            true
        })?;
        Ok(last == Some(span.end))
    }
}

fn scan_dfa(
    dfa: &DFA,
    cache: &mut Cache,
    text: &[u8],
    span: Range<usize>,
    budget: &mut Budget,
    visit: Visit<'_>,
) -> Result<()> {
    let input = Input::new(text).span(span.clone()).anchored(Anchored::Yes);
    let mut state = dfa.start_state_forward(cache, &input).map_err(Error::internal)?;
    for offset in span.start..=span.end {
        budget.spend(1)?;
        let next = match text.get(offset) {
            Some(&byte) => dfa.next_state(cache, state, byte),
            None => dfa.next_eoi_state(cache, state),
        };
        state = next.map_err(Error::internal)?;
        // The DFA reports a match one byte late, because an anchor can depend on that byte.
        if state.is_dead() || (state.is_match() && !visit(offset)) {
            break;
        }
    }
    Ok(())
}

fn scan_nfa(
    nfa: &NFA,
    text: &[u8],
    span: Range<usize>,
    budget: &mut Budget,
    visit: Visit<'_>,
) -> Result<()> {
    let mut visited = HashSet::new();
    let mut pending = vec![nfa.start_anchored()];
    let mut advanced = Vec::new();
    for offset in span.start..=span.end {
        let byte = text.get(offset).copied();
        visited.clear();
        while let Some(id) = pending.pop() {
            if !visited.insert(id) {
                continue;
            }
            budget.spend(NFA_STATE_STEPS)?;
            match nfa.state(id) {
                State::ByteRange { trans } => {
                    advanced
                        .extend(byte.filter(|&byte| trans.matches_byte(byte)).map(|_| trans.next));
                }
                State::Sparse(ranges) => {
                    advanced.extend(byte.and_then(|byte| ranges.matches_byte(byte)));
                }
                State::Dense(table) => {
                    advanced.extend(byte.and_then(|byte| table.matches_byte(byte)));
                }
                State::Look { look, next } => {
                    pending
                        .extend(nfa.look_matcher().matches(*look, text, offset).then_some(*next));
                }
                State::Union { alternates } => pending.extend_from_slice(alternates),
                State::BinaryUnion { alt1, alt2 } => pending.extend([*alt1, *alt2]),
                State::Capture { next, .. } => pending.push(*next),
                State::Match { .. } if !visit(offset) => return Ok(()),
                State::Match { .. } | State::Fail => {}
            }
        }
        if advanced.is_empty() {
            break;
        }
        pending.append(&mut advanced);
    }
    Ok(())
}
