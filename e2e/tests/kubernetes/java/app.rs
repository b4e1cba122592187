//! A plain Kafka Streams application as a StreamsApp.

use anyhow::{Result, ensure};
use e2e::kubectl::Namespace;
use e2e::text::{self, Counts};
use serde_json::json;

use super::{IMAGE, patch, renew_certificate, run, samples, wait_for, wait_until_ready};
use crate::orders::kill;
use crate::scenarios::autoscaling::{has_workers, produce};

const APP: &str = "streamsapp/word-count";
const USER: &str = "users.vltava.dev/word-count-streams";

#[test]
fn counts_exactly_once_and_scales_with_its_lag() -> Result<()> {
    run("java-app", |namespace| {
        let [mut app, customized] = samples("docs/guides/process/external-apps.md")?;
        namespace.kubectl(&["apply", "--dry-run=server", "-f", "-"], &customized.to_string())?;
        let mut autoscaling = app["spec"]["autoscaling"].take();
        app["spec"]["image"] = json!(IMAGE);
        wait_until_ready(namespace)?;
        namespace.apply(&app.to_string())?;
        wait_until_ready(namespace)?;

        let mut expected = Counts::default();
        produce(namespace, &mut expected)?;
        check_counts(namespace, &expected)?;
        produce(namespace, &mut expected)?;
        kill(namespace, "streams", || produce(namespace, &mut expected))?;
        renew_certificate(namespace, ("word-count", "streams"), || {
            produce(namespace, &mut expected)
        })?;
        // The only worker restarts for this after a trial, which must not run the program.
        patch(namespace, APP, &json!({"resources": {"limits": {"memory": "768Mi"}}}))?;
        wait_until_ready(namespace)?;
        check_counts(namespace, &expected)?;

        autoscaling["scaleDownDelaySeconds"] = json!(15);
        patch(namespace, APP, &json!({"autoscaling": autoscaling}))?;
        // The quota makes the input exceed the app's capacity on any machine.
        patch(namespace, USER, &json!({"quotas": {"consumerByteRate": 2000}}))?;
        wait_for("two workers", || {
            produce(namespace, &mut expected)?;
            has_workers(namespace, 2)
        })?;
        patch(namespace, USER, &json!({"quotas": null}))?;
        wait_for("one worker", || has_workers(namespace, 1))?;
        produce(namespace, &mut expected)?;
        check_counts(namespace, &expected)
    })
}

fn check_counts(namespace: &Namespace, expected: &Counts) -> Result<()> {
    let consume =
        "consume word-counts --from-beginning --exit --keys --isolation-level read_committed";
    wait_for("the counts", || {
        let output = namespace.exec("broker", &Vec::from_iter(consume.split(' ')), "")?;
        let difference = text::difference(expected, &text::last_counts(&output)?);
        ensure!(difference.is_none(), "{}", difference.unwrap_or_default());
        Ok(())
    })
}
