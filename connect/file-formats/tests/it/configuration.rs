//! Format configuration.

use connect_file_formats::FileFormat;

use crate::support::{GZIP, config, format};

#[test]
fn derives_extension_from_class_and_codec() {
    let cases: [(_, &[_], _); 8] = [
        ("io.confluent.connect.s3.format.avro.AvroFormat", &[GZIP], ".avro"),
        ("io.confluent.connect.s3.format.parquet.ParquetFormat", &[], ".snappy.parquet"),
        (" parquetformat ", &[("parquet.codec", " GZIP ")], ".gz.parquet"),
        ("io.confluent.connect.hdfs.parquet.ParquetFormat", &[], ".parquet"),
        (
            "io.confluent.connect.gcs.format.json.JsonFormat",
            &[("gcs.compression.type", "gzip")],
            ".json.gz",
        ),
        ("io.confluent.connect.cloud.storage.source.format.CloudStorageJsonFormat", &[], ".json"),
        ("ByteArrayFormat", &[("format.bytearray.extension", ".raw")], ".raw"),
        ("io.confluent.connect.hdfs.string.StringFormat", &[], ".txt"),
    ];
    for (class, more, extension) in cases {
        assert_eq!(format(class, more).extension(), extension);
    }
}

#[test]
fn reports_each_invalid_value() {
    let invalid = [
        ("avro.codec", "bzip2"),
        ("format.bytearray.extension", "/x"),
        ("format.bytearray.separator", "\\u12"),
        ("format.class", "io.confluent.connect.hdfs.orc.OrcFormat"),
        ("json.decimal.format", ""),
        ("parquet.codec", "lzo"),
        ("s3.compression.level", "10"),
        ("s3.compression.type", "zip"),
    ];
    for (key, value) in invalid {
        let problems = FileFormat::parse(&config("JsonFormat", &[(key, value)])).unwrap_err();
        assert!(problems.len() == 1 && problems[0].key == key, "{problems:?}");
    }
}
