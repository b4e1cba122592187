//! A processor with a store and a timer.

use crate::case::Text;
use crate::functions::combine;
use streams::record::Record;
use streams::{Clock, Context, Datum, ProcessError, Processor, Timer};

/// Combines each value with the previous one of its key. The timer forwards the whole store.
pub(crate) struct Previous {
    pub timer: Option<i64>,
}

impl Processor for Previous {
    fn init(&mut self, context: &mut Context<'_>) -> Result<(), ProcessError> {
        if let Some(interval_ms) = self.timer {
            context.schedule(Clock::StreamTime, interval_ms)?;
        }
        Ok(())
    }

    fn process(&mut self, context: &mut Context<'_>, record: Record) -> Result<(), ProcessError> {
        if record.key.is_null() {
            return Ok(());
        }
        let previous = context.get(0, &record.key)?.map_or_default(|(value, _)| value);
        context.put(0, &record.key, &record.value, record.timestamp_ms)?;
        let value = combine(&Text::from_value(&previous)?, "p", &Text::from_value(&record.value)?);
        context.forward(Record { value: value.into_value(), ..record });
        Ok(())
    }

    fn on_timer(
        &mut self,
        context: &mut Context<'_>,
        _: Timer,
        timestamp_ms: i64,
    ) -> Result<(), ProcessError> {
        let mut rows = context.key_value_store(0)?.range(..)?;
        while let Some(row) = rows.next(context)? {
            let key = row.key;
            let value = row.value;
            context.forward(Record { key, value, timestamp_ms, ..Record::default() });
        }
        Ok(())
    }
}
