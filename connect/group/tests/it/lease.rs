//! The session timeout is 10 seconds here, and the rebalance timeout 60.

use connect_group::Action::{Rejoin, Start, Stop};
use connect_group::Heartbeat::{Accepted, Rebalancing};

use crate::member::{assignment, claims, running, stopped, sync};
use crate::work;

#[test]
fn lease_starts_at_heartbeat_send_time() {
    let mut member = running();
    assert_eq!(member.may_run_until(), Some(9_000));
    member.heartbeat_answered(Accepted, 3_000, 8_000);
    assert_eq!(member.may_run_until(), Some(12_000));
    assert!(member.may_run(11_999) && !member.may_run(12_000));
}

#[test]
fn heartbeats_do_not_outlast_the_rebalance_timeout() {
    for response in [Accepted, Rebalancing] {
        let mut member = running();
        member.prepare_join();
        (1..30).for_each(|beat| member.heartbeat_answered(response, beat * 3_000, beat * 3_000));
        assert_eq!(member.may_run_until(), Some(54_000));
    }
}

#[test]
fn expired_lease_requires_rejoin() {
    let mut member = running();
    member.heartbeat_answered(Accepted, 20_000, 20_001);
    assert_eq!(member.poll(20_001), [Stop(work("a a-0")), Rejoin]);
    stopped(&mut member, "a a-0");
    assert_eq!(claims(&mut member), work("a a-0"));
    sync(&mut member, assignment("", ""), 21_000);
    assert_eq!(member.poll(21_000), [Start(work("a a-0"))]);
}

#[test]
fn starts_nothing_until_jobs_of_lost_membership_stop() {
    let mut member = running();
    member.lost();
    assert_eq!(member.poll(1), [Stop(work("a a-0"))]);
    assert_eq!(claims(&mut member), work(""));
    sync(&mut member, assignment("a a-1", ""), 2);
    stopped(&mut member, "a-0");
    assert_eq!((member.poll(3), member.may_run_until()), (vec![], None));
    stopped(&mut member, "a");
    assert_eq!(member.poll(4), [Start(work("a a-1"))]);
}
