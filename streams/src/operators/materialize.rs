//! Materialized and versioned tables.
//!
//! A versioned table keeps each key's history, so a stream joins the row as of each event's time.
//! Out-of-order updates are forwarded, but table joins and aggregates ignore them. Updates older
//! than the history are dropped.

use crate::store::{StoreDefinition, StoreKind};
use crate::{Datum, KStream, KTable, StreamsBuilder};
use std::time::Duration;

/// Converts to milliseconds, saturating on overflow.
pub(crate) fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

fn versioned<K: Datum, V: Datum>(name: &str, history: Duration) -> StoreDefinition {
    let kind = StoreKind::Versioned { history_ms: millis(history) };
    StoreDefinition::new(name, kind, K::format(), V::format())
}

impl StreamsBuilder {
    /// [`StreamsBuilder::table`] that keeps the rows which were valid within `history` before its
    /// latest timestamp.
    pub fn versioned_table<K: Datum, V: Datum>(
        &self,
        topic: &str,
        name: &str,
        history: Duration,
    ) -> KTable<K, V> {
        self.stream(topic).to_versioned_table(name, history)
    }
}

impl<K: Datum, V: Datum> KStream<K, V> {
    /// [`KStream::to_table`] with a history, as in [`StreamsBuilder::versioned_table`].
    pub fn to_versioned_table(&self, name: &str, history: Duration) -> KTable<K, V> {
        let parent = self.partitioned(name);
        let node = self.graph.lock().materialize_in(versioned::<K, V>(name, history), parent);
        KTable::stored(&self.graph, node, name)
    }
}

impl<K: Datum, V: Datum> KTable<K, V> {
    /// Keeps the rows in the store `name`, so that a lookup does not compute them again. The result
    /// is not versioned.
    pub fn materialize(&self, name: &str) -> KTable<K, V> {
        let store = StoreDefinition::key_value(name, K::format(), V::format());
        KTable::stored(&self.graph, self.graph.lock().materialize_in(store, self.node), name)
    }

    /// [`KTable::materialize`] with a history, as in [`StreamsBuilder::versioned_table`].
    pub fn materialize_versioned(&self, name: &str, history: Duration) -> KTable<K, V> {
        let store = versioned::<K, V>(name, history);
        KTable::stored(&self.graph, self.graph.lock().materialize_in(store, self.node), name)
    }
}
