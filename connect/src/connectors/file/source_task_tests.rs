use std::io::Write;

use super::super::{FileStreamSourceConnector, FinishedFileSourceConnector};
use super::*;
use crate::api::{ConnectorContext, OffsetReader, SourceConnector};

#[derive(Debug)]
struct At(Option<OffsetMap>);

impl OffsetReader for At {
    fn offset(&self, partition: &OffsetMap) -> Option<OffsetMap> {
        assert_eq!(serde_json::to_string(partition).unwrap(), r#"{"filename":"in.txt"}"#);
        self.0.clone()
    }
}

async fn started(dir: &Path, position: Option<u64>) -> Box<dyn SourceTask> {
    start(&FileStreamSourceConnector, dir, position, &[]).await
}

/// Starts a task at a position that was stored without a checksum.
async fn start(
    connector: &dyn SourceConnector,
    dir: &Path,
    position: Option<u64>,
    more: &[(&str, &str)],
) -> Box<dyn SourceTask> {
    let offset = position.map(|position| FileOffset { position, checksum: None }.write());
    start_at(connector, dir, offset, more).await
}

async fn start_at(
    connector: &dyn SourceConnector,
    dir: &Path,
    offset: Option<OffsetMap>,
    more: &[(&str, &str)],
) -> Box<dyn SourceTask> {
    let pairs = [(FILE, "in.txt"), (TOPIC, "lines")];
    let pairs = pairs.iter().chain(more);
    let config: Config = pairs.map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
    let mut task = connector.task();
    let context = SourceTaskContext {
        connector: ConnectorContext::new("c", dir),
        task: 0,
        offsets: Arc::new(At(offset)),
    };
    task.start(context, &config).await.unwrap();
    task
}

async fn poll_until(task: &mut Box<dyn SourceTask>, count: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for _ in 0..20 {
        for record in task.poll().await.unwrap() {
            if let Value::String(text) = record.record.value.value {
                lines.push(text.to_string());
            }
        }
        if lines.len() >= count {
            break;
        }
    }
    lines
}

#[tokio::test]
async fn record_offset_is_position_after_line() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("in.txt"), "skipped\nhello\nunfinished").unwrap();
    let mut task = started(dir.path(), Some(8)).await;
    let records = task.poll().await.unwrap();
    assert_eq!(records.len(), 1);
    assert_eq!(records[0].record.value.value, Value::string("hello"));
    assert_eq!(records[0].record.value.schema, Some(Schema::string()));
    assert_eq!(records[0].record.topic, "lines");
    assert_eq!(records[0].source_offset["position"], 14);
    assert!(task.at_end());
    assert!(task.note().unwrap().contains("waits for its line ending"));
}

#[tokio::test]
async fn emits_unterminated_last_line_of_finished_file() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("in.txt"), "first\nlast").unwrap();
    let mut task = start(&FinishedFileSourceConnector, dir.path(), None, &[]).await;
    let mut texts = Vec::new();
    while texts.len() < 2 {
        assert!(!task.at_end(), "{texts:?}");
        texts.extend(task.poll().await.unwrap().into_iter().map(|r| r.record.value.value));
    }
    assert_eq!(texts, [Value::string("first"), Value::string("last")]);
    assert!(task.poll().await.unwrap().is_empty());
    assert!(task.at_end());
}

#[tokio::test]
async fn waits_for_missing_file_and_reports_it() {
    let dir = tempfile::tempdir().unwrap();
    let mut task = started(dir.path(), None).await;
    assert!(task.poll().await.unwrap().is_empty());
    assert!(!task.at_end());
    assert!(task.note().unwrap().contains("does not exist"));
    std::fs::write(dir.path().join("in.txt"), "here\n").unwrap();
    assert_eq!(task.poll().await.unwrap().len(), 1);
    assert_eq!(task.note(), None);
}

#[tokio::test]
async fn fails_when_path_is_directory() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir(dir.path().join("in.txt")).unwrap();
    let mut task = started(dir.path(), None).await;
    let error = task.poll().await.unwrap_err().to_string();
    assert!(error.contains("not a regular file"), "{error}");
}

#[tokio::test]
async fn strips_bom_and_enforces_configured_encoding() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("in.txt");
    std::fs::write(&path, "\u{feff}alice\nalice\n").unwrap();
    let records = started(dir.path(), None).await.poll().await.unwrap();
    assert_eq!(records[0].record.value, records[1].record.value);

    std::fs::write(&path, b"good\ncaf\xe9\n").unwrap();
    let utf8 = [(ENCODING, "UTF-8")];
    let mut task = start(&FileStreamSourceConnector, dir.path(), None, &utf8).await;
    assert_eq!(task.poll().await.unwrap().len(), 1, "the line before it is delivered");
    let error = task.poll().await.unwrap_err().to_string();
    assert!(error.contains("line 2 of") && error.contains("in.txt is not UTF-8"), "{error}");
    let more = [(ENCODING, "ISO-8859-1")];
    let mut task = start(&FileStreamSourceConnector, dir.path(), None, &more).await;
    let records = task.poll().await.unwrap();
    assert_eq!(records[1].record.value.value, Value::string("café"));
}

#[tokio::test]
async fn rereads_file_replaced_while_stopped() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("in.txt");
    std::fs::write(&path, "plum\ncherry\n").unwrap();
    let records = started(dir.path(), None).await.poll().await.unwrap();
    let offset = records[1].source_offset.clone();

    std::fs::write(&path, "apple\npear\nelder\n").unwrap();
    let mut task = start_at(&FileStreamSourceConnector, dir.path(), Some(offset), &[]).await;
    let mut texts = Vec::new();
    while texts.len() < 3 {
        texts.extend(task.poll().await.unwrap().into_iter().map(|r| r.record.value.value));
    }
    assert_eq!(texts, ["apple", "pear", "elder"].map(Value::string));
    assert!(task.note().unwrap().contains("read from its start"));
}

#[tokio::test]
async fn rereads_edited_file_and_reports_it() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("in.txt");
    std::fs::write(&path, "Laeb\nVltava\n").unwrap();
    let mut task = started(dir.path(), None).await;
    assert_eq!(task.poll().await.unwrap().len(), 2);
    std::fs::write(&path, "Labe\nVltava\n").unwrap();
    let mut texts = Vec::new();
    while texts.len() < 2 {
        texts.extend(task.poll().await.unwrap().into_iter().map(|r| r.record.value.value));
    }
    assert_eq!(texts, ["Labe", "Vltava"].map(Value::string));
    assert!(task.note().unwrap().contains("read from its start"));
}

#[tokio::test]
async fn tolerates_invalid_bytes_without_configured_encoding() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("in.txt");
    std::fs::write(&path, b"good\ncaf\xe9\nmore\n").unwrap();
    let mut task = started(dir.path(), None).await;
    let problems = data_problem::Collector::default();
    assert_eq!(problems.scope(poll_until(&mut task, 3)).await, ["good", "caf\u{fffd}", "more"]);
    let message = problems.take().remove(0).message;
    assert!(message.starts_with("line 2 is not UTF-8 text; U+FFFD"), "{message}");
}

#[tokio::test]
async fn reads_replacement_after_unread_lines_of_old_file() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("in.txt");
    std::fs::write(&path, "one\n").unwrap();
    let mut task = started(dir.path(), None).await;
    assert_eq!(poll_until(&mut task, 1).await, ["one"]);

    std::fs::write(&path, "one\ntwo\n").unwrap();
    std::fs::rename(&path, dir.path().join("in.txt.1")).unwrap();
    std::fs::write(&path, "three\n").unwrap();
    assert_eq!(poll_until(&mut task, 1).await, ["two"]);
    assert!(!task.at_end(), "the new file was not read yet");
    assert_eq!(poll_until(&mut task, 1).await, ["three"]);
    assert!(task.at_end());
}

#[tokio::test]
async fn idle_task_reads_and_reports_late_writes_to_rotated_file() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("in.txt");
    let rotated = dir.path().join("in.txt.1");
    std::fs::write(&path, "one\n").unwrap();
    let mut writer = std::fs::File::options().append(true).open(&path).unwrap();
    let mut task = started(dir.path(), None).await;
    assert_eq!(poll_until(&mut task, 1).await, ["one"]);
    std::fs::rename(&path, &rotated).unwrap();
    std::fs::write(&path, "").unwrap();
    for _ in 0..2 {
        assert!(task.poll().await.unwrap().is_empty());
    }
    writer.write_all(b"two\n").unwrap();
    assert_eq!(poll_until(&mut task, 1).await, ["two"]);
    std::fs::write(&path, "three\n").unwrap();
    assert_eq!(poll_until(&mut task, 1).await, ["three"]);

    writer.write_all(b"late\n").unwrap();
    let problems = data_problem::Collector::default();
    assert!(problems.scope(poll_until(&mut task, 0)).await.is_empty());
    let problem = problems.take().remove(0);
    assert_eq!(problem.reason, "RecordsSkipped");
    assert!(problem.message.contains("byte 8 of"), "{}", problem.message);
}

#[tokio::test]
async fn reports_unterminated_line_that_continues_unless_offset_is_manual() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("in.txt");
    std::fs::write(&path, "hal").unwrap();
    let mut task = start(&FinishedFileSourceConnector, dir.path(), None, &[]).await;
    assert!(task.poll().await.unwrap().is_empty());
    let stored = task.poll().await.unwrap().remove(0).source_offset;
    let manual = FileOffset { position: 3, checksum: None }.write();
    for (offset, content, line, reason) in [
        (&stored, "half\n", "f", Some("ValueSplit")),
        (&stored, "hal\nnext\n", "next", None),
        (&stored, "hal\r\nnext\n", "next", None),
        (&manual, "half\n", "f", None),
    ] {
        std::fs::write(&path, content).unwrap();
        let offset = Some(offset.clone());
        let mut task = start_at(&FinishedFileSourceConnector, dir.path(), offset, &[]).await;
        let problems = data_problem::Collector::default();
        assert_eq!(problems.scope(poll_until(&mut task, 1)).await, [line]);
        assert_eq!(problems.take().pop().map(|problem| problem.reason), reason, "{content:?}");
    }
}

#[tokio::test]
async fn stores_offset_of_empty_file_and_reads_it_after_rotation() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("in.txt");
    std::fs::write(&path, "").unwrap();
    let stored = started(dir.path(), None).await.poll().await.unwrap().remove(0);
    assert_eq!(stored.record, ConnectRecord::default());
    assert_eq!(stored.source_offset["position"], 0);
    let offset = Some(stored.source_offset);
    let mut task = start_at(&FileStreamSourceConnector, dir.path(), offset.clone(), &[]).await;
    assert!(task.poll().await.unwrap().is_empty(), "the offset is unchanged");

    std::fs::write(&path, "one\n").unwrap();
    std::fs::rename(&path, dir.path().join("in.txt.1")).unwrap();
    std::fs::write(&path, "two\n").unwrap();
    let mut task = start_at(&FileStreamSourceConnector, dir.path(), offset, &[]).await;
    assert_eq!(poll_until(&mut task, 2).await, ["one", "two"]);
}

#[tokio::test]
async fn keeps_manual_offset_until_a_line_is_read() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("in.txt"), "hal").unwrap();
    let mut task = started(dir.path(), Some(3)).await;
    assert!(task.poll().await.unwrap().is_empty());
    assert!(task.at_end());
}

#[tokio::test]
async fn reports_each_skipped_file_as_a_separate_problem() {
    let names = ["in.txt.1", "in.txt.2"];
    let skipped = names.map(|name| Skipped::Bytes { file: Some(name.into()), position: 0 });
    let task = FileStreamSourceTask::new(false);
    let problems = data_problem::Collector::default();
    problems.scope(async { task.report_skipped(&skipped) }).await;
    let problems = problems.take();
    assert!(problems.iter().map(|problem| problem.subject.as_str()).eq(names));
    assert!(problems[0].message.ends_with("one of at least 2 skipped files"), "{problems:?}");
}
