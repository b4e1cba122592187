//! Describes the damage that an administrator must act on.

use std::collections::BTreeMap;

use archive::{Damage, Point};

const MAX_NAMED_BACKUPS: usize = 10;

/// Describes the damage of the newest point and of the backups, or else that of earlier points.
pub(super) fn describe(newest: &Point) -> Option<String> {
    let backups = newest.backups.iter();
    let backups: Vec<_> = backups
        .filter_map(|(name, id)| Some((name.as_str(), newest.damage_of(id.sequence)?)))
        .collect();
    let names: Vec<_> = backups.iter().take(MAX_NAMED_BACKUPS).map(|(name, _)| *name).collect();
    let backup_list = match (names.join(", "), backups.len() - names.len()) {
        (name, 0) if names.len() == 1 => format!("backup {name}"),
        (names, 0) => format!("backups {names}"),
        (names, more) => format!("backups {names} and {more} more"),
    };
    let (affected, damage) = match (newest.own_damage().next(), backups.first()) {
        (Some(damage), None) => ("newest restore point".to_owned(), damage),
        (Some(damage), Some(_)) => (format!("newest restore point and the {backup_list}"), damage),
        (None, Some((_, damage))) => (backup_list, *damage),
        (None, None) => {
            let oldest = newest.oldest.sequence;
            let Some(damage) = newest.damage.iter().find(|it| it.last_point >= oldest) else {
                return truncation(newest);
            };
            let first = oldest.max(*damage.points().start());
            (format!("earlier restore points {first} to {}", damage.last_point), damage)
        }
    };
    let records = records(newest, damage).unwrap_or_default();
    // Only leaders upload, and a leader may have started after these records.
    let advice = if damage.last_point == newest.id.sequence && !records.is_empty() {
        ". If this persists, make a replica that still has these records on disk the leader"
    } else {
        ""
    };
    Some(format!(
        "The {affected} cannot be restored completely: {}{records}{advice}",
        damage.reason
    ))
}

/// Returns the damaged backups, each with the error of one of its objects.
pub(super) fn by_backup(newest: &Point) -> BTreeMap<String, String> {
    let backups = newest.backups.iter();
    backups
        .filter_map(|(name, id)| {
            Some((name.clone(), newest.damage_of(id.sequence)?.reason.clone()))
        })
        .collect()
}

fn records(newest: &Point, damage: &Damage) -> Option<String> {
    let (topic, partition, offsets) = damage.object.records()?;
    let topic = &newest.topics.get(&topic)?.name;
    let first = offsets.start();
    let last = offsets.end();
    Some(format!(" (offsets {first} to {last} of {topic}-{partition})"))
}

/// Describes the records that a leader has dropped from the archive within its retention.
fn truncation(newest: &Point) -> Option<String> {
    let (name, _) = newest.last_truncation().filter(|(_, at)| *at >= newest.oldest.sequence)?;
    Some(format!(
        "A leader lacks archived records, which new restore points omit: restore them from the backup \
         {name}, or delete it"
    ))
}
