//! Property tests over random schemas, values and corruption.

use apache_avro::reader::datum::GenericDatumReader;
use apache_avro::writer::datum::GenericDatumWriter;
use connect_api::{Schema, SchemaAndValue, Value};
use connect_formats::avro::Avro;
use connect_formats::format::{Definition, Fit, Format};
use connect_formats::json::JsonSchema;
use connect_formats::protobuf::Protobuf;
use fastrand::Rng;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::random::Generator;
use crate::support::{plain, read, write, write_as};

fn sample(seed: u64, for_protobuf: bool) -> (Schema, Value) {
    let mut random = Generator { rng: Rng::with_seed(seed), for_protobuf };
    let schema = random.structure(3).build();
    let value = random.value(&schema);
    (schema, value)
}

fn damage(rng: &mut Rng, bytes: &[u8], with: impl Fn(&mut Rng) -> u8) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    for _ in 0..rng.u8(1..4) {
        let at = rng.usize(..=bytes.len());
        let new: Vec<u8> = (0..rng.u8(..4)).map(|_| with(rng)).collect();
        bytes.splice(at..bytes.len().min(at + rng.usize(..4)), new);
    }
    bytes
}

/// Asserts that any value decoded from a corrupt payload or schema matches its returned schema.
fn survives(format: &dyn Format, seed: u64) {
    let (schema, value) = sample(seed, true);
    let (text, bytes) = write(format, &schema, &value);
    let rng = &mut Rng::with_seed(seed);
    let decoder = format.decoder(&Definition::new(&*text), None).unwrap();
    let mut all: Vec<_> =
        (0..50).map(|_| decoder.decode(&damage(rng, &bytes, |r| r.u8(..)).into())).collect();
    all.push(decoder.decode(&(0..64).map(|_| rng.u8(..)).collect()));
    let text = damage(rng, text.as_bytes(), |rng| rng.u8(b' '..b'~'));
    all.push(read(format, &String::from_utf8_lossy(&text), &bytes));
    for read in all.into_iter().flatten() {
        read.value.check(&read.schema.unwrap()).unwrap();
    }
}

fn config(cases: u32) -> ProptestConfig {
    let rng_seed = RngSeed::Fixed(1);
    ProptestConfig { cases, rng_seed, failure_persistence: None, ..ProptestConfig::default() }
}

proptest! {
    #![proptest_config(config(200))]

    #[test]
    fn avro_and_json_round_trip_schema_and_value(seed: u64) {
        let (schema, value) = sample(seed, false);
        for format in [&Avro::default() as &dyn Format, &JsonSchema::default()] {
            let (text, bytes) = write(format, &schema, &value);
            prop_assert_eq!(write_as(format, &schema, &value, &text, Fit::Strict), Ok(bytes.clone()));
            let expected = SchemaAndValue::new(schema.clone(), value.clone());
            prop_assert_eq!(read(format, &text, &bytes), Ok(expected));
        }
    }

    #[test]
    fn matches_apache_avro_crate(seed: u64) {
        let (schema, value) = sample(seed, false);
        let (text, bytes) = write(&Avro::default(), &schema, &value);
        let theirs = apache_avro::Schema::parse_str(&text).unwrap();
        let mut rest = &bytes[..];
        let datum = GenericDatumReader::builder(&theirs).build().unwrap().read_value(&mut rest).unwrap();
        prop_assert!(rest.is_empty());
        let again = GenericDatumWriter::builder(&theirs).build().unwrap().write_value_to_vec(datum);
        let again = read(&Avro::default(), &text, &again.unwrap()).unwrap();
        // That crate's maps preserve neither order nor duplicate keys.
        if !text.contains("\"map\"") {
            prop_assert_eq!(again.value, value);
        }
    }
}

proptest! {
    #![proptest_config(config(32))]

    #[test]
    fn protobuf_round_trips_value(seed: u64, wrappers: bool) {
        let format = Protobuf { wrappers, optional_labels: !wrappers, ..Protobuf::default() };
        let (schema, value) = sample(seed, true);
        let (text, bytes) = write(&format, &schema, &value);
        prop_assert_eq!(plain(&read(&format, &text, &bytes).unwrap().value), plain(&value));
    }

    #[test]
    fn corrupt_input_is_rejected_or_yields_valid_value(seed: u64) {
        survives(&Avro::default(), seed);
        survives(&JsonSchema::default(), seed);
        survives(&Protobuf::default(), seed);
    }
}
