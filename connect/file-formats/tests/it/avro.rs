//! Interoperability with the `apache-avro` crate.

use apache_avro::{Codec, Reader, Writer};
use connect_api::{SchemaAndValue, Value};

use crate::support::{format, random_values, write};

#[test]
fn interoperates_with_apache_avro() {
    let mut compared = 0;
    for seed in 0..60 {
        let (name, codec) =
            [("null", Codec::Null), ("deflate", Codec::Deflate(Default::default()))]
                [seed as usize % 2];
        // The other implementation drops the attributes that keep Connect's schema, and the order
        // of a map's keys.
        let format = format("AvroFormat", &[("avro.codec", name), ("connect.meta.data", "false")]);
        let own = write(&format, &random_values(seed, 12), 5);
        let reader = Reader::new(&own[..]).unwrap();
        let schema = reader.writer_schema().clone();
        let mut writer = Writer::with_codec(&schema, Vec::new(), codec).unwrap();
        for value in reader {
            writer.unvalidated_append_value(value.unwrap()).unwrap();
        }
        let theirs = format.read_all(&writer.into_inner().unwrap().into()).unwrap();
        assert_eq!(theirs.len(), 12);
        if !schema.canonical_form().contains(r#""type":"map""#) {
            assert_eq!(theirs, format.read_all(&own).unwrap(), "seed {seed}");
            compared += 1;
        }
    }
    assert!(compared > 30);
}

#[test]
fn schemaless_values_round_trip() {
    let map =
        Value::Map(vec![(Value::string("a"), Value::Array(vec![Value::Int64(1), Value::Null]))]);
    let values = [SchemaAndValue { schema: None, value: map }, SchemaAndValue::NULL];
    let format = format("AvroFormat", &[]);
    let file = write(&format, &values, 9);
    assert_eq!(format.read_all(&file).unwrap(), values);
    assert_eq!(Reader::new(&file[..]).unwrap().map(Result::unwrap).count(), 2);
}
