//! Lookups in a suppressed table. A key with a buffered update returns its previous row.

use super::Suppression;
use super::held::Held;
use super::processor::{TIMES, UPDATES};
use crate::Value;
use crate::operators::time_queue::TimeQueue;
use crate::processor::{Lookup, TableView};
use protocol::Str;

/// `node_stores` are the stores of the suppression's node.
pub(super) fn view(settings: Suppression, node_stores: [&str; 2], parent: TableView) -> TableView {
    let stores = node_stores.into_iter().chain(parent.stores()).map(Str::copy).collect();
    let node_store_count = node_stores.len();
    TableView::new(stores, move |context, row| {
        let key = settings.key.write(row.key)?.unwrap_or_default();
        let Some((Value::Int(time_ms), _)) =
            context.get(row.first_store + TIMES, &Value::Bytes(key.clone()))?
        else {
            return parent
                .get(context, Lookup::latest(row.first_store + node_store_count, row.key));
        };
        let update = TimeQueue::new(row.first_store + UPDATES).get(context, (time_ms, &key))?;
        let prior =
            update.map(|(update, _)| Held::decode(update)).transpose()?.and_then(|held| held.prior);
        // As in Kafka, the row's timestamp is not known.
        Ok(prior
            .map(|prior| settings.value.read(Some(&prior)))
            .transpose()?
            .map(|value| (value, -1)))
    })
}
