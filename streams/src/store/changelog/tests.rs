use super::*;
use crate::store::meta::Position;
use protocol::Uuid;

fn names() -> Vec<Str> {
    vec![Str::from("a"), Str::from("b")]
}

fn progress(commit: u64, incarnation: u64, next: i64) -> Progress {
    let mut progress = Progress { commit, incarnation, ..Progress::default() };
    let position = Position { topic_id: Uuid([9; 16]), next, epoch: 3 };
    progress.positions.insert((Str::from("lines"), 0), position);
    progress
}

fn change(store: usize, key: &'static str, value: &'static str) -> Change {
    let value = (!value.is_empty()).then(|| Bytes::from_static(value.as_bytes()));
    Change { store, key: Bytes::from_static(key.as_bytes()), value, timestamp_ms: 1 }
}

fn commit(
    commit: u64,
    incarnation: u64,
    changes: &[(usize, &'static str, &'static str)],
) -> Vec<ChangelogRecord> {
    let changes = changes.iter().map(|(s, k, v)| change(*s, k, v)).collect();
    let next = i64::try_from(commit).unwrap() * 10;
    commit_records(&names(), &[-1, -1], changes, &progress(commit, incarnation, next), None)
}

/// Returns the restored rows and the restoration result.
fn restore(records: &[ChangelogRecord]) -> (Vec<(usize, String, String)>, Restored) {
    let mut readers: Vec<ChangelogReader> =
        names().iter().map(|_| ChangelogReader::new(-1)).collect();
    let mut state = std::collections::BTreeMap::new();
    let mut apply = |store: usize, (key, value, _): Row| {
        match value {
            Some(value) => state.insert((store, key), value),
            None => state.remove(&(store, key)),
        };
    };
    for (offset, record) in (0..).zip(records) {
        let row = (record.key.clone(), record.value.clone(), record.timestamp_ms);
        let mut rows = Vec::new();
        readers[record.store].read(offset, row, Some(record.header.clone()), &mut rows);
        for row in rows {
            apply(record.store, row);
        }
    }
    let restored = finish(&names(), readers);
    for (store, row) in restored.rows.clone() {
        apply(store, row);
    }
    let text = |bytes: &Bytes| String::from_utf8(bytes.to_vec()).unwrap();
    let state = state.iter().map(|((s, k), v)| (*s, text(k), text(v))).collect();
    (state, restored)
}

fn row(store: usize, key: &str, value: &str) -> (usize, String, String) {
    (store, key.to_owned(), value.to_owned())
}

#[test]
fn finished_commits_are_applied_in_order() {
    let mut log = commit(1, 7, &[(0, "x", "1"), (1, "y", "1")]);
    log.extend(commit(2, 7, &[(0, "x", "2"), (0, "z", "1")]));
    log.extend(commit(3, 7, &[(0, "z", ""), (1, "y", "3")]));
    let (state, restored) = restore(&log);
    assert_eq!(state, [row(0, "x", "2"), row(1, "y", "3")]);
    assert_eq!(restored.progress, Some(progress(3, 7, 30)));
    assert_eq!((restored.unfinished, restored.highest), (None, 3));
}

#[test]
fn incomplete_commit_is_not_applied() {
    let first = commit(1, 7, &[(0, "x", "1"), (1, "y", "1")]);
    let second = commit(2, 7, &[(0, "x", "2"), (0, "z", "2"), (1, "y", "2")]);
    // Each changelog may have any prefix of its own records.
    for (in_a, in_b) in [(0, 1), (1, 0), (1, 1), (2, 0)] {
        let mut log = first.clone();
        log.extend(second.iter().filter(|r| r.store == 0).take(in_a).cloned());
        log.extend(second.iter().filter(|r| r.store == 1).take(in_b).cloned());
        let (state, restored) = restore(&log);
        assert_eq!(state, [row(0, "x", "1"), row(1, "y", "1")], "{in_a} {in_b}");
        assert_eq!(restored.progress, Some(progress(1, 7, 10)));
        let (id, keys) = restored.unfinished.unwrap();
        assert_eq!((id, keys.len()), ((2, 7), in_a + in_b));
    }
    let all: Vec<_> = first.into_iter().chain(second).collect();
    assert_eq!(restore(&all).1.unfinished, None);
}

/// A zombie commits between the next owner's reads of two changelogs.
#[test]
fn transaction_that_only_one_changelog_had_is_torn() {
    const PROGRESS: &str = "vltava.progress.";
    let mut log = commit(1, 7, &[(0, "x", "1"), (1, "y", "1"), (1, PROGRESS, "p")]);
    assert!(!restore(&log).1.is_torn);
    log.retain(|record| record.store == 1);
    let (_, restored) = restore(&log);
    assert!(restored.is_torn && restored.unfinished.is_none());
}

#[test]
fn compensation_rolls_back_unfinished_commit() {
    let mut log = commit(1, 7, &[(0, "x", "1")]);
    log.extend(commit(2, 7, &[(0, "x", "2"), (0, "z", "2")]).into_iter().take(1));
    let undo = |incarnation, changes| {
        commit_records(&names(), &[-1, -1], changes, &progress(5, incarnation, 10), Some((2, 7)))
    };
    // One compensation attempt is also interrupted.
    log.extend(undo(8, vec![change(0, "x", "1"), change(0, "z", "")]).into_iter().take(1));
    assert_eq!(restore(&log).0, [row(0, "x", "1")]);
    log.extend(undo(9, vec![change(0, "x", "1"), change(0, "z", "")]));
    let (state, restored) = restore(&log);
    assert_eq!(state, [row(0, "x", "1")]);
    assert_eq!(restored.unfinished, None);
    assert_eq!(restored.progress, Some(progress(5, 9, 10)));
    log.extend(commit(6, 9, &[(0, "z", "3")]));
    assert_eq!(restore(&log).0, [row(0, "x", "1"), row(0, "z", "3")]);
    // The compensation still applies after compaction.
    let compacted: Vec<_> = log.split_off(3);
    assert_eq!(restore(&compacted).0, [row(0, "x", "1"), row(0, "z", "3")]);
}

#[test]
fn claim_after_its_commit_belongs_to_an_earlier_log() {
    let names = [Str::from("a")];
    let write = |commit, claim, keys: &[&'static str], value| {
        let progress = progress(commit, commit, 10);
        let changes = keys.iter().map(|key| change(0, key, value)).collect();
        commit_records(&names, &[claim], changes, &progress, None)
    };
    // The log restarted while a worker with a claim at this offset was writing.
    for claim in [0, 1, 5000] {
        let mut log = write(7, claim, &["x", "y", "z"], "old");
        log.push(claim_record(0, 8, 8, None));
        log.extend(write(8, 3, &["x", "y", "z"], "new"));
        let mut reader = ChangelogReader::new(-1);
        let mut rows = Vec::new();
        for (offset, record) in (0..).zip(log) {
            let row = (record.key, record.value, record.timestamp_ms);
            reader.read(offset, row, Some(record.header), &mut rows);
        }
        assert_eq!(reader.claim(), 3);
        let restored = finish(&names, vec![reader]);
        rows.extend(restored.rows.into_iter().map(|(_, row)| row));
        let values: Vec<_> = rows.iter().map(|(_, value, _)| value.as_deref().unwrap()).collect();
        assert_eq!(values, [b"new"; 3], "{claim}");
        assert_eq!((restored.progress, restored.stale), (Some(progress(8, 8, 10)), Vec::new()));
    }
}

#[test]
fn applies_foreign_records_unchanged() {
    let mut reader = ChangelogReader::new(-1);
    let row = (Bytes::from_static(b"k"), Some(Bytes::from_static(b"v")), 5);
    for header in [None, Some(Bytes::from_static(b"\x01xx"))] {
        let mut rows = Vec::new();
        reader.read(0, row.clone(), header, &mut rows);
        assert_eq!(rows, std::slice::from_ref(&row));
    }
}

#[test]
fn decoding_arbitrary_header_never_panics() {
    let whole = commit(2, 7, &[(0, "x", "2")]).remove(0).header;
    assert!(Header::decode(whole.clone()).is_ok());
    for i in 0..whole.len() {
        assert!(Header::decode(whole.slice(..i)).is_err(), "cut at {i}");
    }
}

#[test]
fn merged_tasks_combine_their_progress() {
    let written = |store, commit, topic: &'static str, variable: &'static str| {
        let mut progress = progress(commit, 1, 10);
        let position = progress.positions.pop_first().unwrap().1;
        progress.positions.insert((topic.into(), 0), position);
        progress.variables.insert(variable.into(), 5);
        commit_records(&names(), &[-1, -1], vec![change(store, "k", "v")], &progress, None)
    };
    let restored = |topic_of_b| {
        let records = [written(1, 3, topic_of_b, "of-b"), written(0, 7, "orders", "of-a")].concat();
        let progress = restore(&records).1.progress.unwrap();
        (progress.commit, progress.positions.len(), progress.variables.into_keys().collect())
    };
    assert_eq!(restored("payments"), (7, 2, vec![Str::from("of-a"), Str::from("of-b")]));
    // The same task has removed its variable between the two commits.
    assert_eq!(restored("orders"), (7, 1, vec![Str::from("of-a")]));
}
