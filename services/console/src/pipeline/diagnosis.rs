//! Explains why a stage or a topic needs attention, and what to do next. No I/O.

use std::time::{Duration, Instant};

use serde::Serialize;

use super::stage::{Kind, Stage, State};
use crate::topics::metadata::Topic;
use crate::ui::format::{duration, plural};
use crate::ui::segment;

/// Healthy consumers also lag until their next commit, which takes a minute by default in Connect.
const MAX_HEALTHY_DELAY: Duration = Duration::from_mins(2);

/// The most severe comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Severity {
    Danger,
    Warn,
}

#[derive(Debug, Clone, Serialize)]
pub(super) struct Problem {
    pub(super) severity: Severity,
    pub(super) subject: String,
    /// A word or two, for the node.
    summary: &'static str,
    cause: String,
    next_step: &'static str,
    /// The page on which to take the next step.
    url: Option<String>,
}

/// Returns the problem that is closest to the root cause: a failure explains the lag behind it.
pub(super) fn of_stage(stage: &Stage, now: Instant) -> Option<Problem> {
    use Severity::{Danger, Warn};

    let problem = |severity, summary, cause: &str, next_step| {
        let (subject, url) = (stage.name.clone(), Some(stage.url.clone()));
        Problem { severity, subject, summary, cause: cause.to_owned(), next_step, url }
    };
    let records = stage.lag.records.unwrap_or(0).unsigned_abs();
    let backlog = plural(records, "record");
    let age = stage.lag.seconds.unwrap_or(0) as f64;
    let stuck = stage.head.as_ref().filter(|head| head.elapsed(now) >= MAX_HEALTHY_DELAY);
    let group_url = stage.group.as_ref().map(|group| format!("/groups/{}", segment(group)));
    let if_running = |next_step| match stage.is_manually_assigned {
        true => "Check that its consumers are running. They commit without joining the group.",
        false => next_step,
    };

    Some(match (&stage.state, &stage.stalled, stuck) {
        (State::Failed(cause), stalled, _) if stage.kind == Kind::App => {
            let next = "Correct the app or its input. The worker's log has the full error.";
            problem(Danger, "Failed", stalled.as_ref().unwrap_or(cause), next)
        }
        (State::Failed(cause), ..) => {
            problem(Danger, "Failed", cause, "Fix the cause, then restart the failed tasks.")
        }
        (_, Some(cause), _) => {
            Problem { url: Some(stage.url.clone()), ..of_manifest(&stage.name, cause) }
        }
        (State::Unknown(error), ..) => {
            let next = "Check that it is running and that the console can reach it.";
            problem(Warn, "Unreachable", &error.message, next)
        }
        (State::Waiting(cause), ..) => problem(
            Warn,
            "Waiting",
            cause,
            "Resolve the cause. Processing then resumes automatically.",
        ),
        (State::Paused, ..) => {
            problem(Warn, "Paused", "The connector is paused or stopped.", "Resume the connector.")
        }
        _ if let Some(partition) = &stage.past_end => {
            let cause = format!("Its committed offset is past the end of {partition}.");
            let next = "Reset the offset. Otherwise it can skip the records up to that offset.";
            Problem { url: group_url, ..problem(Warn, "Out of range", &cause, next) }
        }
        (State::Empty, ..) if records > 0 => {
            let cause = format!("The group has no members, and is {backlog} behind.");
            let next = "Start its consumers, or delete the group if it is no longer used.";
            problem(Warn, "No consumers", &cause, next)
        }
        (State::Starting, _, Some(_)) => {
            let cause = format!("It is still rebalancing or restoring, and is {backlog} behind.");
            problem(
                Warn,
                "Not started",
                &cause,
                "Check the logs for members that restart or time out.",
            )
        }
        (_, _, Some(head)) => {
            let (topic, partition, offset) =
                (&head.partition.topic, head.partition.partition, head.offset);
            let waited = duration(head.elapsed(now).as_secs_f64());
            let cause = format!(
                "It has not committed past offset {offset} of {} for {waited}.",
                head.partition
            );
            let next = if_running(
                "Inspect that record, and check the consumer's log and commit interval.",
            );
            let url = format!("/topics/{}/records/{partition}/{offset}", segment(topic));
            Problem { url: Some(url), ..problem(Danger, "Stuck", &cause, next) }
        }
        _ if age >= MAX_HEALTHY_DELAY.as_secs_f64() => {
            let cause = format!("It is {backlog} behind, and the oldest is {} old.", duration(age));
            let next = "If the lag keeps growing, add consumers or tasks, up to one per partition.";
            Problem { url: group_url, ..problem(Warn, "Behind", &cause, if_running(next)) }
        }
        _ if stage.failed_records > 0 => {
            let cause =
                format!("{} failed since it started.", plural(stage.failed_records, "record"));
            let next = "Review the dead letters, fix the cause and replay them.";
            Problem {
                url: Some("/dead-letters".to_owned()),
                ..problem(Warn, "Failed records", &cause, next)
            }
        }
        _ => return None,
    })
}

pub(super) fn of_manifest(subject: &str, cause: &str) -> Problem {
    Problem {
        severity: Severity::Danger,
        subject: subject.to_owned(),
        summary: "Stalled",
        cause: cause.to_owned(),
        next_step: "Correct the manifest.",
        url: None,
    }
}

pub(super) fn of_topic(topic: &Topic) -> Option<Problem> {
    let partitions = || topic.partitions.iter();
    let offline = partitions().filter(|it| it.leader < 0).count();
    let degraded = partitions().filter(|it| it.isr.len() < it.replicas.len()).count();
    let (severity, summary, count, defect) = match (offline, degraded) {
        (0, 0) => return None,
        (0, count) => (Severity::Warn, "Under-replicated", count, "A replica is out of sync"),
        (count, _) => (Severity::Danger, "Offline", count, "There is no leader"),
    };
    Some(Problem {
        severity,
        subject: topic.name.to_string(),
        summary,
        cause: format!("{defect} in {}.", plural(count as u64, "partition")),
        next_step: "Check for brokers that are down and for disks that are full.",
        url: Some("/brokers".to_owned()),
    })
}

#[cfg(test)]
mod tests {
    use client::PartitionInfo;
    use client::TopicPartition;

    use super::*;
    use crate::groups::lag::Lag;
    use crate::pipeline::stage::Head;

    #[test]
    fn reports_the_root_cause_of_lag() {
        for (state, seconds, expected) in [
            (State::Running, 60, None),
            (State::Running, 600, Some("Behind")),
            (State::Empty, 0, None),
            (State::Empty, 600, Some("No consumers")),
            (State::Paused, 600, Some("Paused")),
            (State::Failed("disk full".to_owned()), 600, Some("Failed")),
        ] {
            let lag = Lag { records: Some(seconds), seconds: Some(seconds), is_partial: false };
            let stage = Stage { state, lag, ..Stage::default() };
            assert_eq!(
                of_stage(&stage, Instant::now()).map(|it| it.summary),
                expected,
                "{stage:?}"
            );
        }
    }

    #[test]
    fn suggests_checking_manually_assigned_consumers() {
        let lag = Lag { records: Some(1), seconds: Some(600), is_partial: false };
        for is_manually_assigned in [false, true] {
            let stage =
                Stage { state: State::Running, lag, is_manually_assigned, ..Stage::default() };
            let next_step = of_stage(&stage, Instant::now()).unwrap().next_step;
            assert_eq!(next_step.contains("consumers are running"), is_manually_assigned);
        }
    }

    #[test]
    fn reports_an_offset_past_the_end() {
        let past_end = Some(TopicPartition::new("orders", 2));
        let lag = Lag { records: Some(1), ..Lag::default() };
        let stage = Stage { state: State::Empty, past_end, lag, ..Stage::default() };
        assert_eq!(of_stage(&stage, Instant::now()).unwrap().summary, "Out of range");
    }

    #[test]
    fn a_consumer_is_stuck_only_if_it_runs_without_progress() {
        let start = Instant::now();
        let now = start + MAX_HEALTHY_DELAY;
        let stage = |state, offset, since| {
            let head = Some(Head { partition: TopicPartition::new("orders", 2), offset, since });
            Stage { state, head, ..Stage::default() }
        };
        for (state, offset, expected) in [
            (State::Running, 7, Some("/topics/orders/records/2/7")),
            (State::Running, 6, None),
            (State::Paused, 7, None),
        ] {
            let mut current = stage(State::Running, 7, now);
            current.inherit_head_since(&stage(state, offset, start));
            assert_eq!(of_stage(&current, now).and_then(|it| it.url).as_deref(), expected);
        }
    }

    #[test]
    fn reports_offline_and_under_replicated_topics() {
        for (leader, isr, expected) in [
            (0, vec![0, 1], None),
            (0, vec![0], Some("Under-replicated")),
            (-1, vec![0], Some("Offline")),
        ] {
            let partition = PartitionInfo {
                id: 0,
                leader,
                leader_epoch: 0,
                isr,
                replicas: vec![0, 1],
                offline: Vec::new(),
            };
            let topic = Topic { partitions: vec![partition], ..Topic::default() };
            assert_eq!(of_topic(&topic).map(|it| it.summary), expected);
        }
    }
}
