//! A random configuration for each class, and records for it.

use connect_api::config::Config;
use connect_api::{ConnectRecord, Schema, SchemaAndValue, Type, Value};
use fastrand::Rng;

use crate::patterns::{self, FORMATS_TO_READ};
use crate::records::{FIELDS, pick, record};

const TYPES: [&str; 11] = [
    "int8", "int16", "int32", "INT64", "float32", "float64", "boolean", "string", "string",
    "string", "bytes",
];
const LITERALS: [&str; 16] = [
    "",
    "text",
    "two words",
    "null",
    "true",
    "TRUE",
    "007",
    "-300",
    "70000",
    "1e3",
    "1.0",
    "1.5",
    "1.5e-300",
    "12ab",
    "12345678901",
    "123456789012345678901",
];

/// Classes with a pattern language get more cases.
pub(crate) fn weight(class: &str) -> usize {
    if class.contains("Timestamp") || class.contains("Regex") { 4 } else { 1 }
}

pub(crate) fn case(
    rng: &mut Rng,
    class: &str,
    records: usize,
) -> (Config, Vec<(ConnectRecord, Option<i64>)>) {
    let name = class.rsplit('.').next().unwrap().split('$').next().unwrap();
    let mut records: Vec<_> = (0..records).map(|_| record(rng)).collect();
    let mut pairs = keys(rng, name);
    if name == "TimestampConverter" && rng.bool() {
        let (format, texts) = pick(rng, &FORMATS_TO_READ);
        pairs.retain(|(key, _)| *key != "field");
        pairs.push(("format", format.to_owned()));
        for (record, _) in &mut records {
            let text = pick(rng, texts);
            record.key =
                SchemaAndValue::new(Schema::string(), Value::string(&patterns::fill(rng, text)));
            record.value = record.key.clone();
        }
    }
    if name == "SetSchemaMetadata" {
        // Kafka fails on every schema but a struct's.
        for data in records.iter_mut().flat_map(|(record, _)| [&mut record.key, &mut record.value])
        {
            data.schema.take_if(|schema| schema.type_() != Type::Struct);
        }
    }
    if rng.bool() {
        pairs.push(("replace.null.with.default", "false".to_owned()));
    }
    // Occasionally omit a key.
    pairs.retain(|_| rng.u8(..30) > 0);
    (pairs.into_iter().map(|(key, value)| (key.to_owned(), value)).collect(), records)
}

fn one(rng: &mut Rng, of: &[&str]) -> String {
    pick(rng, of).to_owned()
}

/// One or two fields, each with what `more` gives.
fn fields(rng: &mut Rng, more: fn(&mut Rng, &str) -> String) -> String {
    let mut all = FIELDS;
    rng.shuffle(&mut all);
    let some = all[..rng.usize(1..3)].iter().map(|field| format!("{field}{}", more(rng, field)));
    some.collect::<Vec<_>>().join(", ")
}

fn names(rng: &mut Rng) -> String {
    fields(rng, |_, _| String::new())
}

fn some(rng: &mut Rng, mut pairs: Vec<(&'static str, String)>) -> Vec<(&'static str, String)> {
    pairs.retain(|_| rng.bool());
    pairs
}

fn keys(rng: &mut Rng, name: &str) -> Vec<(&'static str, String)> {
    match name {
        "Cast" if rng.u8(..3) == 0 => vec![("spec", one(rng, &TYPES))],
        "Cast" => vec![("spec", fields(rng, |rng, _| format!(":{}", pick(rng, &TYPES))))],
        "DropHeaders" => vec![("headers", names(rng))],
        "ExtractField" => vec![
            ("field", one(rng, &["a", "b", "a.b", "`a.b`", "b.`a.b`", "c.a.b", "`a", "a."])),
            ("field.syntax.version", one(rng, &["V1", "V2", "v2"])),
        ],
        "Flatten" => vec![("delimiter", one(rng, &[".", "_", ""]))],
        "HeaderFrom" => vec![
            ("fields", names(rng)),
            ("headers", names(rng)),
            ("operation", one(rng, &["move", "copy"])),
        ],
        "HoistField" => vec![("field", one(rng, &FIELDS))],
        "InsertField" => {
            let all = vec![
                ("topic.field", one(rng, &["t", "t!", "a"])),
                ("partition.field", one(rng, &["p?", "p!"])),
                ("offset.field", one(rng, &["o", "o!"])),
                ("timestamp.field", one(rng, &["ts", "ts!"])),
                ("static.field", one(rng, &["s", "s!"])),
            ];
            [some(rng, all), vec![("static.value", one(rng, &["", "x"]))]].concat()
        }
        "InsertHeader" => {
            vec![("header", one(rng, &FIELDS)), ("value.literal", one(rng, &LITERALS))]
        }
        "MaskField" if rng.bool() => vec![("fields", names(rng))],
        "MaskField" => {
            vec![("fields", names(rng)), ("replacement", one(rng, &["***", "300", "-1.5", ""]))]
        }
        "RegexRouter" => vec![
            ("regex", patterns::regex(rng)),
            ("replacement", one(rng, &["$1", "$2_$1", "x-$0", "${rest}|$11", r"\$$1"])),
        ],
        "ReplaceField" => {
            let renames = fields(rng, |_, field| format!(":new-{field}"));
            let all = vec![("include", names(rng)), ("exclude", names(rng)), ("renames", renames)];
            some(rng, all)
        }
        "SetSchemaMetadata" => vec![
            ("schema.name", one(rng, &["order"])),
            ("schema.version", one(rng, &["2", "7", "x"])),
        ],
        "TimestampConverter" => {
            let target = one(rng, &["string", "string", "unix", "Date", "Time", "Timestamp"]);
            let format = (target == "string").then(|| ("format", patterns::format_to_write(rng)));
            let unit = one(rng, &["milliseconds", "seconds", "microseconds", "nanoseconds"]);
            let field = one(rng, &["a", "b", ""]);
            [("target.type", target), ("unix.precision", unit), ("field", field)]
                .into_iter()
                .chain(format)
                .collect()
        }
        "TimestampRouter" => vec![
            ("topic.format", one(rng, &["${timestamp}", "${topic}.$1.${timestamp}.${topic}"])),
            ("timestamp.format", patterns::format_to_write(rng)),
        ],
        "ValueToKey" => vec![("fields", names(rng))],
        "HasHeaderKey" => vec![("name", one(rng, &FIELDS))],
        "TopicNameMatches" => vec![("pattern", patterns::regex(rng))],
        _ => Vec::new(),
    }
}
