//! The role of a cluster that has a peer in another region, and the age of the standby's data.

use archive_api::{Role, RoleChange, StandbyStatus, Status};
use client::Client;
use health::cluster::Cluster;
use health::node::Cause;
use jiff::Timestamp;
use serde::Serialize;

use super::archive::read_status;
use crate::monitor::Observation;

#[derive(Serialize)]
pub(crate) struct Standby {
    /// Whether this cluster is the standby. It is known even without a controller.
    is_standby: bool,
    /// Whether the brokers find the standby failing or behind.
    has_problem: bool,
    /// The age of the newest complete point in the standby's region.
    age_seconds: Option<i64>,
    /// The name of the requested change of role.
    request: Option<&'static str>,
    lagging_topics: Vec<LaggingTopic>,
    /// Absent unless the controller has reported it.
    status: Option<StandbyStatus>,
}

#[derive(Serialize)]
struct LaggingTopic {
    name: String,
    age_seconds: i64,
}

impl Standby {
    /// Returns `None` for a primary without a peer, and sends no request for it.
    pub(crate) async fn describe(client: &Client, observed: &Observation) -> Option<Self> {
        if !observed.health.has_peer() && !observed.health.is_standby() {
            return None;
        }
        let status = read_status(client, observed).await.ok().flatten();
        Self::new(&observed.health, status.as_ref(), Timestamp::now())
    }

    pub(super) fn new(cluster: &Cluster, status: Option<&Status>, now: Timestamp) -> Option<Self> {
        if !cluster.has_peer() && !cluster.is_standby() {
            return None;
        }
        let status = status.filter(|it| it.is_known).and_then(|it| it.standby.clone());
        let age_seconds = |time_ms: i64| now.as_millisecond().saturating_sub(time_ms).max(0) / 1000;
        let copied = status.as_ref().map(|status| &status.copied);
        let lagging_topics = copied.iter().flat_map(|copied| &copied.lagging_topics).map(|topic| {
            LaggingTopic { name: topic.name.clone(), age_seconds: age_seconds(topic.time_ms) }
        });
        Some(Self {
            is_standby: cluster.is_standby(),
            has_problem: cluster.has_finding(Cause::StandbyBehind)
                || cluster.has_finding(Cause::StandbyFailing),
            age_seconds: copied.and_then(|it| it.complete_point).map(|it| age_seconds(it.time_ms)),
            request: status.as_ref().and_then(request_name),
            lagging_topics: lagging_topics.collect(),
            status,
        })
    }

    /// Describes the missing evidence, if the standby's age is unknown.
    pub(crate) fn pending_check(&self) -> Option<String> {
        let text = "The age of the standby, until its region has a complete restore point and the \
                    controller reports it.";
        self.age_seconds.is_none().then(|| text.to_owned())
    }
}

fn request_name(status: &StandbyStatus) -> Option<&'static str> {
    match (status.requested, status.role) {
        (Some(RoleChange::Failover { .. }), _) => Some("A failover"),
        (Some(RoleChange::Promote), _) | (None, Role::Promoting) => Some("A promotion"),
        (Some(RoleChange::Demote), _) | (None, Role::Demoting) => Some("A demotion"),
        (None, Role::Primary | Role::Standby) => None,
    }
}

#[cfg(test)]
mod tests {
    use archive_api::{Copied, PointId};
    use health::cluster::Contact;
    use minijinja::value::{Serde, Value};

    use super::*;
    use crate::ui::Templates;

    fn view(standby: Option<StandbyStatus>, now_seconds: i64) -> Standby {
        let report = health::report::Status { has_peer: true, ..Default::default() };
        let brokers = [(1, Contact::Responded(report))].into();
        let cluster = Cluster { brokers, ..Cluster::default() };
        let status = Status { is_known: standby.is_some(), standby, ..Status::default() };
        Standby::new(&cluster, Some(&status), Timestamp::from_second(now_seconds).unwrap()).unwrap()
    }

    fn render(standby: &Standby) -> String {
        let source =
            r#"{% import "brokers/standby.html" as it %}{{ it.stats(s) }}{{ it.section(s) }}"#;
        let variables = minijinja::context! { s => Value::from(Serde(standby)) };
        Templates::new("").render_source(source, variables)
    }

    fn following() -> StandbyStatus {
        let point = Some(PointId { sequence: 1, time_ms: 0 });
        let copied = Copied { complete_point: point, newest_point: point, ..Copied::default() };
        StandbyStatus { role: Role::Standby, copied, ..StandbyStatus::default() }
    }

    #[test]
    fn shows_nothing_without_a_peer() {
        assert!(Standby::new(&Cluster::default(), None, Timestamp::UNIX_EPOCH).is_none());
    }

    #[test]
    fn age_grows_while_the_status_stays_the_same() {
        for (now_seconds, expected) in [(20, "<dd>20 s</dd>"), (7200, "<dd>2 h</dd>")] {
            let standby = view(Some(following()), now_seconds);
            assert_eq!(standby.pending_check(), None);
            let page = render(&standby);
            assert!(page.contains(expected) && page.contains("<dd>Standby</dd>"), "{page}");
        }
    }

    #[test]
    fn age_is_unknown_without_a_report_or_a_point() {
        for status in [None, Some(StandbyStatus::default())] {
            let standby = view(status, 0);
            assert!(standby.pending_check().is_some());
            assert!(render(&standby).contains("<dt>Standby age</dt><dd>Unknown</dd>"));
        }
    }

    #[test]
    fn shows_lagging_topics_and_a_waiting_request_as_text() {
        let mut status = following();
        status.requested = Some(RoleChange::Promote);
        status.waiting_for = Some("the <final> point".to_owned());
        status.copied.lagging_count = 3;
        status.copied.lagging_topics =
            vec![archive_api::LaggingTopic { name: "orders".to_owned(), time_ms: 0 }];
        let page = render(&view(Some(status), 150));
        for expected in ["A promotion", "the &lt;final&gt; point", "orders", "2.5 min", "2 more"] {
            assert!(page.contains(expected), "{expected} in {page}");
        }
    }
}
