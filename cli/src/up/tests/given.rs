//! What becomes of connectors when other files are given than in the run before.

use std::time::Instant;

use super::*;
use crate::up::files::Files;

/// A folder with a file in `pipeline`, which described the connector `in` in an earlier run.
struct EarlierRun {
    folder: tempfile::TempDir,
    memory: Memory,
}

impl EarlierRun {
    fn new(file: &str) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        std::fs::create_dir_all(folder.path().join("pipeline/more")).expect("made");
        let file = folder.path().join("pipeline").join(file);
        std::fs::write(&file, "").expect("written");
        let mut memory = Memory::default();
        let applied = Applied { file, ..Applied::default() };
        memory.remember(ObjectKey::new(Kind::Connector, "in"), applied);
        Self { folder, memory }
    }

    /// What a run with these paths changes, and what it says beside the statuses.
    fn next(&mut self, roots: &[&str]) -> (Vec<String>, Vec<String>) {
        let mut files =
            Files::new(roots.iter().map(|root| self.folder.path().join(root)).collect());
        files.refresh();
        self.plan(&Desired::read(&files))
    }

    fn plan(&mut self, desired: &Desired) -> (Vec<String>, Vec<String>) {
        let connectors = [("in".to_owned(), ActualConnector::default())].into();
        let actual = Actual { connectors, ..Actual::default() };
        let running = Running { connect_url: "http://c:1".into(), ..Running::default() };
        self.memory.compare(desired, Instant::now());
        let plan = plan(desired, &actual, &self.memory, &running);
        self.memory.update(desired, &plan);
        (actions(&plan), plan.notes)
    }
}

#[test]
fn a_connector_whose_file_is_not_given_goes_on_running_and_that_is_said() {
    let mut run = EarlierRun::new("p.yaml");
    let note = format!(
        "connector in keeps running as described in {}/pipeline/p.yaml, which was not given; to \
         remove it: curl -X DELETE http://c:1/connectors/in",
        run.folder.path().display()
    );
    for roots in [&[][..], &["."], &["pipeline/more"]] {
        assert_eq!(run.next(roots), (vec![], vec![note.clone()]), "{roots:?}");
    }
}

#[test]
fn a_file_that_is_not_read_with_its_folder_is_not_given_with_it() {
    let mut run = EarlierRun::new(".hidden.yaml");
    assert!(run.next(&["pipeline"]).0.is_empty());
    assert_eq!(run.next(&["pipeline/.hidden.yaml"]).0, ["remove connector in"]);
}

#[test]
fn a_connector_that_was_taken_out_of_what_is_given_is_removed() {
    let removed = (vec!["remove connector in".to_owned()], vec![]);
    let mut run = EarlierRun::new("p.yaml");
    std::os::unix::fs::symlink("pipeline", run.folder.path().join("link")).expect("linked");
    for same in ["pipeline", "pipeline/p.yaml", "pipeline/more/..", "link", "link/p.yaml"] {
        assert_eq!(run.next(&[same]), removed, "{same}");
    }
    std::fs::remove_file(run.folder.path().join("pipeline/p.yaml")).expect("removed");
    for same in ["pipeline", "link"] {
        assert_eq!(run.next(&[same]), removed, "{same}, and the file is gone");
    }
}

#[test]
fn a_connector_goes_on_while_its_file_has_a_mistake_whatever_path_leads_there() {
    let mut run = EarlierRun::new("p.yaml");
    std::os::unix::fs::symlink("pipeline", run.folder.path().join("link")).expect("linked");
    std::fs::write(run.folder.path().join("pipeline/p.yaml"), "kind: [").expect("written");
    for same in ["pipeline", "pipeline/more/..", "link"] {
        assert!(run.next(&[same]).0.is_empty(), "{same}");
    }
}

/// As while a process has too many files open.
#[test]
fn a_connector_goes_on_while_the_folder_with_a_link_to_its_file_cannot_be_read() {
    let mut run = EarlierRun::new("p.yaml");
    let folder = run.folder.path().join("pipeline");
    std::fs::rename(folder.join("p.yaml"), run.folder.path().join("shared.yaml")).expect("moved");
    std::os::unix::fs::symlink("../shared.yaml", folder.join("p.yaml")).expect("linked");
    let mut desired = Desired { roots: vec![folder.clone()], ..Desired::default() };
    assert_eq!(run.plan(&desired).0, ["remove connector in"], "its object is gone");
    desired.broken.insert(folder);
    assert!(run.plan(&desired).0.is_empty());
}
