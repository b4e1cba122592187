//! Public API compatibility. Struct literals and exhaustive matches make any new field or variant a
//! compile error.

#![allow(deprecated)]

use connect::api::{SinkOffsets, Value};
use connect::connectors::file::journal::JournaledFile;
use connect::connectors::file::reader::{FileReader, Line, ReadError, Seen};
use connect::converters::text;
use connect::herder::TaskId;
use connect::herder::executor::Message;
use connect::herder::info::{ConnectorState, TaskState};
use connect::herder::machine::Event;
use connect::runtime::committer::Committer;
use connect::runtime::reporter::Reporter;
use connect::runtime::sink_task::SinkRun;
use connect::runtime::source_task::SourceRun;
use connect::runtime::task::TaskStart;
use connect::runtime::tolerance::Concerned;
use tokio::sync::mpsc;

/// Rebuilds a struct from exactly these fields.
macro_rules! has_fields {
    ($name:ident: $($field:ident),+) => {
        const _: fn($name) -> $name = |old| $name { $($field: old.$field),+ };
    };
}

/// Matches an enum by exactly these variants.
macro_rules! has_variants {
    ($name:ident: $($variant:ident),+) => {
        const _: fn($name) = |value| match value { $($name::$variant { .. } => {})+ };
    };
}

has_fields!(Committer: connector, offsets, errors, progress, flush_interval);
has_fields!(Concerned: stage, class, topic, consumed);
has_fields!(ConnectorState: state, worker_id, trace);
has_fields!(TaskState: id, state, worker_id, trace, message);
has_fields!(
    SourceRun: task, config, context, conversion, errors, producer, topic_creation, offsets,
    flush_interval, progress, reporter, paused, stop
);
has_fields!(
    SinkRun: task, config, connector, topics, conversion, errors, client, consumer, flush_interval,
    reporter, paused, stop
);
has_fields!(TaskStart: id, epoch, spec, paused, stop, progress, events);
has_variants!(Message: Event, Barrier);
has_variants!(
    Event: Config, Status, Replayed, ConnectorRunning, ConnectorFailed, ConnectorStopped,
    TaskConfigs, ReconfigurationRequested, TaskRunning, TaskFailed, TaskStopped, TaskNote,
    TopicUsed, TopicsReset, RestartConnector, RestartTask, Closing
);
has_variants!(ReadError: Io, NotAFile, LineTooLong);
has_variants!(Seen: More, End, Missing);

const _: fn(&mut JournaledFile, &SinkOffsets) = JournaledFile::committed;
const _: fn(TaskStart) -> mpsc::Sender<Message> = |start| start.events;
const _: fn(SourceRun) -> mpsc::Sender<Message> = |run| run.reporter.events;
const _: fn(SinkRun) -> mpsc::Sender<Message> = |run| run.reporter.events;

#[tokio::test]
async fn reporter_sends_each_message_once() {
    let (events, mut sent) = mpsc::channel(9);
    let mut reporter = Reporter::new(TaskId::new("a", 0), 1, events, true);
    reporter.epoch = 2;
    reporter.note(Some("waits".to_owned())).await;
    reporter.note(Some("waits".to_owned())).await;
    assert!(matches!(sent.try_recv(), Ok(Message::Event(Event::TaskNote { epoch: 2, .. }))));
    assert!(sent.try_recv().is_err());
}

#[test]
fn reader_tails_file_from_position() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("in.txt");
    let mut reader = FileReader::new(&path, 4);
    assert_eq!(reader.read(9).unwrap(), (vec![], Seen::Missing));
    std::fs::write(&path, "one\ntwo\r\nth").unwrap();
    let two = Line { bytes: "two".into(), end: 9 };
    assert_eq!(reader.read(9).unwrap(), (vec![two], Seen::End { unfinished: 2 }));
    assert_eq!(reader.position(), 9);
}

#[test]
fn formats_value_without_schema() {
    let (value, mut out) = (Value::Array(vec![Value::Int8(1), Value::string("a")]), Vec::new());
    text::append(&mut out, &value);
    assert_eq!((&*text::to_string(&value), &out[..]), ("[1, a]", &b"[1, a]"[..]));
}
