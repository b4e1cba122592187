//! Depth-first record forwarding, as in Kafka Streams.

use super::{Graph, Kind};
use crate::processor::{Context, Forwarded, HeldRecord, ProcessError, Processor, StepFailure};
use crate::store::StoreError;
use crate::task::effects::Effects;

/// Buffer capacity that a step retains.
const KEPT_RECORDS: usize = 10_000;

impl Graph {
    /// Runs a record through `unit` and its descendants.
    pub(in crate::task) fn run(
        &mut self,
        unit: usize,
        next: &mut Forwarded,
        effects: &mut Effects<'_>,
    ) -> Result<(), StoreError> {
        let Some(this) = self.units.get(unit) else { return Ok(()) };
        next.complete_key();
        match &this.kind {
            Kind::Source => self.forward(unit, next, effects),
            Kind::Sink(sink) => {
                if let Some(record) = &next.record {
                    effects.write(&this.name, sink, record);
                }
                Ok(())
            }
            Kind::Processor(_) => self.call(unit, effects, |processor, context| {
                next.record.take().map_or(Ok(()), |record| processor.process(context, record))
            }),
        }
    }

    /// Calls the processor of `unit`, then processes its output.
    pub(in crate::task) fn call(
        &mut self,
        unit: usize,
        effects: &mut Effects<'_>,
        method: impl FnOnce(&mut dyn Processor, &mut Context<'_>) -> Result<(), ProcessError>,
    ) -> Result<(), StoreError> {
        let Some(this) = self.units.get_mut(unit) else { return Ok(()) };
        let Kind::Processor(processor) = &mut this.kind else { return Ok(()) };
        let (mut out, mut is_unfinished) = (std::mem::take(&mut this.buffer), false);
        let mut context = Context {
            out: &mut out,
            stores: effects.stores,
            timers: effects.timers,
            unit,
            name: &this.name,
            children: &this.child_names,
            connected: &this.stores,
            origin: effects.origin,
            dropped: effects.dropped,
            failures: effects.failures,
            room: effects.room,
            is_unfinished: &mut is_unfinished,
        };
        match method(&mut **processor, &mut context) {
            Ok(()) => {
                for next in &mut out {
                    let (earlier, held) = (effects.failures.len(), next.held.take());
                    self.forward(unit, next, effects)?;
                    next.record = None;
                    if let Some(held) = held {
                        self.blame(unit, &held, effects.failures.iter_mut().skip(earlier));
                    }
                }
            }
            Err(ProcessError::Record(message)) => {
                effects.failures.push(StepFailure::new(&this.name, message));
            }
            Err(ProcessError::Store(error)) => return Err(error),
        }
        if is_unfinished {
            self.unfinished.insert(unit);
        }
        out.clear();
        out.shrink_to(KEPT_RECORDS);
        if let Some(this) = self.units.get_mut(unit) {
            this.buffer = out;
        }
        Ok(())
    }

    /// Attributes downstream failures to the buffered record that caused them.
    fn blame<'f>(
        &self,
        unit: usize,
        held: &HeldRecord,
        failures: impl Iterator<Item = &'f mut StepFailure>,
    ) {
        for failure in failures {
            failure.held.get_or_insert_with(|| (self.name(unit), held.clone()));
        }
    }

    /// Passes the output of `unit` to its children.
    fn forward(
        &mut self,
        unit: usize,
        next: &mut Forwarded,
        effects: &mut Effects<'_>,
    ) -> Result<(), StoreError> {
        let children = self.units.get(unit).map_or(0, |this| this.children.len());
        let Some(last) = next.child.or(children.checked_sub(1)) else { return Ok(()) };
        for position in next.child.unwrap_or(0)..last {
            let mut copy = Forwarded { record: next.record.clone(), held: None, ..*next };
            self.give((unit, position), &mut copy, effects)?;
        }
        self.give((unit, last), next, effects)
    }

    /// Passes a record to the child of `unit` at `position`, or caches it for that child.
    #[inline]
    fn give(
        &mut self,
        (unit, position): (usize, usize),
        next: &mut Forwarded,
        effects: &mut Effects<'_>,
    ) -> Result<(), StoreError> {
        let child = self.units.get(unit).and_then(|this| this.children.get(position));
        let Some(&child) = child.filter(|_| !effects.room.is_exceeded()) else { return Ok(()) };
        if self.units.get(child).is_some_and(|child| child.is_cached)
            && effects.cache.takes_changes()
        {
            effects.cache.put(child, next, effects.input, effects.json);
            return Ok(());
        }
        self.run(child, next, effects)
    }
}
