//! `vltava convert`, with the configs and classes of the real broker and worker.

use crate::process::vltava_with_stdin;

/// Returns the exit code, the resources and the report.
fn convert(input: &str) -> (Option<i32>, String, String) {
    let output = vltava_with_stdin(&["convert", "-f", "-"], input);
    let text = |bytes| String::from_utf8(bytes).expect("text");
    (output.status.code(), text(output.stdout), text(output.stderr))
}

fn object(kind: &str, name: &str, spec: &str) -> String {
    format!(
        "---\napiVersion: kafka.strimzi.io/v1\nkind: {kind}\nmetadata:\n  name: {name}\n  \
         labels: {{strimzi.io/cluster: shop}}\nspec: {spec}\n"
    )
}

#[test]
fn exit_code_distinguishes_complete_incomplete_and_invalid() {
    let topic = |name, spec| object("KafkaTopic", name, spec);
    let (code, resources, report) =
        convert(&(topic("a", "{partitions: 2}") + &topic("b", "{partitions: 3}")));
    assert_eq!((code, resources.matches("kind: Topic\n").count()), (Some(0), 2), "{report}");
    assert!(report.contains("<stdin>:2: note: KafkaTopic/a and 1 more: deleting"), "{report}");

    let (code, resources, report) =
        convert(&topic("a", "{partitions: 2, config: {preallocate: true, retention.ms: 5}}"));
    assert_eq!(code, Some(3), "{report}");
    assert!(resources.contains("retention.ms: 5") && !resources.contains("preallocate"));
    assert!(
        report.contains(":7: untranslated: KafkaTopic/a: spec.config.preallocate:"),
        "{report}"
    );

    for input in [topic("a", "{partitions: 2}") + &topic("b", "[]"), "a: [".into(), String::new()] {
        let (code, resources, report) = convert(&input);
        assert_eq!((code, resources.as_str()), (Some(1), ""), "{report}");
    }
}

#[test]
fn reports_unsupported_connect_configs_without_secrets() {
    let connect = "{bootstrapServers: 'shop-kafka-bootstrap:9092', config: {\
        producer.partitioner.class: Custom, consumer.ssl.magic.password: hunter2, \
        offset.flush.interval.ms: 500}}";
    let connector = "{class: FileStreamSource, config: {file: a, topic: b, batch.size: hunter2, \
        colour: red, transforms: a, transforms.a.type: com.example.Mask}}";
    let (code, _, report) = convert(
        &(object("KafkaConnect", "shop", connect) + &object("KafkaConnector", "in", connector)),
    );
    assert_eq!(code, Some(3), "{report}");
    for key in ["partitioner.class", "magic.password", "batch.size", "colour", "transforms.a.type"]
    {
        assert!(report.contains(key), "{key}: {report}");
    }
    assert!(!report.contains("hunter2") && !report.contains("offset.flush"), "{report}");
}

#[test]
fn fields_that_do_not_apply_leave_the_exit_code_at_zero() {
    let kafka = "{zookeeper: {replicas: 1}, kafka: {replicas: 1, jvmOptions: {-Xmx: 1g}, \
        storage: {type: ephemeral}, config: {num.io.threads: 2, log.retention.hour: 1}, \
        listeners: [{name: plain, port: 9092, type: internal, tls: false}]}}";
    let (code, resources, report) = convert(&object("Kafka", "shop", kafka));
    assert_eq!(code, Some(0), "{report}");
    assert!(resources.contains("shop-kafka-bootstrap"), "{resources}");
    assert!(report.contains("not applicable: Kafka/shop: spec.zookeeper:"), "{report}");
    let warnings: Vec<_> = report.lines().rev().skip(1).take(3).collect();
    assert!(warnings.iter().all(|line| line.contains(": warning: ")), "{report}");
    for text in ["did you mean `log.retention.hours`?", "destroys all volumes"] {
        assert!(warnings.iter().any(|line| line.contains(text)), "{report}");
    }
    assert!(report.contains("Not applicable: 3. Warnings: 3. Untranslated: 0."), "{report}");
}
