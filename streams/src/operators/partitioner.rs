//! `to` and `repartition` with a custom Rust partitioner (Kafka's `StreamPartitioner`).

use crate::topology::ChoosePartitions;
use crate::{Datum, Format, KStream};
use std::num::NonZeroU16;
use std::sync::Arc;

impl<K: Datum, V: Datum> KStream<K, V> {
    /// Like [`KStream::to`], but `choose` selects the partitions from the key, value and partition
    /// count. `None` uses the default partitioner, and an empty list drops the record. A
    /// nonexistent partition fails the record.
    ///
    /// ```
    /// let builder = streams::StreamsBuilder::new();
    /// let to_all = |_key, _value, partitions| Some((0..partitions).collect());
    /// builder.stream::<String, String>("rules").to_partitioned("rules-everywhere", to_all);
    /// # builder.build().unwrap();
    /// ```
    pub fn to_partitioned(
        &self,
        topic: &str,
        choose: impl Fn(K, V, i32) -> Option<Vec<i32>> + Send + Sync + 'static,
    ) {
        self.to(topic);
        self.partition_last_sink(choose);
    }

    /// Like [`KStream::to_partitioned`], with explicit formats.
    pub fn to_partitioned_with(
        &self,
        topic: &str,
        key: Format,
        value: Format,
        choose: impl Fn(K, V, i32) -> Option<Vec<i32>> + Send + Sync + 'static,
    ) {
        self.to_with(topic, key, value);
        self.partition_last_sink(choose);
    }

    /// Like [`KStream::repartition`], with partitions chosen as in [`KStream::to_partitioned`].
    /// Later steps treat the result as partitioned by key, so join inputs must be partitioned the
    /// same way.
    ///
    /// The app uses transactions unless it chooses `at_least_once`, under which later steps may get
    /// a record twice after a crash.
    pub fn repartition_by(
        &self,
        name: &str,
        partitions: Option<NonZeroU16>,
        choose: impl Fn(K, V, i32) -> Option<Vec<i32>> + Send + Sync + 'static,
    ) -> KStream<K, V> {
        let repartitioned = self.repartition(name, partitions);
        self.partition_last_sink(choose);
        repartitioned
    }

    fn partition_last_sink(
        &self,
        choose: impl Fn(K, V, i32) -> Option<Vec<i32>> + Send + Sync + 'static,
    ) {
        let choose: Arc<ChoosePartitions> = Arc::new(move |record, partitions| {
            Ok(choose(K::from_value(&record.key)?, V::from_value(&record.value)?, partitions))
        });
        self.graph.lock().partition_last_sink(choose);
    }
}

#[cfg(test)]
mod tests {
    use crate::operators::testing::{pipe, written};
    use crate::{StreamsBuilder, TestDriver};

    #[test]
    fn repartition_partitioner_may_be_nondeterministic() {
        let builder = StreamsBuilder::new();
        builder
            .stream::<String, String>("in")
            .repartition_by("any", None, |_, _, _| None)
            .to("out");
        assert_eq!(builder.build().unwrap().initial_guarantee(), crate::Guarantee::ExactlyOnceV2);
    }

    #[test]
    fn sends_record_once_to_each_valid_chosen_partition() {
        let builder = StreamsBuilder::new();
        let stream = builder.stream::<String, String>("in");
        stream.to("plain");
        stream.to_partitioned("out", |key, _, partitions| match key.as_str() {
            "twice" => Some(vec![0, 0]),
            "none" => Some(Vec::new()),
            "beyond" => Some(vec![0, partitions]),
            _ => None,
        });
        let mut driver = TestDriver::new(builder.build().unwrap()).unwrap();
        pipe(&mut driver, &["twice=a@1", "none=b@2", "beyond=c@3", "default=d@4"]);
        assert_eq!(written(&driver, "out"), ["twice=a@1", "default=d@4"]);
        let partitions: Vec<_> = driver.written("out").iter().map(|r| r.partition).collect();
        assert_eq!(partitions, [Some(0), None]);
        assert_eq!((driver.written("plain").len(), driver.dropped_records()), (4, 1));
        assert_eq!(
            driver.take_failures()[0].message,
            "the partitioner has chosen partition 1, and the topic `out` has 1"
        );
    }
}
