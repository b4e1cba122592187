//! Scrubs a segment out of turn if a reader has met a disk error in it, or if its directory is gone.
//!
//! Appends to a deleted file succeed, so only a look at the directory reveals that they are lost.

use std::collections::BTreeMap;
use std::time::Duration;

use protocol::Uuid;
use tokio::time::{Instant, sleep};

use super::{DirectoryContext, scrubber};
use crate::partition::Partition;

const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Consumers keep retrying a segment that cannot be repaired, which must not keep the disk busy.
const RESCRUB_DELAY: Duration = Duration::from_mins(10);

#[derive(Debug, Default)]
struct Watched {
    end_offset: i64,
    /// The last segment whose scrub led to no repair, and when.
    fruitless: Option<(i64, Instant)>,
}

pub(super) async fn run(context: DirectoryContext) {
    let mut watched = BTreeMap::new();
    while context.shutdown.run_until_cancelled(sleep(CHECK_INTERVAL)).await.is_some() {
        watched = context.blocking(|it| check_all(it, watched)).await.unwrap_or_default();
    }
}

fn check_all(
    context: &DirectoryContext,
    mut before: BTreeMap<(Uuid, i32), Watched>,
) -> BTreeMap<(Uuid, i32), Watched> {
    let mut after = BTreeMap::new();
    for partition in context.partitions() {
        let key = (partition.topic_id, partition.index);
        let mut watched = before.remove(&key).unwrap_or_default();
        watched.check(context, &partition);
        after.insert(key, watched);
    }
    after
}

impl Watched {
    fn check(&mut self, context: &DirectoryContext, partition: &Partition) {
        let end_offset = partition.end_offset();
        if std::mem::replace(&mut self.end_offset, end_offset) != end_offset {
            partition.check_last_segment_exists();
        }
        let Some(base_offset) = partition.take_suspect_offset() else { return };
        let is_recent =
            |(base, at): (i64, Instant)| base == base_offset && at.elapsed() < RESCRUB_DELAY;
        // Reads keep failing until known damage is repaired.
        if partition.needs_repair(base_offset) || self.fruitless.is_some_and(is_recent) {
            return;
        }
        scrubber::scrub(context, partition, base_offset, scrubber::max_rate(context));
        let is_intact = !partition.needs_repair(base_offset);
        self.fruitless = is_intact.then(|| (base_offset, Instant::now()));
    }
}
