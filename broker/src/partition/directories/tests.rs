use std::path::Path;

use storage::{Disk, OsDisk};

use super::*;

const FIRST: Uuid = Uuid([1; 16]);
const SECOND: Uuid = Uuid([2; 16]);
const THIRD: Uuid = Uuid([3; 16]);

fn replica(number: u8) -> Key {
    (Uuid([100 + number; 16]), 0)
}

/// Loads placements as at startup.
fn places(dir: &Path, open: &[Uuid], closed: &[Uuid]) -> Places {
    let disk: Arc<dyn Disk> = Arc::new(OsDisk);
    let notes = Notes::read(&disk, dir).unwrap().unwrap_or_else(|| Notes::new(&disk, dir));
    Places::new(open.to_vec(), closed.to_vec(), Some(notes))
}

fn never(_: &Key, _: usize, _: usize) -> bool {
    false
}

#[test]
fn places_replicas_in_least_loaded_writable_directory() {
    let dir = tempfile::tempdir().unwrap();
    let mut places = places(dir.path(), &[FIRST, SECOND, THIRD], &[]);
    assert_eq!(places.found(&[(replica(0), vec![0])], never).unwrap(), []);
    let new: Vec<_> = (1..6).map(|number| (replica(number), "t")).collect();
    places.give(&new, &[true, true, false], &[true; 3]).unwrap();
    let at: Vec<_> = (0..6).map(|number| places.get(&replica(number)).unwrap()).collect();
    let expected = [0, 1, 0, 1, 0, 1].map(Place::In);
    assert_eq!(at, expected);
    // A requested directory is used unless it has failed.
    places.prefer(("asked".into(), 0), 2);
    places.give(&[(replica(7), "asked")], &[true, true, false], &[true; 3]).unwrap();
    assert_eq!(places.get(&replica(7)), Some(Place::In(2)));
}

/// Its replicas must not come back as empty logs that count as in sync.
#[test]
fn remembers_replaced_and_offline_directories() {
    let dir = tempfile::tempdir().unwrap();
    let key = replica(0);
    let mut before = places(dir.path(), &[FIRST, SECOND], &[]);
    before.moved(key, 1).unwrap();
    drop(before);
    let found = |open: &[Uuid], closed: &[Uuid], folders: &[usize]| {
        let mut places = places(dir.path(), open, closed);
        let extra = places.found(&[(key, folders.to_vec())], never).unwrap();
        (places.get(&key).unwrap(), extra)
    };
    for _ in 0..2 {
        assert_eq!(found(&[FIRST, SECOND], &[], &[1]), (Place::In(1), vec![]));
        assert_eq!(found(&[FIRST], &[SECOND], &[]), (Place::Closed, vec![]));
        assert_eq!(found(&[FIRST, THIRD], &[], &[]), (Place::Gone { copy: None }, vec![]));
        // An old copy serves only as a starting point.
        assert_eq!(found(&[FIRST, THIRD], &[], &[0]), (Place::Gone { copy: Some(0) }, vec![]));
    }
    let mut places = places(dir.path(), &[FIRST, THIRD], &[]);
    places.found(&[(key, vec![1])], never).unwrap();
    places.give(&[(key, "t")], &[true; 2], &[true; 2]).unwrap();
    assert_eq!(places.get(&key), Some(Place::In(1)));
}

#[test]
fn prefers_recorded_copy_unless_empty() {
    let dir = tempfile::tempdir().unwrap();
    let (in_first, in_second) = (replica(0), replica(1));
    let mut before = places(dir.path(), &[FIRST, SECOND], &[]);
    before.moved(in_second, 1).unwrap();
    drop(before);
    let both = [(in_first, vec![0, 1]), (in_second, vec![0, 1])];
    let mut places = places(dir.path(), &[FIRST, SECOND], &[]);
    assert_eq!(places.found(&both, never).unwrap(), [(in_first, 1), (in_second, 0)]);
    let extra = places.found(&both, |_, other, noted| other == 1 && noted == 0).unwrap();
    assert_eq!(extra, [(in_first, 0), (in_second, 0)]);
    assert_eq!(places.get(&in_first), Some(Place::In(1)));
}

#[test]
fn rejects_malformed_placement_file() {
    let dir = tempfile::tempdir().unwrap();
    let disk: Arc<dyn Disk> = Arc::new(OsDisk);
    assert!(Notes::read(&disk, dir.path()).unwrap().is_none());
    let mut notes = Notes::new(&disk, dir.path());
    assert!(notes.opened(SECOND, "/a b") && !notes.opened(SECOND, "/a b"));
    notes.write().unwrap();
    assert_eq!(Notes::read(&disk, dir.path()).unwrap().unwrap().id_of("/a b"), Some(SECOND));
    for (text, line) in [("", 1), ("version 1\n", 1), ("version 0\nreplica x 0 y\n", 2)] {
        std::fs::write(dir.path().join("replica-directories"), text).unwrap();
        let error = Notes::read(&disk, dir.path()).unwrap_err();
        assert!(matches!(error, NotesError::Malformed { line: at, .. } if at == line), "{error}");
    }
}
