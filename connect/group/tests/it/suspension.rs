//! Lease expiry on a lone worker.

use connect_group::Action::{Rejoin, Start, Stop};
use connect_group::{Member, Protocol, Settings, Synced};

use crate::member::led_by_me;
use crate::member::{assignment, new_member, settings};
use crate::work;

const ALL: &str = "a a-0 a-1";
const LATER: u64 = 20_000;

fn sync(member: &mut Member, generation: i32, is_leader: bool, assignment: &[u8], now: u64) {
    let protocol = Protocol::Sessioned;
    let synced = Synced { generation, protocol, is_leader, assignment, sent_at: now };
    member.assigned(synced, now).unwrap();
}

fn lead_alone(member: &mut Member, generation: i32, now: u64) {
    let state = member.protocols().remove(0).1;
    let sent = member.assign(led_by_me(false), [("me", &state[..])], now).unwrap();
    sync(member, generation, true, &sent[0].1, now);
}

/// Returns a suspended member whose last generation is 5.
fn suspended() -> Member {
    let mut member = new_member(Settings { is_static: true, ..settings() });
    lead_alone(&mut member, 4, 0);
    assert_eq!(member.poll(0), [Start(work(ALL)), Rejoin]);
    lead_alone(&mut member, 5, 0);
    assert_eq!(member.poll(9_000), [Rejoin]);
    assert!(member.is_suspended() && !member.may_run(9_000) && !member.must_drop_jobs());
    member
}

#[test]
fn jobs_resume_only_if_no_nonempty_generation_was_missed() {
    let cases =
        [(6, false, true), (7, true, true), (7, false, false), (8, true, false), (5, false, false)];
    for (generation, was_empty, continues) in cases {
        let mut member = suspended();
        member.expelled();
        member.group_described(was_empty);
        lead_alone(&mut member, generation, LATER);
        let expected = if continues { vec![Rejoin] } else { vec![Stop(work(ALL)), Rejoin] };
        assert_eq!(member.poll(LATER), expected, "{generation} {was_empty}");
        assert_eq!((member.may_run(LATER), member.must_drop_jobs()), (continues, !continues));
    }
}

#[test]
fn jobs_resume_in_same_generation() {
    let mut member = suspended();
    member.expelled();
    member.protocols();
    sync(&mut member, 5, true, &assignment("", "").encode(Protocol::Sessioned).unwrap(), LATER);
    assert_eq!((member.poll(LATER), member.may_run(LATER)), (vec![Rejoin], true));
}

#[test]
fn drops_jobs_when_reassigned_or_fenced() {
    let mut member = suspended();
    member.expelled();
    sync(&mut member, 6, false, &assignment("a", "").encode(Protocol::Sessioned).unwrap(), LATER);
    assert!(member.must_drop_jobs());

    let mut member = suspended();
    member.lost();
    assert_eq!(member.poll(LATER), [Stop(work(ALL))]);
}
