//! Checks for sources whose external system tracks the position. They never rewind past an
//! acknowledgement.

#[cfg(test)]
mod tests;

use std::ops::Range;
use std::time::Duration;

use connect_api::{SourceRecord, SourceTask};

use super::{Committed, FIRST, MORE, SourceUnderTest, acknowledge, poll_only, start};
use crate::{PAUSE, in_time};

struct Run<'a> {
    test: &'a mut dyn SourceUnderTest,
    number_of: fn(&SourceRecord) -> usize,
    offsets: Committed,
    /// Items added but not yet acknowledged.
    open: Range<usize>,
}

pub(super) async fn check(test: &mut dyn SourceUnderTest, number_of: fn(&SourceRecord) -> usize) {
    let mut run = Run { test, number_of, offsets: Committed::default(), open: 0..0 };
    run.add(FIRST).await;
    for count in [0, 1, MORE] {
        run.gives_again_what_kafka_lacks(count).await;
    }
    run.loses_nothing_in_a_kill().await;
    run.loses_nothing_when_polls_are_dropped().await;
    run.goes_on_after_a_pause().await;
}

impl Run<'_> {
    async fn add(&mut self, count: usize) {
        self.test.add(count).await;
        self.open.end += count;
    }

    async fn commit(&mut self, task: &mut dyn SourceTask, records: &[SourceRecord]) {
        acknowledge(task, records.len());
        records.iter().for_each(|record| self.offsets.take(record));
        self.open.start += records.len();
        let committed = in_time("noting a commit", task.committed()).await;
        committed.unwrap_or_else(|error| panic!("noting a commit fails: {error}"));
    }

    fn comes_next(&self, records: &[SourceRecord], when: &str) {
        let found: Vec<usize> = records.iter().map(self.number_of).collect();
        let is_right = found.iter().copied().eq(self.open.clone().take(found.len()));
        assert!(is_right, "{when} things {found:?} come, and Kafka lacks {:?}", self.open);
    }

    /// A task reads everything, Kafka takes only `count` records, and the task stops.
    async fn gives_again_what_kafka_lacks(&mut self, count: usize) {
        let (mut task, mut found) = (start(self.test, self.offsets.clone()).await, Vec::new());
        let reading = async {
            while found.len() < self.open.len() {
                found.extend(poll_only(&mut *task).await);
                self.comes_next(&found, "after a stop");
            }
        };
        in_time("reading what was not acknowledged", reading).await;
        self.commit(&mut *task, &found[..count]).await;
        in_time("stopping", task.stop()).await;
    }

    /// The system may notice a kill late, so the order is not checked.
    async fn loses_nothing_in_a_kill(&mut self) {
        for is_killed in [true, false] {
            let (mut task, mut found) = (start(self.test, self.offsets.clone()).await, Vec::new());
            let reading = async {
                while found.len() < self.open.len() {
                    found.extend(poll_only(&mut *task).await);
                }
            };
            in_time("reading what was not acknowledged", reading).await;
            found.sort_by_key(self.number_of);
            self.comes_next(&found, "around a kill");
            if !is_killed {
                self.commit(&mut *task, &found).await;
                in_time("stopping", task.stop()).await;
            }
        }
    }

    /// Items arrive while the task runs.
    async fn loses_nothing_when_polls_are_dropped(&mut self) {
        let mut task = start(self.test, self.offsets.clone()).await;
        self.add(FIRST).await;
        let mut random = fastrand::Rng::with_seed(1);
        let reading = async {
            while !self.open.is_empty() {
                let wait = Duration::from_micros(random.u64(0..2_000));
                if let Ok(polled) = tokio::time::timeout(wait, task.poll()).await {
                    let polled = polled.unwrap_or_else(|error| panic!("a poll fails: {error}"));
                    self.comes_next(&polled, "where polls are dropped");
                    self.commit(&mut *task, &polled).await;
                    tokio::task::yield_now().await;
                }
            }
        };
        in_time("reading with polls that are dropped", reading).await;
        in_time("stopping", task.stop()).await;
    }

    /// Pauses mid-backlog and adds items meanwhile.
    async fn goes_on_after_a_pause(&mut self) {
        let most = self.test.max_buffered();
        self.add(3 * most).await;
        let before = self.test.handed_out();
        let mut task = start(self.test, self.offsets.clone()).await;
        let given = self.take_a_poll(&mut *task).await;
        self.add(MORE).await;
        tokio::time::sleep(PAUSE).await;
        if let Some((before, now)) = before.zip(self.test.handed_out()) {
            let held = now.saturating_sub(before + given);
            assert!(held <= most, "a task that is not polled reads {held} ahead, not {most}");
        }
        while !self.open.is_empty() {
            self.take_a_poll(&mut *task).await;
        }
        in_time("stopping", task.stop()).await;
    }

    /// Commits the first poll that is not empty, and returns its size.
    async fn take_a_poll(&mut self, task: &mut dyn SourceTask) -> usize {
        let mut polled = Vec::new();
        let polling = async {
            while polled.is_empty() {
                polled = poll_only(task).await;
            }
        };
        in_time("reading a backlog", polling).await;
        let (size, most) = (polled.len(), self.test.max_buffered());
        assert!(size <= most, "one poll gives {size} records, and a task may hold {most}");
        self.comes_next(&polled, "in a backlog");
        self.commit(task, &polled).await;
        size
    }
}
