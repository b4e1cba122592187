//! Removal of objects that are no longer declared.

use std::time::{Duration, Instant};

use super::connectors::connector;
use super::*;
use crate::up::missing::GRACE;

#[test]
fn removes_only_previously_declared_objects() {
    let mut memory = Memory::default();
    remember(&mut memory, Kind::Connector, "ours", "pipeline.yaml", None);
    remember(&mut memory, Kind::Connector, "kept", "broken.yaml", None);
    remember(&mut memory, Kind::Topic, "retained", "pipeline.yaml", None);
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
    let began = Instant::now();
    memory.compare(&desired, began);
    memory.compare(&desired, began + GRACE);
    let plan = plan(&desired, &actual, &memory, &Running::default());
    assert_eq!(actions(&plan), ["remove connector ours"]);
    assert!(plan.gone.is_empty(), "what cannot be read may describe the topic");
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
    let mut memory = Memory::default();
    let mut planned = plan(&desired(&text), &actual, &memory, &Running::default());
    memory.update(&desired(&text), &planned);
    let gone = plan(&desired(""), &actual, &memory, &Running::default());
    assert_eq!(actions(&gone), Vec::<String>::new());
    // Once its config is applied, the connector is deleted with its object.
    planned.applied.insert(ObjectKey::new(Kind::Connector, "in"));
    memory.update(&desired(&text), &planned);
    memory.compare(&desired(""), Instant::now());
    let gone = plan(&desired(""), &actual, &memory, &Running::default());
    assert_eq!(actions(&gone), ["remove connector in"]);
}

fn remember(memory: &mut Memory, kind: Kind, name: &str, file: &str, delete_topic: Option<&str>) {
    let delete_topic = delete_topic.map(str::to_owned);
    let applied = Applied { file: absolute(file.as_ref()), delete_topic, ..Applied::default() };
    memory.remember(ObjectKey::new(kind, name), applied);
}

/// Manifests from which the Topic `lines`, with deletion enabled, was removed. `root` is the `-f`
/// path.
struct WithoutTopic {
    topic: &'static str,
    memory: Memory,
    root: &'static str,
    began: Instant,
}

impl WithoutTopic {
    fn new(root: &'static str) -> Self {
        Self::of("lines", root)
    }

    fn of(topic: &'static str, root: &'static str) -> Self {
        let mut memory = Memory::default();
        remember(&mut memory, Kind::Topic, "lines", "pipeline/topics.yaml", Some(topic));
        Self { topic, memory, root, began: Instant::now() }
    }

    /// Returns the topic's actions after `seconds`, given `files`.
    fn after(&mut self, seconds: u64, files: &[(&str, &str)]) -> Vec<String> {
        let contents = files.iter().map(|(path, text)| (PathBuf::from(path), Ok(Arc::from(*text))));
        let roots = vec![absolute(self.root.as_ref())];
        let desired = Desired { roots, ..Desired::resolve(load(&contents.collect())) };
        self.memory.compare(&desired, self.began + Duration::from_secs(seconds));
        let topics = [(self.topic.into(), actual_topic(1))].into();
        let actual = Actual { topics, ..Actual::default() };
        let plan = plan(&desired, &actual, &self.memory, &Running::default());
        actions(&plan)
    }
}

#[test]
fn deletes_topic_after_grace_period() {
    let mut gone = WithoutTopic::new("pipeline");
    let empty = [("pipeline/topics.yaml", "")];
    assert!(gone.after(0, &empty).is_empty());
    assert!(gone.after(19, &empty).is_empty());
    assert_eq!(gone.after(20, &empty), ["delete topic lines"]);
    // The object reappears briefly, as during a partial write.
    assert!(gone.after(21, &[("pipeline/topics.yaml", &topic("lines", ""))]).is_empty());
    assert!(gone.after(22, &empty).is_empty());
    assert!(gone.after(41, &[]).is_empty());
    assert_eq!(gone.after(42, &[]), ["delete topic lines"]);
}

#[test]
fn never_deletes_internal_topics() {
    for (topic, _) in crds::topic::CLUSTER_TOPICS {
        let mut gone = WithoutTopic::of(topic, "pipeline");
        assert!(gone.after(0, &[]).is_empty() && gone.after(100, &[]).is_empty(), "{topic}");
    }
}

#[test]
fn keeps_topic_whose_object_may_be_in_unread_file() {
    for root in ["elsewhere", "pipeline/other.yaml", ".", "pipeline/topics.yaml/more"] {
        let mut gone = WithoutTopic::new(root);
        assert!(gone.after(0, &[]).is_empty() && gone.after(100, &[]).is_empty(), "{root}");
    }
    let renamed = topic("renamed", "  topicName: lines\n  partitons: 1\n");
    let nameless = format!("{HEAD}kind: Topik\nmetadata: {{name: a}}\n");
    for text in [renamed.as_str(), nameless.as_str(), "a: ["] {
        let mut gone = WithoutTopic::new("pipeline");
        let files = [("pipeline/new.yaml", text)];
        assert!(gone.after(0, &files).is_empty() && gone.after(100, &files).is_empty(), "{text}");
        assert!(gone.after(101, &[]).is_empty(), "the time begins with the correction");
        assert_eq!(gone.after(121, &[]), ["delete topic lines"]);
    }
}

#[test]
fn keeps_topic_declared_by_other_object_in_unread_file() {
    let mut gone = WithoutTopic::new("pipeline");
    remember(&mut gone.memory, Kind::Topic, "same", "elsewhere/topics.yaml", Some("lines"));
    assert!(gone.after(0, &[]).is_empty() && gone.after(100, &[]).is_empty());
}

#[test]
fn keeps_topic_whose_file_moved_to_subdirectory() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("topics.yaml");
    let mut memory = Memory::default();
    let delete_topic = Some("lines".into());
    let applied = Applied { file: absolute(&file), delete_topic, ..Applied::default() };
    memory.remember(ObjectKey::new(Kind::Topic, "lines"), applied);
    let desired = Desired { roots: vec![absolute(folder.path())], ..Desired::default() };
    let missing = |memory: &mut Memory| {
        memory.compare(&desired, Instant::now());
        memory.missing().contains(&ObjectKey::new(Kind::Topic, "lines"))
    };
    assert!(missing(&mut memory));
    std::fs::create_dir(folder.path().join("more")).expect("made");
    assert!(missing(&mut memory));
    std::fs::write(folder.path().join("more/topics.yaml"), "").expect("written");
    assert!(!missing(&mut memory));
}
