//! Where there are many Topics, they share what was read of their Cluster: each change of it makes all of them look.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::api::ApiFailure;
use crate::context::Context;
use crate::references::ClusterFound;

/// Topics from which on they do.
const MANY: usize = 200;
/// How old what they share may be.
const FRESH: Duration = Duration::from_millis(500);

type Read = HashMap<(String, String), (Instant, Option<ClusterFound>)>;

/// Clusters that were read a moment ago, by namespace and name.
#[derive(Debug, Default)]
pub(crate) struct RecentClusters(Mutex<Read>);

impl RecentClusters {
    pub(super) async fn get(
        &self,
        ctx: &Context,
        namespace: &str,
        name: &str,
    ) -> Result<Option<ClusterFound>, ApiFailure> {
        if ctx.topics.len() < MANY {
            return ClusterFound::get(ctx, namespace, name).await;
        }
        let key = (namespace.to_owned(), name.to_owned());
        let known = self.fresh().get(&key).cloned();
        if let Some((_, found)) = known {
            return Ok(found);
        }
        let begun = Instant::now();
        let found = ClusterFound::get(ctx, namespace, name).await?;
        self.fresh().insert(key, (begun, found.clone()));
        Ok(found)
    }

    fn fresh(&self) -> MutexGuard<'_, Read> {
        let mut read = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        read.retain(|_, (begun, _)| now.duration_since(*begun) < FRESH);
        read
    }
}
