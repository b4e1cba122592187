//! [`Timing`]: attributes the time of a request to its phases.

use std::time::Duration;

use protocol::latest::ApiKey;

use crate::metrics::requests::{Phase, PhaseTimes, ReportedPhases};
use crate::platform::Instant;

#[derive(Debug)]
pub(super) struct Timing {
    /// `None` if the frame is not a request.
    pub(super) api: Option<ApiKey>,
    pub(super) times: PhaseTimes,
    /// The end of the time that has been attributed.
    until: Instant,
}

impl Timing {
    /// Starts to time a frame that has been ready to be handled since `ready_at`.
    pub(super) fn new(frame: &[u8], ready_at: Instant) -> Self {
        let key = frame.first_chunk().map(|key| i16::from_be_bytes(*key));
        let api = key.and_then(|key| ApiKey::try_from(key).ok());
        Self { api, times: PhaseTimes::default(), until: ready_at }
    }

    /// Attributes the time up to `now` to `phase`.
    pub(super) fn end(&mut self, phase: Phase, now: Instant) {
        self.times[phase] += now.saturating_duration_since(self.until);
        self.until = now;
    }

    /// Attributes the time of a deferred reply as its handler reported, and the rest to `phase`.
    pub(super) fn end_deferred(&mut self, phase: Phase, reported: &ReportedPhases, now: Instant) {
        let mut total = Duration::ZERO;
        for &part in self.phases() {
            let time = reported.take(part);
            self.times[part] += time;
            total += time;
        }
        self.until += total;
        self.end(phase, now);
    }

    /// Returns the phase in which the handler runs.
    pub(super) fn handler_phase(&self) -> Phase {
        if self.api == Some(ApiKey::Produce) { Phase::Append } else { Phase::Handle }
    }

    /// Returns the phase of a reply that blocks later requests.
    pub(super) fn exclusive_phase(&self) -> Phase {
        if self.phases().contains(&Phase::Wait) { Phase::Wait } else { self.handler_phase() }
    }

    fn phases(&self) -> &'static [Phase] {
        self.api.map_or_default(Phase::all_of)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latency_of_a_long_poll_includes_only_its_work() {
        let start = Instant::now();
        let ms = Duration::from_millis;
        let mut timing = Timing::new(&i16::from(ApiKey::Fetch).to_be_bytes(), start);
        timing.end(timing.handler_phase(), start + ms(1));
        let reported = ReportedPhases::default();
        reported.set(Phase::Handle, ms(20));
        timing.end_deferred(timing.exclusive_phase(), &reported, start + ms(521));
        timing.end(Phase::Send, start + ms(524));
        assert_eq!(timing.times[Phase::Wait], ms(500));
        assert_eq!(timing.times.latency(), ms(24));
        assert_eq!(reported.take(Phase::Handle), Duration::ZERO);
    }
}
