//! Deletes the objects that no retained point names.
//!
//! An object is named by consecutive points, from the one whose number it has. If that number is not
//! above the oldest retained point, the object is therefore either named by that point or by a pinned
//! one, or by no point that can still be read. This covers expired data and failed uploads alike, and
//! needs no state. The retained points only shrink, so a sweep by a deposed controller is safe too.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher};

use futures_util::{StreamExt, TryStreamExt, stream};
use planted_bugs::planted;

use crate::key::{DATA, POINTS};
use crate::{ArchiveError, Bucket, Key, Point};

const CONCURRENT_REQUESTS: usize = 16;

/// The objects that retained points name. There can be many millions, so it stores only the hashes of
/// their keys. A collision retains an unused object.
#[derive(Default)]
struct Named {
    hashes: Vec<u64>,
    /// The pages that have been read.
    pages: HashSet<Key>,
}

fn hash(key: &Key) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.hash(&mut hasher);
    hasher.finish()
}

/// Deletes the points that the committed point `newest` does not retain, and then the objects that
/// only they needed. Returns the number of deleted objects.
///
/// # Errors
/// If the store fails, or a retained point or page cannot be read. No data is deleted in that case.
pub async fn sweep(bucket: &Bucket, newest: &Point) -> Result<usize, ArchiveError> {
    let (oldest, pinned) = (newest.oldest.sequence, newest.pinned());
    let mut points = bucket.list(POINTS, "").await?;
    points.retain(|key| key.sequence().is_some_and(|it| it < oldest && !pinned.contains(&it)));
    delete_all(bucket, &points).await?;

    let mut named = Named::default();
    for sequence in pinned.into_iter().chain([oldest]) {
        mark(bucket, &bucket.point(sequence).await?, &mut named).await?;
    }
    planted!(RecentObjectCollected, oldest => oldest + 1);
    let mut hashes = named.hashes;
    hashes.sort_unstable();
    let is_unused = move |key: &Key| {
        key.sequence().is_some_and(|it| it <= oldest) && hashes.binary_search(&hash(key)).is_err()
    };
    let objects = bucket.scan(DATA, "", is_unused).await?;
    planted!(OrphansKept, objects => Vec::new());
    delete_all(bucket, &objects).await?;
    Ok(points.len() + objects.len())
}

async fn mark(bucket: &Bucket, point: &Point, named: &mut Named) -> Result<(), ArchiveError> {
    named.hashes.push(hash(&point.metadata));
    named.hashes.extend(point.tails.iter().map(|tail| hash(&tail.key)));
    let mut requests = Vec::new();
    for entry in point.topics.values().flat_map(|topic| &topic.partitions) {
        let rewritten = entry.rewrite.iter().map(|rewrite| &rewrite.chunks);
        for page in rewritten.chain([&entry.chunks]).flat_map(|list| list.pages_from(i64::MIN)) {
            if !page.key.is_attached() && named.pages.insert(page.key.clone()) {
                named.hashes.push(hash(&page.key));
                requests.push(page.load(bucket));
            }
        }
    }
    let mut pages = stream::iter(requests).buffer_unordered(CONCURRENT_REQUESTS);
    while let Some(chunks) = pages.try_next().await? {
        named.hashes.extend(chunks.iter().map(|chunk| hash(&chunk.key)));
    }
    Ok(())
}

async fn delete_all(bucket: &Bucket, keys: &[Key]) -> Result<(), ArchiveError> {
    for keys in keys.chunks(CONCURRENT_REQUESTS) {
        let requests: Vec<_> = keys.iter().map(|key| bucket.delete(key)).collect();
        futures_util::future::try_join_all(requests).await?;
    }
    Ok(())
}
