//! Task counts of exactly-once sources (KIP-618). The leader writes `tasks-fencing-<name>`:
//! `{"task-count":n}` to the config topic after fencing the producers of all previous task configs.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use serde_json::{Value as Json, json};

use crate::herder::config_record::COMMIT;
use crate::kafka::LogRecord;

const RECORD_PREFIX: &str = "tasks-fencing-";

/// A connector's fencing state. It outlives the connector, as the producers may.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct TaskCount {
    /// The tasks that were last allowed to start.
    tasks: u32,
    /// Whether no task configurations were committed since.
    pub(super) is_current: bool,
    /// Number of task config commits since then.
    commits: u64,
}

impl TaskCount {
    /// Returns the number of producers to fence before starting `tasks` tasks. A single task fences
    /// a single predecessor itself.
    pub(super) fn to_fence(self, tasks: u32) -> u32 {
        if (self.tasks, tasks) == (1, 1) { 0 } else { self.tasks }
    }
}

/// Clones share the counts.
#[derive(Clone, Debug, Default)]
pub(crate) struct TaskCounts {
    counts: Arc<Mutex<BTreeMap<String, TaskCount>>>,
    fencing: Arc<Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<()>>>>>,
}

impl TaskCounts {
    pub(super) fn record(name: &str, tasks: u32) -> (String, Option<String>) {
        (format!("{RECORD_PREFIX}{name}"), Some(json!({ "task-count": tasks }).to_string()))
    }

    pub(super) fn get(&self, name: &str) -> TaskCount {
        self.counts.lock().get(name).copied().unwrap_or_default()
    }

    /// Returns the lock that serializes fencing for a connector.
    pub(super) fn fencing_lock(&self, name: &str) -> Arc<tokio::sync::Mutex<()>> {
        let mut locks = self.fencing.lock();
        locks.retain(|_, lock| Arc::strong_count(lock) > 1);
        Arc::clone(locks.entry(name.to_owned()).or_default())
    }

    pub(crate) fn observe(&self, record: &LogRecord) {
        let key = record.key.as_deref().and_then(|key| std::str::from_utf8(key).ok());
        let key = key.unwrap_or_default();
        let mut counts = self.counts.lock();
        if let Some(name) = key.strip_prefix(COMMIT) {
            let count = counts.entry(name.to_owned()).or_default();
            count.is_current = false;
            count.commits += 1;
        } else if let Some(name) = key.strip_prefix(RECORD_PREFIX)
            && let Some(tasks) = record.value.as_deref().and_then(parse)
        {
            counts.insert(name.to_owned(), TaskCount { tasks, is_current: true, commits: 0 });
        }
    }
}

fn parse(value: &[u8]) -> Option<u32> {
    let json: Json = serde_json::from_slice(value).ok()?;
    u32::try_from(json.get("task-count")?.as_u64()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn count_is_current_until_next_commit() {
        let counts = TaskCounts::default();
        let observe = |(key, value): (String, Option<String>)| {
            counts.observe(&LogRecord { key: Some(key.into()), value: value.map(Into::into) });
        };
        assert_eq!((counts.get("a").is_current, counts.get("a").to_fence(3)), (false, 0));
        observe(TaskCounts::record("a", 3));
        assert!(counts.get("a").is_current);
        observe(("commit-a".to_owned(), Some(r#"{"tasks":1}"#.to_owned())));
        assert_eq!((counts.get("a").is_current, counts.get("a").to_fence(1)), (false, 3));
        let fenced = counts.get("a");
        observe(("commit-a".to_owned(), Some(r#"{"tasks":3}"#.to_owned())));
        assert_ne!(counts.get("a"), fenced, "a commit during the fencing is noticed");
        observe(TaskCounts::record("a", 1));
        assert_eq!((counts.get("a").to_fence(1), counts.get("a").to_fence(0)), (0, 1));
    }
}
