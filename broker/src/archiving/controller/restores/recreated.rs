//! Detects that the default restore point has a recreated topic, although the user may want the
//! deleted one. A Topic resource or a producer can recreate a topic without the user noticing.

use std::fmt;

use archive::{ArchiveError, Bucket, Point};
use archive_api::{PointId, RestoreRequest};

use super::time_of;

/// A deleted topic whose name a newer topic has.
#[derive(Clone, Debug)]
pub(super) struct Predecessor {
    pub(super) name: String,
    last_point: PointId,
}

impl fmt::Display for Predecessor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = time_of(self.last_point);
        write!(f, "{} with --time {time} (recoveryTarget.time)", self.name)
    }
}

/// Returns the predecessors of the requested topics, unless the request selects its point.
pub(super) async fn find_all(
    bucket: &Bucket,
    newest: &Point,
    point: &Point,
    request: &RestoreRequest,
) -> Result<Vec<Predecessor>, ArchiveError> {
    let mut predecessors = Vec::new();
    if request.target.backup.is_some() || request.target.time_ms.is_some() {
        return Ok(predecessors);
    }
    for topic in &request.topics {
        predecessors.extend(find(bucket, newest, point, &topic.name).await?);
    }
    Ok(predecessors)
}

/// Returns the last topic named `name` that was deleted before `point`. It skips empty ones, which
/// result from deleting a topic again after it was recreated.
async fn find(
    bucket: &Bucket,
    newest: &Point,
    point: &Point,
    name: &str,
) -> Result<Option<Predecessor>, ArchiveError> {
    for deleted in point.deleted_topics.iter().rev() {
        if deleted.name != name || !newest.retains(deleted.point.sequence) {
            continue;
        }
        match bucket.point(deleted.point.sequence).await {
            Ok(last) if !has_records(&last, name) => {}
            Err(error) if error.is_transient() && !error.is_damage() => return Err(error),
            // An unreadable point may have records, and must not block a restore of the new topic.
            _ => return Ok(Some(Predecessor { name: name.to_owned(), last_point: deleted.point })),
        }
    }
    Ok(None)
}

/// Returns the requested topics that have no records at `point`.
pub(super) fn empty_topics(point: &Point, request: &RestoreRequest) -> Vec<String> {
    let names = request.topics.iter().map(|topic| &topic.name);
    names.filter(|name| !has_records(point, name)).cloned().collect()
}

fn has_records(point: &Point, name: &str) -> bool {
    let Some((_, topic)) = point.topic_named(name) else { return false };
    topic.partitions.iter().any(|entry| entry.end > entry.start)
}
