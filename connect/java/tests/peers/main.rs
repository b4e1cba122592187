//! Apache Kafka's workers, started as in a pod.

mod group;
mod pod;

use connect_java::plugins::check;

use crate::pod::Pod;

#[tokio::test]
async fn scan_reports_the_missing_class_of_a_plugin() {
    let pod =
        Pod::with_plugins(&[("broken", &pod::CLASSES[1..]), ("complete", &pod::CLASSES)]).await;
    assert!(pod.command("scan").status().await.unwrap().success());
    let error = check(&pod.work).unwrap_err().to_string();
    assert!(
        error.starts_with("plugin \"broken\"") && error.contains("CarelessSource$Settings"),
        "{error}"
    );
    std::fs::remove_dir_all(pod.dir.path().join("work dir/plugins/broken")).unwrap();
    assert_eq!(check(&pod.work).unwrap(), ["CarelessSource"]);
}
