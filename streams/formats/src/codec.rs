//! The wire format, and the schemas that a codec has fetched.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use connect_api::Role;
use connect_formats::format::{Decoder, Definition, FormatError as SchemaError};
use connect_formats::registry::{RegistryClient, RegistryError, SchemaCache};
use connect_formats::wire::{self, SchemaId, WireError};
use streams::{Codec, Fetch, Format, FormatError, Purpose, Serde, Type, Value};

use crate::Language;
use crate::from_connect::decode;
use crate::logical::{Form, typed_json};
use crate::writer::SchemaWriter;

/// Location of the writer schema.
#[derive(Debug)]
pub(crate) struct Subject {
    pub name: String,
    /// `None` for the latest version.
    pub schema: Option<Definition>,
}

/// The reason why a payload cannot be decoded.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum DecodeError {
    #[error("{NOT_FETCHED}")]
    NotFetched,
    #[error(transparent)]
    Registry(#[from] RegistryError),
    #[error(transparent)]
    Format(#[from] SchemaError),
}

type Decoders = SchemaCache<Result<Arc<dyn Decoder>, DecodeError>>;

#[derive(Debug)]
pub(crate) struct RegistryCodec {
    language: Language,
    form: Form,
    client: RegistryClient,
    decoders: Decoders,
    subject: Option<Subject>,
    /// The writer and its schema id.
    writer: OnceLock<(i32, SchemaWriter)>,
}

impl RegistryCodec {
    pub(crate) fn new(
        language: Language,
        form: Form,
        client: RegistryClient,
        subject: Option<Subject>,
        decoders: Decoders,
    ) -> RegistryCodec {
        RegistryCodec { language, form, client, decoders, subject, writer: OnceLock::new() }
    }

    fn with_json_types(&self, id: SchemaId, value: Value, form: Form) -> Value {
        // Logical types come from Connect, so a schema that it cannot represent has none.
        let schema = self.decoders.get(id).and_then(|decoder| decoder.ok()?.schema().ok());
        schema.and_then(|schema| typed_json(&value, &schema, form)).unwrap_or(value)
    }

    async fn fetch_subject(&self, Subject { name, schema }: &Subject) -> Result<(), String> {
        let found = match schema {
            Some(definition) => self
                .client
                .register(name, &definition.text, false)
                .await
                .map(|id| (id, definition.clone())),
            None => self.client.latest(name).await.map(|(id, latest)| (id, latest.definition)),
        };
        let operation =
            if schema.is_some() { "registering the schema" } else { "the latest schema" };
        let subject_error =
            |reason: String| format!("{operation} of the subject `{name}`: {reason}");
        let (id, definition) = found.map_err(|error| subject_error(error.to_string()))?;
        let writer = SchemaWriter::new(self.language, &definition)
            .map_err(|error| subject_error(error.to_string()))?;
        self.writer.get_or_init(|| (id, writer));
        Ok(())
    }
}

/// The role matters only for headers, which a codec does not see.
fn split(bytes: &Bytes) -> Result<(SchemaId, Bytes), FormatError> {
    wire::split(Role::Value, &[], bytes).map_err(|error| FormatError::Codec(match error {
        WireError::Magic(byte) => {
            format!(
                "it begins with the byte {byte:#04x}, so it was not written with a schema registry"
            )
        }
        other => other.to_string(),
    }))
}

impl Codec for RegistryCodec {
    fn name(&self) -> String {
        self.language.name().to_owned()
    }

    fn type_of(&self) -> Type {
        Type::Dyn
    }

    fn uses_registry(&self) -> bool {
        true
    }

    fn fetch(&self, purpose: Purpose<'_>) -> Option<Fetch<'_>> {
        match purpose {
            Purpose::Reading(_)
                if self.language == Language::JsonSchema && self.form == Form::Raw =>
            {
                None
            }
            Purpose::Reading(bytes) => {
                let (id, _) = split(bytes).ok()?;
                self.decoders.fetch(&self.client, id, |schema| {
                    Ok(Arc::from(self.language.format().lossless_decoder(&schema?.definition)?))
                })
            }
            Purpose::Writing => {
                if self.writer.get().is_some() {
                    return None;
                }
                let subject = self.subject.as_ref()?;
                Some(Box::pin(self.fetch_subject(subject)))
            }
        }
    }

    fn subject(&self) -> Option<(&str, Option<&str>)> {
        let Subject { name, schema } = self.subject.as_ref()?;
        Some((name, schema.as_ref().map(|schema| schema.text.as_str())))
    }

    fn read(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        let (id, payload) = split(bytes)?;
        // JSON is self-describing. Decoding with the schema would drop unlisted properties.
        if self.language == Language::JsonSchema {
            let value = Serde::Json.read(Some(&payload))?;
            if self.form == Form::Key {
                return Ok(self.with_json_types(id, value, Form::Key));
            }
            return Ok(value);
        }
        let decoder = self.decoders.get(id).unwrap_or(Err(DecodeError::NotFetched));
        let value = decoder.and_then(|decoder| Ok(decode(&*decoder, &payload, self.form)?));
        value.map_err(|reason| FormatError::Codec(format!("schema {id}: {reason}")))
    }

    fn read_exact(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        if self.language != Language::JsonSchema {
            return self.read(bytes);
        }
        let (id, payload) = split(bytes)?;
        let value = Format::from(Serde::Json).with_exact_numbers().read(Some(&payload))?;
        Ok(self.with_json_types(id, value, Form::Typed))
    }

    fn write(&self, value: &Value) -> Result<Bytes, FormatError> {
        let Some((id, writer)) = self.writer.get() else {
            let reason =
                if self.subject.is_some() { NOT_FETCHED } else { "this format only reads" };
            return Err(FormatError::Codec(reason.to_owned()));
        };
        let mut out = wire::prefix(*id).to_vec();
        writer.write(value, &mut out)?;
        Ok(out.into())
    }
}

const NOT_FETCHED: &str = "only a worker fetches schemas from the registry";
