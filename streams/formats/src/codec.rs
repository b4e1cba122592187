//! The wire format, and the schemas that a codec has fetched.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use bytes::Bytes;
use connect_api::Role;
use connect_formats::cache::Cache;
use connect_formats::format::{Decoder, Definition, FormatError as SchemaError};
use connect_formats::registry::{RegistryClient, RegistryError};
use connect_formats::wire::{self, SchemaId, WireError};
use parking_lot::Mutex;
use streams::{Codec, Fetch, Format, FormatError, Purpose, Serde, Type, Value};

use crate::Language;
use crate::from_connect::decode;
use crate::writing::Writing;

/// Negative cache lifetime. An unknown id may be assigned later.
const REFUSAL_LIFETIME: Duration = Duration::from_secs(1);
/// A codec is for one topic, so its cache has one group.
const GROUP: &str = "";

/// Location of the writer schema.
#[derive(Debug)]
pub(crate) struct Subject {
    pub name: String,
    /// `None` for the latest version.
    pub schema: Option<Definition>,
}

/// The reason why a payload cannot be decoded.
#[derive(Clone, Debug, thiserror::Error)]
enum DecodeError {
    #[error("{NOT_FETCHED}")]
    NotFetched,
    #[error(transparent)]
    Registry(#[from] RegistryError),
    #[error(transparent)]
    Format(#[from] SchemaError),
}

/// Cached registry response for an id.
#[derive(Clone, Debug)]
struct Answer {
    decoder: Result<Arc<dyn Decoder>, DecodeError>,
    expires: Option<Instant>,
}

#[derive(Debug)]
pub(crate) struct RegistryCodec {
    language: Language,
    client: RegistryClient,
    answers: Mutex<Cache<SchemaId, Answer>>,
    subject: Option<Subject>,
    /// The writer and its schema id.
    writing: OnceLock<(i32, Writing)>,
}

impl RegistryCodec {
    pub(crate) fn new(
        language: Language,
        client: RegistryClient,
        subject: Option<Subject>,
        cache_size: usize,
    ) -> RegistryCodec {
        let answers = Mutex::new(Cache::new(cache_size));
        RegistryCodec { language, client, answers, subject, writing: OnceLock::new() }
    }

    fn answer(&self, id: SchemaId) -> Option<Answer> {
        self.answers.lock().get(GROUP, |known| *known == id).map(|(_, answer)| answer.clone())
    }

    async fn fetch_schema(&self, id: SchemaId) -> Result<(), String> {
        let answer = match self.client.schema(id).await {
            Ok(schema) => {
                let decoder = self.language.format().decoder(&schema.definition, None);
                Answer { decoder: decoder.map(Arc::from).map_err(Into::into), expires: None }
            }
            Err(error) if error.is_retriable() => return Err(error.to_string()),
            Err(error) => Answer {
                decoder: Err(error.into()),
                expires: Some(Instant::now() + REFUSAL_LIFETIME),
            },
        };
        self.answers.lock().insert(GROUP, id, answer);
        Ok(())
    }

    async fn fetch_subject(&self, Subject { name, schema }: &Subject) -> Result<(), String> {
        let found = match schema {
            Some(own) => {
                self.client.register(name, &own.text, false).await.map(|id| (id, own.clone()))
            }
            None => self.client.latest(name).await.map(|(id, latest)| (id, latest.definition)),
        };
        let what = if schema.is_some() { "registering the schema" } else { "the latest schema" };
        let failed = |why: String| format!("{what} of the subject `{name}`: {why}");
        let (id, definition) = found.map_err(|error| failed(error.to_string()))?;
        let writing =
            Writing::new(self.language, &definition).map_err(|error| failed(error.to_string()))?;
        self.writing.get_or_init(|| (id, writing));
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
            Purpose::Reading(_) if self.language == Language::JsonSchema => None,
            Purpose::Reading(bytes) => {
                let (id, _) = split(bytes).ok()?;
                let is_valid = |answer: Answer| answer.expires.is_none_or(|at| Instant::now() < at);
                if self.answer(id).is_some_and(is_valid) {
                    return None;
                }
                Some(Box::pin(self.fetch_schema(id)))
            }
            Purpose::Writing => {
                let subject = self.subject.as_ref().filter(|_| self.writing.get().is_none())?;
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
            return Ok(Serde::Json.read(Some(&payload))?);
        }
        let decoder = self.answer(id).map_or(Err(DecodeError::NotFetched), |it| it.decoder);
        let value = decoder.and_then(|decoder| Ok(decode(&*decoder, &payload)?));
        value.map_err(|why| FormatError::Codec(format!("schema {id}: {why}")))
    }

    fn read_exact(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        if self.language != Language::JsonSchema {
            return self.read(bytes);
        }
        let (_, payload) = split(bytes)?;
        Format::from(Serde::Json).with_exact_numbers().read(Some(&payload))
    }

    fn write(&self, value: &Value) -> Result<Bytes, FormatError> {
        let Some((id, writing)) = self.writing.get() else {
            let why = if self.subject.is_some() { NOT_FETCHED } else { "this format only reads" };
            return Err(FormatError::Codec(why.to_owned()));
        };
        let mut out = wire::prefix(*id).to_vec();
        writing.write(value, &mut out)?;
        Ok(out.into())
    }
}

const NOT_FETCHED: &str = "only a worker fetches schemas from the registry";
