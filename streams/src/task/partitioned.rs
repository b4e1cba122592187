//! Sinks whose partitions a function of the user's chooses.

use super::Task;
use super::effects::{Effects, TopicFormat};
use crate::processor::StepFailure;
use crate::record::Record;
use crate::topology::OwnPartitioner;
use protocol::Str;
use std::collections::BTreeMap;

impl Task {
    /// Gives partitioners the numbers of partitions of their topics. Until then each topic has one.
    pub(crate) fn set_output_partitions(&mut self, partitions: &BTreeMap<Str, i32>) {
        for TopicFormat { topic, own_partitioner, .. } in self.graph.sinks_mut() {
            if let Some((own, count)) = own_partitioner.as_mut().zip(partitions.get(&*topic)) {
                own.partitions = *count;
            }
        }
    }
}

impl Effects<'_> {
    pub(super) fn write_partitioned(
        &mut self,
        name: &Str,
        sink: &TopicFormat,
        record: &Record,
        partitioner: &OwnPartitioner,
    ) {
        let partitions = match choose(partitioner, &sink.topic, record) {
            Ok(Some(partitions)) => partitions,
            Ok(None) => return self.write_to(name, sink, record, None),
            Err(message) => return self.failures.push(StepFailure::new(name, message)),
        };
        *self.dropped += u64::from(partitions.is_empty());
        let earlier_failures = self.failures.len();
        for partition in partitions {
            self.write_to(name, sink, record, Some(partition));
            if self.failures.len() > earlier_failures {
                return;
            }
        }
    }
}

/// Each partition once, in ascending order.
fn choose(own: &OwnPartitioner, topic: &Str, record: &Record) -> Result<Option<Vec<i32>>, String> {
    let count = own.partitions;
    let chosen = (own.choose)(record, count).map_err(|error| error.to_string())?;
    let Some(mut chosen) = chosen else { return Ok(None) };
    if let Some(wrong) = chosen.iter().find(|partition| !(0..count).contains(*partition)) {
        return Err(format!(
            "the partitioner has chosen partition {wrong}, and the topic `{topic}` has {count}"
        ));
    }
    chosen.sort_unstable();
    chosen.dedup();
    Ok(Some(chosen))
}
