use connect_api::{
    ConnectRecord, RawRecord, Schema, SchemaAndValue, SchemaBuilder, SinkRecord, Struct,
    TopicPartition, Value,
};

use super::files::{Files, WriteResult};
use super::memory;
use crate::error::SinkError;
use crate::settings::Settings;
use crate::tests::settings;

const BY_COUNTRY: &str = "partitioner.class=io.confluent.connect.storage.partitioner.FieldPartitioner;partition.field.name=land";

fn order(land: &str, text: &str) -> SchemaAndValue {
    let schema = SchemaBuilder::structure()
        .field("land", Schema::string())
        .field("text", Schema::string())
        .build();
    let value = Struct::new(schema.clone(), vec![Value::string(land), Value::string(text)]);
    SchemaAndValue::new(schema, Value::Struct(value.unwrap()))
}

fn write(
    files: &mut Files,
    settings: &Settings,
    offset: i64,
    value: SchemaAndValue,
) -> WriteResult {
    let record = ConnectRecord {
        topic: "t".into(),
        kafka_partition: Some(0),
        value,
        ..ConnectRecord::default()
    };
    let record = SinkRecord {
        record,
        original: TopicPartition::new("t", 0),
        offset,
        raw: RawRecord::default(),
    };
    files.write(settings, &record, 0, 0).unwrap()
}

fn closed(files: &Files) -> Vec<(&str, i64, i64)> {
    files.closed.iter().map(|file| (file.dir.as_str(), file.first, file.last)).collect()
}

#[test]
fn closes_files_of_partition_together() {
    let settings = settings(BY_COUNTRY);
    let mut files = Files::new(settings.layout.rotation());
    for (offset, land) in [(4, "b"), (5, "a"), (7, "b"), (8, "a")] {
        write(&mut files, &settings, offset, order(land, "")).unwrap();
    }
    assert_eq!(closed(&files), [("land=a", 5, 5), ("land=b", 4, 7)]);
    assert_eq!((files.first_offset(), files.last_closed.unwrap().offset), (Some(4), 7));
}

#[test]
fn schema_change_rotates_only_formats_with_schema() {
    for (format, count) in [("AvroFormat", 1), ("JsonFormat", 0)] {
        let settings = settings(&format!("format.class={format}"));
        let mut files = Files::new(settings.layout.rotation());
        write(&mut files, &settings, 0, order("a", "")).unwrap();
        write(&mut files, &settings, 1, SchemaAndValue::new(Schema::int32(), Value::Int32(1)))
            .unwrap();
        assert_eq!(files.closed.len(), count, "{format}");
    }
}

#[test]
fn rejected_record_opens_no_file() {
    let settings = settings(BY_COUNTRY);
    let mut files = Files::new(settings.layout.rotation());
    for value in [SchemaAndValue::NULL, order(&"/".repeat(100), "")] {
        assert!(write(&mut files, &settings, 0, value).is_err());
    }
    assert_eq!(files.first_offset(), None);
}

#[test]
fn overlong_name_fails_task() {
    let settings = settings("flush.size=1");
    let mut files = Files::new(settings.layout.rotation());
    write(&mut files, &settings, 0, order("a", "")).unwrap();
    let destination = |length| {
        files.closed[0].destination(&settings, &TopicPartition::new("t".repeat(length), 0))
    };
    assert_eq!(destination(1).unwrap(), "partition=0/t+0+0000000000+0000000000.avro");
    assert!(matches!(destination(240), Err(SinkError::Fatal(_))));
}

#[test]
fn memory_pressure_flushes_large_files_and_closes_small_ones() {
    let settings = settings(&format!("{BY_COUNTRY};flush.size=10000;format.class=ParquetFormat"));
    let [mut large, mut many] = [(); 2].map(|()| Files::new(settings.layout.rotation()));
    write(&mut large, &settings, 0, order("a", &"x".repeat(2 << 20))).unwrap();
    for offset in 0..50 {
        write(&mut many, &settings, offset, order(&offset.to_string(), "")).unwrap();
    }
    for (target_bytes, closed) in [(1 << 20, 0), (50 << 10, 50)] {
        let held = memory::reduce(vec![&mut large, &mut many], target_bytes).unwrap();
        assert!(held <= target_bytes && held == large.memory() + many.memory());
        assert_eq!((large.closed.len(), large.unsent().count(), many.closed.len()), (0, 1, closed));
    }
}
