//! Configuration patches.

use serde_json::json;

use crate::support::TestEnv;

#[tokio::test(flavor = "multi_thread")]
async fn applies_both_concurrent_patches() {
    let mut env = TestEnv::start().await;
    let config = json!({ "connector.class": "FileStreamSink", "file": "out.txt", "topics": "t" });
    assert_eq!(env.put("/connectors/sink/config", Some(config)).await.0, 201);
    let herder = env.herder();
    let patch = |key: &str, value: &str| {
        herder.patch_config("sink", [(key.to_owned(), Some(value.to_owned()))])
    };
    let (one, other) =
        tokio::join!(patch("line.format", "{offset}"), patch("errors.tolerance", "all"));
    assert!(one.unwrap().changed && other.unwrap().changed);
    let (_, config) = env.get("/connectors/sink/config").await;
    assert_eq!(
        (&config["line.format"], &config["errors.tolerance"]),
        (&json!("{offset}"), &json!("all"))
    );
    env.stop_worker().await;
}
