//! Tests for individual rules. The model in `tests/` checks their combination.

use std::sync::Arc;

use protocol::records::{Batch, BatchBuilder, Compression};
use storage::log::{HotBudget, OpenState};
use storage::{Disk, Log, LogConfig, OsDisk};

use crate::*;

mod compacted;
mod invariants;
mod stable;

const LAG_MS: i64 = 100;

struct Fixture {
    _dir: tempfile::TempDir,
    replica: Replica,
}

fn rules() -> Rules {
    Rules { min_insync_replicas: 1, flush_before_ack: true, max_lag_ms: LAG_MS, compacted: false }
}

fn assignment(leader: i32, epoch: i32, partition_epoch: i32, isr: &[i32]) -> Assignment {
    Assignment {
        leader,
        leader_epoch: epoch,
        partition_epoch,
        replicas: [1, 2, 3].into(),
        isr: isr.into(),
    }
}

fn open(rules: Rules, assignment: Assignment) -> Fixture {
    open_with_elr(rules, assignment, &[])
}

/// Like [`open`], with eligible leader replicas.
fn open_with_elr(rules: Rules, assignment: Assignment, eligible: &[i32]) -> Fixture {
    let dir = tempfile::tempdir().unwrap();
    let disk: Arc<dyn Disk> = Arc::new(OsDisk);
    let state = OpenState::default();
    let config = LogConfig::default();
    let (log, _) = Log::open(disk, dir.path(), config, state, HotBudget::new(0), 0).unwrap();
    let replica = Replica::open(1, log, rules, assignment, eligible, None, 0);
    Fixture { _dir: dir, replica }
}

fn leader(rules: Rules, isr: &[i32]) -> Fixture {
    open(rules, assignment(1, 5, 0, isr))
}

fn batch(records: usize) -> Batch {
    let mut builder = BatchBuilder::new(Compression::None);
    for _ in 0..records {
        builder.append(1, None, Some(b"v"), &[]).unwrap();
    }
    Batch::parse(&builder.build().unwrap()).unwrap()
}

impl Fixture {
    fn append(&mut self, records: usize) -> Changed {
        self.replica.append(&batch(records), None, 0).unwrap().1
    }

    fn flush(&mut self) -> Changed {
        let plan = self.replica.log_mut().plan_flush();
        plan.run().unwrap();
        self.replica.flushed(&plan)
    }

    fn fetch(&mut self, id: i32, offset: i64, now_ms: i64) -> Result<Noted, ServeError> {
        let epoch = self.replica.assignment().leader_epoch;
        let fetch = FollowerFetch {
            id,
            broker_epoch: 7,
            leader_epoch: epoch,
            offset,
            last_fetched_epoch: -1,
            log_start_offset: 0,
        };
        let registered = Some(Registration { epoch: 7, in_service: true });
        self.replica.note_fetch(&fetch, registered, now_ms)
    }

    fn high_watermark(&self) -> i64 {
        self.replica.high_watermark().offset
    }
}

#[test]
fn unflushed_records_are_not_committed() {
    let mut f = leader(rules(), &[1]);
    assert!(!f.append(3).committed);
    assert!(f.flush().committed);
    assert_eq!(f.high_watermark(), 3);
    let mut f = leader(Rules { flush_before_ack: false, ..rules() }, &[1]);
    assert!(f.append(3).committed);
}

#[test]
fn disabling_flush_before_ack_commits_pending_records() {
    let mut f = leader(rules(), &[1]);
    let _ = f.append(3);
    let changed = f.replica.set_rules(Rules { flush_before_ack: false, ..rules() });
    assert!(changed.committed);
}

#[test]
fn high_watermark_is_isr_minimum() {
    let mut f = leader(rules(), &[1, 2, 3]);
    let _ = (f.append(5), f.flush());
    assert!(!f.fetch(2, 5, 1).unwrap().changed.committed);
    assert!(f.fetch(3, 2, 1).unwrap().changed.committed);
    assert_eq!(f.high_watermark(), 2);
    // A lower fetch offset after a disk loss does not lower the high watermark.
    let _ = f.fetch(3, 0, 2).unwrap();
    assert_eq!(f.high_watermark(), 2);
}

#[test]
fn high_watermark_stalls_below_min_isr() {
    let mut f = leader(Rules { min_insync_replicas: 2, ..rules() }, &[1]);
    let _ = (f.append(5), f.flush());
    assert_eq!(f.high_watermark(), 0);
    assert_eq!(f.replica.admit(-1), Err(ServeError::NotEnoughReplicas));
    assert_eq!(f.replica.admit(1), Ok(()));
}

/// The controller has a higher minimum, so replica 2 could be elected.
#[test]
fn nothing_commits_while_elr_is_non_empty() {
    let mut f = leader(rules(), &[1, 2]);
    let _ = (f.append(5), f.flush(), f.fetch(2, 5, 1));
    let _ = f.replica.assign_with_eligible(assignment(1, 5, 1, &[1]), &[2], 2);
    assert_eq!(f.replica.admit(-1), Err(ServeError::NotEnoughReplicas));
    assert_eq!(f.replica.admit(1), Ok(()));
    let _ = (f.append(1), f.flush());
    assert_eq!(f.high_watermark(), 5);
    assert!(f.replica.assign_with_eligible(assignment(1, 5, 2, &[1]), &[], 3).committed);
    assert_eq!((f.high_watermark(), f.replica.admit(-1)), (6, Ok(())));
    // The same applies at startup.
    let mut f = open_with_elr(rules(), assignment(1, 5, 1, &[1]), &[2]);
    let _ = (f.append(1), f.flush());
    assert_eq!(f.high_watermark(), 0);
}

/// The controller's response has no ELR, and the minimum may have been raised.
#[test]
fn isr_shrink_holds_high_watermark_until_metadata_arrives() {
    let mut f = leader(rules(), &[1, 2, 3]);
    let _ = (f.append(5), f.flush(), f.fetch(2, 5, 1));
    let late = LAG_MS + 1;
    let proposal = f.replica.propose(late, |_, _| true).unwrap();
    let decided = |epoch, isr: &[i32]| IsrOutcome::Decided {
        leader: 1,
        leader_epoch: 5,
        partition_epoch: epoch,
        isr: isr.to_vec(),
    };
    let _ = f.replica.isr_answered(&proposal, decided(1, &[1, 2]), late);
    assert_eq!((f.high_watermark(), f.replica.admit(-1)), (0, Ok(())), "records may wait for it");
    assert!(f.replica.assign_with_eligible(assignment(1, 5, 1, &[1, 2]), &[], late).committed);
    assert_eq!(f.high_watermark(), 5);
    // No replica left the ISR, so none became eligible.
    let _ = f.fetch(3, 5, late).unwrap();
    let proposal = f.replica.propose(late, |_, _| true).unwrap();
    let _ = f.replica.isr_answered(&proposal, decided(2, &[1, 2, 3]), late);
    let _ = (f.append(1), f.flush(), f.fetch(2, 6, late), f.fetch(3, 6, late));
    assert_eq!(f.high_watermark(), 6);
}

/// The controller's response has no replica list, and this node may have been removed.
#[test]
fn deposed_leader_waits_for_metadata_before_following() {
    let mut f = leader(rules(), &[1, 2]);
    let _ = (f.append(5), f.flush(), f.fetch(2, 5, 1), f.fetch(3, 5, 1));
    let proposal = f.replica.propose(1, |_, _| true).unwrap();
    let decided =
        IsrOutcome::Decided { leader: 2, leader_epoch: 6, partition_epoch: 1, isr: vec![2, 3] };
    let _ = f.replica.isr_answered(&proposal, decided, 2);
    assert_eq!(f.replica.assignment(), &assignment(1, 5, 0, &[1, 2]));
    let _ = f.append(1);
    let _ = (f.flush(), f.fetch(2, 6, 2));
    assert_eq!(f.high_watermark(), 5, "3 may be in sync");
}

#[test]
fn min_isr_is_capped_at_replication_factor() {
    let alone = Assignment { replicas: [1].into(), ..assignment(1, 5, 0, &[1]) };
    let mut f = open(Rules { min_insync_replicas: 2, ..rules() }, alone);
    assert_eq!(f.replica.admit(-1), Ok(()));
    let _ = (f.append(5), f.flush());
    assert_eq!(f.high_watermark(), 5);
}

#[test]
fn pending_isr_member_counts_until_controller_responds() {
    let mut f = leader(rules(), &[1, 2]);
    let _ = (f.append(5), f.flush());
    let _ = f.fetch(2, 5, 1).unwrap();
    assert_eq!(f.high_watermark(), 5);
    assert!(f.fetch(3, 5, 1).unwrap().may_join);
    let proposal = f.replica.propose(1, |_, _| true).unwrap();
    assert_eq!(proposal.isr, [(1, -1), (2, 7), (3, 7)]);
    assert_eq!(f.replica.propose(1, |_, _| true), None, "one at a time");
    let _ = (f.append(2), f.flush());
    let _ = f.fetch(2, 7, 2).unwrap();
    assert_eq!(f.high_watermark(), 5, "3 may be in sync already");
    // No answer: it still counts, and is proposed again.
    let _ = f.replica.isr_answered(&proposal, IsrOutcome::Unknown, 3);
    let late = 3 + 2 * LAG_MS;
    let _ = f.fetch(2, 7, late).unwrap();
    let _ = f.replica.tick(late);
    assert_eq!(f.high_watermark(), 5);
    let decided =
        IsrOutcome::Decided { leader: 1, leader_epoch: 5, partition_epoch: 1, isr: vec![1, 2] };
    assert!(f.replica.isr_answered(&proposal, decided, late).committed);
    assert_eq!(f.high_watermark(), 7);
}

#[test]
fn removes_lagging_but_not_idle_followers() {
    let mut f = leader(rules(), &[1, 2, 3]);
    let _ = f.fetch(2, 0, 1).unwrap();
    assert_eq!(f.replica.propose(LAG_MS, |_, _| true), None, "all get the lag time first");
    let proposal = f.replica.propose(LAG_MS + 1, |_, _| true).unwrap();
    assert_eq!(proposal.isr, [(1, -1), (2, 7)], "2 has all there is, 3 was never heard of");
}

#[test]
fn joining_isr_requires_high_watermark_and_eligibility() {
    let mut f = leader(rules(), &[1]);
    let _ = (f.append(5), f.flush());
    assert_eq!(f.high_watermark(), 5);
    assert!(!f.fetch(2, 4, 1).unwrap().may_join);
    assert_eq!(f.replica.propose(1, |_, _| true), None);
    assert!(f.fetch(2, 5, 1).unwrap().may_join);
    assert_eq!(f.replica.propose(1, |_, _| false), None, "fenced, or another registration");
    assert!(f.replica.propose(1, |id, epoch| (id, epoch) == (2, 7)).is_some());
}

/// The follower's last fetch was checked against metadata from before its shutdown.
#[test]
fn high_watermark_does_not_wait_for_a_stopped_follower_outside_the_isr() {
    let mut f = leader(rules(), &[1, 2]);
    let _ = f.replica.assign_with_eligible(assignment(1, 5, 1, &[1]), &[], 1);
    let _ = (f.fetch(2, 0, 1).unwrap(), f.append(5), f.flush());
    assert_eq!(f.high_watermark(), 0, "it seems about to join");
    assert_eq!(f.replica.propose(2, |_, _| false), None);
    assert!(f.replica.tick(2).committed);
    assert_eq!(f.high_watermark(), 5);
}

/// Below the minimum ISR, the high watermark stalls at the disconnected follower's offset.
#[test]
fn silent_follower_does_not_join_on_stale_progress() {
    let mut f = open(Rules { min_insync_replicas: 2, ..rules() }, assignment(1, 5, 0, &[1, 2]));
    let _ = (f.append(5), f.flush(), f.fetch(2, 5, 1), f.append(1), f.flush());
    let late = LAG_MS + 2;
    let proposal = f.replica.propose(late, |_, _| true).unwrap();
    assert_eq!(proposal.isr, [(1, -1)]);
    let decided =
        IsrOutcome::Decided { leader: 1, leader_epoch: 5, partition_epoch: 1, isr: vec![1] };
    let _ = f.replica.isr_answered(&proposal, decided, late);
    let _ = f.replica.assign_with_eligible(assignment(1, 5, 1, &[1]), &[2], late);
    assert_eq!(f.replica.propose(late + 1, |_, _| true), None);
    let _ = f.fetch(2, 6, late + 2).unwrap();
    assert_eq!(f.replica.propose(late + 2, |_, _| true).unwrap().isr, [(1, -1), (2, 7)]);
}

/// The leader deleted records, so that the first fetch of an empty log is out of its range.
#[test]
fn wiped_follower_does_not_join_on_old_progress() {
    let mut f = leader(rules(), &[1, 2]);
    let _ = (f.append(5), f.flush(), f.fetch(2, 5, 1).unwrap());
    let _ = f.replica.assign_with_eligible(assignment(1, 5, 1, &[1]), &[], 2);
    f.replica.log_mut().advance_start(3);
    let fetch = FollowerFetch {
        id: 2,
        broker_epoch: 8,
        leader_epoch: 5,
        offset: 0,
        last_fetched_epoch: -1,
        log_start_offset: 0,
    };
    let registered = Some(Registration { epoch: 8, in_service: true });
    assert!(!f.replica.note_fetch(&fetch, registered, 2).unwrap().may_join);
    assert_eq!(f.replica.propose(2, |_, epoch| epoch == 8), None);
    let whole = FollowerFetch { offset: 5, last_fetched_epoch: 5, ..fetch };
    assert!(f.replica.note_fetch(&whole, registered, 3).unwrap().may_join);
    assert!(f.replica.propose(3, |_, epoch| epoch == 8).is_some());
}

/// The follower is about to truncate.
#[test]
fn divergent_follower_loses_its_progress() {
    let mut f = leader(rules(), &[1]);
    let _ = (f.append(5), f.flush(), f.fetch(2, 5, 1).unwrap());
    assert_eq!(f.replica.read_replicas(0), [], "it is not in sync");
    let fetch = FollowerFetch {
        id: 2,
        broker_epoch: 7,
        leader_epoch: 5,
        offset: 4,
        last_fetched_epoch: 4,
        log_start_offset: 0,
    };
    let registered = Some(Registration { epoch: 7, in_service: true });
    assert!(!f.replica.note_fetch(&fetch, registered, 2).unwrap().may_join);
    assert_eq!(f.replica.propose(2, |_, _| true), None);
}

#[test]
fn progress_survives_metadata_of_the_same_leader_epoch() {
    let mut f = leader(rules(), &[1]);
    let _ = (f.append(5), f.flush());
    let _ = f.fetch(2, 5, 1).unwrap();
    let _ = f.replica.assign_with_eligible(assignment(1, 5, 1, &[1]), &[], 2);
    assert!(f.replica.propose(2, |_, _| true).is_some());
}

/// A replica may be removed and re-added empty, which the leader sees only as an epoch bump.
#[test]
fn new_epoch_resets_progress_outside_isr() {
    let mut f = leader(rules(), &[1, 3]);
    let _ = (f.append(5), f.flush());
    let _ = (f.fetch(2, 5, 1).unwrap(), f.fetch(3, 5, 1).unwrap());
    assert!(f.replica.propose(1, |_, _| true).is_some());
    let _ = f.replica.assign_with_eligible(assignment(1, 6, 2, &[1, 3]), &[], 2);
    assert_eq!(f.replica.propose(2, |_, _| true), None);
    assert_eq!(f.high_watermark(), 5, "what is known of those in sync stays");
    assert!(!f.fetch(2, 0, 3).unwrap().may_join);
    assert!(f.fetch(2, 5, 4).unwrap().may_join);
    assert!(f.replica.propose(4, |_, _| true).is_some());
}

/// Power-loss seed 5000657: node 1 missed epoch 6, in which 2 led and truncated 3.
#[test]
fn skipped_epoch_resets_all_progress() {
    let mut f = leader(rules(), &[1, 2, 3]);
    let _ = (f.append(5), f.flush(), f.fetch(2, 2, 1), f.fetch(3, 5, 1));
    assert_eq!(f.high_watermark(), 2);
    let _ = f.replica.assign_with_eligible(assignment(1, 7, 2, &[1, 3]), &[], 2);
    assert_eq!(f.high_watermark(), 2, "3 may have no more than 2 had");
    let _ = f.fetch(3, 5, 3).unwrap();
    assert_eq!(f.high_watermark(), 5);
}

#[test]
fn low_watermark_is_minimum_log_start() {
    let mut f = leader(rules(), &[1, 2, 3]);
    let _ = f.append(5);
    assert_eq!(f.replica.low_watermark(|_| true), Some(-1), "no follower has reported yet");
    assert_eq!(f.replica.low_watermark(|_| false), Some(0));
    f.replica.log_mut().advance_start(3);
    let registered = Some(Registration { epoch: 7, in_service: true });
    for (id, start, moved) in [(2, 0, true), (2, 0, false), (2, 3, true), (3, 2, true)] {
        let fetch = FollowerFetch {
            id,
            broker_epoch: 7,
            leader_epoch: f.replica.assignment().leader_epoch,
            offset: 5,
            last_fetched_epoch: -1,
            log_start_offset: start,
        };
        assert_eq!(f.replica.note_fetch(&fetch, registered, 0).unwrap().start_moved, moved);
    }
    assert_eq!(f.replica.low_watermark(|_| true), Some(2));
    assert_eq!(f.replica.low_watermark(|id| id == 2), Some(3));
}

#[test]
fn rejects_stale_metadata_and_broker_epochs() {
    let mut f = leader(rules(), &[1, 2]);
    let _ = f.replica.assign_with_eligible(assignment(2, 4, 9, &[2]), &[], 0);
    let _ = f.replica.assign_with_eligible(assignment(2, 5, -1, &[2]), &[], 0);
    assert!(f.replica.is_leader());
    assert_eq!(f.fetch(9, 0, 0), Err(ServeError::NotReplica));
    let fetch = FollowerFetch {
        id: 2,
        broker_epoch: 6,
        leader_epoch: 5,
        offset: 0,
        last_fetched_epoch: -1,
        log_start_offset: 0,
    };
    let registered = Some(Registration { epoch: 7, in_service: true });
    let noted = f.replica.note_fetch(&fetch, registered, 0);
    assert_eq!(noted, Err(ServeError::StaleBrokerEpoch));
    assert_eq!(f.replica.note_fetch(&fetch, None, 0), Err(ServeError::StaleBrokerEpoch));
    let old = FollowerFetch { broker_epoch: 7, leader_epoch: 4, ..fetch };
    assert_eq!(f.replica.note_fetch(&old, registered, 0), Err(ServeError::FencedEpoch));
    let new = FollowerFetch { broker_epoch: 7, leader_epoch: 6, ..fetch };
    assert_eq!(f.replica.note_fetch(&new, registered, 0), Err(ServeError::UnknownEpoch));
}

#[test]
fn new_leader_withholds_unconfirmed_high_watermark() {
    let mut f = leader(rules(), &[1, 2]);
    let _ = (f.append(5), f.flush());
    let changed = f.replica.assign_with_eligible(assignment(2, 6, 1, &[1, 2]), &[], 1);
    assert!(changed.lost && changed.role);
    assert_eq!(f.replica.admit(1), Err(ServeError::NotLeader));
    let _ = f.replica.assign_with_eligible(assignment(1, 7, 2, &[1, 2]), &[], 2);
    assert_eq!(f.replica.committed_end(-1), Err(ServeError::OffsetNotAvailable));
    let _ = f.fetch(2, 5, 3).unwrap();
    assert_eq!(f.replica.committed_end(-1), Ok(5));
}

#[test]
fn follower_appends_only_valid_batches() {
    let mut source = leader(Rules { flush_before_ack: false, ..rules() }, &[1]);
    let _ = (source.append(2), source.append(3));
    let range = ReadRange { offset: 0, max_bytes: 9_999, min_one: true };
    let storage::log::Read::Cold(cold) = source.replica.read_all(&range).unwrap() else {
        panic!("nothing is kept in memory here")
    };
    let slice = cold.run(false).unwrap().unwrap();
    let [protocol::Segment::Bytes(records)] = &slice.segments[..] else { panic!("one piece") };

    let mut f = open(rules(), assignment(2, 5, 0, &[1, 2]));
    let NextFetch::From(position) = f.replica.next_fetch() else { panic!("it follows") };
    let response = |records: bytes::Bytes, position| FromLeader {
        position,
        high_watermark: 4,
        log_start_offset: 0,
        records,
    };
    let stale = FetchPosition { leader_epoch: 4, ..position };
    assert_eq!(f.replica.take(&response(records.clone(), stale), 0).unwrap(), Changed::default());
    let mut torn = records.to_vec();
    torn[70] ^= 1;
    let error = f.replica.take(&response(torn.into(), position), 0).unwrap_err();
    assert!(matches!(error, TakeError::Corrupt { offset: 0, .. }), "{error}");
    // A batch truncated by the response size limit is fetched again.
    let cut = records.slice(..records.len() - 1);
    assert!(f.replica.take(&response(cut, position), 0).unwrap().committed);
    assert_eq!((f.replica.log().end_offset(), f.high_watermark()), (2, 2));
    assert_eq!(f.replica.next_fetch(), NextFetch::AfterFlush);
    let _ = f.flush();
    let NextFetch::From(position) = f.replica.next_fetch() else { panic!("it follows") };
    assert_eq!((position.offset, position.last_fetched_epoch), (2, 5));
    let error = f.replica.take(&response(records.clone(), position), 0).unwrap_err();
    assert!(matches!(error, TakeError::Gap { got: 0, expected: 2 }), "{error}");
}

#[test]
fn removed_replica_rejects_requests() {
    let mut f = leader(rules(), &[1]);
    assert!(f.replica.remove().lost);
    assert_eq!(f.replica.serve(-1), Err(ServeError::Removed));
    assert_eq!(f.replica.next_fetch(), NextFetch::None);
}

#[test]
fn idle_time_before_append_is_not_lag() {
    let mut f = leader(rules(), &[1, 2]);
    let _ = (f.append(5), f.flush());
    let _ = f.fetch(2, 5, 1).unwrap();
    // A long idle period, in which a fetch session omits the partition.
    let late = 1 + 10 * LAG_MS;
    let _ = f.replica.tick(late);
    assert_eq!(f.replica.propose(late, |_, _| true), None);
    let _ = f.append(1);
    assert_eq!(f.replica.propose(late + 1, |_, _| true), None);
    let later = late + LAG_MS + 2;
    assert_eq!(f.replica.propose(later, |_, _| true).unwrap().isr, [(1, -1)]);
}

#[test]
fn high_watermark_ignores_fenced_follower() {
    let mut f = leader(rules(), &[1, 2, 3]);
    let _ = (f.append(5), f.flush());
    let _ = (f.fetch(2, 5, 1).unwrap(), f.fetch(3, 5, 1).unwrap());
    let _ = f.replica.assign_with_eligible(assignment(1, 5, 1, &[1, 2]), &[], 2);
    let _ = (f.append(1), f.flush());
    let _ = f.fetch(2, 6, 3).unwrap();
    assert_eq!(f.high_watermark(), 6, "3 is gone");
}

/// The truncation deletes the high watermark's segment, so the next append goes to the previous
/// one.
#[test]
fn append_after_truncation_is_not_read_as_committed() {
    let mut node = leader(rules(), &[1, 2]);
    let _ = node.append(1);
    node.replica.log_mut().roll(0).unwrap();
    let _ = node.append(1);
    let _ = node.flush();
    node.fetch(2, 1, 1).unwrap();
    assert_eq!(node.replica.high_watermark().offset, 1);
    let _ = node.replica.assign_with_eligible(assignment(2, 6, 1, &[1, 2]), &[], 2);
    let NextFetch::From(position) = node.replica.next_fetch() else { panic!("it follows") };
    let told = Divergence { epoch: 5, end_offset: 1 };
    let truncation = node.replica.diverged(&position, told).unwrap();
    assert!(node.replica.prepare(&truncation) && node.replica.truncate(&truncation, 0).unwrap());
    let _ = node.replica.assign_with_eligible(assignment(1, 7, 2, &[1, 2]), &[], 3);
    let _ = node.append(1);
    let range = ReadRange { offset: 0, max_bytes: 1_000, min_one: true };
    let storage::log::Read::Cold(read) = node.replica.read_committed(&range).unwrap() else {
        panic!("nothing is kept in memory here")
    };
    assert_eq!(read.run(false).unwrap().unwrap().len, batch(1).bytes().len());
}

/// The leader's log starts mid-batch. If appending that batch fails, the follower's log ends below
/// its old high watermark.
#[test]
fn high_watermark_never_exceeds_reset_log() {
    let mut f = open(rules(), assignment(2, 5, 0, &[1, 2]));
    let NextFetch::From(position) = f.replica.next_fetch() else { panic!("it follows") };
    let truncation = f.replica.out_of_range(&position, 2).unwrap();
    assert!(f.replica.prepare(&truncation) && f.replica.truncate(&truncation, 0).unwrap());
    assert_eq!((f.replica.log().end_offset(), f.high_watermark()), (2, 2));
    let _ = f.flush();
    let NextFetch::From(position) = f.replica.next_fetch() else { panic!("it follows") };
    let mut records = batch(3).bytes().to_vec();
    let mut response = |epoch: i32| {
        records[12..16].copy_from_slice(&epoch.to_be_bytes());
        let records = records.clone().into();
        FromLeader { position, high_watermark: 3, log_start_offset: 2, records }
    };
    let error = f.replica.take(&response(6), 0).unwrap_err();
    assert!(matches!(error, TakeError::Epoch { got: 6, .. }), "{error}");
    assert_eq!((f.replica.log().end_offset(), f.high_watermark()), (0, 0));
    let NextFetch::From(position) = f.replica.next_fetch() else { panic!("it follows") };
    let response = FromLeader { position, ..response(5) };
    assert!(f.replica.take(&response, 0).unwrap().committed);
    assert_eq!((f.replica.log().start_offset(), f.high_watermark()), (2, 3));
}
