use super::*;

fn partition(topic: &'static str) -> TopicPartition {
    TopicPartition::new(topic, 0)
}

fn two(max_idle_ms: i64) -> InputQueues {
    InputQueues::new(vec![partition("a"), partition("b")], max_idle_ms)
}

/// A record's offset is its timestamp, and its leader epoch that of the call's first record.
fn add(queues: &mut InputQueues, topic: &'static str, times: &[i64]) {
    let input = |ms: &i64| Input { offset: *ms, timestamp_ms: *ms, ..Input::default() };
    let epoch = i32::try_from(times[0]).ok();
    queues.extend(&partition(topic), times.iter().map(input), epoch, |input| input.timestamp_ms);
}

fn drain(queues: &mut InputQueues, now_ms: i64) -> Vec<i64> {
    std::iter::from_fn(|| queues.next(now_ms)).map(|(input, _)| input.timestamp_ms).collect()
}

#[test]
fn selects_lowest_timestamp_and_preserves_partition_order() {
    let mut queues = two(0);
    add(&mut queues, "a", &[1, 5, 2]);
    add(&mut queues, "a", &[7]);
    add(&mut queues, "b", &[3, 6]);
    queues.set_lags(|_| Some(0));
    let taken = std::iter::from_fn(|| queues.next(0));
    let taken: Vec<_> = taken.map(|(input, epoch)| (input.offset, epoch.unwrap())).collect();
    assert_eq!(taken, [(1, 1), (3, 3), (5, 1), (2, 1), (6, 3), (7, 7)]);
}

#[test]
fn waits_for_empty_partition_until_lag_is_zero() {
    let mut queues = two(0);
    add(&mut queues, "a", &[4, 9]);
    for lag in [None, Some(1)] {
        queues.set_lags(|_| lag);
        assert_eq!(drain(&mut queues, i64::MAX), [0; 0]);
    }
    add(&mut queues, "b", &[5]);
    assert_eq!(drain(&mut queues, 0), [4, 5]);
    assert_eq!(queues.first_offset(&partition("a")), Some(9));
    queues.set_lags(|_| Some(0));
    assert_eq!(drain(&mut queues, 0), [9]);
}

#[test]
fn each_record_waits_for_a_partition_that_has_been_quiet() {
    let mut queues = two(100);
    queues.set_lags(|_| Some(0));
    add(&mut queues, "a", &[1]);
    assert_eq!(drain(&mut queues, 1_000), [0; 0]);
    assert_eq!(drain(&mut queues, 1_099), [0; 0]);
    assert_eq!(drain(&mut queues, 1_100), [1]);
    add(&mut queues, "a", &[2]);
    assert_eq!(drain(&mut queues, 5_000), [0; 0]);
    add(&mut queues, "a", &[4]);
    assert_eq!(drain(&mut queues, 5_090), [0; 0]);
    assert_eq!(drain(&mut queues, 5_100), [2]);
    add(&mut queues, "b", &[3]);
    assert_eq!(drain(&mut queues, 5_150), [3]);
    assert_eq!(drain(&mut queues, 5_250), [4]);
}

#[test]
fn backlog_waits_once_for_a_quiet_partition() {
    let mut queues = two(100);
    add(&mut queues, "a", &[1]);
    queues.set_lags(|id| Some(if *id == partition("a") { 2 } else { 0 }));
    assert_eq!(drain(&mut queues, 0), [0; 0]);
    assert_eq!(drain(&mut queues, 100), [1]);
    add(&mut queues, "a", &[2, 3, 4]);
    assert_eq!(drain(&mut queues, 101), [2, 3]);
}

#[test]
fn never_waits_with_negative_idle_time_or_single_input() {
    let mut queues = two(-1);
    add(&mut queues, "b", &[1]);
    assert_eq!(drain(&mut queues, 0), [1]);
    let mut one = InputQueues::new(vec![partition("a")], 100);
    let inputs = std::iter::once(Input::default());
    one.extend(&partition("a"), inputs, None, |_| panic!("no timestamp is needed"));
    one.set_lags(|_| panic!("no lag is needed"));
    assert_eq!(drain(&mut one, 0), [0]);
}

#[test]
fn full_queue_pauses_its_partition_until_it_is_drained() {
    let mut queues = two(0);
    let large = Input { value: Some(vec![0; MAX_QUEUED_BYTES].into()), ..Input::default() };
    queues.extend(&partition("a"), std::iter::once(large), None, |_| 0);
    assert_eq!(queues.take_pauses().collect::<Vec<_>>(), [(&partition("a"), true)]);
    assert_eq!(queues.take_pauses().count(), 0);
    queues.set_lags(|_| Some(0));
    assert_eq!(drain(&mut queues, 0), [0]);
    assert_eq!(queues.take_pauses().collect::<Vec<_>>(), [(&partition("a"), false)]);
}
