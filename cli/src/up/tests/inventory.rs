//! Persistence of applied objects across restarts.

use super::*;

#[test]
fn applied_objects_survive_restart() {
    let dir = tempfile::tempdir().expect("create a temporary directory");
    let mut inventory = Inventory::load(dir.path()).expect("nothing yet");
    let applied = Applied {
        file: "a.yaml".into(),
        topic: Some("lines".into()),
        delete_topic: Some("lines".into()),
    };
    assert!(inventory.record(ObjectKey::new(Kind::Topic, "lines"), applied.clone()));
    assert!(!inventory.record(ObjectKey::new(Kind::Topic, "lines"), applied));
    assert!(inventory.record(
        ObjectKey::new(Kind::Connector, "c"),
        Applied { file: "b.yaml".into(), ..Applied::default() }
    ));
    inventory.save(dir.path()).expect("saved");
    assert_eq!(Inventory::load(dir.path()).expect("read"), inventory);
    assert!(inventory.remove(&ObjectKey::new(Kind::Connector, "c")));
    assert!(!inventory.remove(&ObjectKey::new(Kind::Connector, "c")));
}

#[test]
fn corrupt_file_is_an_error() {
    let dir = tempfile::tempdir().expect("create a temporary directory");
    std::fs::write(dir.path().join("applied.json"), "{").expect("write the file");
    let error = Inventory::load(dir.path()).expect_err("spoilt").to_string();
    assert!(error.starts_with("cannot read ") && error.contains("applied.json"), "{error}");
}
