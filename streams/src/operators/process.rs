//! `process` and `process_values`: a processor of one's own, in Rust.

use crate::record::Record;
use crate::topology::Supplier;
use crate::{Context, Datum, KStream, ProcessError, Processor, Timer};
use std::sync::Arc;

/// Fails a record for which the processor within forwards another key.
struct FixedKey(Box<dyn Processor>);

impl Processor for FixedKey {
    fn init(&mut self, context: &mut Context<'_>) -> Result<(), ProcessError> {
        self.0.init(context)
    }

    fn process(&mut self, context: &mut Context<'_>, record: Record) -> Result<(), ProcessError> {
        let key = record.key.clone();
        self.0.process(context, record)?;
        if context.out.iter().flat_map(|out| &out.record).all(|record| record.key == key) {
            return Ok(());
        }
        Err(ProcessError::Record(
            "the processor has changed the key: add it with `process`".to_owned(),
        ))
    }

    fn on_timer(
        &mut self,
        context: &mut Context<'_>,
        timer: Timer,
        now_ms: i64,
    ) -> Result<(), ProcessError> {
        self.0.on_timer(context, timer, now_ms)
    }
}

impl<K: Datum, V: Datum> KStream<K, V> {
    /// A processor of one's own, called `name`, that uses `stores` (added with [`crate::StreamsBuilder::add_store`]).
    pub fn process<L: Datum, W: Datum>(
        &self,
        name: &str,
        supplier: Supplier,
        stores: &[&str],
    ) -> KStream<L, W> {
        let types = (L::SERDE.type_of(), W::SERDE.type_of());
        let node = self.graph.lock().processor(name, self.node, supplier, stores, types);
        KStream::at(&self.graph, node, true)
    }

    /// As [`KStream::process`], for a processor that keeps each record's key, so that no repartitioning follows from it. A record whose
    /// key it changes fails. From a timer it must forward only keys that its task has read.
    pub fn process_values<W: Datum>(
        &self,
        name: &str,
        supplier: Supplier,
        stores: &[&str],
    ) -> KStream<K, W> {
        let processed =
            self.process::<K, W>(name, Arc::new(move || Box::new(FixedKey(supplier()))), stores);
        KStream::at(&self.graph, processed.node, self.key_changed)
    }
}

#[cfg(test)]
mod tests {
    use crate::operators::testing::{pipe, written};
    use crate::processor::supply;
    use crate::record::Record;
    use crate::{StreamsBuilder, TestDriver};

    #[test]
    fn a_processor_of_values_needs_no_repartitioning_and_may_not_change_keys() {
        let swap = supply(|context, record| {
            context.forward(Record { key: record.value.clone(), ..record });
            Ok(())
        });
        let builder = StreamsBuilder::new();
        let stream = builder.stream::<String, String>("in");
        stream.process_values::<String>("swap", swap, &[]).to_table("t").to_stream().to("out");
        let mut driver = TestDriver::new(builder.build().unwrap()).unwrap();
        assert_eq!(driver.topology().subtopologies().len(), 1);
        pipe(&mut driver, &["a=a@1", "a=b@2"]);
        assert_eq!(written(&driver, "out"), ["a=a@1"]);
        assert!(driver.take_failures()[0].message.contains("has changed the key"));
    }
}
