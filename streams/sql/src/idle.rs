//! The option `idle.timeout`, with which the clock advances the watermark of an idle source.
//!
//! The runtime reports a task whose topic is committed to its end, so a backlog or an outage never
//! counts as idle time. A report proves that only for some time after the previous report. The
//! watermark therefore follows the clock of the previous report, however late this one arrives.

use sql::Relation;
use sql_types::{Interval, Result, Timestamp, Type, Zone};

/// The limits of the time between two advances, each of which costs a transaction.
const MIN_STEP_MICROS: i64 = 1_000_000;
const MAX_STEP_MICROS: i64 = 10_000_000;

#[derive(Debug)]
pub(crate) struct IdleTimeout {
    timeout_micros: i64,
    delay_micros: i64,
    /// The zone of a watermark column that has local times.
    zone: Option<Zone>,
    /// The time from which the watermark may advance again.
    due: Timestamp,
    last_report: Option<Timestamp>,
}

impl IdleTimeout {
    /// Returns `None` unless the relation has the option.
    pub(crate) fn new(relation: &Relation, zone: &Zone, now: Timestamp) -> Result<Option<Self>> {
        let Some(watermark) = relation.topic_source()?.watermark else { return Ok(None) };
        let Some(timeout) = watermark.idle_timeout else { return Ok(None) };
        let micros = |interval: Interval| i64::try_from(interval.span()).unwrap_or(i64::MAX);
        let is_local = relation.columns[watermark.column].ty == Type::Timestamp;
        let mut idle = Self {
            timeout_micros: micros(timeout),
            delay_micros: micros(watermark.delay),
            zone: is_local.then(|| zone.clone()),
            due: now,
            last_report: None,
        };
        idle.restart(now);
        Ok(Some(idle))
    }

    /// Restarts the timeout, because records have arrived.
    pub(crate) fn restart(&mut self, now: Timestamp) {
        self.due = Timestamp(now.0.saturating_add(self.timeout_micros));
    }

    /// Takes a report of the runtime, and returns the source's new watermark. `now` must not be
    /// later than the report.
    pub(crate) fn report(&mut self, now: Timestamp) -> Option<Timestamp> {
        let idle_at = self.last_report.replace(now).filter(|time| *time >= self.due)?;
        let step = self.timeout_micros.clamp(MIN_STEP_MICROS, MAX_STEP_MICROS);
        self.due = Timestamp(idle_at.0.saturating_add(step));
        let mut time = Timestamp(idle_at.0.saturating_sub(self.timeout_micros));
        if let Some(zone) = &self.zone {
            time = time.to_local(zone).ok()?;
        }
        Some(Timestamp(time.0.saturating_sub(self.delay_micros)))
    }
}

#[cfg(test)]
mod tests {
    use sql::Program;
    use sql_codec::RegistryCatalog;

    use super::*;

    fn at(seconds: i64) -> Timestamp {
        Timestamp(seconds * 1_000_000)
    }

    fn start(ty: &str) -> IdleTimeout {
        let sql = format!(
            "SET TIME ZONE 'Etc/GMT-1';
             CREATE SOURCE s (ts {ty}, WATERMARK FOR ts AS ts - INTERVAL '5 s')
             WITH ('idle.timeout' = '30 s')"
        );
        let program = Program::compile(&sql, &RegistryCatalog::default()).unwrap();
        IdleTimeout::new(&program.relations[0], &program.zone, at(100)).unwrap().unwrap()
    }

    #[test]
    fn watermark_trails_the_previous_report_by_the_timeout_and_the_delay() {
        let mut idle = start("timestamptz");
        let watermarks = [129, 130, 131, 140, 900].map(|seconds| idle.report(at(seconds)));
        assert_eq!(watermarks, [None, None, Some(at(95)), None, Some(at(105))]);

        idle.restart(at(901));
        let watermarks = [930, 931, 932].map(|seconds| idle.report(at(seconds)));
        assert_eq!(watermarks, [None, None, Some(at(896))]);
    }

    #[test]
    fn column_without_a_zone_follows_the_local_time() {
        let mut idle = start("timestamp");
        assert_eq!([130, 131].map(|seconds| idle.report(at(seconds))), [None, Some(at(3_695))]);
    }
}
