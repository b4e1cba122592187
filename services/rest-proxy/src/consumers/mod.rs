//! v2 consumer instances. Names are scoped per user, which isolates their instances.

mod reader;
mod subscription;

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use security::Principal;
use tokio::sync::OwnedMutexGuard;
use tokio::task::JoinHandle;
use tokio_util::task::TaskTracker;

pub(crate) use self::reader::Reader;
pub(crate) use self::subscription::SubscriptionType;
use crate::error::{Code, RestError};
use crate::settings::InstanceLimits;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Name {
    pub(crate) owner: Option<Principal>,
    pub(crate) group: String,
    pub(crate) instance: String,
}

#[derive(Debug)]
struct Instance {
    /// Serializes requests.
    reader: Arc<tokio::sync::Mutex<Reader>>,
    deleted: tokio_util::sync::CancellationToken,
}

#[derive(Debug)]
pub(crate) struct Instances {
    limits: InstanceLimits,
    all: Mutex<HashMap<Name, Instance>>,
    /// Deleted instances that are still leaving their groups.
    closing: TaskTracker,
}

fn not_found() -> RestError {
    Code::NoResource.with("there is no such consumer instance; it may have been idle for too long")
}

impl Instances {
    pub(crate) fn new(limits: InstanceLimits) -> Instances {
        Instances { limits, all: Mutex::default(), closing: TaskTracker::new() }
    }

    pub(crate) fn create(
        &self,
        name: Name,
        new_reader: impl FnOnce() -> Reader,
    ) -> Result<(), RestError> {
        let mut all = self.all.lock();
        if all.contains_key(&name) {
            return Err(Code::InstanceExists.with("the group has a consumer instance of this name"));
        }
        let per_user = all.keys().filter(|it| it.owner.is_some() && it.owner == name.owner).count();
        for (count, limit, key) in [
            (all.len() + self.closing.len(), self.limits.all, "consumer.instances.max"),
            (per_user, self.limits.per_user, "consumer.instances.max.per.user"),
        ] {
            if count >= limit {
                return Err(Code::TooManyRequests
                    .with(format!("{key} allows {limit} consumer instances; delete one")));
            }
        }
        let reader = new_reader();
        all.insert(
            name,
            Instance { deleted: reader.deleted.clone(), reader: Arc::new(reader.into()) },
        );
        Ok(())
    }

    /// Waits for the instance's other requests.
    pub(crate) async fn lock(&self, name: &Name) -> Result<OwnedMutexGuard<Reader>, RestError> {
        let reader = self.all.lock().get(name).map(|instance| Arc::clone(&instance.reader));
        let mut reader = reader.ok_or_else(not_found)?.lock_owned().await;
        reader.touch();
        if reader.deleted.is_cancelled() { Err(not_found()) } else { Ok(reader) }
    }

    pub(crate) async fn delete(&self, name: &Name) -> Result<(), RestError> {
        let instance = self.all.lock().remove(name).ok_or_else(not_found)?;
        self.close(instance).await.map_err(|error| Code::Kafka.with(error))
    }

    /// Closes the instance in the background, even if the request is dropped.
    fn close(&self, instance: Instance) -> JoinHandle<()> {
        instance.deleted.cancel();
        self.closing.spawn(async move { instance.reader.lock().await.unsubscribe().await })
    }

    pub(crate) fn expire(&self) {
        let is_idle =
            |it: &Instance| it.reader.try_lock().is_ok_and(|it| it.idle() > self.limits.idle);
        for (name, instance) in self.all.lock().extract_if(|_, instance| is_idle(instance)) {
            tracing::info!(
                group = name.group,
                instance = name.instance,
                "an idle consumer instance is deleted"
            );
            self.close(instance);
        }
    }

    pub(crate) async fn close_all(&self) {
        for (_, instance) in self.all.lock().drain() {
            self.close(instance);
        }
        self.closing.close();
        self.closing.wait().await;
    }

    pub(crate) fn count(&self) -> usize {
        self.all.lock().len()
    }
}
