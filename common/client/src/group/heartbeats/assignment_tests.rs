use super::*;

const TOPIC: Uuid = Uuid([1; 16]);

fn of(partitions: &[i32]) -> Assignment {
    match partitions {
        [] => Assignment::new(),
        partitions => Assignment::from([(TOPIC, partitions.iter().copied().collect())]),
    }
}

fn topics() -> Vec<Str> {
    vec!["t".into()]
}

struct Fixture {
    member: Member,
    is_incremental: bool,
    now: Instant,
}

impl Fixture {
    /// Creates a member that owns `partitions`.
    fn with(partitions: &[i32], is_incremental: bool) -> Self {
        let mut f = Self { member: Member::default(), is_incremental, now: Instant::now() };
        let first = f.heartbeat(Some(partitions));
        assert!(first.is_full && first.owned == Some(of(&[])));
        f.deliver(partitions);
        f
    }

    fn step(&self) -> Step {
        self.member.step(&topics(), self.is_incremental, self.now)
    }

    fn respond(&mut self, target: Option<&[i32]>) {
        let state = (topics(), self.member.owned().clone());
        self.member.on_response(state, target.map(of), self.now);
    }

    /// Sends a heartbeat, which must be due, and responds with `target`.
    fn heartbeat(&mut self, target: Option<&[i32]>) -> HeartbeatFields {
        assert_eq!(self.step(), Step::SendHeartbeat);
        let report = self.member.heartbeat_fields(&topics());
        self.respond(target);
        report
    }

    /// Delivers `partitions` and reports them to the coordinator if they changed.
    fn deliver(&mut self, partitions: &[i32]) {
        assert_eq!(self.step(), Step::Deliver);
        let owned = self.member.owned().clone();
        assert_eq!(*self.member.deliver(), of(partitions));
        if owned != of(partitions) {
            assert_eq!(self.heartbeat(None).owned, Some(of(partitions)));
        }
        assert_eq!(self.step(), Step::Wait);
    }
}

#[test]
fn revokes_partitions_before_reporting_them_released() {
    for is_incremental in [false, true] {
        let mut f = Fixture::with(&[0, 1], is_incremental);
        f.respond(Some(&[0]));
        assert_eq!(f.step(), Step::Revoke);
        assert_eq!(
            *f.member.revoke_except(is_incremental),
            if is_incremental { of(&[0]) } else { of(&[]) }
        );
        assert_eq!(*f.member.owned(), of(&[0, 1]), "the caller still reads both");
        f.member.complete_revocation();
        // Others may wait for partition 1; partition 0 stays this member's, and another one may
        // come in its place.
        let report = f.heartbeat(Some(&[0, 2]));
        assert_eq!((report.owned, report.topics), (Some(of(&[0])), None));
        f.deliver(&[0, 2]);
    }
}

#[test]
fn added_partitions_cause_revocation_only_for_eager_caller() {
    let mut f = Fixture::with(&[0], true);
    f.respond(Some(&[0, 1]));
    f.deliver(&[0, 1]);
    let mut f = Fixture::with(&[0], false);
    f.respond(Some(&[0, 1]));
    assert_eq!(f.step(), Step::Revoke);
    f.member.revoke_except(false);
    f.member.complete_revocation();
    f.deliver(&[0, 1]);
}

#[test]
fn applies_target_received_during_revocation() {
    let mut f = Fixture::with(&[0, 1], false);
    f.respond(Some(&[0]));
    f.respond(Some(&[1]));
    f.member.complete_revocation();
    assert_eq!(f.heartbeat(None).owned, Some(of(&[1])));
    f.deliver(&[1]);
}

#[test]
fn kept_partitions_stay_owned_until_revoked() {
    let mut f = Fixture::with(&[0, 1, 2], true);
    f.respond(Some(&[0, 1]));
    assert_eq!(*f.member.revoke_except(true), of(&[0, 1]));
    f.respond(Some(&[0]));
    f.member.complete_revocation();
    assert_eq!(f.heartbeat(None).owned, Some(of(&[0, 1])));
    assert_eq!(f.step(), Step::Revoke);
    assert_eq!(*f.member.revoke_except(true), of(&[0]));
    f.member.complete_revocation();
    assert_eq!(f.heartbeat(None).owned, Some(of(&[0])));
    f.deliver(&[0]);
}

#[test]
fn delivers_empty_assignment_after_idle_timeout() {
    let mut f = Fixture { member: Member::default(), is_incremental: false, now: Instant::now() };
    f.heartbeat(Some(&[]));
    f.respond(None);
    assert_eq!(f.step(), Step::Wait, "others may have to give up partitions first");
    f.now += IDLE_AFTER;
    f.deliver(&[]);
    f.respond(Some(&[3]));
    assert_eq!(f.step(), Step::Revoke);
    f.member.revoke_except(false);
    f.member.complete_revocation();
    f.deliver(&[3]);
}

#[test]
fn sends_full_heartbeat_after_failure() {
    let mut f = Fixture::with(&[0], false);
    f.member.on_failure();
    let report = f.heartbeat(None);
    assert_eq!((report.is_full, report.owned), (true, Some(of(&[0]))));
    assert_eq!(report.topics, Some(topics()));
    assert_eq!(f.step(), Step::Wait);
}

#[test]
fn reports_subscription_change_immediately() {
    let f = Fixture::with(&[0], false);
    let other = vec![Str::from_static("u")];
    assert_eq!(f.member.step(&other, false, f.now), Step::SendHeartbeat);
    let report = f.member.heartbeat_fields(&other);
    assert_eq!((report.topics, report.owned), (Some(other), None));
}
