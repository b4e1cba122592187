//! The schema registry that ran last. Stored connectors have its address, and records have the ids in its topic.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::desired::Desired;
use super::object::{Kind, ObjectKey};
use super::reconcile::schema_registry::RegistryState;
use super::registry::RegistryError;

const TOPIC_KEY: &str = "kafkastore.topic";

/// A registry that has run, until its object is taken out of its file and it has stopped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LastRegistry {
    name: String,
    topic: String,
    address: SocketAddr,
    /// The file that described it, as an absolute path.
    file: PathBuf,
}

impl LastRegistry {
    /// What to remember after a pass.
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
        let runs = matches!(state, RegistryState::Running { .. });
        last.filter(|last| runs || !last.is_taken_out(desired)).cloned()
    }

    pub(super) fn key(&self) -> ObjectKey {
        ObjectKey::new(Kind::SchemaRegistry, self.name.clone())
    }

    /// While no registry can start, stored connectors keep this one's address, whatever `--registry-port` says.
    ///
    /// # Errors
    /// When another server has that address then.
    pub(crate) fn check_address(&self, desired: &Desired) -> Result<(), RegistryError> {
        let is_kept = desired.registry.is_none() && !self.is_taken_out(desired);
        if is_kept
            && TcpListener::bind(self.address).is_err_and(|e| e.kind() == ErrorKind::AddrInUse)
        {
            return Err(RegistryError::Taken(self.address, self.file.clone()));
        }
        Ok(())
    }

    pub(super) fn is_taken_out(&self, desired: &Desired) -> bool {
        desired.registry_name().is_none() && desired.is_taken_out(Kind::SchemaRegistry, &self.file)
    }
}

impl Desired {
    /// Whether connectors may use the registry's port: also while its object has a mistake, or its file was not given.
    pub(crate) fn needs_registry_port(&self, last: Option<&LastRegistry>) -> bool {
        self.registry_name().is_some() || last.is_some_and(|last| !last.is_taken_out(self))
    }

    /// Refuses a SchemaRegistry that has run with another topic, as Kubernetes does.
    pub(crate) fn refuse_other_registry_topic(&mut self, last: Option<&LastRegistry>) {
        let Some(LastRegistry { name, topic, .. }) = last else { return };
        let changed = self.registry.take_if(|o| o.name == *name && o.spec.config.topic != *topic);
        let Some(object) = changed else { return };
        let message = format!(
            "{TOPIC_KEY} cannot be changed once the registry has run: ids in records would refer \
             to other schemas; set it to {topic}, or create another SchemaRegistry instead"
        );
        let refusal = object.refuse(&["config", TOPIC_KEY], message);
        self.refused.insert(ObjectKey::new(Kind::SchemaRegistry, object.name), refusal);
    }
}
