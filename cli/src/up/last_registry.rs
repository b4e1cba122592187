//! The last schema registry that ran. Stored connectors depend on its address, and records on its
//! schema ids.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::desired::Desired;
use super::object::{Kind, ObjectKey};
use super::reconcile::schema_registry::RegistryState;
use super::registry::RegistryError;

const TOPIC_KEY: &str = "kafkastore.topic";

/// Record of a registry, kept until its object is removed and it has stopped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LastRegistry {
    name: String,
    topic: String,
    address: SocketAddr,
    /// Absolute path of its manifest.
    file: PathBuf,
}

impl LastRegistry {
    /// Returns the record to persist after a pass.
    pub(crate) fn next(
        last: Option<&Self>,
        desired: &Desired,
        state: &RegistryState,
    ) -> Option<Self> {
        if let RegistryState::Running { name, config, address } = state
            && let Some(file) =
                desired.files.get(&ObjectKey::new(Kind::SchemaRegistry, name.clone()))
        {
            return Some(Self {
                name: name.clone(),
                topic: config.topic.clone(),
                address: *address,
                file: file.clone(),
            });
        }
        let is_running = matches!(state, RegistryState::Running { .. });
        last.filter(|last| is_running || !last.is_removed(desired)).cloned()
    }

    pub(super) fn key(&self) -> ObjectKey {
        ObjectKey::new(Kind::SchemaRegistry, self.name.clone())
    }

    /// Checks the last registry's address. While no registry can start, stored connectors keep
    /// using it regardless of `--registry-port`.
    ///
    /// # Errors
    /// If another server is using that address.
    pub(crate) fn check_address(&self, desired: &Desired) -> Result<(), RegistryError> {
        let is_kept = desired.registry.is_none() && !self.is_removed(desired);
        if is_kept
            && TcpListener::bind(self.address).is_err_and(|e| e.kind() == ErrorKind::AddrInUse)
        {
            return Err(RegistryError::AddressInUse(self.address, self.file.clone()));
        }
        Ok(())
    }

    pub(super) fn is_removed(&self, desired: &Desired) -> bool {
        desired.registry_name().is_none() && desired.is_removed(Kind::SchemaRegistry, &self.file)
    }
}

impl Desired {
    /// Returns whether connectors may use the registry port, even if its object is invalid or its
    /// file was not passed.
    pub(crate) fn needs_registry_port(&self, last: Option<&LastRegistry>) -> bool {
        self.registry_name().is_some() || last.is_some_and(|last| !last.is_removed(self))
    }

    /// Rejects a change to a SchemaRegistry's topic, as Kubernetes does.
    pub(crate) fn reject_other_registry_topic(&mut self, last: Option<&LastRegistry>) {
        let Some(LastRegistry { name, topic, .. }) = last else { return };
        let changed = self.registry.take_if(|o| o.name == *name && o.spec.config.topic != *topic);
        let Some(object) = changed else { return };
        let message = format!(
            "{TOPIC_KEY} cannot be changed once the registry has run: ids in records would refer \
             to other schemas; set it to {topic}, or create another SchemaRegistry instead"
        );
        let error = object.reject(&["config", TOPIC_KEY], message);
        self.rejected.insert(ObjectKey::new(Kind::SchemaRegistry, object.name), error);
    }
}
