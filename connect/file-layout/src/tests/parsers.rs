//! Properties of arbitrary input, shared with the `paths` fuzz target.

use connect_api::config::Config;
use connect_api::{ConnectRecord, RawRecord, SchemaAndValue, SinkRecord, TopicPartition, Value};

use crate::{Layout, escape, unescape};

pub(super) fn record(field: Value) -> SinkRecord {
    let value =
        SchemaAndValue { schema: None, value: Value::Map(vec![(Value::string("f"), field)]) };
    SinkRecord {
        record: ConnectRecord { value, ..Default::default() },
        original: TopicPartition::new("orders", 3),
        offset: 0,
        raw: RawRecord::default(),
    }
}

/// The first line is a pattern, and the rest a time and the end of a file's name.
pub(super) fn paths(text: &str) {
    let is_part = |part: &str| !matches!(part, "" | "." | "..") && !part.contains(['/', '\0']);
    assert!(is_part(&escape(text)) && !escape(text).contains('\\'));
    assert_eq!(unescape(&escape(text)), text);
    assert!(unescape(text).len() <= text.len());
    let (pattern, rest) = text.split_once('\n').unwrap_or(("YYYY", text));
    let config = [
        ("flush.size", "1"),
        ("partitioner.class", "TimeBased"),
        ("partition.duration.ms", "7"),
        ("path.format", pattern),
        ("timestamp.extractor", "RecordField"),
        ("timestamp.field", "f"),
    ];
    let config = Config::from(config.map(|(key, value)| (key.to_owned(), value.to_owned())));
    let Ok(layout) = Layout::parse(&config) else { return };
    if let Ok(place) = layout.place(&record(Value::string(rest)), 0) {
        assert!(place.folder.split('/').all(is_part));
    }
    if let Some(name) = layout.parse_file_name("t", &format!("t+{rest}")) {
        let partition = TopicPartition::new("t", name.partition);
        let written = layout.file_name(&partition, name.first, name.last, ".avro");
        assert_eq!(layout.parse_file_name("t", &written), Some(name));
    }
}
