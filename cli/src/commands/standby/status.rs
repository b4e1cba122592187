//! The state of a cluster and of its standby's data, as the commands print it.

use std::io::{self, Write};

use archive_api::{Copied, Promotion, Role, RoleChange, StandbyStatus};
use serde::Serialize;

use crate::commands::backup::report::{PointView, Report};
use crate::commands::backup::time;
use crate::escape;

#[derive(Debug, Serialize)]
pub(super) struct StatusView {
    role: &'static str,
    peer: Option<String>,
    requested: Option<&'static str>,
    waiting_for: Option<String>,
    error: Option<String>,
    is_stalled: bool,
    is_fenced: bool,
    copied: CopiedView,
    applied_point: Option<PointView>,
    promotion: Option<PromotionView>,
}

/// The restore points in the standby's region.
#[derive(Debug, Serialize)]
pub(super) struct CopiedView {
    complete_point: Option<PointView>,
    newest_point: Option<PointView>,
    partial_reason: Option<String>,
    is_final: bool,
    lagging_topics: Vec<LaggingTopic>,
    lagging_count: usize,
}

#[derive(Debug, Serialize)]
struct LaggingTopic {
    name: String,
    time: String,
    age_seconds: i64,
}

#[derive(Debug, Serialize)]
pub(super) struct PromotionView {
    number: u64,
    time: String,
    point: Option<PointView>,
    loss: Option<String>,
}

pub(super) fn role_name(role: Role) -> &'static str {
    match role {
        Role::Primary => "primary",
        Role::Demoting => "demoting",
        Role::Standby => "standby",
        Role::Promoting => "promoting",
    }
}

pub(super) fn change_name(change: RoleChange) -> &'static str {
    match change {
        RoleChange::Demote => "demotion",
        RoleChange::Promote => "promotion",
        RoleChange::Failover { allows_partial: false } => "failover",
        RoleChange::Failover { allows_partial: true } => "partial failover",
    }
}

/// Formats one line of a report.
pub(super) fn field(label: &str, value: &str) -> String {
    format!("{:18}{}", format!("{label}:"), escape::line(value))
}

impl From<StandbyStatus> for StatusView {
    fn from(status: StandbyStatus) -> Self {
        Self {
            role: role_name(status.role),
            peer: status.peer,
            requested: status.requested.map(change_name),
            waiting_for: status.waiting_for,
            error: status.error,
            is_stalled: status.is_stalled,
            is_fenced: status.is_fenced,
            copied: status.copied.into(),
            applied_point: status.applied_point.map(Into::into),
            promotion: status.promotion.map(Into::into),
        }
    }
}

impl Report for StatusView {
    fn write_text(&self, out: &mut impl Write) -> io::Result<()> {
        let mut lines =
            vec![field("Role", self.role), field("Peer", self.peer.as_deref().unwrap_or("none"))];
        if self.is_fenced {
            lines.push(field("Fenced", "the peer was promoted while this cluster was the primary"));
        }
        lines.extend(self.requested.map(|name| field("Requested", name)));
        lines.extend(self.waiting_for.as_ref().map(|reason| field("Waiting", reason)));
        let label = if self.is_stalled { "Stalled" } else { "Error" };
        lines.extend(self.error.as_ref().map(|error| field(label, error)));
        if self.peer.is_some() || self.copied.newest_point.is_some() {
            lines.extend(self.copied.lines());
        }
        lines.extend(self.applied_point.as_ref().map(|it| field("Applied", &it.to_string())));
        lines.extend(self.promotion.iter().flat_map(PromotionView::lines));
        writeln!(out, "{}", lines.join("\n"))
    }
}

impl From<Copied> for CopiedView {
    fn from(copied: Copied) -> Self {
        let lagging_topics = copied.lagging_topics.into_iter().map(|topic| LaggingTopic {
            name: topic.name,
            time: time::format(topic.time_ms),
            age_seconds: time::age_seconds(topic.time_ms),
        });
        Self {
            complete_point: copied.complete_point.map(Into::into),
            newest_point: copied.newest_point.map(Into::into),
            partial_reason: copied.partial_reason,
            is_final: copied.is_final,
            lagging_topics: lagging_topics.collect(),
            lagging_count: copied.lagging_count,
        }
    }
}

impl CopiedView {
    pub(super) fn lines(&self) -> Vec<String> {
        let text = |point: Option<&PointView>| point.map_or("none".to_owned(), ToString::to_string);
        let kind = match &self.partial_reason {
            Some(reason) => format!(", partial: {reason}"),
            None if self.is_final => ", the final point of a demoted primary".to_owned(),
            None => String::new(),
        };
        let mut lines = vec![
            field("Complete copy", &text(self.complete_point.as_ref())),
            field("Newest copy", &(text(self.newest_point.as_ref()) + &kind)),
        ];
        for topic in &self.lagging_topics {
            let age = time::duration(topic.age_seconds);
            let state = format!("{} as of {} ({age} ago)", topic.name, topic.time);
            lines.push(field("Lagging topic", &state));
        }
        if let omitted @ 1.. = self.lagging_count.saturating_sub(self.lagging_topics.len()) {
            lines.push(field("Lagging topics", &format!("{omitted} more")));
        }
        lines
    }
}

impl From<Promotion> for PromotionView {
    fn from(promotion: Promotion) -> Self {
        Self {
            number: promotion.number,
            time: time::format(promotion.time_ms),
            point: promotion.point.map(Into::into),
            loss: promotion.loss,
        }
    }
}

impl PromotionView {
    pub(super) fn lines(&self) -> Vec<String> {
        let source = match &self.point {
            Some(point) => format!(", from {point}"),
            None => ", as a new, empty cluster, because the peer's archive was empty".to_owned(),
        };
        let mut lines = vec![field("Last promotion", &format!("{}{source}", self.time))];
        lines.extend(self.loss.as_ref().map(|loss| field("Possible loss", loss)));
        lines
    }
}

#[cfg(test)]
mod tests {
    use archive_api::PointId;

    use super::*;

    #[test]
    fn prints_both_points_and_the_lagging_topics_on_separate_lines() {
        let copied = Copied {
            promotions: 0,
            complete_point: Some(PointId { sequence: 3, time_ms: 0 }),
            newest_point: Some(PointId { sequence: 9, time_ms: 1 }),
            partial_reason: Some("orders-0\nhas no leader".to_owned()),
            lagging_topics: vec![archive_api::LaggingTopic {
                name: "orders".to_owned(),
                time_ms: 0,
            }],
            lagging_count: 3,
            is_final: false,
        };
        let lines = CopiedView::from(copied).lines();
        let expected = ["point 3 of 1970", "has no leader", "orders as of 1970", "2 more"];
        assert_eq!(lines.len(), expected.len(), "{lines:?}");
        for (line, expected) in lines.iter().zip(expected) {
            assert!(line.contains(expected) && !line.contains('\n'), "{line}");
        }
    }
}
