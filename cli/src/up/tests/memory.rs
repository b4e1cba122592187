//! Persistence of applied objects across restarts.

use super::*;

#[test]
fn applied_objects_survive_restart() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut memory = Memory::load(folder.path()).expect("nothing yet");
    let applied = Applied {
        file: "a.yaml".into(),
        topic: Some("lines".into()),
        delete_topic: Some("lines".into()),
    };
    assert!(memory.remember(ObjectKey::new(Kind::Topic, "lines"), applied.clone()));
    assert!(!memory.remember(ObjectKey::new(Kind::Topic, "lines"), applied));
    assert!(memory.remember(
        ObjectKey::new(Kind::Connector, "c"),
        Applied { file: "b.yaml".into(), ..Applied::default() }
    ));
    memory.save(folder.path()).expect("saved");
    assert_eq!(Memory::load(folder.path()).expect("read"), memory);
    assert!(memory.forget(&ObjectKey::new(Kind::Connector, "c")));
    assert!(!memory.forget(&ObjectKey::new(Kind::Connector, "c")));
}

#[test]
fn corrupt_file_is_an_error() {
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("applied.json"), "{").expect("written");
    let error = Memory::load(folder.path()).expect_err("spoilt").to_string();
    assert!(error.starts_with("cannot read ") && error.contains("applied.json"), "{error}");
}
