//! Tests for a leader that is deposed while paused.

use super::*;
use crate::controller::ReadBarrier;

/// Reads must not be stale, because volumes are deleted based on them.
#[test]
fn read_barrier_fails_on_deposed_leader() {
    let (mut nodes, mut now, old) = three();
    while !(0..3).any(|id| id != old && nodes[id].is_active()) {
        now += 10;
        let ticks = (0..nodes.len()).map(|index| (index, Input::Tick)).collect();
        settle_without(&mut nodes, now, ticks, Some(old));
    }
    let new = (0..3).find(|id| *id != old && nodes[*id].is_active()).unwrap();
    let (input, answer) = allocate();
    settle_without(&mut nodes, now, vec![(new, input)], Some(old));
    assert_eq!(answer.recv().unwrap(), Ok(0));

    let (sender, confirmed) = mpsc::channel();
    let barrier = Proposal::new(ReadBarrier, move |answer| drop(sender.send(answer)));
    let known = nodes[old].image().next_producer_id();
    drop(nodes[old].handle(now, Input::Propose(barrier), &mut Count(0)).unwrap());
    assert_eq!((known, confirmed.recv().unwrap()), (0, Err(ProposeError::Lost)));
}

#[test]
fn read_barrier_completes_on_majority() {
    let (mut nodes, now, leader) = three();
    let (sender, confirmed) = mpsc::channel();
    let barrier = Proposal::new(ReadBarrier, move |answer| drop(sender.send(answer)));
    let before = nodes[leader].image().as_ref().clone();
    settle(&mut nodes, now, vec![(leader, Input::Propose(barrier))]);
    assert_eq!(confirmed.recv().unwrap(), Ok(()));
    let after = nodes[leader].image();
    assert_eq!(after.offset(), before.offset() + 1);
    assert_eq!(after.to_records(), before.to_records(), "nothing else has changed");
}
