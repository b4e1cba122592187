//! Describes how the result of a restore differs from what its request suggests. No I/O.

use archive::Skipped;
use archive_api::{ALLOW_PARTIAL, PointId, RETENTION_SUSPENDED};

use super::retention::Expiring;
use super::time_of;

const MAX_LISTED: usize = 10;
const HOUR_MS: i64 = 60 * 60 * 1000;
/// An older source may be that of an earlier disaster.
const USUAL_SOURCE_AGE_MS: i64 = 2 * HOUR_MS;

#[derive(Debug, Default)]
pub(super) struct Caveats {
    pub(super) lost_settings: Option<String>,
    /// The deleted topics that had the names of restored ones, each with the option that selects it.
    pub(super) predecessors: Vec<String>,
    /// The requested topics that have no records at the point.
    pub(super) empty: Vec<String>,
    pub(super) skipped: Option<Skipped>,
    /// The number of the selected point.
    pub(super) sequence: u64,
    /// The other points that match the requested time.
    pub(super) alternatives: Vec<PointId>,
    pub(super) damaged_points: Option<String>,
    /// How much older than requested the point is, if that is unusual.
    pub(super) shortfall_ms: Option<i64>,
    pub(super) partial_reason: Option<String>,
    /// The lost ranges of tiered topics that remain in the archive.
    pub(super) unreadable: Vec<String>,
    pub(super) omitted: Vec<String>,
    /// The topics that have fewer replicas than they had.
    pub(super) reduced: Vec<String>,
    pub(super) expiring: Expiring,
    /// The age of the newest point in a recovery's source.
    pub(super) source_age_ms: Option<i64>,
}

impl Caveats {
    pub(super) fn message(&self) -> Option<String> {
        let shortfall = self.shortfall_ms.map(|ms| {
            format!(
                "the restore point is {} s older than requested, because later ones are missing or \
                 partial; {ALLOW_PARTIAL} accepts partial ones",
                ms / 1000
            )
        });
        let old_source = self.source_age_ms.filter(|ms| *ms > USUAL_SOURCE_AGE_MS).map(|ms| {
            format!(
                "the source was last written {} hours before this recovery, so check that no later \
                 cluster has a newer archive",
                ms / HOUR_MS
            )
        });
        let describe = |other: &PointId| {
            let order = if other.sequence < self.sequence { "earlier" } else { "later" };
            format!("{} (taken {order})", time_of(*other))
        };
        let alternatives: Vec<String> = self.alternatives.iter().map(describe).collect();
        join([
            self.lost_settings.clone(),
            list(&self.predecessors).map(|topics| {
                format!(
                    "the archive also has a deleted topic of the same name, so if you need its \
                     records, restore {topics}"
                )
            }),
            list(&self.empty).map(|topics| format!("the restore point has no records of {topics}")),
            list(&alternatives).map(|points| {
                format!(
                    "the requested time occurred more than once because a clock was set back, so \
                     check the restored records, and to get another matching point, restore to its \
                     exact time: {points}"
                )
            }),
            self.damaged_points.clone(),
            self.skipped.as_ref().map(ToString::to_string).or(shortfall),
            self.partial_reason.as_ref().map(|it| format!("the restore point is partial: {it}")),
            list(&self.unreadable).map(|ranges| {
                format!(
                    "{ranges} are lost, and skipping them needs disks that can hold their tiered \
                     topics, so consumers must seek past them, and new backups wait until \
                     kafka-delete-records has removed them"
                )
            }),
            list(&self.omitted).map(|topics| {
                format!("topics that were being restored at this point are omitted: {topics}")
            }),
            list(&self.reduced).map(|topics| {
                format!("the cluster has too few brokers for all replicas of {topics}")
            }),
            list(&self.expiring.suspended).map(|topics| {
                format!(
                    "retention would delete restored records of {topics}, so the restore has set \
                     {RETENTION_SUSPENDED}=true, which `vltava backup resume-retention` removes"
                )
            }),
            list(&self.expiring.requested).map(|topics| {
                format!("the requested retention will delete restored records of {topics}")
            }),
            old_source,
        ])
    }
}

/// Combines the parts of a message, if there are any.
pub(super) fn join(parts: impl IntoIterator<Item = Option<String>>) -> Option<String> {
    parts.into_iter().flatten().reduce(|text, part| format!("{text}; {part}"))
}

fn list(items: &[String]) -> Option<String> {
    let named = items[..items.len().min(MAX_LISTED)].join(", ");
    match items.len().saturating_sub(MAX_LISTED) {
        _ if items.is_empty() => None,
        0 => Some(named),
        more => Some(format!("{named} and {more} more")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warns_of_a_source_that_may_have_a_successor() {
        let message = |hours: i64| {
            Caveats { source_age_ms: Some(hours * HOUR_MS), ..Caveats::default() }.message()
        };
        assert_eq!(message(1), None);
        assert!(message(30).unwrap().contains("last written 30 hours before"));
    }

    #[test]
    fn names_the_exact_time_of_another_matching_point() {
        let alternatives = vec![PointId { sequence: 2, time_ms: 1_234 }];
        let caveats = Caveats { sequence: 6, alternatives, ..Caveats::default() };
        let message = caveats.message().unwrap();
        assert!(message.ends_with("1970-01-01T00:00:01.234Z (taken earlier)"), "{message}");
    }

    #[test]
    fn names_a_limited_number_of_topics() {
        assert_eq!(Caveats::default().message(), None);
        let omitted = (0..12).map(|number| format!("t{number}")).collect();
        let caveats =
            Caveats { omitted, partial_reason: Some("late".into()), ..Caveats::default() };
        let message = caveats.message().unwrap();
        assert!(message.starts_with("the restore point is partial: late; topics"), "{message}");
        assert!(message.ends_with("t8, t9 and 2 more"), "{message}");
    }
}
