//! Derives a broker's rack from the zone label of its pod.
//!
//! The label is set after scheduling, possibly after the container has started. It is therefore
//! read from a downward API volume, which is updated, unlike an environment variable.

use std::io;
use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;

/// <https://kubernetes.io/docs/reference/labels-annotations-taints/#topologykubernetesiozone>
const ZONE: &str = "topology.kubernetes.io/zone";
/// Timeout for the label, after which the broker starts without a rack. The operator sets the label
/// on every scheduled pod, empty if there is no zone. However, the operator may still be starting,
/// and a busy kubelet takes up to 90 s to update the file.
const TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Reads the rack from a downward API `metadata.labels` file. Returns `None` if no zone is known.
///
/// # Errors
/// When the file cannot be read.
pub(crate) async fn from_labels(file: &Path) -> anyhow::Result<Option<String>> {
    wait_for(TIMEOUT, file).await
}

async fn wait_for(max_wait: Duration, file: &Path) -> anyhow::Result<Option<String>> {
    let wait_for_label = async {
        let mut has_logged = false;
        loop {
            if let Some(zone) = read(file)? {
                return Ok::<_, io::Error>(zone);
            }
            if !std::mem::replace(&mut has_logged, true) {
                tracing::info!(
                    "waiting for the operator to label the pod with {ZONE}, the broker's rack"
                );
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    let zone = match tokio::time::timeout(max_wait, wait_for_label).await {
        Ok(zone) => zone.with_context(|| format!("the labels in {}", file.display()))?,
        Err(_) => {
            tracing::warn!(
                file = %file.display(),
                "the pod has no label {ZONE} after {} s: the broker has no rack until it \
                 restarts; is the operator running?",
                max_wait.as_secs()
            );
            String::new()
        }
    };
    Ok(Some(zone).filter(|zone| !zone.is_empty()))
}

/// Returns the zone label, if present. An empty value means that the node has no zone.
fn read(file: &Path) -> io::Result<Option<String>> {
    let labels = std::fs::read_to_string(file)?;
    let zone = labels.lines().find_map(|line| line.strip_prefix(ZONE)?.strip_prefix('='));
    // Label values contain no characters that need escaping.
    Ok(zone.map(|quoted| quoted.trim_matches('"').to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn rack(labels: &str) -> Option<String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), labels).unwrap();
        wait_for(2 * POLL_INTERVAL, file.path()).await.unwrap()
    }

    #[tokio::test]
    async fn uses_non_empty_zone_as_rack() {
        let others = "app=\"x\"\ntopology.kubernetes.io/zone-of-old=\"b\"\n";
        let zone = |zone: &str| format!("{others}topology.kubernetes.io/zone=\"{zone}\"");
        assert_eq!(rack(&zone("eu-1.a")).await.as_deref(), Some("eu-1.a"));
        assert_eq!(rack(&zone("")).await, None);
        assert_eq!(rack(others).await, None, "the pod has no zone label");
    }

    #[tokio::test]
    async fn waits_for_late_label() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let later = async {
            tokio::time::sleep(POLL_INTERVAL / 2).await;
            std::fs::write(file.path(), format!("{ZONE}=\"a\"\n")).unwrap();
        };
        let (rack, ()) = tokio::join!(from_labels(file.path()), later);
        assert_eq!(rack.unwrap().as_deref(), Some("a"));
    }

    #[tokio::test]
    async fn error_names_missing_file() {
        let error = from_labels(Path::new("no/labels")).await.unwrap_err();
        assert!(format!("{error:#}").contains("no/labels"), "{error:#}");
    }
}
