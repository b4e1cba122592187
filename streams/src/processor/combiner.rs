//! Partial aggregation before a repartition topic.

use super::{ProcessError, Supplier, in_place};
use crate::Value;
use crate::record::{Origin, Record};
use std::fmt::Debug;
use std::sync::Arc;

/// The aggregate of some records with one key. A single record with its value can replace them.
pub(crate) trait Combiner: Debug + Send {
    /// Adds a record. An invalid one changes nothing.
    fn add(&mut self, record: &Record, origin: &Origin) -> Result<(), ProcessError>;

    /// Returns the approximate memory in use.
    fn size_bytes(&self) -> usize;

    /// Returns the value of the record that replaces the added ones.
    fn finish(&self) -> Result<Value, ProcessError>;
}

/// Creates an empty [`Combiner`].
pub(crate) type CombinerSupplier = Arc<dyn Fn() -> Box<dyn Combiner> + Send + Sync>;

/// Returns the processor that runs while the task's cache is off. It combines each record alone.
pub(crate) fn combine_each(new_combiner: CombinerSupplier) -> Supplier {
    in_place(move |context, record| {
        let mut combiner = new_combiner();
        combiner.add(record, context.origin())?;
        record.value = combiner.finish()?;
        Ok(true)
    })
}
