//! The symmetric hash join: a row is added to the index of its side, and probes the other one.

use std::mem;
use std::ops::ControlFlow;

use sql_types::{Result, Timestamp};

use super::band::Band;
use super::index::{Change, Index, Layout, Visited};
use super::matcher::Matcher;
use super::{Budget, Side};
use crate::encoding::set_key;
use crate::operator::{Context, Input, Operator};
use crate::state::State;
use crate::{Batch, Progress, Row, StoreId};

/// The parts of a [`HashJoin`] that the plan decides.
#[derive(Clone, Debug)]
pub(super) struct Config {
    pub matcher: Matcher,
    pub left: Layout,
    pub right: Layout,
    /// Whether a row without a match is emitted only when it expires, so that it is final.
    pub defers_unmatched: bool,
    /// The output columns that have a watermark, which is the horizon of their band.
    pub watermarks: Vec<(usize, Band)>,
}

#[derive(Debug)]
pub(super) struct HashJoin {
    matcher: Matcher,
    left: Index,
    right: Index,
    defers_unmatched: bool,
    watermarks: Vec<(usize, Band)>,
    /// The join key of the current row.
    key: Vec<u8>,
    /// The progress of the current row, if the last call stopped within it.
    probe: Option<Probe>,
}

#[derive(Debug)]
struct Probe {
    /// The matches of a new row are added to it as they are found.
    change: Change,
    /// Whether the scan of the other side has rows left.
    is_suspended: bool,
}

impl HashJoin {
    pub(super) fn new(config: Config, store: StoreId) -> Self {
        let Config { matcher, left, right, defers_unmatched, watermarks } = config;
        Self {
            matcher,
            left: Index::new(left, store),
            right: Index::new(right, store),
            defers_unmatched,
            watermarks,
            key: Vec::new(),
            probe: None,
        }
    }

    /// Stores a row. Returns `None` if that completes it.
    fn start(
        &mut self,
        side: Side,
        row: Row<'_>,
        out: &mut Batch,
        cx: &mut Context<'_>,
    ) -> Result<Option<Probe>> {
        let (own, _) = side.swap(&mut self.left, &mut self.right);
        if own.layout.strict_keys.iter().any(|&column| row.values[column].is_null()) {
            self.matcher.single(side, row.values, false, row.weight, out);
            return Ok(None);
        }
        if let Err(error) = set_key(&mut self.key, row.values, &own.layout.keys) {
            cx.failures.row(row, error);
            return Ok(None);
        }
        let change = own.add(&self.key, row, cx)?;
        Ok((change.weight != 0).then_some(Probe { change, is_suspended: false }))
    }

    /// Joins a row with the other side's rows. It sets `probe.is_suspended` if some remain.
    fn scan(
        &mut self,
        side: Side,
        row: Row<'_>,
        probe: &mut Probe,
        budget: &mut Budget,
        out: &mut Batch,
        cx: &mut Context<'_>,
    ) -> Result<()> {
        let (own, other) = side.swap(&mut self.left, &mut self.right);
        let matcher = &mut self.matcher;
        let Change { weight, presence, is_stored, .. } = probe.change;
        let counts_own = presence > 0 && matcher.tracks(side);
        let counts_other = presence != 0 && matcher.tracks(side.other());
        let has_effect = matcher.emits_pairs() || counts_own || counts_other;
        if !has_effect {
            return Ok(());
        }
        // Matches need an exact count only if they can be retracted.
        let needs_one_match =
            counts_own && !matcher.emits_pairs() && (other.layout.is_append_only || !is_stored);
        let is_permanent = own.layout.is_append_only;
        let defers_unmatched = self.defers_unmatched;

        let times = own.matching_times(row.values)?;
        let resumes = mem::take(&mut probe.is_suspended);
        other.rows.scan(&self.key, times, resumes, cx.storage, &mut |stored| {
            let pair = side.swap(row.values, stored.values);
            let pair_weight = weight.saturating_mul(stored.count);
            let is_match = matcher.pair(pair, pair_weight, out, cx.eval, cx.failures);
            let mut matches = stored.matches;
            if is_match && counts_own {
                probe.change.matches += 1;
            }
            if is_match && counts_other {
                matches = if is_permanent { matches.max(1) } else { matches + presence };
            }
            let has_match = matches > 0;
            if has_match != (stored.matches > 0) && !defers_unmatched {
                matcher.single(side.other(), stored.values, !has_match, -stored.count, out);
                matcher.single(side.other(), stored.values, has_match, stored.count, out);
            }
            let flow = if is_match && needs_one_match {
                ControlFlow::Break(())
            } else if budget.spend() && !out.is_full() {
                ControlFlow::Continue(())
            } else {
                probe.is_suspended = true;
                ControlFlow::Break(())
            };
            Visited { matches, flow }
        })
    }

    /// Completes a row whose matches are known.
    fn finish(
        &mut self,
        side: Side,
        row: Row<'_>,
        change: Change,
        out: &mut Batch,
        cx: &mut Context<'_>,
    ) -> Result<()> {
        let has_match = change.matches > 0;
        if change.is_stored && change.presence > 0 && has_match {
            let (own, _) = side.swap(&mut self.left, &mut self.right);
            own.rows.set_matches(&self.key, change.matches, cx.storage)?;
        }
        if !(self.defers_unmatched && change.is_stored) {
            self.matcher.single(side, row.values, has_match, change.weight, out);
        }
        Ok(())
    }
}

impl Operator for HashJoin {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        let side = Side::of_port(input.port);
        let mut budget = Budget::default();
        while let Some(row) = input.peek(out) {
            let probe = match self.probe.take() {
                Some(probe) => Some(probe),
                None => self.start(side, row, out, cx)?,
            };
            if let Some(mut probe) = probe {
                self.scan(side, row, &mut probe, &mut budget, out, cx)?;
                if probe.is_suspended {
                    self.probe = Some(probe);
                    break;
                }
                self.finish(side, row, probe.change, out, cx)?;
            }
            input.advance();
        }
        Ok(())
    }

    fn flush(&mut self, out: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        let mut budget = Budget::default();
        for index in [&mut self.left, &mut self.right] {
            let side = index.layout.side;
            let Some(horizon) = index.layout.band.and_then(|band| band.horizon(cx)) else {
                continue;
            };
            let progress = index.rows.expire(horizon, &mut budget, cx.storage, &mut |row| {
                if self.defers_unmatched {
                    self.matcher.single(side, row.values, row.matches > 0, row.count, out);
                }
                if out.is_full() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            })?;
            if progress == Progress::More {
                return Ok(progress);
            }
        }
        Ok(Progress::Done)
    }

    fn watermark(&self, column: usize, cx: &Context<'_>) -> Option<Timestamp> {
        let (_, band) = self.watermarks.iter().find(|(output, _)| *output == column)?;
        band.horizon(cx)
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        self.left.rows.states().into_iter().chain(self.right.rows.states()).collect()
    }
}
