//! Small types that several parts share.

use std::hash::Hash;

/// Returns wall-clock milliseconds since the Unix epoch.
pub(crate) fn now_ms() -> i64 {
    std::time::SystemTime::now()
        .duration_since(std::time::UNIX_EPOCH)
        .map_or(0, |d| i64::try_from(d.as_millis()).unwrap_or(i64::MAX))
}

/// Groups items by topic (its name, or name and id), keeping the order of first appearance, as most
/// requests want them.
pub(crate) fn by_topic<K: Clone + Eq + Hash, T>(
    items: impl IntoIterator<Item = (K, T)>,
) -> Vec<(K, Vec<T>)> {
    let mut topics: Vec<(K, Vec<T>)> = Vec::new();
    let mut index = std::collections::HashMap::new();
    for (topic, item) in items {
        let at = *index.entry(topic.clone()).or_insert_with(|| {
            topics.push((topic, Vec::new()));
            topics.len() - 1
        });
        topics[at].1.push(item);
    }
    topics
}
