//! Removal of objects that are no longer declared.

use std::time::{Duration, Instant};

use super::connectors::connector;
use super::*;
use crate::up::missing::GRACE_PERIOD;

#[test]
fn removes_only_previously_declared_objects() {
    let mut inventory = Inventory::default();
    record(&mut inventory, Kind::Connector, "ours", "pipeline.yaml", None);
    record(&mut inventory, Kind::Connector, "kept", "broken.yaml", None);
    record(&mut inventory, Kind::Topic, "retained", "pipeline.yaml", None);
    let connectors =
        ["ours", "kept", "by-rest"].map(|name| (name.to_owned(), ActualConnector::default()));
    let actual = Actual {
        topics: [("retained".into(), actual_topic(1))].into(),
        connectors: connectors.into(),
        ..Actual::default()
    };
    let contents = [
        (PathBuf::from("pipeline.yaml"), Ok(Arc::from(""))),
        (PathBuf::from("broken.yaml"), Ok(Arc::from("a: ["))),
    ];
    let roots = ["pipeline.yaml", "broken.yaml"].map(|root| absolute(root.as_ref())).into();
    let desired = Desired { roots, ..Desired::resolve(load(&contents.into())) };
    let start = Instant::now();
    inventory.update_missing(&desired, start);
    inventory.update_missing(&desired, start + GRACE_PERIOD);
    let plan = plan(&desired, &actual, &inventory, &Running::default());
    assert_eq!(actions(&plan), ["remove connector ours"]);
    assert!(plan.finalized.is_empty(), "what cannot be read may describe the topic");
}

#[test]
fn keeps_unmanaged_connector() {
    let config = "    file: missing.txt\n    topic: lines\n";
    let text = connector("in", "FileStreamSource", "", config);
    let desired = |text: &str| {
        let roots = vec![absolute("pipeline.yaml".as_ref())];
        Desired { roots, ..desired(text) }
    };
    let found = ActualConnector::default();
    let actual = Actual { connectors: [("in".into(), found)].into(), ..Actual::default() };
    let mut inventory = Inventory::default();
    let mut planned = plan(&desired(&text), &actual, &inventory, &Running::default());
    inventory.update(&desired(&text), &planned);
    let removed = plan(&desired(""), &actual, &inventory, &Running::default());
    assert_eq!(actions(&removed), Vec::<String>::new());
    // Once its config is applied, the connector is deleted with its object.
    planned.applied.insert(ObjectKey::new(Kind::Connector, "in"));
    inventory.update(&desired(&text), &planned);
    inventory.update_missing(&desired(""), Instant::now());
    let removed = plan(&desired(""), &actual, &inventory, &Running::default());
    assert_eq!(actions(&removed), ["remove connector in"]);
}

fn record(
    inventory: &mut Inventory,
    kind: Kind,
    name: &str,
    file: &str,
    delete_topic: Option<&str>,
) {
    let delete_topic = delete_topic.map(str::to_owned);
    let applied = Applied { file: absolute(file.as_ref()), delete_topic, ..Applied::default() };
    inventory.record(ObjectKey::new(kind, name), applied);
}

/// Manifests from which the Topic `lines`, with deletion enabled, was removed. `root` is the `-f`
/// path.
struct WithoutTopic {
    topic: &'static str,
    inventory: Inventory,
    root: &'static str,
    started: Instant,
}

impl WithoutTopic {
    fn new(root: &'static str) -> Self {
        Self::of("lines", root)
    }

    fn of(topic: &'static str, root: &'static str) -> Self {
        let mut inventory = Inventory::default();
        record(&mut inventory, Kind::Topic, "lines", "pipeline/topics.yaml", Some(topic));
        Self { topic, inventory, root, started: Instant::now() }
    }

    /// Returns the topic's actions after `seconds`, given `files`.
    fn after(&mut self, seconds: u64, files: &[(&str, &str)]) -> Vec<String> {
        let contents = files.iter().map(|(path, text)| (PathBuf::from(path), Ok(Arc::from(*text))));
        let roots = vec![absolute(self.root.as_ref())];
        let desired = Desired { roots, ..Desired::resolve(load(&contents.collect())) };
        self.inventory.update_missing(&desired, self.started + Duration::from_secs(seconds));
        let topics = [(self.topic.into(), actual_topic(1))].into();
        let actual = Actual { topics, ..Actual::default() };
        let plan = plan(&desired, &actual, &self.inventory, &Running::default());
        actions(&plan)
    }
}

#[test]
fn deletes_topic_after_grace_period() {
    let mut removed = WithoutTopic::new("pipeline");
    let empty = [("pipeline/topics.yaml", "")];
    assert!(removed.after(0, &empty).is_empty());
    assert!(removed.after(19, &empty).is_empty());
    assert_eq!(removed.after(20, &empty), ["delete topic lines"]);
    // The object reappears briefly, as during a partial write.
    assert!(removed.after(21, &[("pipeline/topics.yaml", &topic("lines", ""))]).is_empty());
    assert!(removed.after(22, &empty).is_empty());
    assert!(removed.after(41, &[]).is_empty());
    assert_eq!(removed.after(42, &[]), ["delete topic lines"]);
}

#[test]
fn never_deletes_internal_topics() {
    for &(topic, _) in crds::topic::INTERNAL_TOPICS {
        let mut removed = WithoutTopic::of(topic, "pipeline");
        assert!(removed.after(0, &[]).is_empty() && removed.after(100, &[]).is_empty(), "{topic}");
    }
}

#[test]
fn keeps_topic_whose_object_may_be_in_unread_file() {
    for root in ["elsewhere", "pipeline/other.yaml", ".", "pipeline/topics.yaml/more"] {
        let mut removed = WithoutTopic::new(root);
        assert!(removed.after(0, &[]).is_empty() && removed.after(100, &[]).is_empty(), "{root}");
    }
    let renamed = topic("renamed", "  topicName: lines\n  partitons: 1\n");
    let unidentified = format!("{HEAD}kind: Topik\nmetadata: {{name: a}}\n");
    for text in [renamed.as_str(), unidentified.as_str(), "a: ["] {
        let mut removed = WithoutTopic::new("pipeline");
        let files = [("pipeline/new.yaml", text)];
        assert!(
            removed.after(0, &files).is_empty() && removed.after(100, &files).is_empty(),
            "{text}"
        );
        assert!(removed.after(101, &[]).is_empty(), "the time begins with the correction");
        assert_eq!(removed.after(121, &[]), ["delete topic lines"]);
    }
}

#[test]
fn keeps_topic_declared_by_other_object_in_unread_file() {
    let mut removed = WithoutTopic::new("pipeline");
    record(&mut removed.inventory, Kind::Topic, "same", "elsewhere/topics.yaml", Some("lines"));
    assert!(removed.after(0, &[]).is_empty() && removed.after(100, &[]).is_empty());
}

#[test]
fn keeps_topic_whose_file_moved_to_subdirectory() {
    let dir = tempfile::tempdir().expect("create a temporary directory");
    let file = dir.path().join("topics.yaml");
    let mut inventory = Inventory::default();
    let delete_topic = Some("lines".into());
    let applied = Applied { file: absolute(&file), delete_topic, ..Applied::default() };
    inventory.record(ObjectKey::new(Kind::Topic, "lines"), applied);
    let desired = Desired { roots: vec![absolute(dir.path())], ..Desired::default() };
    let missing = |inventory: &mut Inventory| {
        inventory.update_missing(&desired, Instant::now());
        inventory.missing().contains(&ObjectKey::new(Kind::Topic, "lines"))
    };
    assert!(missing(&mut inventory));
    std::fs::create_dir(dir.path().join("more")).expect("create the directory");
    assert!(missing(&mut inventory));
    std::fs::write(dir.path().join("more/topics.yaml"), "").expect("write the file");
    assert!(!missing(&mut inventory));
}
