//! Deserialization of records.

use std::fmt::Display;
use std::sync::Arc;

use bytes::Bytes;
use connect_api::converter::RawHeader;
use connect_api::{DataError, SchemaAndValue};

use super::{Dependency, RegistryConverter, registry_failure};
use crate::format::Decoder;
use crate::wire::{self, SchemaId};

pub(super) type DecoderResult = Result<Arc<dyn Decoder>, DataError>;

impl RegistryConverter {
    pub(super) fn read(
        &self,
        topic: &str,
        headers: &[RawHeader],
        bytes: &Bytes,
    ) -> Result<SchemaAndValue, DataError> {
        let (id, payload) = wire::split(self.role, headers, bytes).map_err(|error| {
            DataError::new(format!("failed to read a record of topic {topic}: {error}"))
        })?;
        let cached =
            self.decoders.lock().get(topic, |key| *key == id).map(|(_, plan)| plan.clone());
        let decoder =
            cached.ok_or_else(|| Dependency::Schema { topic: topic.to_owned(), id })??;
        decoder.decode(&payload).map_err(|error| read_error(topic, id, error))
    }

    pub(super) async fn fetch_schema(&self, topic: &str, id: SchemaId) -> Result<(), DataError> {
        let fetch_error = |error| registry_failure(&format!("fetch schema {id}"), &error);
        let schema = self.registry.schema(id).await.map_err(fetch_error)?;
        let name = || self.format.record_name(&schema.definition);
        let version = match self.settings.strategy.subject(topic, self.role, name) {
            Some(subject) => self.registry.version(&subject, &schema).await.map_err(fetch_error)?,
            None => None,
        };
        let decoder = self.format.decoder(&schema.definition, version);
        let decoder = decoder.map(Arc::from).map_err(|error| read_error(topic, id, error));
        self.decoders.lock().insert(topic, id, decoder);
        Ok(())
    }
}

fn read_error(topic: &str, id: SchemaId, reason: impl Display) -> DataError {
    DataError::new(format!("failed to read a record of topic {topic} with schema {id}: {reason}"))
}
