//! The figures derived from rounds.

use crate::harness::stats::Spread;
use crate::harness::{Kind, Round, Series, WarmUp};

pub(super) const WARM_UP_NOTE: &str =
    "† A system reached the warm-up limit before it was stable, and may be faster than shown.";

#[derive(Debug, Clone, Copy)]
pub(super) enum Metric {
    Throughput,
    Efficiency,
    CommitRate,
    CommitEfficiency,
    P99,
    Seconds,
    CpuSeconds,
    Memory,
}

impl Metric {
    pub(super) fn of(kind: Kind) -> [Self; 3] {
        match kind {
            Kind::Throughput => [Self::Throughput, Self::Efficiency, Self::Memory],
            Kind::Commits => [Self::CommitRate, Self::CommitEfficiency, Self::Memory],
            Kind::Latency => [Self::P99, Self::Efficiency, Self::Memory],
            Kind::Duration => [Self::Seconds, Self::CpuSeconds, Self::Memory],
        }
    }

    pub(super) fn heading(self) -> &'static str {
        match self {
            Self::Throughput => "1,000 records/s",
            Self::Efficiency => "1,000 records/CPU s",
            Self::CommitRate => "Commits/s",
            Self::CommitEfficiency => "Commits/CPU s",
            Self::P99 => "p99 latency, ms",
            Self::Seconds => "Seconds",
            Self::CpuSeconds => "CPU seconds",
            Self::Memory => "Peak memory, MiB",
        }
    }

    fn value(self, round: &Round) -> Option<f64> {
        match self {
            Self::Throughput => Some(round.per_second() / 1e3),
            Self::Efficiency => Some(round.per_cpu_second() / 1e3),
            Self::CommitRate => Some(round.per_second()),
            Self::CommitEfficiency => Some(round.per_cpu_second()),
            Self::P99 => round.p99_ms,
            Self::Seconds => Some(round.seconds),
            Self::CpuSeconds => Some(round.cpu_seconds),
            Self::Memory => Some(round.peak_bytes as f64 / f64::from(1 << 20)),
        }
    }

    pub(super) fn spread(self, series: &Series) -> Option<Spread> {
        Spread::of(series.rounds.iter().filter_map(|round| self.value(round)))
    }

    /// Compares the rounds pairwise. A ratio above 1 favours `subject`.
    pub(super) fn ratio(self, subject: &Series, other: &Series) -> Option<Spread> {
        Spread::of(subject.rounds.iter().zip(&other.rounds).filter_map(|(ours, theirs)| {
            let ratio = self.value(ours)? / self.value(theirs)?;
            let higher_is_better = matches!(
                self,
                Self::Throughput | Self::Efficiency | Self::CommitRate | Self::CommitEfficiency
            );
            Some(if higher_is_better { ratio } else { ratio.recip() })
        }))
    }
}

/// Returns a reference to [`WARM_UP_NOTE`] if it applies to one of `series`.
pub(super) fn warm_up_mark(series: &[&Series]) -> &'static str {
    let is_unstable = series.iter().any(|s| matches!(s.warm_up, WarmUp::LimitReached { .. }));
    if is_unstable { " †" } else { "" }
}
