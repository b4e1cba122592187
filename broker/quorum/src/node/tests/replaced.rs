//! A leader that stood still while the others elected another one.

use super::*;
use crate::controller::ReadBarrier;

/// What it answers must not be older than the question: volumes are deleted on the strength of it.
#[test]
fn a_leader_that_was_replaced_confirms_nothing() {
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
    let question = Proposal::new(ReadBarrier, move |answer| drop(sender.send(answer)));
    let known = nodes[old].image().next_producer_id();
    drop(nodes[old].handle(now, Input::Propose(question), &mut Count(0)).unwrap());
    assert_eq!((known, confirmed.recv().unwrap()), (0, Err(ProposeError::Lost)));
}

#[test]
fn a_leader_confirms_once_a_majority_has_taken_a_record() {
    let (mut nodes, now, leader) = three();
    let (sender, confirmed) = mpsc::channel();
    let question = Proposal::new(ReadBarrier, move |answer| drop(sender.send(answer)));
    let before = nodes[leader].image().as_ref().clone();
    settle(&mut nodes, now, vec![(leader, Input::Propose(question))]);
    assert_eq!(confirmed.recv().unwrap(), Ok(()));
    let after = nodes[leader].image();
    assert_eq!(after.offset(), before.offset() + 1);
    assert_eq!(after.to_records(), before.to_records(), "nothing else has changed");
}
