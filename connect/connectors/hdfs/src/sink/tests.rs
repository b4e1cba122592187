use connect_api::{
    ConnectRecord, RawRecord, Schema, SchemaAndValue, SchemaBuilder, SinkRecord, Struct,
    TopicPartition, Value,
};

use super::files::{Files, Written};
use super::memory;
use crate::error::Failure;
use crate::settings::Settings;
use crate::tests::settings;

const BY_LAND: &str = "partitioner.class=io.confluent.connect.storage.partitioner.FieldPartitioner;partition.field.name=land";

fn order(land: &str, text: &str) -> SchemaAndValue {
    let schema = SchemaBuilder::structure()
        .field("land", Schema::string())
        .field("text", Schema::string())
        .build();
    let value = Struct::new(schema.clone(), vec![Value::string(land), Value::string(text)]);
    SchemaAndValue::new(schema, Value::Struct(value.unwrap()))
}

fn write(files: &mut Files, settings: &Settings, offset: i64, value: SchemaAndValue) -> Written {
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

fn ended(files: &Files) -> Vec<(&str, i64, i64)> {
    files.ended.iter().map(|file| (file.folder.as_str(), file.first, file.last)).collect()
}

#[test]
fn the_files_of_a_partition_end_together() {
    let settings = settings(BY_LAND);
    let mut files = Files::new(settings.layout.rotation());
    for (offset, land) in [(4, "b"), (5, "a"), (7, "b"), (8, "a")] {
        write(&mut files, &settings, offset, order(land, "")).unwrap();
    }
    assert_eq!(ended(&files), [("land=a", 5, 5), ("land=b", 4, 7)]);
    assert_eq!((files.first_offset(), files.last_ended.unwrap().offset), (Some(4), 7));
}

#[test]
fn another_schema_ends_only_files_that_have_one() {
    for (format, count) in [("AvroFormat", 1), ("JsonFormat", 0)] {
        let settings = settings(&format!("format.class={format}"));
        let mut files = Files::new(settings.layout.rotation());
        write(&mut files, &settings, 0, order("a", "")).unwrap();
        write(&mut files, &settings, 1, SchemaAndValue::new(Schema::int32(), Value::Int32(1)))
            .unwrap();
        assert_eq!(files.ended.len(), count, "{format}");
    }
}

#[test]
fn rejected_record_opens_no_file() {
    let settings = settings(BY_LAND);
    let mut files = Files::new(settings.layout.rotation());
    for value in [SchemaAndValue::NULL, order(&"/".repeat(100), "")] {
        assert!(write(&mut files, &settings, 0, value).is_err());
    }
    assert_eq!(files.first_offset(), None);
}

#[test]
fn a_name_that_is_too_long_fails_the_task() {
    let settings = settings("flush.size=1");
    let mut files = Files::new(settings.layout.rotation());
    write(&mut files, &settings, 0, order("a", "")).unwrap();
    let place =
        |length| files.ended[0].place(&settings, &TopicPartition::new("t".repeat(length), 0));
    assert_eq!(place(1).unwrap(), "partition=0/t+0+0000000000+0000000000.avro");
    assert!(matches!(place(240), Err(Failure::Fatal(_))));
}

#[test]
fn memory_pressure_flushes_large_files_and_closes_small_ones() {
    let settings = settings(&format!("{BY_LAND};flush.size=10000;format.class=ParquetFormat"));
    let [mut large, mut many] = [(); 2].map(|()| Files::new(settings.layout.rotation()));
    write(&mut large, &settings, 0, order("a", &"x".repeat(2 << 20))).unwrap();
    for offset in 0..50 {
        write(&mut many, &settings, offset, order(&offset.to_string(), "")).unwrap();
    }
    for (goal, ended) in [(1 << 20, 0), (50 << 10, 50)] {
        let held = memory::reduce(vec![&mut large, &mut many], goal).unwrap();
        assert!(held <= goal && held == large.memory() + many.memory());
        assert_eq!((large.ended.len(), large.unsent().count(), many.ended.len()), (0, 1, ended));
    }
}
