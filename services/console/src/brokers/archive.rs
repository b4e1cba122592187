//! The cluster's archive: its newest restore point, its errors and its restores.

use std::time::Duration;

use archive_api::admin::{self, AdminError};
use archive_api::{Phase, RECOVERY, RestoreStatus, Status};
use client::Client;
use health::cluster::Contact;
use jiff::Timestamp;
use protocol::ErrorCode;
use serde::Serialize;

use crate::backups::RESTORE_PREFIX;
use crate::monitor::Observation;
use crate::{Error, Result};

/// How long the request may delay the page.
const TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Serialize)]
pub(super) struct Archive {
    is_known: bool,
    /// Absent if the cluster only reads another cluster's archive.
    location: Option<String>,
    oldest_time_ms: Option<i64>,
    newest_time_ms: Option<i64>,
    age_seconds: Option<i64>,
    partial_reason: Option<String>,
    error: Option<String>,
    sweep_error: Option<String>,
    skipped_recovery: Option<String>,
    backups: usize,
    /// The restores that have not completed, or have a warning.
    restores: Vec<Restore>,
}

#[derive(Serialize)]
pub(crate) struct Restore {
    name: String,
    /// Whether the console started it, and it is not running.
    is_removable: bool,
    #[serde(flatten)]
    status: RestoreStatus,
}

impl From<(String, RestoreStatus)> for Restore {
    fn from((name, status): (String, RestoreStatus)) -> Self {
        Self {
            is_removable: name.starts_with(RESTORE_PREFIX) && status.phase != Phase::Running,
            name: if name == RECOVERY { "Whole cluster".to_owned() } else { name },
            status,
        }
    }
}

/// Reads the status of the archive. Returns `None` if the cluster has none.
pub(crate) async fn read_status(client: &Client, observed: &Observation) -> Result<Option<Status>> {
    let has_controller = |id: &i32| matches!(observed.health.brokers.get(id), Some(Contact::Responded(it)) if it.has_controller);
    // The health report needs the same permission, and Apache Kafka has neither. Asking only these
    // brokers keeps denials and errors out of the brokers' logs.
    let broker =
        observed.reporting.iter().copied().max_by_key(has_controller).ok_or_else(|| {
            Error::forbidden("The state of the archive cannot be read.")
                .with_remedy("This needs Vltava brokers, and DescribeConfigs on the cluster.")
        })?;
    let sender = client.admin();
    let request = admin::describe();
    let response = tokio::time::timeout(TIMEOUT, sender.request_once(broker, &request, i16::MAX));
    let Ok(response) = response.await else {
        return Err(Error::unavailable(format!("Broker {broker} does not respond.")));
    };
    match admin::status(&response?) {
        Ok(status) => Ok(Some(status)),
        Err(AdminError::Rejected { code: ErrorCode::INVALID_REQUEST, .. }) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

impl Archive {
    /// Returns `None` if there is nothing to show.
    pub(super) fn new(status: Status, now: Timestamp) -> Option<Self> {
        let restores = status
            .restores
            .into_iter()
            .filter(|(_, it)| it.phase != Phase::Completed || it.message.is_some());
        let newest_time_ms = status.newest_point.map(|point| point.time_ms);
        let age_ms = newest_time_ms.map(|time_ms| now.as_millisecond().saturating_sub(time_ms));
        let archive = Self {
            is_known: status.is_known,
            location: status.location,
            oldest_time_ms: status.oldest_point.map(|point| point.time_ms),
            newest_time_ms,
            age_seconds: age_ms.map(|age_ms| age_ms.max(0) / 1000),
            partial_reason: status.partial_reason,
            error: status.error,
            sweep_error: status.sweep_error,
            skipped_recovery: status.skipped_recovery,
            backups: status.backups.len(),
            restores: restores.map(Restore::from).collect(),
        };
        let is_empty = archive.location.is_none()
            && archive.error.is_none()
            && archive.skipped_recovery.is_none()
            && archive.restores.is_empty();
        (!archive.is_known || !is_empty).then_some(archive)
    }
}

#[cfg(test)]
mod tests {
    use archive_api::PointId;
    use broker_testing::TestBroker;
    use minijinja::value::{Serde, Value};

    use super::*;
    use crate::ui::Templates;
    use crate::{Console, ConsoleConfig};

    async fn brokers_page(console: &Console) -> String {
        let url = console.url().parse::<url::Url>().unwrap().join("brokers").unwrap();
        let http = transport::http::plain().build().unwrap();
        http.get(url).send().await.unwrap().text().await.unwrap()
    }

    async fn start(configs: &[(&str, &str)]) -> (TestBroker, Console) {
        let broker = TestBroker::start(configs).await;
        let mut config = ConsoleConfig::new(&broker.bootstrap());
        config.listen.set_port(0);
        (broker, Console::start(config).await.unwrap())
    }

    #[tokio::test]
    async fn shows_the_newest_restore_point_only_with_an_archive() {
        let (_broker, console) = start(&[]).await;
        let page = brokers_page(&console).await;
        assert!(page.contains("Brokers online") && !page.contains("Restore point"), "{page}");

        let dir = tempfile::tempdir().unwrap();
        let url = dir.path().to_str().unwrap();
        let (_broker, console) =
            start(&[("archive.url", url), ("archive.interval.ms", "200")]).await;
        let shown = async {
            while !brokers_page(&console).await.contains(" old</dd>") {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        };
        tokio::time::timeout(Duration::from_mins(2), shown).await.unwrap();
    }

    #[test]
    fn shows_errors_and_unfinished_restores() {
        let restore =
            |phase| RestoreStatus { phase, total_bytes: 2048, ..RestoreStatus::default() };
        let status = Status {
            is_known: true,
            location: Some("backups".to_owned()),
            newest_point: Some(PointId { sequence: 1, time_ms: 0 }),
            partial_reason: Some("orders-0 has no leader".to_owned()),
            error: Some("403 Forbidden".to_owned()),
            restores: [(RECOVERY, Phase::Running), ("drill", Phase::Completed)]
                .map(|(name, phase)| (name.to_owned(), restore(phase)))
                .into(),
            ..Status::default()
        };
        let page = render(status);
        for expected in ["2.5 min old", "orders-0 has no leader", "403 Forbidden", "Whole cluster"]
        {
            assert!(page.contains(expected), "{expected} in {page}");
        }
        assert!(!page.contains("drill"), "{page}");
        assert!(render(Status::default()).contains("Unknown"));
    }

    #[test]
    fn shows_what_was_not_restored() {
        let message = Some("lost records were skipped".to_owned());
        let restore = RestoreStatus { phase: Phase::Completed, message, ..Default::default() };
        let known = Status { is_known: true, ..Status::default() };
        let restores = [(RECOVERY.to_owned(), restore)].into();
        assert!(render(Status { restores, ..known.clone() }).contains("lost records were skipped"));
        let skipped_recovery = Some("it has topics".to_owned());
        assert!(render(Status { skipped_recovery, ..known }).contains("it has topics"));
    }

    fn render(status: Status) -> String {
        let archive = Archive::new(status, Timestamp::from_second(150).unwrap()).unwrap();
        let source =
            r#"{% import "brokers/archive.html" as it %}{{ it.stat(a, []) }}{{ it.section(a) }}"#;
        let variables = minijinja::context! { a => Value::from(Serde(&archive)) };
        Templates::new("").render_source(source, variables)
    }
}
