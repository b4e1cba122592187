//! Config provider values are visible only to the connector and its tasks.

use connect::config::properties;
use serde_json::json;

use crate::shop;
use crate::support::{Platform, eventually};

const SECRET: &str = "hunter22";

#[tokio::test(flavor = "multi_thread")]
async fn a_secret_is_used_and_never_shown() {
    let mut platform = Platform::without_worker().await;
    let (database, secrets) = (platform.file("db"), platform.file("secrets"));
    std::fs::create_dir(&secrets).unwrap();
    std::fs::write(secrets.join("db.properties"), format!("password={SECRET}\n")).unwrap();
    std::fs::write(&database, format!("{SECRET}\norders\n")).unwrap();
    let (_, example) =
        include_str!("../../../docs/concepts/connect.md").split_once("```properties\n").unwrap();
    let example =
        example.split("```").next().unwrap().replace("/etc/secrets", secrets.to_str().unwrap());
    let mut worker = platform.worker_config();
    worker.properties.extend(properties::parse(example.into()).unwrap());
    shop::add_to(&mut worker);
    platform.start_worker_with(worker).await;

    let reference = format!("${{file:{}/db.properties:password}}", secrets.display());
    let mut config =
        json!({ "name": "a", "connector.class": "Shop", "database": database, "pass": reference });
    platform.create("a", config.clone()).await;
    let herder = platform.herder();
    let note = eventually("the note", || async {
        let task = herder.task_status(&connect::herder::TaskId::new("a", 0));
        task.ok().and_then(|task| task.message).ok_or_else(String::new)
    });
    assert_eq!(note.await, format!("reads shop/orders/{reference}"));

    std::fs::write(&database, "changed\n").unwrap();
    let refusal = format!("{reference} is not the password");
    assert_eq!(platform.until_state("a", Some(0), "FAILED").await["trace"], refusal);
    platform.request(reqwest::Method::POST, "/connectors/a/restart", None).await;
    assert_eq!(platform.until_state("a", None, "FAILED").await["trace"], refusal);

    let validate = "/connector-plugins/Shop/config/validate";
    let mut answers = vec![platform.put(validate, Some(config.clone())).await.1];
    config["tasks.max"] = json!(reference);
    answers.push(platform.put(validate, Some(config.clone())).await.1);
    answers.push(platform.put("/connectors/a/config", Some(config)).await.1);
    for path in ["/connectors?expand=info&expand=status", "/connectors/a/tasks"] {
        answers.push(platform.get(path).await.1);
    }
    let mut shown: Vec<String> = answers.iter().map(ToString::to_string).collect();
    let stored = platform.records("connect-configs", 3).await;
    shown.extend(
        stored[..2]
            .iter()
            .map(|one| String::from_utf8_lossy(one.value.as_ref().unwrap()).into_owned()),
    );
    for text in shown {
        assert!(text.contains(&reference) && !text.contains(SECRET), "{text}");
    }
    platform.stop_worker().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn stored_text_that_looks_like_a_reference_stays_text() {
    let mut platform = Platform::start().await;
    platform.stop_worker().await;
    let mut config = json!({ "name": "a", "connector.class": "FileStreamSink", "file": "out", "topics": "t", "other": "${env:A}" });
    let producer = client::Producer::new(&platform.client(), client::ProducerConfig::default());
    let record = client::ProducerRecord {
        topic: "connect-configs".into(),
        key: Some("connector-a".into()),
        value: Some(json!({ "properties": config }).to_string().into()),
        ..Default::default()
    };
    producer.send(record).await.unwrap().await.unwrap();
    platform.produce("t", &[Some("one")]).await;
    platform.start_worker().await;
    platform.until_lines("out", &["one"]).await;

    config["errors.log.enable"] = json!("true");
    assert_eq!(platform.put("/connectors/a/config", Some(config.clone())).await.0, 200);
    config["other"] = json!("${env:B}");
    let (status, answer) = platform.put("/connectors/a/config", Some(config)).await;
    assert!(status == 400 && answer.to_string().contains("no config provider env"), "{answer}");
    platform.stop_worker().await;
}
