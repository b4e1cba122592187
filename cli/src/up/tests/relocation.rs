//! Sources whose directory was moved.

use connect::connectors::file::offset::FileOffset;

use super::connectors::connector;
use super::*;
use crate::up::relocation::{Relocation, can_take_offset, relocation};

#[test]
fn detects_source_moved_with_data_directory() {
    let home = tempfile::tempdir().expect("create a temporary directory");
    let home = home.path().canonicalize().expect("a path");
    for dir in ["new/pipeline", "new/data", "there", "data"] {
        std::fs::create_dir_all(home.join(dir)).expect("create the directory");
    }
    let is_moved = |old: &str, new: &str, data: &str| {
        let config = "    file: lines.txt\n    topic: lines\n";
        let content: Content = Ok(connector("read", "FileStreamSource", "", config).into());
        let yaml = home.join(new).join("p.yaml");
        let desired = Desired::resolve(load(&[(yaml, content)].into()));
        let old = home.join(old);
        let data = home.join(data);
        let from = old.join("lines.txt");
        let to = relocation(&desired.connectors["read"], &old.join("p.yaml"), &from, &data);
        to == Some(Relocation::Moved(home.join(new).join("lines.txt")))
    };
    assert!(is_moved("old", "new", "new/data"));
    assert!(is_moved("old/pipeline", "new/pipeline", "new/data"));
    assert!(is_moved("more/new", "new", "new/data"));
    // A different project that shares the data directory.
    assert!(!is_moved("old", "new", "data"));
    assert!(!is_moved("there", "new", "new/data"));
    assert!(!is_moved("new", "new", "new/data"));
}

#[test]
fn source_resumes_after_manifest_directory_is_renamed() {
    let home = tempfile::tempdir().expect("create a temporary directory");
    let home = home.path().canonicalize().expect("a path");
    for dir in ["input", "pipelines", "data"] {
        std::fs::create_dir(home.join(dir)).expect("create the directory");
    }
    let config = "    file: ../input/lines.txt\n    topic: lines\n";
    let content: Content = Ok(connector("read", "FileStreamSource", "", config).into());
    let desired = Desired::resolve(load(&[(home.join("pipelines/p.yaml"), content)].into()));
    let moved = |from: &str| {
        let yaml = home.join("pipeline/p.yaml");
        let from = home.join(from);
        relocation(&desired.connectors["read"], &yaml, &from, &home.join("data"))
    };
    let to = Some(Relocation::Moved(home.join("pipelines/../input/lines.txt")));
    assert_eq!(moved("pipeline/../input/lines.txt"), to);
    assert_eq!(moved("pipeline/more/../../input/lines.txt"), to);
    // Other files.
    assert_eq!(moved("pipeline/../lines.txt"), None);
    assert_eq!(moved("pipeline/../input/others.txt"), None);
    assert_eq!(moved("pipeline/lines.txt"), None);
    // The worker can still open it under this path, and keeps it.
    assert_eq!(moved("data/../input/lines.txt"), None);
}

#[test]
fn copy_takes_offset_after_a_rotation_but_not_after_an_edit() {
    let dir = tempfile::tempdir().expect("create a temporary directory");
    let [from, to] = ["from", "to"].map(|name| dir.path().join(name));
    let tail = "line\n".repeat(300);
    let read = format!("one\n{tail}");
    let edited = format!("two\n{tail}");
    let checksum = Some(crc_fast::crc32_iscsi(&read.as_bytes()[read.len() - 1024..]));
    let can_take = |original: &str, copy: &str, checksum: Option<u32>| {
        std::fs::write(&from, original).expect("write the file");
        std::fs::write(&to, copy).expect("write the file");
        can_take_offset(&from, &to, FileOffset { position: read.len() as u64, checksum })
    };
    assert!(can_take(&read, &read, checksum));
    assert!(can_take(&read, "rotated\n", checksum));
    assert!(can_take("rotated\n", &read, checksum));
    assert!(!can_take(&read, &edited, checksum));
    assert!(!can_take("rotated\n", &read, None));
}
