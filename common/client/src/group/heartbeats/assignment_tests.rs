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
    keeps: bool,
    now: Instant,
}

impl Fixture {
    /// Creates a member that owns `partitions`.
    fn with(partitions: &[i32], keeps: bool) -> Self {
        let mut f = Self { member: Member::default(), keeps, now: Instant::now() };
        let first = f.beat(Some(partitions));
        assert!(first.is_full && first.held == Some(of(&[])));
        f.show(partitions);
        f
    }

    fn step(&self) -> Step {
        self.member.step(&topics(), self.keeps, self.now)
    }

    fn answer(&mut self, target: Option<&[i32]>) {
        let said = (topics(), self.member.held().clone());
        self.member.answered(said, target.map(of), self.now);
    }

    /// Sends a heartbeat, which must be due, and responds with `target`.
    fn beat(&mut self, target: Option<&[i32]>) -> Report {
        assert_eq!(self.step(), Step::Report);
        let report = self.member.report(&topics());
        self.answer(target);
        report
    }

    /// Delivers `partitions` and reports them to the coordinator if they changed.
    fn show(&mut self, partitions: &[i32]) {
        assert_eq!(self.step(), Step::Show);
        let held = self.member.held().clone();
        assert_eq!(*self.member.show(), of(partitions));
        if held != of(partitions) {
            assert_eq!(self.beat(None).held, Some(of(partitions)));
        }
        assert_eq!(self.step(), Step::Wait);
    }
}

#[test]
fn revokes_partitions_before_reporting_them_released() {
    for keeps in [false, true] {
        let mut f = Fixture::with(&[0, 1], keeps);
        f.answer(Some(&[0]));
        assert_eq!(f.step(), Step::GiveUp);
        assert_eq!(*f.member.give_up(keeps), if keeps { of(&[0]) } else { of(&[]) });
        assert_eq!(*f.member.held(), of(&[0, 1]), "the caller still reads both");
        f.member.given_up();
        // Others may wait for partition 1; partition 0 stays this member's, and another one may
        // come in its place.
        let report = f.beat(Some(&[0, 2]));
        assert_eq!((report.held, report.topics), (Some(of(&[0])), None));
        f.show(&[0, 2]);
    }
}

#[test]
fn added_partitions_cause_revocation_only_for_eager_caller() {
    let mut f = Fixture::with(&[0], true);
    f.answer(Some(&[0, 1]));
    f.show(&[0, 1]);
    let mut f = Fixture::with(&[0], false);
    f.answer(Some(&[0, 1]));
    assert_eq!(f.step(), Step::GiveUp);
    f.member.give_up(false);
    f.member.given_up();
    f.show(&[0, 1]);
}

#[test]
fn applies_target_received_during_revocation() {
    let mut f = Fixture::with(&[0, 1], false);
    f.answer(Some(&[0]));
    f.answer(Some(&[1]));
    f.member.given_up();
    assert_eq!(f.beat(None).held, Some(of(&[1])));
    f.show(&[1]);
}

#[test]
fn kept_partitions_stay_owned_until_revoked() {
    let mut f = Fixture::with(&[0, 1, 2], true);
    f.answer(Some(&[0, 1]));
    assert_eq!(*f.member.give_up(true), of(&[0, 1]));
    f.answer(Some(&[0]));
    f.member.given_up();
    assert_eq!(f.beat(None).held, Some(of(&[0, 1])));
    assert_eq!(f.step(), Step::GiveUp);
    assert_eq!(*f.member.give_up(true), of(&[0]));
    f.member.given_up();
    assert_eq!(f.beat(None).held, Some(of(&[0])));
    f.show(&[0]);
}

#[test]
fn delivers_empty_assignment_after_idle_timeout() {
    let mut f = Fixture { member: Member::default(), keeps: false, now: Instant::now() };
    f.beat(Some(&[]));
    f.answer(None);
    assert_eq!(f.step(), Step::Wait, "others may have to give up partitions first");
    f.now += IDLE_AFTER;
    f.show(&[]);
    f.answer(Some(&[3]));
    assert_eq!(f.step(), Step::GiveUp);
    f.member.give_up(false);
    f.member.given_up();
    f.show(&[3]);
}

#[test]
fn sends_full_heartbeat_after_failure() {
    let mut f = Fixture::with(&[0], false);
    f.member.unanswered();
    let report = f.beat(None);
    assert_eq!((report.is_full, report.held), (true, Some(of(&[0]))));
    assert_eq!(report.topics, Some(topics()));
    assert_eq!(f.step(), Step::Wait);
}

#[test]
fn reports_subscription_change_immediately() {
    let f = Fixture::with(&[0], false);
    let other = vec![Str::from_static("u")];
    assert_eq!(f.member.step(&other, false, f.now), Step::Report);
    let report = f.member.report(&other);
    assert_eq!((report.topics, report.held), (Some(other), None));
}
