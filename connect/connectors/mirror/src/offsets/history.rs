//! A bounded history of non-overlapping runs. No I/O.

use super::{Direction, Run, Translated};

/// Maximum number of runs kept per partition.
const MAX_RUNS: usize = 256;
/// Number of most recent runs that are never evicted.
const RECENT_RUNS: usize = 128;

/// Runs in ascending order of both source and target offsets.
#[derive(Clone, Debug, Default)]
pub(super) struct History {
    runs: Vec<Run>,
}

impl History {
    pub(super) fn last(&self) -> Option<Run> {
        self.runs.last().copied()
    }

    pub(super) fn source_end(&self) -> i64 {
        self.last().map_or(0, Run::source_end)
    }

    pub(super) fn add(&mut self, run: Run) {
        // Trim the runs that overlap the new one. Each is an earlier sync of the same run, or
        // covers records that were replicated again.
        while let Some(last) = self.runs.last_mut() {
            last.length = last.length.min(run.source - last.source).min(run.target - last.target);
            if last.length > 0 {
                break;
            }
            self.runs.pop();
        }
        match self.runs.last_mut() {
            Some(last) if last.is_continued_by(run) => last.length += run.length,
            _ => self.runs.push(run),
        }
        if self.runs.len() > MAX_RUNS {
            self.evict_one();
        }
    }

    /// Evicts the run whose removal leaves the smallest gap relative to its age. The further a
    /// group lags, the more records it may therefore reread.
    fn evict_one(&mut self) {
        let newest = self.source_end();
        let cost = |window: &[Run]| {
            let gap = window[2].source - window[0].source_end();
            gap as f64 / (newest - window[2].source) as f64
        };
        let costs = self.runs.windows(3).take(MAX_RUNS - RECENT_RUNS).map(cost).enumerate();
        if let Some((before, _)) = costs.min_by(|(_, a), (_, b)| a.total_cmp(b)) {
            self.runs.remove(before + 1);
        }
    }

    pub(super) fn translate(&self, offset: i64, direction: Direction) -> Option<Translated> {
        let (from, to, length) = self
            .runs
            .iter()
            .map(|run| match direction {
                Direction::SourceToTarget => (run.source, run.target, run.length),
                Direction::TargetToSource => (run.target, run.source, run.length),
            })
            .rfind(|(from, ..)| *from <= offset)?;
        let consumed = (offset - from).min(length);
        Some(Translated { offset: to + consumed, max_rereads: offset - from - consumed })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_first_and_recent_runs() {
        let mut history = History::default();
        let runs =
            Vec::from_iter((0..1000).map(|item| Run { source: item, target: 2 * item, length: 1 }));
        runs.iter().for_each(|run| history.add(*run));
        assert_eq!((history.runs.len(), history.runs[0]), (MAX_RUNS, runs[0]));
        assert!(history.runs.ends_with(&runs[1000 - RECENT_RUNS..]));
    }
}
