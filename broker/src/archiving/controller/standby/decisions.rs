//! Decides which point a standby follows, and when a role may change. No I/O.

use std::fmt::Write;

use archive::{Point, Writer};
use archive_api::{PointId, RoleChange};
use jiff::Timestamp;
use planted_bugs::planted;
use quorum::MetadataImage;

use super::Problem;
use crate::archiving::standby::rows::Promoting;

/// The number of points by which a standby's replicas may lag when a demotion begins.
const MAX_LAG_POINTS: u64 = 6;
const MAX_NAMED_TOPICS: usize = 10;

/// The reason that a requested change of role does not begin.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Wait {
    #[error("the peer's archive has not been read yet")]
    PeerUnread,
    #[error("the peer's archive has no copy of this cluster, so there is no standby to take over")]
    NoStandby,
    #[error("the standby's replicas have not caught up with this cluster")]
    StandbyBehind,
    #[error("the newest restore point is partial: {0}")]
    Partial(String),
    #[error("a restore or a backup has not finished")]
    Unfinished,
    #[error(
        "the primary has not been demoted. Demote it or, if it is lost, force a failover, which loses \
         its latest records"
    )]
    NotDemoted,
    #[error(
        "this cluster was the last primary, and its peer may be promoted at any time. Promote the peer \
         or, if it is certain not to be promoted, force a failover"
    )]
    OwnFinalPoint,
    #[error(
        "the peer's archive is that of a fenced primary, and lacks everything since the failover. Follow \
         the present primary's archive or, if that is lost, force a failover"
    )]
    FencedPeer,
    #[error("the standby has no restore point to promote")]
    NoPoint,
    #[error(
        "the standby has no complete restore point; allowPartial (--allow-partial) uses a partial one"
    )]
    NoCompletePoint,
}

/// The result of a look at the peer's archive that began after the request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PeerState {
    /// No look has ended yet.
    Unknown,
    /// It has no point that the standby lacks.
    Copied,
    Empty,
    /// It cannot be read or copied, or has not been in time.
    Unavailable,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Start {
    /// Neither cluster has ever had data.
    Empty,
    From(Promoting),
}

/// Returns the point that replicas copy, given the `newest` of the standby's archive.
///
/// That is the last complete one, from which a failover needs no truncation. Once it is older than
/// `max_wait_ms`, a partition is probably offline, and must not hold back the others.
pub(super) fn point_to_follow(newest: &Point, max_wait_ms: i64) -> Option<PointId> {
    let is_recent = |complete: &PointId| newest.id.time_ms - complete.time_ms <= max_wait_ms;
    planted!(PartialPointsNotFollowed, return newest.last_complete);
    let recent = newest.last_complete.filter(is_recent);
    recent.or_else(|| point_to_promote(newest, true))
}

/// Returns the point whose content a promotion continues.
pub(super) fn point_to_promote(newest: &Point, allows_partial: bool) -> Option<PointId> {
    planted!(PartialPointPromoted, allows_partial => true);
    let entries = newest.topics.values().flat_map(|topic| &topic.partitions);
    // Attached chunks are in the archive that the primary was recovered from.
    let is_usable =
        newest.id.sequence > 0 && !entries.into_iter().any(|it| it.chunks.has_attached());
    if allows_partial && is_usable { Some(newest.id) } else { newest.last_complete }
}

/// Decides whether a standby with the archive `archive_id` begins its promotion.
pub(super) fn may_promote(
    change: RoleChange,
    newest: &Point,
    archive_id: &str,
    has_topics: bool,
    peer: PeerState,
) -> Result<Start, Wait> {
    if peer == PeerState::Unknown {
        return Err(Wait::PeerUnread);
    }
    if newest.id.sequence == 0 {
        return match peer {
            PeerState::Empty if !has_topics && change == RoleChange::Promote => Ok(Start::Empty),
            _ => Err(Wait::NoPoint),
        };
    }
    let is_lossless = newest.is_final && !newest.is_fenced && peer == PeerState::Copied;
    planted!(PromotedBeforeFinalPoint, is_lossless => true);
    match change {
        RoleChange::Failover { allows_partial } => {
            point_to_promote(newest, allows_partial).ok_or(Wait::NoCompletePoint)?;
        }
        _ if newest.is_final && newest.writer().archive_id == archive_id => {
            return Err(Wait::OwnFinalPoint);
        }
        _ if is_lossless => {}
        _ if newest.is_fenced => return Err(Wait::FencedPeer),
        _ if newest.is_final => return Err(Wait::PeerUnread),
        _ => return Err(Wait::NotDemoted),
    }
    Ok(Start::From(Promoting { after: newest.id.sequence, is_lossless }))
}

/// Decides whether a primary begins its demotion. `copy` is the newest point of the peer's archive, if
/// that is a copy of the primary's. Otherwise, a demotion would leave no cluster to take over.
pub(super) fn may_demote(newest: &Point, copy: Option<&Point>) -> Result<(), Wait> {
    let followed = copy.ok_or(Wait::NoStandby)?.followed;
    if let Some(reason) = &newest.partial_reason {
        return Err(Wait::Partial(reason.clone()));
    }
    match followed {
        Some(followed) if followed.sequence + MAX_LAG_POINTS >= newest.id.sequence => Ok(()),
        _ => Err(Wait::StandbyBehind),
    }
}

/// Describes the reason that a standby's promotion would stall, or would lack a feature of `point`.
pub(super) fn promotion_obstacle(image: &MetadataImage, point: &Point) -> Option<Problem> {
    let mut features = point.features.iter();
    if let Some((name, level)) = features.find(|(name, level)| image.feature_level(name) < **level)
    {
        let message = format!(
            "the primary has the feature {name}={level}; raise it on the standby with kafka-features.sh"
        );
        return Some(Problem { message, is_stalled: true });
    }
    image.topics().iter().find_map(|topic| {
        let mut partitions = topic.iter();
        let (index, _) =
            partitions.find(|(_, it)| !it.replicas.iter().any(|id| image.is_active(*id)))?;
        let name = &topic.name;
        let message = format!(
            "no live broker has a replica of {name}-{index}; start one, or reassign the partition"
        );
        Some(Problem { message, is_stalled: false })
    })
}

/// Returns the writer that succeeds that of `newest`.
pub(super) fn next_writer(
    newest: &Point,
    archive_id: &str,
    is_lossless: bool,
    now_ms: i64,
) -> Writer {
    let previous = newest.writer();
    let promotions = previous.promotions + 1;
    Writer {
        archive_id: archive_id.to_owned(),
        promotions,
        last_failover: if is_lossless { previous.last_failover } else { promotions },
        promoted_ms: now_ms,
        ..Writer::default()
    }
}

/// Describes the data that the promotion with this point may have lost.
pub(super) fn describe_loss(promoted: &Point) -> Option<String> {
    let writer = promoted.writer();
    if writer.last_failover != writer.promotions {
        return None;
    }
    let continued = writer.continued?;
    let time = |time_ms: i64| Timestamp::from_millisecond(time_ms).unwrap_or_default();
    let age_s = (writer.promoted_ms - continued.time_ms).max(0) / 1_000;
    let mut text = format!(
        "anything that the former primary acknowledged after the restore point of {}, which was \
         {age_s} s before the failover",
        time(continued.time_ms)
    );
    let copied = promoted.copied();
    for topic in copied.lagging_topics.iter().take(MAX_NAMED_TOPICS) {
        write!(text, "; records of {} after {}", topic.name, time(topic.time_ms)).ok();
    }
    if let more @ 1.. = copied.lagging_count.saturating_sub(MAX_NAMED_TOPICS) {
        write!(text, "; records of {more} more topics that were behind").ok();
    }
    if promoted.last_complete != Some(continued) {
        text += "; the point is partial, so transactions may be split and positions ahead of their records";
    }
    let newest = promoted.id.sequence - 1;
    let mut later = promoted.backups.iter().filter(|(_, id)| id.sequence == newest);
    if continued.sequence != newest
        && let Some((name, _)) = later.next()
    {
        write!(text, "; the backup {name} has later, partial data").ok();
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    const FAILOVER: RoleChange = RoleChange::Failover { allows_partial: false };

    /// Returns point `sequence` of the cluster `a`, at which `complete` is the last complete one.
    fn point(sequence: u64, complete: Option<u64>) -> Point {
        let id = |sequence| PointId { sequence, time_ms: sequence as i64 * 1_000 };
        Point {
            id: id(sequence),
            archive_id: "a".to_owned(),
            last_complete: complete.map(id),
            partial_reason: (complete != Some(sequence)).then(|| "t-0 is offline".to_owned()),
            ..Point::default()
        }
    }

    #[test]
    fn follows_partial_points_once_the_complete_one_is_old() {
        let followed = |newest| point_to_follow(&newest, 4_000).map(|id| id.sequence);
        assert_eq!(followed(point(9, Some(5))), Some(5));
        assert_eq!(followed(point(10, Some(5))), Some(10));
        assert_eq!(followed(point(2, None)), Some(2));
        assert_eq!(followed(Point::default()), None);
    }

    #[test]
    fn switchover_needs_the_peers_final_point_and_no_later_one() {
        let promote = |point, id, peer| may_promote(RoleChange::Promote, point, id, true, peer);
        let running = point(5, Some(5));
        let last = Point { is_final: true, ..running.clone() };
        assert_eq!(promote(&running, "b", PeerState::Copied), Err(Wait::NotDemoted));
        assert_eq!(promote(&last, "b", PeerState::Unavailable), Err(Wait::PeerUnread));
        assert_eq!(promote(&last, "a", PeerState::Copied), Err(Wait::OwnFinalPoint));
        let fenced = Point { is_fenced: true, ..last.clone() };
        assert_eq!(promote(&fenced, "b", PeerState::Copied), Err(Wait::FencedPeer));
        let promoting = Promoting { after: 5, is_lossless: true };
        assert_eq!(promote(&last, "b", PeerState::Copied), Ok(Start::From(promoting)));
    }

    #[test]
    fn failover_needs_a_point_but_not_the_peer() {
        let fail_over =
            |change, point| may_promote(change, point, "b", true, PeerState::Unavailable);
        let partial = point(5, None);
        let complete = point(5, Some(4));
        let empty = Point::default();
        let start = Ok(Start::From(Promoting { after: 5, is_lossless: false }));
        assert_eq!(fail_over(FAILOVER, &complete), start);
        assert_eq!(fail_over(FAILOVER, &partial), Err(Wait::NoCompletePoint));
        assert_eq!(fail_over(RoleChange::Failover { allows_partial: true }, &partial), start);
        assert_eq!(fail_over(FAILOVER, &empty), Err(Wait::NoPoint));
    }

    #[test]
    fn starts_empty_only_if_the_peer_is_known_to_be_empty() {
        let empty = Point::default();
        let forced = may_promote(FAILOVER, &empty, "b", false, PeerState::Empty);
        assert_eq!(forced, Err(Wait::NoPoint));
        let start =
            |has_topics, peer| may_promote(RoleChange::Promote, &empty, "b", has_topics, peer);
        assert_eq!(start(false, PeerState::Empty), Ok(Start::Empty));
        assert_eq!(start(true, PeerState::Empty), Err(Wait::NoPoint));
        assert_eq!(start(false, PeerState::Unavailable), Err(Wait::NoPoint));
    }

    #[test]
    fn demotion_waits_for_the_standbys_replicas() {
        let newest = point(20, Some(20));
        let copy = |followed: Option<u64>| Point {
            followed: followed.map(|sequence| PointId { sequence, time_ms: 0 }),
            ..newest.clone()
        };
        assert_eq!(may_demote(&newest, None), Err(Wait::NoStandby));
        assert_eq!(may_demote(&newest, Some(&copy(None))), Err(Wait::StandbyBehind));
        assert_eq!(may_demote(&newest, Some(&copy(Some(10)))), Err(Wait::StandbyBehind));
        assert_eq!(may_demote(&newest, Some(&copy(Some(18)))), Ok(()));
        assert!(matches!(may_demote(&point(20, Some(19)), Some(&newest)), Err(Wait::Partial(_))));
    }
}
