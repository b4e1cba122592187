//! The rule that ends a warm-up.

use serde::{Deserialize, Serialize};

use super::Round;
use super::stats::Spread;

/// Largest gain between two windows that counts as stable.
const MAX_GAIN: f64 = 1.02;
/// Largest share of CPU time that the compiler threads of a warm JVM may use.
const MAX_COMPILER_SHARE: f64 = 0.05;
/// Minimum rounds per window for a JVM. Native code has only buffers and caches to fill.
const MIN_JIT_WINDOW: usize = 3;

/// The outcome of a warm-up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub(crate) enum WarmUp {
    Skipped,
    Stable { rounds: usize },
    LimitReached { rounds: usize },
}

/// Returns whether the work per CPU second has stopped rising.
///
/// Compares the last third of the rounds with the third before it. The windows grow with the
/// history, so a rise that is too slow to see between adjacent rounds still adds up. A plateau does
/// not count while the JIT compiler is busy, because faster code is about to be installed.
pub(super) fn is_stable(rounds: &[Round]) -> bool {
    let has_jit = rounds.iter().any(|round| round.compiler_seconds.is_some());
    let window = (rounds.len() / 3).max(if has_jit { MIN_JIT_WINDOW } else { 1 });
    let mut windows = rounds.rchunks_exact(window);
    let (Some(recent), Some(earlier)) = (windows.next(), windows.next()) else { return false };
    let rate = |rounds: &[Round]| {
        Spread::of(rounds.iter().map(Round::per_cpu_second)).map_or(0.0, |rates| rates.median)
    };
    rate(recent) <= rate(earlier) * MAX_GAIN && compiler_share(recent) <= MAX_COMPILER_SHARE
}

pub(super) fn compiler_share(rounds: &[Round]) -> f64 {
    let compiler: f64 = rounds.iter().map(|round| round.compiler_seconds.unwrap_or(0.0)).sum();
    compiler / (compiler + rounds.iter().map(|round| round.cpu_seconds).sum::<f64>())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the length of the warm-up, given each round's rate and compiler time.
    fn stable_after(mut curve: impl FnMut(i32) -> (f64, Option<f64>)) -> Option<usize> {
        let rounds = (0..300).map(|index| {
            let (rate, compiler_seconds) = curve(index);
            let records = (rate * 1e6) as u64;
            Round { records, cpu_seconds: 1.0, compiler_seconds, ..Round::default() }
        });
        let rounds: Vec<_> = rounds.collect();
        (0..=rounds.len()).find(|&count| is_stable(&rounds[..count]))
    }

    #[test]
    fn accepts_a_flat_rate_after_two_windows() {
        assert_eq!(stable_after(|_| (1.0, None)), Some(2));
        assert_eq!(stable_after(|_| (1.0, Some(0.01))), Some(6));
    }

    #[test]
    fn rejects_a_rise_of_one_percent_per_round() {
        assert_eq!(stable_after(|index| (1.01_f64.powi(index), Some(0.0))), None);
    }

    #[test]
    fn rejects_a_plateau_while_the_compiler_is_busy() {
        assert_eq!(stable_after(|_| (1.0, Some(0.1))), None);
    }

    #[test]
    fn one_slow_round_does_not_hide_a_rise() {
        let rate = |index| if index == 7 { 0.1 } else { 1.05_f64.powi(index) };
        assert_eq!(stable_after(|index| (rate(index), Some(0.0))), None);
    }

    #[test]
    fn noisy_jit_curve_ends_near_its_final_rate() {
        let remaining = |index: i32| 0.9_f64.powi(index + 1);
        for seed in 0..100 {
            let mut random = fastrand::Rng::with_seed(seed);
            let rounds = stable_after(|index| {
                let noise = 0.9 + 0.2 * random.f64();
                ((1.0 - remaining(index)) * noise, Some(remaining(index)))
            });
            assert!(remaining(rounds.unwrap() as i32) < 0.03, "seed {seed}: {rounds:?}");
        }
    }
}
