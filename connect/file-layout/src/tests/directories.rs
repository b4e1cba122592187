use connect_api::{SchemaBuilder, Struct, Type, logical};
use proptest::prelude::*;

use super::*;
use crate::FileName;

const BY_FIELD: &str = "partitioner.class=FieldPartitioner; partition.field.name=f";

fn directory(config: &str, field: Value, now: &str) -> String {
    parse(config).unwrap().place(&record(field), ms(now)).unwrap().folder
}

#[test]
fn time_directories_use_configured_zone() {
    let based = "partitioner.class=timebased; partition.duration.ms=600000; path.format";
    for (config, expected) in [
        ("", "partition=3"),
        ("partitioner.class=DailyPartitioner", "year=2024/month=12/day=30"),
        ("partitioner.class=daily; timezone=europe/prague", "year=2024/month=12/day=31"),
        ("partitioner.class=Hourly; timezone=-05:30", "year=2024/month=12/day=30/hour=18"),
        (&format!("{based}=/YYYY/xxxx-'W'ww-e//HHmm/"), "2024/2025-W01-1/2340"),
        (&format!("{based}='year='yyyy'/day='dd'"), "year=2024/day=30"),
        (&format!("{based}=yy MMM EEEE h a ZZ 'o''clock'"), "24 Dec Monday 11 PM +00:00 o'clock"),
    ] {
        assert_eq!(directory(config, Value::Null, "2024-12-30T23:47:00Z"), expected);
    }
}

#[test]
fn parses_common_timestamp_formats_from_field() {
    let config = "partitioner.class=Hourly; timestamp.extractor=recordfield; timestamp.field=f; timezone=Europe/Prague";
    let time = ms("2026-07-01T10:30:00Z");
    let texts =
        ["2026-07-01T10:30:00.5Z", " 2026-07-01 12:30 ", "2026-07-01t06:30-04", &time.to_string()];
    for field in texts.map(Value::string).into_iter().chain([Value::Int64(time)]) {
        assert_eq!(
            directory(config, field, "2000-01-01T00:00Z"),
            "year=2026/month=07/day=01/hour=12"
        );
    }
    for field in [Value::string("secret"), Value::Null, Value::Int64(i64::MAX)] {
        let error = parse(config).unwrap().place(&record(field), 0).unwrap_err().to_string();
        assert!(!error.contains("secret"), "{error}");
    }
}

#[test]
fn field_maps_to_one_directory() {
    for (field, expected) in [
        (Value::string("../a b/č"), "f=..%2Fa b%2Fč"),
        (Value::Int64(-7), "f=-7"),
        (Value::Null, "f=__HIVE_DEFAULT_PARTITION__"),
    ] {
        assert_eq!(directory(BY_FIELD, field, "2000-01-01T00:00Z"), expected);
    }
    let nested = Value::Map(vec![(Value::string("g"), Value::Boolean(true))]);
    assert_eq!(directory(&format!("{BY_FIELD}.g"), nested, "2000-01-01T00:00Z"), "f.g=true");
    let long = record(Value::string(&"x".repeat(254)));
    assert!(parse(BY_FIELD).unwrap().place(&long, 0).is_err());
}

#[test]
fn date_field_maps_to_its_iso_date() {
    let date = SchemaBuilder::new(Type::Int32).name(logical::DATE).build();
    let schema = SchemaBuilder::structure().field("f", date).build();
    for (days, expected) in [(-1, "f=1969-12-31"), (2_932_896, "f=9999-12-31")] {
        let row = Struct::new(schema.clone(), vec![Value::Int32(days)]).unwrap();
        let mut record = record(Value::Null);
        record.record.value = SchemaAndValue::new(schema.clone(), Value::Struct(row));
        assert_eq!(parse(BY_FIELD).unwrap().place(&record, 0).unwrap().folder, expected);
    }
}

#[test]
fn error_names_invalid_key() {
    let based = "partitioner.class=TimeBased; partition.duration.ms=1";
    for (config, key) in [
        ("partitioner.class=com.example.DailyPartitioner", "partitioner.class"),
        ("partitioner.class=Field", "partition.field.name"),
        ("partitioner.class=TimeBased", "partition.duration.ms"),
        (based, "path.format"),
        (&format!("{based}; path.format=year=YYYY"), "path.format"),
        (&format!("{based}; path.format=../YYYY"), "path.format"),
        (&format!("{based}; path.format=MMMM; locale=cs-CZ"), "locale"),
        ("timezone=Prague", "timezone"),
        ("topics.dir=a/../b", "topics.dir"),
        ("file.delim=/", "file.delim"),
    ] {
        assert_eq!(parse(config).unwrap_err()[0].key, key, "{config}");
    }
}

#[test]
fn derives_file_names_and_partition_columns() {
    let layout = parse("topics.dir=/a//b/; partitioner.class=Daily").unwrap();
    assert_eq!(layout.topic_folder(".."), "a/b/%2E%2E");
    assert_eq!(layout.partition_columns().unwrap(), ["year", "month", "day"]);
    let name = layout.file_name(&TopicPartition::new("t", 3), 120, Some(129), ".avro");
    assert_eq!(name, "t+3+0000000120+0000000129.avro");
    let read = layout.parse_file_name("t", &name);
    assert_eq!(read, Some(FileName { partition: 3, first: 120, last: Some(129) }));
    assert_eq!(layout.parse_file_name("u", &name), None);
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn any_text_round_trips_as_one_segment(text in "[./%\\\\=2Fa\\x00é]{0,6}") {
        parsers::paths(&text);
    }

    #[test]
    fn no_pattern_escapes_directory(pattern in "[./'YMdSZE=]{0,12}", time: i64, shift in 0..40) {
        parsers::paths(&format!("{pattern}\n{}", time >> shift));
    }

    #[test]
    fn any_name_or_time_is_parsed_or_rejected(text in "([0-9]{1,20}[-+.T:é]){0,4}") {
        parsers::paths(&text);
    }
}
