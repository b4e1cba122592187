//! Connector handling when the `-f` paths change between runs.

use std::time::Instant;

use super::*;
use crate::up::files::Files;

/// A directory whose manifest in `pipeline` declared the connector `in` in an earlier run.
struct EarlierRun {
    dir: tempfile::TempDir,
    inventory: Inventory,
}

impl EarlierRun {
    fn new(file: &str) -> Self {
        let dir = tempfile::tempdir().expect("create a temporary directory");
        std::fs::create_dir_all(dir.path().join("pipeline/more")).expect("create the directory");
        let file = dir.path().join("pipeline").join(file);
        std::fs::write(&file, "").expect("write the file");
        let mut inventory = Inventory::default();
        let applied = Applied { file, ..Applied::default() };
        inventory.record(ObjectKey::new(Kind::Connector, "in"), applied);
        Self { dir, inventory }
    }

    /// Returns the actions and notes of a run with `roots`.
    fn next(&mut self, roots: &[&str]) -> (Vec<String>, Vec<String>) {
        let mut files = Files::new(roots.iter().map(|root| self.dir.path().join(root)).collect());
        files.refresh();
        self.plan(&Desired::read(&files))
    }

    fn plan(&mut self, desired: &Desired) -> (Vec<String>, Vec<String>) {
        let connectors = [("in".to_owned(), ActualConnector::default())].into();
        let actual = Actual { connectors, ..Actual::default() };
        let running = Running { connect_url: "http://c:1".into(), ..Running::default() };
        self.inventory.update_missing(desired, Instant::now());
        let plan = plan(desired, &actual, &self.inventory, &running);
        self.inventory.update(desired, &plan);
        (actions(&plan), plan.notes)
    }
}

#[test]
fn keeps_and_reports_connector_whose_file_is_not_passed() {
    let mut run = EarlierRun::new("p.yaml");
    let note = format!(
        "connector in keeps running as described in {}/pipeline/p.yaml, which was not given; to \
         remove it: curl -X DELETE http://c:1/connectors/in",
        run.dir.path().display()
    );
    for roots in [&[][..], &["."], &["pipeline/more"]] {
        assert_eq!(run.next(roots), (vec![], vec![note.clone()]), "{roots:?}");
    }
}

#[test]
fn directory_does_not_cover_files_it_skips() {
    let mut run = EarlierRun::new(".hidden.yaml");
    assert!(run.next(&["pipeline"]).0.is_empty());
    assert_eq!(run.next(&["pipeline/.hidden.yaml"]).0, ["remove connector in"]);
}

#[test]
fn deletes_connector_removed_from_passed_files() {
    let removed = (vec!["remove connector in".to_owned()], vec![]);
    let mut run = EarlierRun::new("p.yaml");
    std::os::unix::fs::symlink("pipeline", run.dir.path().join("link"))
        .expect("create the symlink");
    for same in ["pipeline", "pipeline/p.yaml", "pipeline/more/..", "link", "link/p.yaml"] {
        assert_eq!(run.next(&[same]), removed, "{same}");
    }
    std::fs::remove_file(run.dir.path().join("pipeline/p.yaml")).expect("remove the file");
    for same in ["pipeline", "link"] {
        assert_eq!(run.next(&[same]), removed, "{same}, and the file is gone");
    }
}

#[test]
fn keeps_connector_with_invalid_file_under_any_path() {
    let mut run = EarlierRun::new("p.yaml");
    std::os::unix::fs::symlink("pipeline", run.dir.path().join("link"))
        .expect("create the symlink");
    std::fs::write(run.dir.path().join("pipeline/p.yaml"), "kind: [").expect("write the file");
    for same in ["pipeline", "pipeline/more/..", "link"] {
        assert!(run.next(&[same]).0.is_empty(), "{same}");
    }
}

/// This can happen when the process runs out of file descriptors.
#[test]
fn keeps_connector_while_symlink_directory_is_unreadable() {
    let mut run = EarlierRun::new("p.yaml");
    let dir = run.dir.path().join("pipeline");
    std::fs::rename(dir.join("p.yaml"), run.dir.path().join("shared.yaml"))
        .expect("rename the path");
    std::os::unix::fs::symlink("../shared.yaml", dir.join("p.yaml")).expect("create the symlink");
    let mut desired = Desired { roots: vec![dir.clone()], ..Desired::default() };
    assert_eq!(run.plan(&desired).0, ["remove connector in"], "its object is gone");
    desired.unreadable.insert(dir);
    assert!(run.plan(&desired).0.is_empty());
}
