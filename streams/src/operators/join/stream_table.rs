//! Joins of a stream and a table: each event looks up the row of its key. A change of the table
//! emits nothing.

use super::{JoinError, Joiner, Kind, Operand, Side, grace};
use crate::operators::millis;
use crate::processor::{DropReason, Lookup, Supplier, TableView, in_place};
use crate::topology::{GraphBuilder, NodeId};
use crate::{Datum, KStream, KTable};
use std::time::Duration;

fn look_up(table: TableView, joiner: Joiner) -> Supplier {
    in_place(move |context, record| {
        if record.value.is_null() || (record.key.is_null() && joiner.kind == Kind::Inner) {
            context.count_drop(DropReason::of_null(record));
            return Ok(false);
        }
        let row = Lookup { first_store: 0, key: &record.key, as_of_ms: Some(record.timestamp_ms) };
        let row = if record.key.is_null() { None } else { table.get(context, row)? };
        if !record.key.is_null() {
            for &store in context.connected {
                context.stores.record_join(store, &record.key, record.timestamp_ms);
            }
        }
        context.count_join(|join| join.add_event(row.is_some()));
        let row = row.map_or_default(|(value, _)| value);
        let has_result = joiner.has_result(&record.value, &row);
        if has_result {
            record.value = joiner.join(&record.key, (&record.value, &row))?;
        } else {
            context.count_drop(DropReason::NoMatch);
        }
        Ok(has_result)
    })
}

/// With a grace period, which [`grace::check`] has accepted, events wait in the store
/// `<name>-buffer`.
pub(super) fn add(
    graph: &mut GraphBuilder,
    name: &str,
    (stream, table): (&Operand, &Operand),
    grace_ms: Option<i64>,
    joiner: Joiner,
) -> NodeId {
    let (rows, view) = table.ensure_view(graph, &Side::Right.name(name));
    let mut parent = stream.partitioned(graph, name, table, joiner.kind);
    graph.require_copartitioning(&[parent, rows]);
    if let Some(grace_ms) = grace_ms {
        parent = grace::add(graph, &format!("{name}-buffer"), parent, stream, grace_ms);
    }
    graph.add_lookup(parent, rows);
    let stores = view.stores().collect::<Vec<_>>();
    let types = joiner.types(stream);
    let node = graph.processor(name, parent, look_up(view.clone(), joiner), &stores, types);
    graph.set_join(&[node], name);
    node
}

impl<K: Datum, V: Datum> KStream<K, V> {
    /// Inner-joins each event with its key's latest row in `table`, or the row as of the event's
    /// time if the table is versioned. Events with a null key or value are dropped.
    ///
    /// ```
    /// let builder = streams::StreamsBuilder::new();
    /// let regions = builder.table::<String, String>("user-regions", "regions");
    /// let views = builder.stream::<String, String>("page-views");
    /// views.join_table("with-region", &regions, |_user, page, region| format!("{page} in {region}")).to("located");
    /// # builder.build().unwrap();
    /// ```
    pub fn join_table<W: Datum, R: Datum>(
        &self,
        name: &str,
        table: &KTable<K, W>,
        f: impl Fn(K, V, W) -> R + Send + Sync + 'static,
    ) -> KStream<K, R> {
        self.joined(name, table, None, Joiner::new(Kind::Inner, f))
    }

    /// Like [`KStream::join_table`], but keeps unmatched events and null keys.
    pub fn left_join_table<W: Datum, R: Datum>(
        &self,
        name: &str,
        table: &KTable<K, W>,
        f: impl Fn(K, V, Option<W>) -> R + Send + Sync + 'static,
    ) -> KStream<K, R> {
        self.joined(name, table, None, Joiner::new(Kind::Left, f))
    }

    /// Like [`KStream::join_table`], for a versioned table with late rows. Each event is buffered
    /// until this stream's time has advanced by `grace`.
    pub fn join_table_with_grace<W: Datum, R: Datum>(
        &self,
        name: &str,
        table: &KTable<K, W>,
        grace: Duration,
        f: impl Fn(K, V, W) -> R + Send + Sync + 'static,
    ) -> Result<KStream<K, R>, JoinError> {
        grace::check(&self.graph.lock(), table.node, millis(grace))?;
        Ok(self.joined(name, table, Some(millis(grace)), Joiner::new(Kind::Inner, f)))
    }

    /// [`KStream::left_join_table`] with a grace period, as in [`KStream::join_table_with_grace`].
    pub fn left_join_table_with_grace<W: Datum, R: Datum>(
        &self,
        name: &str,
        table: &KTable<K, W>,
        grace: Duration,
        f: impl Fn(K, V, Option<W>) -> R + Send + Sync + 'static,
    ) -> Result<KStream<K, R>, JoinError> {
        grace::check(&self.graph.lock(), table.node, millis(grace))?;
        Ok(self.joined(name, table, Some(millis(grace)), Joiner::new(Kind::Left, f)))
    }

    fn joined<W: Datum, R: Datum>(
        &self,
        name: &str,
        table: &KTable<K, W>,
        grace_ms: Option<i64>,
        joiner: Joiner,
    ) -> KStream<K, R> {
        let mut graph = self.graph.lock();
        let table = Operand::table(table);
        let stream = Operand::stream(self).copartition_stream(&graph, &table);
        KStream::at(&self.graph, add(&mut graph, name, (&stream, &table), grace_ms, joiner), false)
    }
}
