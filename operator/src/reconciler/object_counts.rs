//! Counts the objects of a kind by their state, for the metrics.

use std::sync::Arc;
use std::time::Duration;

use kube::runtime::reflector::Store;

use super::Reconcile;
use crate::kubernetes::{Guarded, conditions};
use crate::metrics::Metrics;

const INTERVAL: Duration = Duration::from_secs(10);

pub(super) async fn publish<K: Reconcile>(store: Store<Guarded<K>>, metrics: Arc<Metrics>) -> ! {
    // Each watched namespace contributes to the same gauges.
    let mut counted = [("ready", 0), ("working", 0), ("stalled", 0)];
    loop {
        let states: Vec<_> = store.state().iter().map(|object| state(object)).collect();
        for (state, before) in &mut counted {
            let count: i64 = states.iter().map(|s| i64::from(s == state)).sum();
            metrics.add_objects(K::KIND, state, count - std::mem::replace(before, count));
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

fn state<K: Reconcile>(object: &Guarded<K>) -> &'static str {
    let Ok(object) = &object.0 else { return "stalled" };
    let conditions = object.status().map_or_default(K::conditions);
    if conditions::is_stalled(conditions) {
        "stalled"
    } else if conditions::is_ready(conditions, object.meta().generation) {
        "ready"
    } else {
        "working"
    }
}
