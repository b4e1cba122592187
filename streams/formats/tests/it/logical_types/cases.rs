//! Every logical type in every format that has it.

use serde_json::{Value as Json, json};
use streams_formats::Language;

const CONNECT: &str = "org.apache.kafka.connect.data";
const DEBEZIUM: &str = "io.debezium.time";

/// Conditions on two values `a` and `b`. Those after the first use the raw form.
type Conditions = &'static [&'static str];

const DECIMAL: Conditions = &[
    "a < b && a == 9.5 && string(a + b) == '109.50' && a * 2 == 19 && -a < 0 && max(a, b) == 100
     && [b, a].sort()[0] == a && [a, b].sum() == 109.5 && math.round(a) == 10 && '%.1f'.format([a]) == '9.5'",
    "string(decimal(a)) == '9.50' && double(a) == 9.5",
];
const DECIMAL_TEXT: Conditions = &[
    DECIMAL[0],
    DECIMAL[1],
    "a == '9.50' && string(a) == '9.50' && '$' + a == '$9.50' && a.replace('.', ',') == '9,50'
     && size(a) == 4 && [a, b].join(' ') == '9.50 100.00' && {a: 1}[a] == 1 && toCsv([a]) == '9.50'",
];
const COUNT: &str = "type(a) == int && a == int(a) && a / 7 == int(a) / 7 && a % 7 == int(a) % 7
     && b - a == int(b) - int(a) && string(a) == '%d'.format([a]) && toCsv([a]) == toJson(int(a))";
const TIMESTAMP: Conditions = &[
    "a < b && string(timestamp(a)) == '1969-12-31T00:00:00Z' && b.formatTime('%F') == '2024-02-29'
     && b.getDate() == 29 && a + duration('24h') == timestamp(0) && b > timestamp(0)
     && a.toMillis() == -86400000",
    "timestampMillis(b) == timestamp(b) && b - a > duration('1h')",
    COUNT,
];
const DURATION: Conditions =
    &["a < b && a == duration('1s') && b.getHours() == 2 && string(duration(b)) == '7200s'", COUNT];
const UNSIGNED: Conditions = &[
    "a < b && b > 0 && string(b) == '18446744073709551615' && b == 18446744073709551615u && b % 10 == 5
     && string(b - a) == '18446744073709551614' && b / 2 == 9223372036854775807",
];

pub(super) struct Case {
    /// `None` for JSON with an envelope.
    pub language: Option<Language>,
    /// A record with the fields `a` and `b`.
    pub schema: String,
    pub record: Json,
    pub conditions: Conditions,
}

/// The values of `a` and `b`, and what holds for them.
type Sample = (Json, Conditions);

fn case(language: Option<Language>, schema: impl ToString, (pair, conditions): &Sample) -> Case {
    Case {
        language,
        schema: schema.to_string(),
        record: json!({"a": pair[0], "b": pair[1]}),
        conditions,
    }
}

fn avro(ty: Json, sample: &Sample) -> Case {
    let optional =
        if ty.is_array() { ty.clone() } else { json!(["null", ty.get("name").unwrap_or(&ty)]) };
    let fields = json!([{"name": "a", "type": ty}, {"name": "b", "type": optional}]);
    case(Some(Language::Avro), json!({"type": "record", "name": "R", "fields": fields}), sample)
}

fn protobuf(ty: &str, options: &str, sample: &Sample) -> Case {
    let file = if ty.ends_with("Value") { "google.protobuf.wrappers" } else { ty };
    let files = [file, "confluent.meta"].into_iter().filter(|file| file.contains('.'));
    let imports =
        files.map(|file| format!("import '{}.proto';", file.to_lowercase().replace('.', "/")));
    let imports = imports.collect::<Vec<_>>().concat();
    let fields = format!("{ty} a = 1 {options}; oneof choice {{ {ty} b = 2 {options}; }}");
    case(
        Some(Language::Protobuf),
        format!("syntax = 'proto3'; {imports} message M {{ {fields} }}"),
        sample,
    )
}

/// A named Connect type as `JsonConverter` and `JsonSchemaConverter` write it.
fn connect_json(name: &str, ty: &str, sample: &Sample) -> [Case; 2] {
    let parameters = json!({"scale": "2"});
    let fields = ["a", "b"]
        .map(|field| json!({"field": field, "type": ty, "name": name, "parameters": parameters}));
    let json_type = if ty.starts_with("int") { "integer" } else { "string" };
    let property = json!({"type": json_type, "title": name, "connect.type": ty, "connect.parameters": parameters});
    let properties = json!({"a": property, "b": {"oneOf": [{"type": "null"}, property]}});
    [
        case(None, json!({"type": "struct", "fields": fields}), sample),
        case(
            Some(Language::JsonSchema),
            json!({"type": "object", "properties": properties}),
            sample,
        ),
    ]
}

pub(super) fn times() -> Vec<Case> {
    let instants = |day: i64| (json!([-day, 19_782 * day]), TIMESTAMP);
    let durations = |second: i64| (json!([second, 7_200 * second]), DURATION);
    let [days, millis, micros, nanos] =
        [1, 86_400_000, 86_400_000_000, 86_400_000_000_000].map(instants);
    let [time_ms, time_us, time_ns] = [1_000, 1_000_000, 1_000_000_000].map(durations);
    let zoned = (json!(["1969-12-31T01:00:00+01:00", "2024-02-29T00:00:00Z"]), &TIMESTAMP[..1]);
    let iso_dates = (json!(["1969-12-31Z", "2024-02-29Z"]), &TIMESTAMP[..1]);
    let precise: Sample = (
        json!(["1969-12-31T23:59:59.999999998Z", "1969-12-31T23:59:59.999999999Z"]),
        &["a < b && timestamp(b) + duration('1ns') == timestamp(0)", "a == -1", COUNT],
    );
    let messages = (json!([{"seconds": 1}, {"seconds": 7_200}]), &DURATION[..1]);
    let mut cases = vec![
        protobuf("google.type.Date", "", &days),
        protobuf("google.type.TimeOfDay", "", &time_ms),
        protobuf("google.protobuf.Timestamp", "", &millis),
        protobuf("google.protobuf.Timestamp", "", &precise),
        protobuf("google.protobuf.Duration", "", &messages),
    ];
    for (name, ty, sample) in [
        ("date", "int", &days),
        ("time-millis", "int", &time_ms),
        ("time-micros", "long", &time_us),
        ("timestamp-millis", "long", &millis),
        ("timestamp-micros", "long", &micros),
        ("timestamp-nanos", "long", &nanos),
        ("local-timestamp-millis", "long", &millis),
        ("local-timestamp-micros", "long", &micros),
        ("local-timestamp-nanos", "long", &nanos),
    ] {
        cases.push(avro(json!({"type": ty, "logicalType": name}), sample));
    }
    for (package, name, ty, sample) in [
        (CONNECT, "Date", "int32", &days),
        (CONNECT, "Time", "int32", &time_ms),
        (CONNECT, "Timestamp", "int64", &millis),
        (DEBEZIUM, "Date", "int32", &days),
        (DEBEZIUM, "Time", "int32", &time_ms),
        (DEBEZIUM, "MicroTime", "int64", &time_us),
        (DEBEZIUM, "NanoTime", "int64", &time_ns),
        (DEBEZIUM, "MicroDuration", "int64", &time_us),
        (DEBEZIUM, "NanoDuration", "int64", &time_ns),
        (DEBEZIUM, "Timestamp", "int64", &millis),
        (DEBEZIUM, "MicroTimestamp", "int64", &micros),
        (DEBEZIUM, "NanoTimestamp", "int64", &nanos),
        (DEBEZIUM, "ZonedTimestamp", "string", &zoned),
        (DEBEZIUM, "IsoTimestamp", "string", &zoned),
        (DEBEZIUM, "IsoDate", "string", &iso_dates),
    ] {
        let name = format!("{package}.{name}");
        let avro_type = ty.replace("int64", "long").replace("int32", "int");
        cases.push(avro(json!({"type": avro_type, "connect.name": name}), sample));
        cases.extend(connect_json(&name, ty, sample));
    }
    cases
}

pub(super) fn numbers_and_unions() -> Vec<Case> {
    let text = (json!(["9.50", "100.00"]), DECIMAL_TEXT);
    let decimal = json!({"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2});
    let fixed = json!({"type": "fixed", "name": "F", "size": 8, "logicalType": "decimal", "precision": 9, "scale": 2});
    let variable = json!({"type": "record", "name": "io.debezium.data.VariableScaleDecimal",
        "fields": [{"name": "scale", "type": "int"}, {"name": "value", "type": "bytes"}]});
    let scale = "[(confluent.field_meta) = {params: [{key: 'scale', value: '2'}]}]";
    let large = (json!([1, u64::MAX]), UNSIGNED);
    let small: Sample = (json!([1, u32::MAX]), &["a + b == 4294967296"]);
    let micros = json!({"type": "long", "logicalType": "timestamp-micros"});
    let mut cases = vec![
        avro(decimal.clone(), &text),
        avro(fixed, &text),
        avro(
            json!({"type": "bytes", "logicalType": "big-decimal"}),
            &(json!(["BAO2BA==", "AmQA"]), DECIMAL),
        ),
        avro(
            variable,
            &(json!([{"scale": 2, "value": "A7Y="}, {"scale": 0, "value": "ZA=="}]), DECIMAL),
        ),
        avro(
            json!(["null", "long", decimal]),
            &(json!([{"bytes": "9.50"}, {"long": 100}]), DECIMAL),
        ),
        avro(
            json!(["string", micros]),
            &(
                json!([{"string": "x"}, {"long": 1_000_000}]),
                &[
                    "a == 'x' && a.upper() == 'X' && timestamp(b) == timestamp(1)",
                    "b.long == 1000000",
                ],
            ),
        ),
        avro(
            json!({"type": "array", "items": decimal}),
            &(json!([["9.50"], ["10.00"]]), &["a[0] < b[0]"]),
        ),
        avro(
            json!({"type": "map", "values": decimal}),
            &(json!([{"x": "9.50"}, {"x": "10.00"}]), &["a.x < b.x"]),
        ),
        protobuf("confluent.type.Decimal", scale, &text),
        protobuf("uint32", "", &small),
        protobuf("fixed32", "", &small),
        protobuf("uint64", "", &large),
        protobuf("fixed64", "", &large),
        protobuf(
            "google.protobuf.UInt64Value",
            "",
            &(
                json!([{"value": 1}, {"value": u64::MAX}]),
                &["a < b && b % 10 == 5", "a.value == 1"],
            ),
        ),
    ];
    cases.extend(connect_json(
        &format!("{CONNECT}.Decimal"),
        "bytes",
        &(json!(["A7Y=", "JxA="]), DECIMAL),
    ));
    cases
}
