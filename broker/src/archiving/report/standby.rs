//! The findings and metrics of a cluster that has a peer in another region.
//!
//! Ages are computed from the node's clock and the time of the last copied point. They therefore grow
//! when the mirror stops, and also when the controller stops reporting.

use std::fmt::{self, Write};
use std::time::Duration;

use archive_api::{Copied, Role, StandbyStatus};
use health::node::Cause;

use super::age_problem;
use crate::archiving::Archiver;
use crate::config::keys;
use crate::metrics::text::{Descriptor, label};

const ROLE: Descriptor = ("role", "1 for the cluster's current role");
const RESTORE_POINT: Descriptor = (
    "restore_point_timestamp_seconds",
    "Unix time of the newest complete restore point in the standby's region, or 0",
);
const LAGGING_TOPICS: Descriptor =
    ("lagging_topics", "Topics that are older than the standby's newest restore point");

impl Archiver {
    /// Returns the state to report, or `None` for a primary without a peer.
    pub(super) fn standby_status(&self) -> Option<StandbyStatus> {
        let is_standby = self.cluster.image().is_standby();
        let has_peer = !self.cluster.configs.static_value(keys::ARCHIVE_PEER_URL).is_empty();
        if !has_peer && !is_standby {
            return None;
        }
        // Before the controller's first report, no point is known.
        let role = if is_standby { Role::Standby } else { Role::Primary };
        let reported = self.status.lock().standby.clone();
        Some(reported.unwrap_or(StandbyStatus { role, ..StandbyStatus::default() }))
    }
}

/// Returns the current problems, each with its evidence.
pub(super) fn problems(
    status: &StandbyStatus,
    now_ms: i64,
    uptime: Duration,
    max_age: Duration,
) -> Vec<(Cause, String)> {
    let mut problems = Vec::new();
    if let Some(error) = &status.error {
        let subject = match status.role {
            Role::Primary | Role::Demoting => "The primary cannot check",
            Role::Standby | Role::Promoting => "The standby cannot follow",
        };
        problems.push((Cause::StandbyFailing, format!("{subject} its peer: {error}.")));
    }
    let age_ms = status.copied.complete_point.map(|point| now_ms.saturating_sub(point.time_ms));
    if let Some(state) = age_problem(age_ms, uptime, max_age) {
        let message = format!("The standby is behind. {state}{}", explain_age(&status.copied));
        problems.push((Cause::StandbyBehind, message));
    }
    problems
}

fn explain_age(copied: &Copied) -> String {
    match &copied.partial_reason {
        Some(reason) => format!(" The last one is partial: {reason}."),
        None if copied.is_final => " It is the final point of a demoted primary.".to_owned(),
        None => String::new(),
    }
}

/// Appends the metrics.
pub(super) fn encode(out: &mut String, status: &StandbyStatus) -> fmt::Result {
    const ROLES: [(Role, &str); 4] = [
        (Role::Primary, "primary"),
        (Role::Demoting, "demoting"),
        (Role::Standby, "standby"),
        (Role::Promoting, "promoting"),
    ];
    let name = describe(out, ROLE)?;
    for (role, text) in ROLES {
        writeln!(out, "{name}{{{}}} {}", label("role", text), u8::from(role == status.role))?;
    }
    let point_ms = status.copied.complete_point.map_or(0, |point| point.time_ms);
    let name = describe(out, RESTORE_POINT)?;
    writeln!(out, "{name} {}", point_ms / 1_000)?;
    let name = describe(out, LAGGING_TOPICS)?;
    writeln!(out, "{name} {}", status.copied.lagging_count)
}

/// Writes a gauge's metadata and returns its full name.
fn describe(out: &mut String, (name, help): Descriptor) -> Result<String, fmt::Error> {
    let name = format!("vltava_standby_{name}");
    writeln!(out, "# HELP {name} {help}.\n# TYPE {name} gauge")?;
    Ok(name)
}

#[cfg(test)]
mod tests {
    use archive_api::PointId;

    use super::*;

    const MAX_AGE: Duration = Duration::from_secs(180);

    fn standby() -> StandbyStatus {
        let point = Some(PointId { sequence: 1, time_ms: 7_000 });
        let copied = Copied { complete_point: point, newest_point: point, ..Copied::default() };
        StandbyStatus { role: Role::Standby, copied, ..StandbyStatus::default() }
    }

    fn causes(status: &StandbyStatus, now_ms: i64) -> Vec<Cause> {
        problems(status, now_ms, 2 * MAX_AGE, MAX_AGE).into_iter().map(|(cause, _)| cause).collect()
    }

    #[test]
    fn unchanged_status_falls_behind() {
        assert_eq!(causes(&standby(), 187_000), []);
        assert_eq!(causes(&standby(), 188_000), [Cause::StandbyBehind]);
    }

    #[test]
    fn partial_points_do_not_make_a_standby_recent() {
        let mut status = standby();
        status.copied.newest_point = Some(PointId { sequence: 9, time_ms: 500_000 });
        status.copied.partial_reason = Some("orders-0 has no leader".to_owned());
        let found = problems(&status, 500_000, MAX_AGE, MAX_AGE);
        assert!(found[0].1.contains("493 s old. The last one is partial: orders-0"), "{found:?}");
    }

    #[test]
    fn primary_reports_a_peer_that_it_cannot_read() {
        let status = StandbyStatus { error: Some("403".to_owned()), ..StandbyStatus::default() };
        assert_eq!(causes(&status, 0), [Cause::StandbyFailing, Cause::StandbyBehind]);
    }

    #[test]
    fn exports_the_role_and_the_time_of_the_complete_point() {
        let mut text = String::new();
        encode(&mut text, &standby()).unwrap();
        for line in [
            "vltava_standby_role{role=\"standby\"} 1",
            "vltava_standby_role{role=\"primary\"} 0",
            "vltava_standby_restore_point_timestamp_seconds 7",
            "vltava_standby_lagging_topics 0",
        ] {
            assert!(text.lines().any(|it| it == line), "{line} in {text}");
        }
    }
}
