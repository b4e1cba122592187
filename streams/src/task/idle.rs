//! Advances stream time with the wall clock while a step receives no newer records.
//!
//! Each step has its own clock, because a filter can starve one step of a busy task, and a step
//! that holds records back must stay ahead of the next.

use super::process::{NO_INPUT, Trigger, fire_timers};
use super::{Failure, Task};
use crate::processor::Clock;
use crate::raw_record::{Input, Output};
use crate::store::StoreError;

#[derive(Clone, Copy, Debug, Default)]
struct IdleClock {
    stream_time_ms: Option<i64>,
    /// The part of the timeout that has yet to pass.
    remaining_ms: i64,
}

#[derive(Debug)]
pub(super) struct IdleSteps {
    timeout_ms: i64,
    /// By node index.
    clocks: Vec<IdleClock>,
}

impl IdleSteps {
    pub(super) fn new(nodes: usize, timeout_ms: i64) -> IdleSteps {
        IdleSteps { timeout_ms, clocks: vec![IdleClock::default(); nodes] }
    }

    /// Returns the time to which a node that is at `stream_time_ms` advances, if it is idle.
    fn advance(&mut self, node_index: usize, stream_time_ms: i64, elapsed_ms: i64) -> Option<i64> {
        let clock = &mut self.clocks[node_index];
        if clock.stream_time_ms.replace(stream_time_ms) != Some(stream_time_ms) {
            clock.remaining_ms = self.timeout_ms;
            return None;
        }
        let waited_ms = elapsed_ms.min(clock.remaining_ms);
        clock.remaining_ms -= waited_ms;
        clock.stream_time_ms = Some(stream_time_ms.saturating_add(elapsed_ms - waited_ms));
        clock.stream_time_ms.filter(|time_ms| *time_ms > stream_time_ms)
    }
}

impl Task {
    /// Reports that `elapsed_ms` have passed since the last call, and that the task and those
    /// upstream have no backlog. Drain [`Task::next_results`] afterwards.
    pub(crate) fn advance_idle_steps(
        &mut self,
        elapsed_ms: i64,
        out: &mut Vec<Output>,
        failures: &mut Vec<Failure>,
    ) -> Result<(), StoreError> {
        self.init(out, failures)?;
        let Some(mut idle) = self.event_time.idle.take() else { return Ok(()) };
        let (before, task_time_ms) = ((out.len(), failures.len()), self.stream_time_ms());
        // A foreign-key join addresses its responses to the input's partition.
        let input = Input { partition: self.id.partition, ..Input::none() };
        let trigger = Trigger { input: Some(&input), ..NO_INPUT };
        let outcome = self.run(trigger, out, failures, |graph, effects| {
            for node_index in 0..idle.clocks.len() {
                let mut time_ms = None;
                graph.call(node_index, effects, |processor, context| {
                    time_ms = processor.observed_time_ms(context);
                    Ok(())
                })?;
                if let Some(time_ms) =
                    time_ms.and_then(|ms| idle.advance(node_index, ms, elapsed_ms))
                {
                    graph.advance_watermark(node_index, time_ms, effects)?;
                }
            }
            task_time_ms.map_or(Ok(()), |ms| fire_timers(graph, Clock::StreamTime, ms, effects))
        });
        self.event_time.idle = Some(idle);
        // Time alone is not worth a commit: an idle app would write indefinitely.
        self.is_dirty |= before != (out.len(), failures.len()) || self.stores.dirty_bytes() > 0;
        outcome
    }
}

#[cfg(test)]
mod tests {
    use crate::TestDriver;
    use crate::app::compile_app;
    use crate::operators::testing::{pipe, spec};

    fn driver(processing: &str, steps: &str) -> TestDriver {
        let app = spec(&format!(
            "processing: {{{processing}}}
sources: [{{name: in, topic: in}}, {{name: other, topic: other}}]
pipelines: [{{name: p, from: in, steps: [{steps}], to: {{topic: out}}}}]"
        ));
        TestDriver::new(compile_app(&app).unwrap()).unwrap()
    }

    fn count(windows: &str) -> String {
        format!(
            "{{name: g, groupByKey: {{}}}}, {{name: w, windowedBy: {{{windows}}}}}, {{name: c, count: {{}}}}"
        )
    }

    #[test]
    fn releases_held_results_only_if_enabled() {
        for steps in [
            &count("tumbling: 1s, emit: onWindowClose"),
            &count("session: 1s, emit: onWindowClose"),
            &(count("tumbling: 1s") + ", {name: s, suppress: {untilWindowCloses: true}}"),
            "{name: t, timer: {after: 1s}}",
            "{name: t, timer: {after: 500ms, grace: 500ms}}",
            "{name: s, sort: {grace: 1s}}",
            "{name: j, leftJoin: {with: other, within: 1s, value: left}}",
        ] {
            for (processing, results) in [("idleTimeoutMs: 300", 1), ("", 0)] {
                let mut driver = driver(processing, steps);
                pipe(&mut driver, &["k=a@5000"]);
                driver.restart().unwrap();
                (0..12).for_each(|_| driver.advance_wall_clock(100).unwrap());
                assert_eq!(driver.written("out").len(), 0, "{steps}");
                driver.advance_wall_clock(101).unwrap();
                assert_eq!(driver.written("out").len(), results, "{steps}");
            }
        }
    }

    #[test]
    fn newer_record_restarts_the_timeout_and_closed_window_stays_closed() {
        let mut driver =
            driver("idleTimeoutMs: 300", &count("tumbling: 10ms, emit: onWindowClose"));
        for record in ["k=a@1", "k=b@2", "k=c@3"] {
            pipe(&mut driver, &[record]);
            driver.advance_wall_clock(300).unwrap();
        }
        assert!(driver.written("out").is_empty());
        driver.advance_wall_clock(7).unwrap();
        driver.restart().unwrap();
        pipe(&mut driver, &["k=d@4"]);
        assert_eq!((driver.written("out").len(), driver.take_late_records()), (1, 1));
    }
}
