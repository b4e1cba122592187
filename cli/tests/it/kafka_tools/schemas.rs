//! Confluent's console producers and consumers.

use std::net::TcpListener;
use std::process::Output;

use super::support::build_args;
use crate::process::{Example, Process, vltava_with_stdin};

const AVRO: &str = r#"{"type":"record","name":"Order","fields":[
    {"name":"id","type":"int"},{"name":"note","type":["null","string"]}]}"#;

struct Platform {
    _up: Process,
    broker: String,
    registry: String,
}

impl Platform {
    fn start(example: &Example) -> Self {
        let file = example.path("cluster.yaml").display().to_string();
        let up = Process::up(["--ephemeral", "--registry-port=0", "-f", &file]);
        let ready = up.wait_for("SchemaRegistry/demo Ready");
        let registry = ready.split(' ').find(|word| word.starts_with("http://")).unwrap();
        Self { broker: up.bootstrap(), registry: registry.to_owned(), _up: up }
    }

    fn output(&self, line: &str, properties: &[&str], input: &str) -> Output {
        let url = format!("schema.registry.url={}", self.registry);
        let mut words = build_args(&self.broker, line);
        words.extend(["--property", url.as_str()]);
        words.extend(properties.iter().flat_map(|pair| ["--property", *pair]));
        vltava_with_stdin(&words, input)
    }

    fn run_ok(&self, line: &str, properties: &[&str], input: &str) -> String {
        let output = self.output(line, properties, input);
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    fn run_err(&self, line: &str, properties: &[&str], input: &str) -> String {
        let output = self.output(line, properties, input);
        assert_eq!(output.status.code(), Some(1), "{line}: {output:?}");
        String::from_utf8(output.stderr).unwrap()
    }
}

fn consume(format: &str, topic: &str, count: usize) -> String {
    format!(
        "kafka-{format}-console-consumer --topic {topic} --partition 0 --from-beginning \
         --max-messages {count}"
    )
}

#[test]
fn records_round_trip_in_every_format() {
    let example = Example::copy("orders");
    let platform = Platform::start(&example);
    for (format, schema, line) in [
        ("avro", AVRO, r#"{"id":1,"note":{"string":"é"}}"#),
        ("json-schema", r#"{"type":"object","required":["id"]}"#, r#"{"id":1}"#),
        ("protobuf", r#"syntax = "proto3"; message Order { int32 id = 1; }"#, r#"{"id":1}"#),
    ] {
        let produce = format!("kafka-{format}-console-producer --topic {format}");
        let schema = format!("value.schema={schema}");
        let error = platform.run_err(&produce, &[&schema], &format!("\u{feff}{line}\r\n[]\n"));
        assert!(error.contains("line 2: the value does not match its schema"), "{error}");
        assert_eq!(platform.run_ok(&consume(format, format, 1), &[], ""), format!("{line}\n"));
    }
    // The magic byte, the schema id, 1 and the second branch of the union.
    let raw = "kafka-console-consumer --topic avro --partition 0 --from-beginning --max-messages 1";
    assert_eq!(platform.run_ok(raw, &[], ""), "\0\0\0\0\x01\x02\x02\x04é\n");

    let schema = r#"value.schema="bytes""#;
    platform.run_ok("kafka-avro-console-producer --topic raw", &[schema], r#""ab""#);
    assert_eq!(platform.run_ok(&consume("avro", "raw", 1), &[], ""), "\"ab\"\n");
    assert_eq!(platform.run_ok(&raw.replace("avro", "raw"), &[], ""), "\0\0\0\0\x04ab\n");
}

#[test]
fn supports_keys_schema_ids_and_registered_schemas() {
    let example = Example::copy("orders");
    example.write("order.avsc", &format!("\u{feff}{AVRO}"));
    let file = format!("value.schema.file={}", example.path("order.avsc").display());
    let platform = Platform::start(&example);
    let produce = "kafka-avro-console-producer --topic t --sync";
    let order = r#"{"id":1,"note":null}"#;

    let error = platform.run_err(produce, &[&file, "auto.register=false"], order);
    assert!(error.contains("cannot find the schema under subject 't-value'"), "{error}");
    let keyed = [file.as_str(), "parse.key=true", r#"key.schema="string""#, "null.marker=NULL"];
    platform.run_ok(produce, &keyed, &format!("\"a\"\t{order}\n\"b\"\tNULL\n"));
    platform.run_ok(produce, &["value.schema.id=2"], order);
    platform.run_ok(produce, &["auto.register=false", "use.latest.version=true"], order);
    let printed =
        platform.run_ok(&consume("avro", "t", 4), &["print.key=true", "print.schema.ids=true"], "");
    let unkeyed = format!("null\tnull\t{order}\t2\n");
    assert_eq!(printed, format!("\"a\"\t1\t{order}\t2\n\"b\"\t1\tnull\tnull\n{unkeyed}{unkeyed}"));

    let long = "org.apache.kafka.common.serialization.Long";
    let keyed = [file.as_str(), "parse.key=true", &format!("key.serializer={long}Serializer")];
    platform.run_ok("kafka-avro-console-producer --topic u", &keyed, &format!("7\t{order}"));
    let keys = ["print.key=true", &format!("key.deserializer={long}Deserializer")];
    assert_eq!(platform.run_ok(&consume("avro", "u", 1), &keys, ""), format!("7\t{order}\n"));
}

#[test]
fn skips_unreadable_records_but_not_while_the_registry_is_down() {
    let example = Example::copy("orders");
    let platform = Platform::start(&example);
    platform.run_ok("kafka-console-producer --topic t", &[], "no schema\n");
    platform.run_ok("kafka-avro-console-producer --topic t", &[r#"value.schema="int""#], "7\n");
    let error = platform.run_err(&consume("avro", "t", 2), &[], "");
    assert!(error.contains("t-0 at offset 0") && error.contains("magic byte"), "{error}");
    let skipping = format!("{} --skip-message-on-error", consume("avro", "t", 2));
    assert_eq!(platform.run_ok(&skipping, &[], ""), "7\n");

    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let down = format!("schema.registry.url=http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || listener.incoming().for_each(drop));
    let error = platform.run_err(&skipping, &[&down, "max.retries=0"], "");
    assert!(error.contains("is not available"), "{error}");
}
